"""Kubernetes objects and pod templates as they are written in manifests."""
