"""Subcommands, one per module. Each exports a click command named `command`."""
