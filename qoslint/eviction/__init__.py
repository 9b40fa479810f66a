"""Eviction ranking and simulation for the pods of a node."""
