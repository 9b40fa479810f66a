"""What differs between the revisions: files, failures, gaps, settings and versions."""
