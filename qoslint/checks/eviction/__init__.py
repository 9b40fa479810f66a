"""QOS4xx: node-pressure and local storage eviction."""
