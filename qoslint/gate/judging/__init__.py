"""Whether each finding is new, and which severity the base gives it."""
