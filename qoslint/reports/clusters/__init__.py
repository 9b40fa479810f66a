"""The result of `qoslint clusters`."""
