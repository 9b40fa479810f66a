"""The search for resource settings in Helm values that no template reads."""
