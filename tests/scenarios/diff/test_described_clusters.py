"""What an entry of `clusters` implies, with and without `paths`."""

import json

import pytest

from tests.builders import build_memory_container, build_object, build_workload, format_workload
from tests.scenarios.diff.builders import CLASS, check, list_errors
from tests.scenarios.operators.builders import make
from tests.usage.snapshot.builders import snapshot

QUOTA = json.dumps(build_object("ResourceQuota", "team", spec={"hard": {"pods": "2"}}))


def format_web(**fields):
    container = build_memory_container(limit="1Gi")
    return json.dumps(build_workload("web", container, namespace=None, **fields), indent=1)


@pytest.mark.parametrize(
    ("entry", "is_complete"),
    [
        ("name: default, nodes: [eks/m5.large]", False),
        ("name: default, namespace: shop", False),
        ("name: default, complete: true", True),
        ("name: default, paths: [apps]", True),
        ("name: default, paths: [apps], complete: false", False),
        ("each: '*'", True),
    ],
)
@pytest.mark.parametrize("field", ["priorityClassName", "runtimeClassName"])
def test_a_missing_class_is_an_error_only_in_a_complete_cluster(history, field, entry, is_complete):
    config = f"clusters: [{{{entry}}}]"
    history.commit({".qoslint.yaml": config, "apps/web.yaml": format_web(**{field: "gpu"})})

    _, report = check(history)

    [finding] = (item for item in report["findings"] if item["rule"] in ("QOS301", "QOS211"))
    assert (finding["severity"] == "error") is is_complete
    assert ("`complete: false`" in finding["help"]) is is_complete


@pytest.mark.parametrize(
    ("manifest", "is_named"),
    [
        (format_web(priorityClassName="hihg"), False),
        (format_web(priorityClassName="system-x"), False),
        (make("TargetAllocator", "{priorityClassName: gpu}"), True),
        (make("TargetAllocator", "{priorityClassName: system-x}"), False),
    ],
    ids=["similar name", "reserved name", "unknown pods", "unknown pods and a reserved name"],
)
def test_the_help_names_the_setting_only_if_it_may_be_the_repair(history, manifest, is_named):
    config = "clusters: [{name: prod, paths: [.]}]"
    history.commit({".qoslint.yaml": config, "class.yaml": CLASS, "web.yaml": manifest})
    [error] = list_errors(history)
    assert (error["rule"], "`complete: false`" in error["help"]) == ("QOS301", is_named)


@pytest.mark.parametrize(
    ("settings", "is_trusted"),
    [("namespace: shop", True), ("namespace: shop, complete: false", False)],
)
@pytest.mark.parametrize("is_printed", [False, True], ids=["as written", "from --show-config"])
def test_a_stated_namespace_places_workloads_without_one(history, is_printed, settings, is_trusted):
    config = f"clusters: [{{name: default, {settings}}}]"
    if is_printed:
        config = history.commit({".qoslint.yaml": config}).run("check", "--show-config").stdout
    history.commit({".qoslint.yaml": config, "quota.yaml": QUOTA, "web.yaml": format_web()})
    history.commit({"web.yaml": format_web(replicas=3)})

    errors = list_errors(history, "--since=HEAD~1")
    _, report = check(history, "--select=QOS209")

    assert [item["rule"] for item in errors] == ["QOS803"] * is_trusted
    assert [item["rule"] for item in report["findings"]] == ["QOS209"] * is_trusted


def list_quota_findings(history, *arguments):
    _, report = check(history, *arguments)
    return [item for item in report["findings"] if item["rule"] == "QOS803"]


@pytest.mark.parametrize(
    "arguments", [[], ["prod"], ["--since=HEAD~1"]], ids=["full run", "path", "change"]
)
@pytest.mark.parametrize(
    ("last_line", "is_trusted"), [("", True), ('{{ fail "no" }}', False)], ids=["renders", "fails"]
)
def test_a_stated_namespace_places_no_workload_while_a_chart_fails(
    history, last_line, is_trusted, arguments
):
    # The chart is in another namespace, so a path or a change needs it only because it may fail.
    config = """
clusters: [{name: prod, namespace: shop}]
charts: [{path: backup, environments: {prod: {namespace: tools}}}]
"""
    history.commit(
        {
            ".qoslint.yaml": config,
            "backup/Chart.yaml": "{apiVersion: v2, name: backup, version: 1.0.0}",
            "backup/templates/backup.yaml": format_workload("backup") + last_line,
            "prod/quota.yaml": QUOTA,
            "prod/web.yaml": format_web(),
        }
    )
    history.commit({"prod/web.yaml": format_web(replicas=3)})

    assert bool(list_quota_findings(history, *arguments)) is is_trusted


@pytest.mark.parametrize(
    ("sections", "is_trusted"),
    [({}, True), ({"incomplete": {"limitranges": ["jobs"]}}, False)],
    ids=["complete", "incomplete"],
)
def test_a_stated_namespace_places_no_workload_beside_an_incomplete_snapshot(
    history, sections, is_trusted
):
    history.commit(
        {
            ".qoslint.yaml": "clusters: [{name: default, namespace: shop, snapshot: live.yaml}]",
            "live.yaml": snapshot(**sections),
            "quota.yaml": QUOTA,
            "web.yaml": format_web(replicas=3),
        }
    )
    assert bool(list_quota_findings(history)) is is_trusted
