"""Entry points that run the pipeline for each command."""
