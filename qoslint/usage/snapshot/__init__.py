"""Collection of a snapshot from a live cluster, through kubectl and Prometheus."""
