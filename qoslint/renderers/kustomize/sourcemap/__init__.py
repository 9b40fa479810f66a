"""Source maps from built fields to manifests and patches."""
