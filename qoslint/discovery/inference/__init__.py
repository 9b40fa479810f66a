"""Guesses about the layout of a repository: conclusions from names, not from parsed objects.

A guess may add work, group results or lower a severity. It never removes a workload, a deployer or
a context object silently. Whatever the configuration states is not guessed.
"""
