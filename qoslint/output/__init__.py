"""The formats of findings, and the console."""
