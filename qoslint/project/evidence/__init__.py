"""What the rest of the project shows about an error or a warning of one target."""
