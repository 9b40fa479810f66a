"""Helm and Kustomize, and the records that describe a render."""
