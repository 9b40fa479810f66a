"""Discovery of the files to parse and the targets to render."""
