"""Right-sizing: suggested requests and limits, written to their sources and verified."""
