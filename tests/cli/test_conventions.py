"""Colors, exit status, --stdin-filename, configuration precedence and suggestions."""

import os
import re

import pytest

POD = """\
apiVersion: v1
kind: Pod
metadata: {name: a, namespace: shop}
spec: {containers: [{name: app, image: x, resources: RESOURCES}]}
"""
REJECTED_POD = POD.replace("RESOURCES", "{requests: {cpu: 2}, limits: {cpu: 1}}")
CLEAN_POD = POD.replace("RESOURCES", "{requests: {memory: 64Mi}}")


@pytest.fixture
def root(repository):
    return repository.write({"a.yaml": REJECTED_POD}).root


@pytest.mark.parametrize(
    ("environment", "arguments", "colored"),
    [
        ({}, [], False),
        ({"FORCE_COLOR": "1"}, [], True),
        ({"FORCE_COLOR": "1", "NO_COLOR": "1"}, [], False),
        ({"FORCE_COLOR": "1", "NO_COLOR": ""}, [], True),
        ({"NO_COLOR": "1"}, ["--color", "always"], True),
        ({"FORCE_COLOR": "1"}, ["--color", "never"], False),
        ({"FORCE_COLOR": "1"}, ["--format", "json"], False),
        ({"FORCE_COLOR": "1"}, ["--format", "sarif", "--color", "always"], False),
    ],
)
def test_color_follows_option_and_environment(qoslint, root, environment, arguments, colored):
    result = qoslint("check", *arguments, env={**os.environ, **environment})
    assert ("\x1b[" in result.stdout) is colored


def test_file_output_is_never_colored(qoslint, root):
    qoslint("check", "--color", "always", "--output", "text:out.txt")
    assert "\x1b[" not in (root / "out.txt").read_text("utf-8")


def test_fail_on_never_does_not_hide_usage_errors(qoslint, root):
    assert qoslint("check").returncode == 1
    result = qoslint("check", "--fail-on=never")
    assert result.returncode == 0
    assert "QOS201" in result.stdout
    assert qoslint("check", "--fail-on=never", "missing").returncode == 2


def test_stdin_filename_replaces_file_content(qoslint, root):
    result = qoslint("check", "-", "--stdin-filename", "a.yaml", input=CLEAN_POD)
    assert (result.returncode, result.stderr) == (0, "")
    result = qoslint(
        "check", "-", "--stdin-filename", root / "a.yaml", input=f"# new\n{REJECTED_POD}"
    )
    assert result.returncode == 1
    assert "a.yaml:5" in result.stdout


def test_stdin_filename_uses_configured_cluster(qoslint, repository):
    limit_range = """\
        apiVersion: v1
        kind: LimitRange
        metadata: {name: d, namespace: shop}
        spec: {limits: [{type: Container, max: {memory: 32Mi}}]}
        """
    config = "clusters: [{name: prod, paths: [.]}]\n"
    repository.write({"a.yaml": CLEAN_POD, "b.yaml": limit_range, ".qoslint.yaml": config})
    result = qoslint("check", "-", "--stdin-filename", "a.yaml", input=CLEAN_POD)
    assert result.returncode == 1
    assert "QOS202" in result.stdout


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["a.yaml", "--stdin-filename", "a.yaml"], "requires - as the only PATH"),
        (["-", "a.yaml", "--stdin-filename", "a.yaml"], "requires - as the only PATH"),
        (["-", "--stdin-filename", "b.yaml"], "'b.yaml' does not exist"),
        (["-", "--fix", "--stdin-filename", "a.yaml"], "cannot be used with standard input"),
    ],
)
def test_rejects_invalid_stdin_filename_usage(qoslint, root, arguments, message):
    result = qoslint("check", *arguments, input=CLEAN_POD)
    assert result.returncode == 2
    assert message in result.stderr


@pytest.mark.parametrize(
    ("rules", "option"),
    [("ignore: [QOS201]", "--select=QOS201"), ("select: [QOS7]", "--preset=default")],
)
def test_command_line_replaces_configured_selection(qoslint, root, rules, option):
    (root / ".qoslint.yaml").write_text(f"rules:\n  {rules}")
    assert qoslint("check").returncode == 0
    assert qoslint("check", option).returncode == 1


def test_config_in_current_directory_applies_without_git(qoslint, root):
    (root / "apps").mkdir()
    (root / "a.yaml").rename(root / "apps/a.yaml")
    assert qoslint("check", "apps").returncode == 1
    (root / ".qoslint.yaml").write_text("rules: {ignore: [QOS201]}")
    assert qoslint("check", "apps").returncode == 0


@pytest.mark.parametrize(
    ("name", "is_suggested"),
    [("shop-critical", False), ("system-critical", True), ("sytem-node-critical", True)],
)
def test_system_class_is_suggested_only_if_it_was_meant(qoslint, root, name, is_suggested):
    (root / "a.yaml").write_text(
        "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\n"
        f"spec: {{priorityClassName: {name}, containers: [{{name: a, image: a}}]}}"
    )
    assert ("Did you mean 'system-node-critical'?" in qoslint("check").stdout) == is_suggested


def test_every_command_is_in_a_group_and_has_a_short_help(qoslint):
    sections = qoslint("--help").stdout.partition("Check manifests and changes:\n")[2]
    names = re.findall(r"^  ([a-z]+)  ", sections, re.MULTILINE)
    assert len(names) == 18
    for name in names:
        _, _, options = qoslint(name, "-h").stdout.partition("Options:\n")
        assert "--debug" not in options
        assert "...\n" not in options
        assert 0 < len(options.splitlines()) <= 24
