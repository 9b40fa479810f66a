"""Guesses about the layout of a repository: conclusions from names, not from parsed objects.

A guess may add work, group results or lower a severity. A guess never silently removes a workload,
a deployer or a context object. What the configuration states is never guessed.
"""
