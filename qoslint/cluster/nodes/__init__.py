"""Node profiles and kubelet configuration."""
