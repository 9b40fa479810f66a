"""The check of a change, for `--since` and `--staged`: which findings it causes, and on which line.

This package opens two Git revisions, loads both, and compares their files and findings. It leaves
the comparison of their pods to `diff`, and also prepares that comparison for `qoslint diff`.
"""
