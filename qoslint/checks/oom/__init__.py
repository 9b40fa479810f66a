"""QOS5xx: memory limits and OOM kills."""
