"""Kustomization inputs and sandboxed builds."""
