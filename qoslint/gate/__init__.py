"""Comparison of two revisions of a project: `diff`, `--since` and `--staged`."""
