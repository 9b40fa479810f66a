"""API server validation of pods and workloads."""
