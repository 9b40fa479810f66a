"""QOS8xx: node capacity, quotas, autoscalers and limit policies."""
