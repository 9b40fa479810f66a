"""A temporary repository for config tests."""

import pytest

from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.core.errors import ConfigError
from qoslint.project.plugin_loader import load_builtin_plugins
from tests.conftest import Repository


class ConfigRepository(Repository):
    """A temporary directory marked as a Git root."""

    def __init__(self, root):
        super().__init__(root)
        (root / ".git").mkdir()

    def make_dirs(self, *names):
        for name in names:
            (self.root / name).mkdir(parents=True, exist_ok=True)

    def load(self, *paths, config=None):
        paths = [str(self.root / path) for path in paths or ["."]]
        return load_config(
            find_project(paths, config and str(self.root / config)), load_builtin_plugins()
        )

    def load_text(self, text):
        """Load a .qoslint.yaml with this text."""
        self.write_file(".qoslint.yaml", text)
        return self.load()

    def load_error(self, text):
        """Return the error from loading a .qoslint.yaml with this text."""
        with pytest.raises(ConfigError) as raised:
            self.load_text(text)
        return str(raised.value)


@pytest.fixture
def repository(tmp_path):
    return ConfigRepository(tmp_path)
