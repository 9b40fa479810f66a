"""QOS1xx: QoS classes and sidecar injection."""
