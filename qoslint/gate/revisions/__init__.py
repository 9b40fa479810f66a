"""Opening the base and the head, each with the configuration that checks it."""
