"""Sidecar injectors and mutating admission policies."""
