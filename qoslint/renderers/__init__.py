"""Helm and Kustomize: how to run each program, read its errors and trace its output.

This package knows the two programs, but not which charts and overlays a repository has. `rendering`
prepares the files of a target, calls this package, and caches the result.
"""
