"""Node-pressure eviction: ranking, messages and simulation."""
