"""The size of the comparisons with real programs. `nox -s seeds` runs them in full."""

import os

HAS_ALL_SEEDS = bool(os.environ.get("QOSLINT_TEST_ALL_SEEDS"))
"""Otherwise each comparison tries only the first of its generated inputs."""
