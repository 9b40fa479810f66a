"""The result of `qoslint rank`."""
