"""QOS007 for baseline and config changes, and attempts to suppress QOS007 itself."""

import json

import pytest

from qoslint.gate.judging import severity as judging
from qoslint.project.check import run_rules
from tests.scenarios.builders import (
    RULES,
    RULES_PREFIX,
    WEB_FINDING,
    add_ignore_comments,
    make_annotated_deployment,
    make_deployment,
    make_exception,
    make_exceptions_config,
)


def test_reports_new_baseline_entries_at_first_line(history, list_new_suppressions):
    history.commit({".qoslint.yaml": RULES, "a.yaml": make_deployment()})
    history.run("check", "--write-baseline", "known.json")
    history.commit({})
    ((file, line, message),) = list_new_suppressions("--baseline", "known.json")
    assert (file, line) == ("known.json", 1)
    assert message == (f"Since HEAD~1, the baseline suppresses 2 more findings: {WEB_FINDING}.")
    assert list_new_suppressions("--baseline", "known.json", since="HEAD") == []
    history.commit({"c.yaml": make_deployment().replace("shop", "other")})
    history.run("check", "--write-baseline", "known.json")
    history.commit({})
    ((*_, message),) = list_new_suppressions("--baseline", "known.json", since="HEAD~2")
    assert "suppresses 2 more findings: QOS701 on Deployment other/web" in message


@pytest.mark.parametrize(
    ("config", "line", "expected"),
    [
        (f"{RULES_PREFIX}  ignore:\n    - QOS1\n    - QOS70\n", 5, "ignores QOS701"),
        (f"{RULES_PREFIX}  ignore: [QOS007]\n", 3, "ignores QOS007"),
        ("rules:\n  select: [QOS007, QOS903]\n", 2, "no longer selects QOS701"),
        (f"{RULES_PREFIX}  severity:\n    QOS701: note\n", 4, "lowers the severity of QOS701"),
    ],
)
@pytest.mark.parametrize("config_args", [(), ("--config-from", "HEAD~1")])
def test_reports_relaxed_rule_at_its_config_line(
    history, list_new_suppressions, config, line, expected, config_args
):
    history.commit({".qoslint.yaml": RULES, "a.yaml": make_deployment()})
    history.commit({".qoslint.yaml": config})
    assert list_new_suppressions(*config_args) == [
        (
            ".qoslint.yaml",
            line,
            f"Since HEAD~1, the configuration {expected}.",
        )
    ]


@pytest.mark.parametrize(
    ("file", "before", "after", "line"),
    [
        (".qoslint.yaml", "rules: {extend: [QOS808]}\n", "# none\n", 1),
        (".qoslint.yaml", "rules: {preset: pedantic, extend: [QOS808]}\n", "rules: {}\n", 1),
    ],
)
def test_reports_config_change_at_nearest_line(
    history, list_new_suppressions, file, before, after, line
):
    history.commit({file: before, "a.yaml": make_deployment()})
    history.commit({file: after})
    findings = list_new_suppressions()
    assert [finding[:2] for finding in findings] == [(file, line)]


def test_ignores_stricter_config(history, list_new_suppressions):
    lenient = f"{RULES_PREFIX}  ignore: [QOS701]\n"
    history.commit({".qoslint.yaml": lenient, "a.yaml": make_deployment()})
    history.commit({".qoslint.yaml": "rules: {strict: [QOS7], severity: {QOS903: error}}"})
    assert list_new_suppressions() == []


def test_reports_deleted_config(history, list_new_suppressions):
    config = "rules: {select: [QOS007, QOS701, QOS808]}\n"
    history.commit({".qoslint.yaml": config, "a.yaml": make_deployment()})
    history.commit({}, ".qoslint.yaml")
    ((file, line, message),) = list_new_suppressions()
    assert (file, line) == (".qoslint.yaml", 1)
    assert message.startswith("Since HEAD~1, the configuration no longer selects QOS808")


