"""The result of `qoslint pods`."""
