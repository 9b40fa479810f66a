"""Formatting of results for people and for other tools."""
