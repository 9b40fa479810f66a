"""Discovery of installed plugins."""

import sys

from qoslint.project.plugin_loader import (
    find_plugin_distributions,
    load_builtin_plugins,
    load_plugins,
)

GROUP = "[qoslint]\nacme = acme\n"


def find_names():
    return [distribution.name for distribution in find_plugin_distributions()]


def test_finds_only_distributions_with_the_entry_point_group(installation):
    installation.add_distribution("mine", f"[console_scripts]\na = b:c\n\n{GROUP}")
    installation.add_distribution(
        "other", "[console_scripts]\nqoslint = a:b\n[qoslint.more]\na = b\n"
    )
    installation.write({"none-1.0.dist-info/METADATA": "Name: none\n", "acme.py": GROUP})
    assert find_names() == ["mine"]


def test_sorts_by_normalized_name(installation):
    for name in ("b-plugin", "c.plugin", "A_plugin"):
        installation.add_distribution(name, GROUP)
    assert find_names() == ["A_plugin", "b-plugin", "c.plugin"]


def test_first_distribution_of_a_name_shadows_others(installation, tmp_path):
    second = type(installation)(tmp_path / "second")
    installation.add_distribution("acme-plugin", "[other]\n", version="1.0")
    second.add_distribution("Acme.Plugin", GROUP, version="2.0")
    sys.path.append(str(second.directory))
    assert find_names() == []
    sys.path.insert(1, str(second.directory))
    assert find_names() == ["Acme.Plugin"]


def test_skips_path_entries_that_are_not_directories(installation, tmp_path):
    installation.add_distribution("mine", GROUP)
    (tmp_path / "some.zip").write_bytes(b"")
    sys.path[1:1] = [str(tmp_path / "some.zip"), str(tmp_path / "nowhere")]
    assert find_names() == ["mine"]


def test_ignores_metadata_in_the_current_directory(installation, monkeypatch):
    installation.add_plugin("raise SystemExit('loaded')")
    monkeypatch.chdir(installation.directory)
    monkeypatch.setattr(sys, "path", [str(installation.directory), *sys.path[2:]])
    assert load_plugins() == load_builtin_plugins()
    monkeypatch.setattr(sys, "path", ["", *sys.path[1:]])
    assert load_plugins() == load_builtin_plugins()
