"""JSON result documents of the commands."""
