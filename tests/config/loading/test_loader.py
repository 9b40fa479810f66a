"""The `rules`, `remotes` and `renderer` keys of the config."""

import datetime

import pytest

from qoslint.config.rules import RuleException, RuleSettings
from qoslint.core.results.findings import Severity


def test_preset_defaults_to_default(repository):
    assert repository.load_text("kubernetes: '1.36'\n").rules == RuleSettings()
    assert repository.load_text("").rules.preset == "default"


def test_parses_rule_selection(repository):
    config = repository.load_text(
        """\
        rules:
          preset: pedantic
          select: [QOS1]
          extend: [QOS108]
          ignore: [QOS405]
          severity: {QOS103: error}
          options: {QOS701: {floor: 1Mi}}
          exceptions:
          - {rule: QOS103, object: a/DaemonSet/*, container: agent, reason: r, expires: 2027-06-30}
          - {rule: QOS104, object: a/Pod/b, reason: s}
        """
    )
    assert config.rules == RuleSettings(
        preset="pedantic",
        select=("QOS1",),
        extend=("QOS108",),
        ignore=("QOS405",),
        severity={"QOS103": Severity.ERROR},
        options={"QOS701": {"floor": "1Mi"}},
        exceptions=(
            RuleException("QOS103", "a/DaemonSet/*", "r", "agent", datetime.date(2027, 6, 30)),
            RuleException("QOS104", "a/Pod/b", "s"),
        ),
    )


def test_rejects_invalid_expiry_date(repository):
    text = """\
rules:
  exceptions:
  - rule: QOS103
    object: a/Pod/b
    reason: r
    expires: soon
"""
    assert repository.load_error(text) == (
        ".qoslint.yaml:6: rules.exceptions[0].expires must be a date such as 2027-06-30, not 'soon'"
    )


def test_exception_requires_reason(repository):
    text = "rules:\n  exceptions:\n  - {rule: QOS103, object: a/Pod/b}\n"
    assert repository.load_error(text) == (
        ".qoslint.yaml:3: missing key 'reason' in rules.exceptions[0]"
    )


def test_remotes_are_relative_to_config_file(repository):
    repository.make_dirs("team/vendor/charts")
    repository.write_file(
        "team/.qoslint.yaml", "remotes: {https://github.com/acme/charts: vendor/charts}"
    )
    config = repository.load("team")
    assert config.rendering.remotes == {"https://github.com/acme/charts": "team/vendor/charts"}
    assert config.notices == ()


def test_rejects_missing_remote_path(repository):
    assert repository.load_error("remotes:\n  https://a.b/c: vendor/charts\n") == (
        ".qoslint.yaml:2: remotes[https://a.b/c] refers to 'vendor/charts', which does not exist"
    )


def test_parses_renderer(repository):
    assert repository.load().rendering.renderer == "auto"
    assert repository.load_text("renderer: path").rendering.renderer == "path"
    assert repository.load_error("renderer: embeded") == (
        ".qoslint.yaml:1: renderer must be 'auto', 'embedded', 'path' or 'none', not 'embeded', "
        "did you mean 'embedded'?"
    )


def test_chart_uses_kubernetes_version_of_its_cluster(repository):
    repository.make_dirs("a", "b")
    kubernetes = repository.load_text(
        "clusters:\n"
        "- {name: one, paths: [a], kubernetes: '1.34'}\n"
        "- {name: two, paths: [b], kubernetes: '1.35'}\n"
    ).rendering.kubernetes
    assert [kubernetes(file) for file in ("a/Chart.yaml", "b/c/Chart.yaml")] == ["1.34", "1.35"]


@pytest.mark.parametrize("key", ["select", "extend", "ignore"])
def test_unknown_rule_is_reported_at_its_line(repository, key):
    assert repository.load_error(f"rules:\n  {key}:\n  - QOS1033\n") == (
        f".qoslint.yaml:3: rules.{key}[0] refers to unknown rule 'QOS1033', did you mean 'QOS103'?"
    )


@pytest.mark.parametrize(
    "entry",
    [
        *(f"{key}: [%s]" for key in ("select", "extend", "ignore", "strict")),
        "severity: {%s: note}",
        "options: {%s: {floor: 1Mi}}",
        "exceptions: [{rule: %s, object: a/Pod/b, reason: why}]",
    ],
)
def test_rule_name_is_equivalent_to_code(repository, entry):
    by_name, by_code = (
        repository.load_text(f"rules:\n  {entry % rule}").rules
        for rule in ("tiny-memory", "QOS701")
    )
    assert by_name == by_code != repository.load_text("rules: {}").rules


def test_misplaced_key_names_its_section(repository):
    assert repository.load_error("ignore: [QOS103]").endswith("move it under 'rules'")


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("{QOS702: {floor: 1}}", "rules.options.QOS702 has no options"),
        ("{QOS799: {floor: 1}}", "rules.options.QOS799 refers to unknown rule"),
        ("{QOS7: {floor: 1}}", "rules.options.QOS7 has no options"),
        ("{QOS701: {}, tiny-memory: {}}", "rules.options.tiny-memory duplicates QOS701"),
        (
            "{QOS701: {flor: 1}}",
            "rules.options.QOS701.flor is not an option of this rule, did you mean 'floor'?",
        ),
        ("{QOS701: {floor: [1]}}", "rules.options.QOS701.floor must be a quantity: "),
    ],
)
def test_rejects_invalid_rule_option(repository, options, message):
    error = repository.load_error(f"rules:\n  preset: default\n  options: {options}\n")
    assert error.startswith(f".qoslint.yaml:3: {message}")
