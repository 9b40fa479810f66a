"""Why each source is in its cluster, and the settings that correct that."""
