"""Measured usage: snapshots, usage files, and the sizes that fit them."""
