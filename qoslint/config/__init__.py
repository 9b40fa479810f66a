"""Lookup, parsing and validation of the configuration."""
