"""Fixtures that install temporary plugins."""

import sys
import textwrap
from itertools import count

import pytest

from qoslint.core.errors import PluginError
from qoslint.project.plugin_loader import load_plugins

_MODULE_IDS = count()

PLUGIN_IMPORTS = "from qoslint.plugin import RulePack, hookimpl\nfrom pathlib import Path\n"


class Installation:
    """A temporary site-packages directory."""

    def __init__(self, directory):
        self.directory = directory

    def write(self, files):
        for name, text in files.items():
            file = self.directory / name
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(textwrap.dedent(text).encode("utf-8", "surrogateescape"))

    def add_distribution(self, name, entry_points, version="1.0"):
        """Write only the metadata of a distribution."""
        directory = f"{name.replace('-', '_')}-{version}.dist-info"
        self.write(
            {
                f"{directory}/METADATA": (
                    f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n"
                ),
                f"{directory}/entry_points.txt": entry_points,
            }
        )
        return self.directory / directory

    def add_plugin(self, code, name="acme"):
        """Install `code` as a plugin and return its module name."""
        module = f"plugin_of_a_test_{next(_MODULE_IDS)}"
        self.write(
            {f"{module}.py": PLUGIN_IMPORTS + textwrap.dedent(code).replace("MODULE", module)}
        )
        self.add_distribution(name, f"[qoslint]\n{name} = {module}\n")
        return module

    def add_rule_pack(self, files, name="acme", directory="pages", package="MODULE_checks"):
        """Install a plugin whose rule pack has these pages and check modules."""
        code = f"""
        @hookimpl
        def qoslint_rule_packs():
            return [RulePack("{name}", Path(__file__).parent / "{directory}", "{package}")]
        """
        module = self.add_plugin(code, name)
        (self.directory / directory).mkdir(exist_ok=True)
        for file, text in files.items():
            parent = f"{module}_checks" if file.endswith(".py") else directory
            self.write({f"{parent}/{file}": text})
        return module

    def load_error(self):
        """Return the one-line error from loading the plugins."""
        with pytest.raises(PluginError) as raised:
            load_plugins()
        message = str(raised.value)
        assert "\n" not in message
        return message


@pytest.fixture
def installation(tmp_path, monkeypatch):
    directory = tmp_path / "site-packages"
    directory.mkdir()
    before = {*sys.modules}
    # Insert after the script directory, which plugin discovery skips.
    monkeypatch.setattr(sys, "path", [*sys.path[:1], str(directory), *sys.path[1:]])
    yield Installation(directory)
    for name in {*sys.modules} - before:
        if name.startswith("plugin_of_a_test_"):
            del sys.modules[name]
