"""Shared records and utilities: findings, spans, errors, cache and processes."""
