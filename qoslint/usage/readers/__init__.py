"""Readers of measured resource usage, one module per format."""
