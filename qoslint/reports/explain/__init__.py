"""The result of `qoslint explain`."""
