"""One-line errors for invalid plugins."""

import os
import subprocess
import sys

import pytest

from qoslint.config.rules import RuleSettings
from qoslint.core.errors import PluginError, UsageError
from qoslint.engine.registry import select_rules
from qoslint.project.plugin_loader import load_plugins
from qoslint.reports.check.registry import load_reporter, render_report
from tests.plugin.builders import PAGE

CHECK = "def check_pod(verdict):\n    yield from ()\n"

INVALID_PLUGINS = {
    "import missing_of_acme": " cannot be loaded: ModuleNotFoundError: No module named",
    "raise ValueError('early')": " cannot be loaded: ValueError: early",
    "raise SystemExit(0)": " cannot be loaded: SystemExit: 0",
    "def a(:": " cannot be loaded: SyntaxError: ",
    "": ": no hooks found; decorate each with qoslint.plugin.hookimpl",
    "def qoslint_reporters(): return {}": ": no hooks found",
    "@hookimpl\ndef qoslint_rule_pakcs(): return []": (
        ": unknown hook 'qoslint_rule_pakcs', did you mean 'qoslint_rule_packs'?"
    ),
    "@hookimpl\ndef qoslint_reporters(report): return {}": "Argument(s) {'report'} are declared",
    "@hookimpl\ndef qoslint_reporters(): return {}['x']": "cannot be loaded: KeyError: 'x'",
    "@hookimpl\ndef qoslint_rule_packs():\n yield from ()\n raise OSError('late')": "OSError: late",
    "@hookimpl\ndef qoslint_rule_packs(): return RulePack('a', Path('.'), '')": (
        ": qoslint_rule_packs must return a list, not RulePack"
    ),
    "@hookimpl\ndef qoslint_rule_packs(): return ['a']": (
        ": qoslint_rule_packs returns 'a', which is not a RulePack"
    ),
    "@hookimpl\ndef qoslint_rule_packs(): return [RulePack('a', Path('/none'), '')]": (
        ": the rule pack 'a' cannot be read in /none: No such file or directory"
    ),
    "@hookimpl\ndef qoslint_workload_kinds(): return {'kinds': []}": (
        ": qoslint_workload_kinds must return a list, not dict"
    ),
    "@hookimpl\ndef qoslint_workload_kinds(): return [{'source': 'https://a', 'kinds': {}}]": (
        ": qoslint_workload_kinds: item 0: kinds must be a list, not a mapping"
    ),
    "@hookimpl\ndef qoslint_workload_kinds(): return [{1: {2}}]": (
        ": qoslint_workload_kinds: item 0 is not JSON data: "
    ),
    "@hookimpl\ndef qoslint_node_profiles(): return [{'name': 'a', 'capacity': {}}]": (
        ": qoslint_node_profiles: item 0: missing key 'memory' in capacity"
    ),
    "@hookimpl\ndef qoslint_node_profiles():"
    " return [{'name': 'a', 'capacity': {'memory': '1 GB'}}]": (
        ": qoslint_node_profiles: item 0: capacity.memory is not a valid quantity: "
    ),
    "@hookimpl\ndef qoslint_node_profiles():"
    " return [{'name': 'a', 'capacity': {'memory': 1}, 'kubeletConfig': 'a.yaml'}]": (
        ": qoslint_node_profiles: item 0: plugins cannot use kubeletConfig"
    ),
    "@hookimpl\ndef qoslint_injectors(): return [{'a': object()}]": (
        ": qoslint_injectors: item 0 is not JSON data: "
    ),
    "@hookimpl\ndef qoslint_injectors(): return [{'name': 'a', 'containers': []}]": (
        ": qoslint_injectors: item 0: missing key 'selection'"
    ),
    "@hookimpl\ndef qoslint_reporters(): return ['csv']": (
        ": qoslint_reporters must return a mapping, not ['csv']"
    ),
    "@hookimpl\ndef qoslint_reporters(): return {'a:b': 'c.d'}": (
        ": qoslint_reporters: invalid format name 'a:b'"
    ),
    "@hookimpl\ndef qoslint_reporters(): return {'csv': 'acme.table:render'}": (
        ": qoslint_reporters: 'csv' must be the dotted name of a function, not 'acme.table:render'"
    ),
}


