"""Plugin hooks, loading and validation."""
