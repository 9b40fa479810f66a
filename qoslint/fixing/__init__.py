"""Safe fixes and right-sizing edits."""