def test_reports_rule_that_is_no_longer_strict(history, list_new_suppressions):
    text = add_ignore_comments(make_deployment(), {1: "after"})
    history.commit({".qoslint.yaml": f"{RULES_PREFIX}  strict: [QOS701]\n", "a.yaml": text})
    history.commit({".qoslint.yaml": RULES})
    ((file, line, message),) = list_new_suppressions()
    assert (file, line) == (".qoslint.yaml", 1)
    assert "allows suppression of QOS701" in message


def test_reports_option_change(history, list_new_suppressions):
    options = "rules: {{extend: [QOS403], options: {{QOS403: {{max-ratio: {}, priority: 0}}}}}}\n"
    limits = "400Mi\n            limits:\n              memory: 4Gi"
    text = make_deployment().replace(": 400", f": {limits}")
    history.commit({".qoslint.yaml": options.format(4), "a.yaml": text})
    history.commit({".qoslint.yaml": options.format(20)})
    ((*_, message),) = list_new_suppressions()
    assert "changes the options of QOS403" in message


def test_ignores_comment_for_strict_rule(history, list_new_suppressions):
    config = f"{RULES_PREFIX}  strict: [QOS701]\n"
    history.commit({".qoslint.yaml": config, "a.yaml": make_deployment()})
    history.commit({"a.yaml": add_ignore_comments(make_deployment(), {17: "after"})})
    assert list_new_suppressions() == []


BYPASS_ATTEMPTS = [
    {
        "a.yaml": add_ignore_comments(make_deployment(), {17: "after"}).replace(
            "[QOS701", "[QOS701, QOS007"
        )
    },
    {
        "a.yaml": add_ignore_comments(make_deployment(), {17: "after"}).replace(
            "[QOS701", "[QOS0, QOS701"
        )
    },
    {
        "a.yaml": make_annotated_deployment(
            "QOS007 known", text=add_ignore_comments(make_deployment(), {17: "after"})
        )
    },
    {
        "a.yaml": add_ignore_comments(make_deployment(), {17: "after"}),
        ".qoslint.yaml": make_exceptions_config(make_exception("*", rule="QOS007")),
    },
    {
        "a.yaml": add_ignore_comments(make_deployment(), {17: "after"}),
        ".qoslint.yaml": f"{RULES_PREFIX}  ignore: [QOS007]\n",
    },
    {
        "a.yaml": add_ignore_comments(make_deployment(), {17: "after"}),
        ".qoslint.yaml": "rules: {select: [QOS701, QOS903]}\n",
    },
]


@pytest.mark.parametrize("change", BYPASS_ATTEMPTS)
@pytest.mark.parametrize("config_args", [(), ("--config-from", "HEAD~1")])
def test_change_cannot_suppress_qos007(history, list_new_suppressions, change, config_args):
    history.commit({".qoslint.yaml": RULES, "a.yaml": make_deployment()})
    history.commit(change)
    findings = list_new_suppressions(*config_args)
    assert {file for file, *_ in findings} == change.keys()


def test_baseline_cannot_suppress_qos007(history, list_new_suppressions):
    entries = [
        {"object": obj, "rule": "QOS007", "field": ""}
        for obj in ("a.yaml", "the change", "known.json", "Deployment shop/web")
    ]
    baseline = json.dumps({"schemaVersion": 1, "findings": entries})
    history.commit({".qoslint.yaml": RULES, "a.yaml": make_deployment(), "known.json": baseline})
    history.commit({"a.yaml": add_ignore_comments(make_deployment(), {17: "after"})})
    assert len(list_new_suppressions("--baseline", "known.json")) == 1


def test_reports_comment_that_targets_qos007(history):
    text = add_ignore_comments(make_deployment(), {17: "after"}).replace("[QOS701", "[QOS007")
    history.commit({".qoslint.yaml": RULES, "a.yaml": text})
    report = json.loads(history.run("check", "--format", "json").stdout)
    assert "Suppression comment has no effect: QOS007 cannot be suppressed this way." in {
        finding["message"] for finding in report["findings"]
    }


