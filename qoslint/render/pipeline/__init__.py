"""Rendering of targets, with caching and source maps."""
