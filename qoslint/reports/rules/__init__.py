"""The output of `qoslint rules` and `qoslint explain RULE`."""