def test_reports_head_suppressions_when_using_base_config(history, list_new_suppressions):
    history.commit({".qoslint.yaml": RULES, "a.yaml": make_deployment()})
    history.commit({".qoslint.yaml": make_exceptions_config(make_exception())})
    assert [finding[:2] for finding in list_new_suppressions("--config-from", "HEAD~1")] == [
        (".qoslint.yaml", 4)
    ]
    history.commit({".qoslint.yaml": RULES})
    history.run("check", "--write-baseline", "known.json")
    history.commit({"a.yaml": make_deployment() + "# the same\n"})
    findings = list_new_suppressions("--config-from", "HEAD~1", "--baseline", "known.json")
    assert [finding[:2] for finding in findings] == [("known.json", 1)]
    assert (
        list_new_suppressions("--config-from", "HEAD", "--baseline", "known.json", since="HEAD")
        == []
    )


def test_invalid_head_config_suppresses_nothing(history, list_new_suppressions):
    history.commit({".qoslint.yaml": RULES, "a.yaml": make_deployment()})
    history.commit({".qoslint.yaml": "rules: 1\n"})
    assert list_new_suppressions("--config-from", "HEAD~1") == []


def test_explicit_config_is_compared_with_its_base_version(history, list_new_suppressions):
    history.commit({"ci/settings.yaml": RULES, "a.yaml": make_deployment()})
    history.commit({"ci/settings.yaml": make_exceptions_config(make_exception())})
    findings = list_new_suppressions("--config", "ci/settings.yaml")
    assert [finding[:2] for finding in findings] == [("ci/settings.yaml", 4)]


def test_reports_staged_suppressions(history):
    history.commit({".qoslint.yaml": RULES, "a.yaml": make_deployment()})
    history.repository.write({"a.yaml": add_ignore_comments(make_deployment(), {17: "after"})})
    history.git("add", "--all")
    result = history.run("check", "--staged", "--format", "json")
    assert "QOS007" in {finding["rule"] for finding in json.loads(result.stdout)["findings"]}


def test_severity_defaults_to_warning_and_is_configurable(history):
    history.commit({".qoslint.yaml": RULES, "a.yaml": make_deployment()})
    history.commit({"a.yaml": add_ignore_comments(make_deployment(), {1: "after"})})
    since = ("check", "--since", "HEAD~1")
    assert history.status(*since) == 0
    assert history.status(*since, "--fail-on", "warning") == 1
    history.commit(
        {
            ".qoslint.yaml": f"{RULES_PREFIX}  severity: {{QOS007: error}}\n",
            "a.yaml": make_deployment(),
        }
    )
    history.commit({"a.yaml": add_ignore_comments(make_deployment(), {1: "after"})})
    assert history.status(*since) == 1


@pytest.mark.parametrize("output_format", ["sarif", "text", "markdown", "github"])
def test_formats_include_qos007(history, output_format):
    history.commit({".qoslint.yaml": RULES, "a.yaml": make_deployment()})
    history.commit({"a.yaml": add_ignore_comments(make_deployment(), {1: "after"})})
    result = history.run("check", "--since", "HEAD~1", "--format", output_format)
    assert result.exit_code == 0, result.output
    assert "QOS007" in result.stdout


def test_rules_run_once_per_revision_and_configuration(history, list_new_suppressions, monkeypatch):
    states = []

    def record_call(state, *arguments, **keywords):
        states.append(state)
        return run_rules(state, *arguments, **keywords)

    history.commit({".qoslint.yaml": RULES, "a.yaml": make_deployment()})
    history.commit(
        {
            ".qoslint.yaml": f"{RULES_PREFIX}  ignore: [QOS701]\n",
            "a.yaml": make_deployment() + "# edited\n",
        }
    )
    monkeypatch.setattr(judging, "run_rules", record_call)
    assert len(list_new_suppressions("--config-from", "HEAD~1")) == 1
    # The change's configuration leaves no finding at the head, so its base needs no run.
    assert len(set(map(id, states))) == len(states) == 3
