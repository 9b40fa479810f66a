"""The gaps of a project: finding them, and grouping them by remedy."""
