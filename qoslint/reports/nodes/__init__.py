"""The result of `qoslint nodes`."""
