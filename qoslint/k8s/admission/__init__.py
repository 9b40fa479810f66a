"""The API server's admission chain and its plugins."""
