"""Verified edits of YAML and JSON files that preserve style and comments."""
