"""QOS9xx: input that is unreadable, unavailable or ineffective."""
