"""Helm chart loading, values merging and rendering."""
