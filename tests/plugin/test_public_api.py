"""`qoslint.plugin` and the guide that documents it."""

import dataclasses
import re
import subprocess
import sys

import pytest

import qoslint
from qoslint import plugin
from qoslint.engine.kinds import CHECK_KINDS
from tests.plugin.builders import EXAMPLE, GUIDE, ROOT


def test_example_imports_only_the_plugin_api():
    code = "".join(file.read_text() for file in EXAMPLE.rglob("*.py"))
    assert set(re.findall(r"(?:from|import) (qoslint[\w.]*)", code)) == {"qoslint.plugin"}


def test_every_subject_is_exported_and_documented():
    subjects = dict(re.findall(r"^\| `(check_\w+)` \| `(\w+)`", GUIDE, re.MULTILINE))
    assert len(subjects) == 4
    assert subjects.items() <= {(kind.name, kind.subject) for kind in CHECK_KINDS}
    assert set(subjects.values()) <= set(plugin.__all__)


def test_reference_describes_every_name_and_no_internal_type():
    reference = (ROOT / "docs/reference/plugin-api.md").read_text()
    for name in plugin.__all__:
        assert re.search(rf"^## {name}\n\n\w|^\| `{name}\b", reference, re.MULTILINE), name
    assert not re.search("Evaluated|Effective|KubeObject|Kubelet", reference)


def test_guide_shows_an_example_check():
    assert (EXAMPLE / "checks/small_jvm.py").read_text() in GUIDE


def test_guide_shows_an_example_page():
    assert (EXAMPLE / "rules/ACME103-small-jvm.md").read_text() in GUIDE


def test_reference_lists_the_members_that_the_example_checks_use():
    reference = (ROOT / "docs/reference/plugin-api.md").read_text()
    code = "".join(file.read_text() for file in EXAMPLE.glob("checks/*.py"))
    used = set(re.findall(r"[\w\])]\.(\w+)", code))
    types = [value for value in vars(plugin).values() if isinstance(value, type)]
    members = {name for name in used if any(hasattr(type_, name) for type_ in types)}
    assert "exceeds" in members
    assert members <= set(re.findall(r"(?m)^(?:\| `|(?=\w+ = ))(\w+)", reference))


@pytest.mark.slow
def test_example_passes_strict_mypy():
    command = [sys.executable, "-m", "mypy", "--strict", EXAMPLE]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout


@pytest.mark.parametrize("module", [qoslint, plugin], ids=["python", "plugin"])
def test_public_records_are_frozen_dataclasses(module):
    for name in module.__all__:
        value = getattr(module, name)
        assert not (isinstance(value, type) and issubclass(value, tuple)), name
        if dataclasses.is_dataclass(value):
            assert value.__dataclass_params__.frozen, name


def test_guide_policy_needs_no_code(repository):
    config = re.search(r'title=".qoslint.yaml"\n(.*?)```', GUIDE, re.DOTALL)[1]
    pod = """
        apiVersion: v1
        kind: Pod
        metadata: {name: a, namespace: shop, labels: {tier: critical}}
        spec: {containers: [{name: c, image: x}]}
    """
    report = repository.write({".qoslint.yaml": config, "pod.yaml": pod}).check()
    assert {"QOS109", "QOS808"} <= {finding.rule for finding in report.findings}


def test_longest_prefix_selects_the_help_url():
    def list_urls(**urls):
        pack = plugin.RulePack("acme", EXAMPLE / "rules", help_urls=urls)
        return [page.help_url for page in pack.parsed_pages]

    assert list_urls(ACME="general", ACME102="specific") == [
        "general",
        "specific",
        "general",
        "general",
        "general",
        "general",
    ]
    assert list_urls(OTHER="unrelated") == [""] * 6
