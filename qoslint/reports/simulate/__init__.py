"""The result of `qoslint simulate`."""
