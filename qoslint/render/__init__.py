"""Rendering of plain manifests, Helm charts and kustomizations into documents."""
