"""References to remote sources, the cache of fetched files and the lock file. Offline."""
