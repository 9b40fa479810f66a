"""The result of `qoslint cache`."""
