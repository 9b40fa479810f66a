"""What differs between the pods and nodes of two revisions that are already loaded.

This package only compares. It knows nothing about Git, edited lines or findings. `gate` loads the
revisions, calls this package, and decides which findings a change is responsible for.
"""
