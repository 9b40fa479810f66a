"""The result of `qoslint diff`."""
