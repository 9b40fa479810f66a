"""Building a cluster from its members: the scopes, owners and policies of each workload."""
