"""The result of `qoslint doctor`."""
