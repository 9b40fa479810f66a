"""Comparison of the workloads and nodes of two revisions."""
