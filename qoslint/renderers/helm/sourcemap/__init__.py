"""Source maps from rendered fields to Helm values and template lines."""
