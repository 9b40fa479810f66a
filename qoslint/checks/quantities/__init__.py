"""QOS7xx: invalid or suspicious resource quantities."""
