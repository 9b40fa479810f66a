"""Text output of `qoslint explain`."""
