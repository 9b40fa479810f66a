"""Kubernetes API types, with their decoding and defaulting."""
