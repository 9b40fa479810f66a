"""QOS6xx: kubelet configuration and node profiles."""
