"""Strict rules and invalid or unused exceptions in the config."""

import re

import pytest

from qoslint.core.errors import ConfigError, UsageError
from tests.scenarios.builders import IGNORE_COMMENT, make_deployment

BASE = {"base/kustomization.yaml": "resources: [a.yaml]\n", "base/a.yaml": make_deployment()}


def test_strict_rule_cannot_be_suppressed(repository):
    config = """\
        rules:
          select: [QOS701, QOS903]
          strict: [QOS701]
          exceptions: [{rule: QOS701, object: shop/Deployment/web, reason: r}]
        """
    text = make_deployment(
        container=f" {IGNORE_COMMENT}", pod="\n      annotations: {qoslint.dev/ignore: QOS701 r}"
    )
    report = repository.write({".qoslint.yaml": config, "a.yaml": text}).check()
    rules = [(finding.rule, finding.location.file) for finding in report.findings]
    assert rules.count(("QOS701", "a.yaml")) == 2
    messages = [finding.message for finding in report.findings if finding.rule == "QOS903"]
    assert messages == [
        "Suppression exception has no effect: QOS701 is configured as strict.",
        "Suppression annotation has no effect: QOS701 is configured as strict.",
        "Suppression comment has no effect: QOS701 is configured as strict.",
    ]
    assert report.suppressed == ()


@pytest.mark.slow
def test_shared_finding_remains_for_unsuppressed_object(repository):
    files = {
        **BASE,
        ".qoslint.yaml": "rules:\n  select: [QOS701]\n  exceptions:\n"
        "  - {rule: QOS701, object: prod/Deployment/web, reason: r}\n",
        "prod/kustomization.yaml": "resources: [../base]\nnamespace: prod\n",
        "stage/kustomization.yaml": "resources: [../base]\nnamespace: stage\n",
    }
    report = repository.write(files).check()
    assert {finding.objects for finding in report.findings} == {("Deployment stage/web",)}
    assert {finding.finding.objects for finding in report.suppressed} == {("Deployment prod/web",)}


@pytest.mark.parametrize("ignored", ["QOS701", "QOS7"])
def test_strict_rule_cannot_be_ignored(repository, ignored):
    config = f"rules: {{strict: [QOS7], ignore: [{ignored}]}}\n"
    with pytest.raises(UsageError, match=r"QOS701 is in rules\.strict and cannot be ignored"):
        repository.write({".qoslint.yaml": config, "a.yaml": make_deployment()}).check()


@pytest.mark.parametrize(
    ("config", "message"),
    [
        ("exceptions: [{rule: QOS7001, object: a, reason: r}]", "did you mean 'QOS701'?"),
        ("exceptions: [{rule: QOS701, object: a, reason: ' '}]", "exceptions[0].reason"),
        ("exceptions: [{rule: QOS701, object: a}]", "reason"),
        ("strict: [QOS999]", "strict[0] refers to unknown rule"),
    ],
)
def test_invalid_suppression_config_is_an_error(repository, config, message):
    files = {".qoslint.yaml": f"rules:\n  {config}\n", "a.yaml": make_deployment()}
    with pytest.raises(ConfigError, match=re.escape(message)) as error:
        repository.write(files).check()
    assert str(error.value).startswith(".qoslint.yaml:2: ")


def make_exception_config(**overrides):
    fields = {"rule": "QOS701", "object": "shop/Deployment/web", "reason": "r", **overrides}
    listed = ", ".join(f"{key}: {value!r}" for key, value in fields.items())
    return f"rules:\n  select: [QOS701, QOS903]\n  exceptions:\n  - {{{listed}}}\n"


@pytest.mark.parametrize(
    ("overrides", "message"),
    [
        ({}, ""),
        ({"container": "app"}, ""),
        ({"container": "gone"}, "Suppression exception for QOS701 is unused."),
        ({"object": "shop/Deployment/gone"}, "for QOS701 is unused."),
        ({"rule": "QOS903"}, "has no effect: QOS903 cannot be suppressed this way."),
        ({"expires": "2020-01-31"}, "expired on 2020-01-31."),
        ({"expires": "9999-01-31"}, ""),
    ],
)
def test_reports_unused_exception_at_its_line(repository, overrides, message):
    files = {".qoslint.yaml": make_exception_config(**overrides), "a.yaml": make_deployment()}
    report = repository.write(files).check()
    reported = [finding for finding in report.findings if finding.rule == "QOS903"]
    assert [message in finding.message for finding in reported] == [True] * bool(message)
    assert all(finding.location.span.start.line == 4 for finding in reported)
    assert {finding.location.file for finding in reported} <= {".qoslint.yaml"}


def test_reports_unused_exception_only_after_complete_scan(repository):
    files = {
        ".git/config": "",
        ".qoslint.yaml": make_exception_config(object="shop/Deployment/gone"),
        "x/a.yaml": make_deployment(),
        "y/b.yaml": "kind: Pod\nspec: [\n",
    }
    rules = [finding.rule for finding in repository.write(files).check().findings]
    assert "QOS903" not in rules
    rules = [finding.rule for finding in repository.check("x").findings]
    assert "QOS903" not in rules
    (repository.root / "y/b.yaml").unlink()
    rules = [finding.rule for finding in repository.check().findings]
    assert rules.count("QOS903") == 1
