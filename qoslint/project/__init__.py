"""Loading of a project, and the commands that run on it."""
