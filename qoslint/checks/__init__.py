"""Built-in checks: one module per rule, named after its rule page."""
