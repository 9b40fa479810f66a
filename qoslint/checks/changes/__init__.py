"""QOS0xx: changes between two Git revisions."""
