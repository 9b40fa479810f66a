"""Adding a rule takes only a page and a check module."""

import shutil
import sys
from pathlib import Path

import pytest

import qoslint.checks
from qoslint.api import Project
from qoslint.cli.rule_examples import verify_examples
from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.config.rule_pages import RulePack
from qoslint.config.rules import RuleSettings, load_pages
from qoslint.core.package_data import find_data_dir
from qoslint.engine.plugin_validation import validate_pack
from qoslint.engine.registry import select_rules
from qoslint.project.plugin_loader import load_builtin_plugins
from qoslint.project.run_spec import RunSpec
from qoslint.project.selection.types import Selection

OLD, NEW = "QOS103", "QOS199"
POD = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {containers: [{name: a, image: x}]}\n"


@pytest.fixture
def plugins(tmp_path, monkeypatch):
    """Copy the built-in rules into another pack and add one rule."""
    shutil.copytree(find_data_dir("rules"), tmp_path / "rules")
    for family in Path(qoslint.checks.__file__).parent.glob("[!_]*"):
        shutil.copytree(family, tmp_path / "copied_checks", dirs_exist_ok=True)
    before = {*tmp_path.rglob("*")}
    page = (tmp_path / "rules/QOS103-best-effort-pod.md").read_text("utf-8")
    page = page.replace(f"~ {OLD}", f"~ {OLD}, {NEW}")
    (tmp_path / f"rules/{NEW}-added-rule.md").write_text(page, "utf-8")
    shutil.copy(
        tmp_path / "copied_checks/best_effort_pod.py", tmp_path / "copied_checks/added_rule.py"
    )
    assert len({*tmp_path.rglob("*")} - before) == 2
    monkeypatch.syspath_prepend(tmp_path)
    pack = RulePack("copied", tmp_path / "rules", "copied_checks")
    yield load_builtin_plugins()._replace(rule_packs=(pack,))
    for name in [name for name in sys.modules if name.startswith("copied_checks")]:
        del sys.modules[name]


def test_new_rule_is_discovered_and_valid(plugins):
    (pack,) = plugins.rule_packs
    validate_pack(pack)
    old = {page.code for page in load_pages(load_builtin_plugins().rule_packs)}
    assert {page.code for page in load_pages([pack])} - old == {NEW}


def test_new_rule_is_selected(plugins):
    assert NEW in {rule.page.code for rule in select_rules(RuleSettings(), plugins.rule_packs)}
    (rule,) = select_rules(RuleSettings(select=(NEW,)), plugins.rule_packs)
    assert rule.check.function.__module__ == "copied_checks.added_rule"


def test_new_rule_examples_are_verified(plugins):
    by_code = {page.code: page for page in load_pages(plugins.rule_packs)}
    failures = dict(verify_examples(by_code[NEW], by_code, plugins))
    assert len(failures) > 3
    assert not any(failures.values())


def test_new_rule_is_run_and_listed(plugins, repository):
    repository.write({"app.yaml": POD})
    project = find_project([str(repository.root)])
    report = (
        Project(RunSpec(load_config(project, plugins), Selection(project.paths))).check().report
    )
    assert [finding.rule for finding in report.findings] == [OLD, NEW]
    assert NEW in {rule.code for rule in report.rules}
