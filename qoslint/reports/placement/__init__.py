"""Why a source is in its cluster, and how to correct that, for `explain` and `clusters`."""
