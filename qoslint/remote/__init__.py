"""Remote sources: references, the lock file, the cache and downloads."""
