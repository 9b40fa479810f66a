"""What the cache holds of a render, and how it keeps private data out."""
