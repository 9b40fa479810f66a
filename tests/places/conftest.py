"""The chart repository of the places, and a way to run qoslint."""

from tests.cli.conftest import qoslint, qoslint_process  # noqa: F401
from tests.remote.download.conftest import certificate, home, project, server  # noqa: F401
