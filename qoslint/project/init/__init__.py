"""Generation of a starter config from a repository's files (`qoslint init`)."""
