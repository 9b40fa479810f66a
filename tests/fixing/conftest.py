import pytest

from tests.cli.conftest import qoslint, qoslint_process  # noqa: F401
from tests.usage.snapshot.builders import snapshot


@pytest.fixture
def resize(repository, qoslint):  # noqa: F811
    """Fix twice. Return the files that the first run changed, and its messages."""

    def run(files, usage, *options, **sections):
        repository.write({**files, "snapshot.yaml": snapshot(usage, **sections)})
        command = ("check", "--snapshot=snapshot.yaml", "--fix", "--unsafe-fixes", *options)
        result = qoslint(*command)
        assert result.returncode == 0, result.stdout + result.stderr
        texts = {name: (repository.root / name).read_text() for name in files}
        changed = {name: text for name, text in texts.items() if text != files[name]}
        if changed:
            assert qoslint(*command, "--dry-run").stdout == ""
        return changed, result.stderr

    return run
