"""What the author reads: the causing edit, the way out, and new suppressions."""
