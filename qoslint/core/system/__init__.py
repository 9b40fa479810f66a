"""Child processes, their confinement, temporary directories and the cache on disk."""
