"""Rendering of targets into documents, with caching and source maps."""
