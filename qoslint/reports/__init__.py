"""One package per command, with its JSON document and its text."""
