"""The result of `qoslint fetch`."""
