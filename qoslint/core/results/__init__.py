"""What a check finds: findings, gaps, doubts, verdicts and the report."""
