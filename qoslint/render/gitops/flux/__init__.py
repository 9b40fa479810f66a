"""Flux Kustomizations and HelmReleases."""
