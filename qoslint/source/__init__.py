"""Source documents, and the positions of their fields."""