@pytest.mark.parametrize(("code", "message"), INVALID_PLUGINS.items())
def test_error_names_invalid_plugin(installation, code, message):
    module = installation.add_plugin(code)
    error = installation.load_error()
    assert error.startswith("plugin acme 1.0")
    assert message.replace("MODULE", module) in error


def test_error_names_plugin_with_bad_metadata(installation):
    dist_info = installation.add_distribution("acme", "[qoslint]\nacme\n")
    assert installation.load_error().startswith("plugin acme 1.0 cannot be loaded: ")
    (dist_info / "entry_points.txt").write_text("[qoslint]\nacme = 1 2\n", "utf-8")
    assert installation.load_error().startswith("plugin acme 1.0 cannot be loaded: ")


INVALID_PACKS = {
    "no page": ({}, ": the rule pack 'acme' has no pages in "),
    "file name": (
        {"readme.md": PAGE},
        ": readme.md: the file name must have the form CODE-name.md",
    ),
    "no front matter": (
        {"ACME101-a.md": "# Title\n"},
        ": ACME101-a.md:1: a rule page must start with front matter",
    ),
    "not UTF-8": ({"ACME101-a.md": PAGE + "\udcff"}, ": ACME101-a.md: the page cannot be read: "),
    "broken front matter": (
        {"ACME101-a.md": PAGE.replace("severity: ", "severity: [")},
        ": ACME101-a.md:4: ",
    ),
    "empty front matter": (
        {"ACME101-a.md": "---\n\n---\n"},
        ": ACME101-a.md:1: the document must be a mapping, not nothing",
    ),
    "unknown key": (
        {"ACME101-a.md": PAGE.replace("confidence", "confidense")},
        ": ACME101-a.md:4: unknown key 'confidense', did you mean 'confidence'?",
    ),
    "wrong value": (
        {"ACME101-a.md": PAGE.replace("warning", "warnin")},
        ": ACME101-a.md:3: severity must be 'error', 'warning' or 'note', not 'warnin', did you",
    ),
    "no check": (
        {"ACME101-a.md": PAGE, "__init__.py": ""},
        ": ACME101-a.md: check MODULE_checks.a cannot be imported: ModuleNotFoundError: ",
    ),
    "no such check": (
        {"ACME101-a.md": PAGE.replace("since", "check: best_effort\nsince")},
        ": ACME101-a.md: check qoslint.checks.best_effort cannot be imported: ",
    ),
    "no subject": (
        {"ACME101-a.md": PAGE, "a.py": ""},
        ": ACME101-a.md: check MODULE_checks.a must define one of check_pod, ",
    ),
    "two subjects": (
        {"ACME101-a.md": PAGE, "a.py": CHECK + CHECK.replace("pod", "object")},
        " and defines check_pod and check_object",
    ),
    "subject of another kind": (
        {"ACME101-a.md": PAGE, "a.py": CHECK.replace("verdict", "verdict: 'WorkloadView'")},
        ": ACME101-a.md: check_pod receives PodView, not WorkloadView",
    ),
    "no argument": (
        {"ACME101-a.md": PAGE, "a.py": CHECK.replace("verdict", "")},
        ": ACME101-a.md: check_pod must take an argument of type PodView",
    ),
    "options of the check": (
        {"ACME101-a.md": PAGE.replace("since", "check: tiny_memory\nsince")},
        ": ACME101-a.md: check "
        "qoslint.checks.quantities.tiny_memory takes options; the page declares none",
    ),
    "options of the page": (
        {
            "ACME101-a.md": PAGE.replace(
                "---\n#", "options: {a: {description: b, type: integer, default: 1}}\n---\n#"
            ),
            "a.py": CHECK,
        },
        ": ACME101-a.md: declares options, but check MODULE_checks.a has none",
    ),
    "default of an option": (
        {
            "ACME101-a.md": PAGE.replace(
                "---\n#", "options: {a: {description: b, type: quantity, default: 1x}}\n---\n#"
            ),
            "a.py": CHECK.replace("verdict", "verdict, options"),
        },
        ": ACME101-a.md: the default of options.a must be a quantity: ",
    ),
}


@pytest.mark.parametrize(("files", "message"), INVALID_PACKS.values(), ids=INVALID_PACKS)
def test_error_names_invalid_rule_page(installation, files, message):
    module = installation.add_rule_pack(files)
    assert message.replace("MODULE", module) in installation.load_error()


