from tests.cli.conftest import qoslint, qoslint_process  # noqa: F401
