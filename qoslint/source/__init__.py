"""File access, YAML and JSON parsing, and source positions of fields."""
