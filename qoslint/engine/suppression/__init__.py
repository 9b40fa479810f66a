"""Suppression by comments, annotations, config exceptions and baselines."""
