"""The steps from a target to its documents: copy the inputs, render, post-render and cache.

This package treats charts, overlays and directories alike. What is specific to Helm or Kustomize is
in `renderers`, which this package calls.
"""
