"""One check module per rule."""
