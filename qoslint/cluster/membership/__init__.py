"""Which objects belong to each cluster or variant."""
