"""The result of `qoslint facts`."""
