"""Go's integer arithmetic, parsing and formatting."""