def test_pack_without_package_requires_check_key(installation):
    installation.add_plugin(
        """
        @hookimpl
        def qoslint_rule_packs():
            return [RulePack("acme", Path(__file__).parent / "pages")]
        """
    )
    installation.write({"pages/ACME101-a.md": PAGE})
    assert installation.load_error().endswith(
        ": ACME101-a.md: set `check`, or give the rule pack a package of checks"
    )


def test_duplicate_code_error_names_both_packs(installation):
    installation.add_rule_pack({"ACME101-a.md": PAGE, "a.py": CHECK}, "acme", "one")
    installation.add_rule_pack({"ACME101-b.md": PAGE, "b.py": CHECK}, "other", "two")
    with pytest.raises(PluginError) as raised:
        select_rules(RuleSettings(), load_plugins().rule_packs)
    assert str(raised.value) == (
        "the rule packs 'acme' and 'other' both define rule ACME101: ACME101-a.md and ACME101-b.md"
    )


def test_pack_cannot_reuse_builtin_code(installation):
    installation.add_rule_pack({"QOS103-a.md": PAGE, "a.py": CHECK})
    with pytest.raises(PluginError, match="'qoslint' and 'acme' both define rule QOS103"):
        select_rules(RuleSettings(), load_plugins().rule_packs)


CONFLICTS = {
    "qoslint_reporters": (
        "{'csv': 'a.b'}",
        "acme 1.0 and other 1.0 both define the format 'csv'",
    ),
    "qoslint_node_profiles": (
        "[{'name': 'a', 'capacity': {'memory': 1}}]",
        "acme 1.0 and other 1.0 both define the node profile 'a'",
    ),
    "qoslint_workload_kinds": (
        "[{'source': 'https://a',"
        " 'kinds': [{'groups': ['a.b'], 'kinds': ['C'], 'builtBy': 'it'}]}]",
        "acme 1.0 and other 1.0 both define the kind 'C.a.b'",
    ),
}


@pytest.mark.parametrize("hook", CONFLICTS)
def test_conflict_error_names_both_plugins(installation, hook):
    value, message = CONFLICTS[hook]
    for name in ("other", "acme"):
        installation.add_plugin(f"@hookimpl\ndef {hook}(): return {value}", name)
    assert installation.load_error() == message


def test_builtin_format_cannot_be_overridden(installation):
    installation.add_plugin("@hookimpl\ndef qoslint_reporters(): return {'json': 'a.b'}")
    assert installation.load_error() == "qoslint and acme 1.0 both define the format 'json'"


def test_error_names_missing_or_failing_reporter(installation):
    module = installation.add_plugin(
        """
        @hookimpl
        def qoslint_reporters():
            return {"none": "MODULE.nothing", "bad": "MODULE.bad"}
        def bad(report, texts, style):
            raise ValueError("no report")
        """
    )
    formats = load_plugins().formats
    with pytest.raises(PluginError, match=rf"'none' \({module}\.nothing\) cannot be loaded: Att"):
        load_reporter("none", formats)
    with pytest.raises(PluginError, match=rf"'bad' \({module}\.bad\) failed: ValueError: no rep"):
        render_report("bad", None, None, formats=formats)
    with pytest.raises(UsageError, match="unknown format 'nome', did you mean 'none'"):
        load_reporter("nome", formats)


@pytest.mark.slow
def test_cli_exits_2_with_one_line(installation, repository):
    repository.write({"app.yaml": "kind: ConfigMap\n"})
    installation.add_plugin("import missing_of_acme")
    path = os.pathsep.join(
        [str(installation.directory), *filter(None, sys.path[:1]), *sys.path[1:]]
    )
    result = subprocess.run(
        [sys.executable, "-m", "qoslint", "check", "."],
        cwd=repository.root, env={**os.environ, "PYTHONPATH": path},
        capture_output=True, text=True, check=False,
    )  # fmt: skip
    assert (result.returncode, result.stdout) == (2, "")
    assert result.stderr.startswith(
        "qoslint: plugin acme 1.0 cannot be loaded: ModuleNotFoundError: "
    )
    assert result.stderr.count("\n") == 1
