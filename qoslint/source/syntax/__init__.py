"""YAML and JSON as text: streams, scalars, nodes and comments."""
