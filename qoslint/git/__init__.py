"""Read-only access to Git revisions, without running hooks or filters."""
