"""Grouping of objects into clusters and namespace scopes."""
