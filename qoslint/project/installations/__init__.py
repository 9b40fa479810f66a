"""The configuration that qoslint suggests where only a script says how something is installed."""
