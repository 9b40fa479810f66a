"""Exact wording of messages that are easy to get wrong."""

from __future__ import annotations

import pytest

from qoslint.cli.main import cli
from qoslint.core.results.gaps import GapCause
from tests.scenarios.builders import format_with_help

POD = """
apiVersion: v1
kind: Pod
metadata: {{name: p}}
spec:
  containers:
    - {{name: app, image: x, resources: {resources}}}
"""
LIMIT_RANGE = """
---
apiVersion: v1
kind: LimitRange
metadata: {{name: {name}}}
spec: {{limits: [{{type: Container, {item}}}]}}
"""


def collect_messages(repository, text, rule):
    report = repository.write({"app.yaml": text}).check()
    return [format_with_help(finding) for finding in report.findings if finding.rule == rule]


@pytest.mark.parametrize(
    ("quantity", "hint"),
    [
        ('"100 m"', " help: Did you mean 100m?"),
        ("5 Gi", " help: Did you mean 5Gi?"),
        ("8GB", " help: Did you mean 8Gi or 8G?"),
        ("512mi", " help: Did you mean 512Mi?"),
        ("1K", " help: Did you mean 1Ki or 1k?"),
        ("much", ""),
        ('" "', ""),
        ("{a: b}", ""),
    ],
)
def test_suggestion_preserves_amount(repository, quantity, hint):
    text = POD.format(resources=f"{{requests: {{memory: {quantity}}}}}")
    (message,) = collect_messages(repository, text, "QOS702")
    assert message.endswith(f"which is not a valid quantity.{hint}")


@pytest.mark.parametrize(
    "template",
    [
        POD.format(resources="{requests: {cpu: VALUE}}"),
        LIMIT_RANGE.format(name="a", item="default: {cpu: VALUE}"),
        "apiVersion: v1\nkind: ResourceQuota\nmetadata: {name: q}\nspec: {hard: {cpu: VALUE}}",
    ],
    ids=["pod", "LimitRange", "quota"],
)
@pytest.mark.parametrize(
    ("quantity", "meant", "is_fixed"),
    [
        ("100mi", "100m", False),
        ("100MI", "100m", False),
        ("100 M", "100m", False),
        ("100 Mi", "100m", False),
        ("1gi", "1", False),
        ("100ki", "", False),
        ("100 m", "100m", True),
    ],
)
def test_cpu_never_gets_a_unit_of_memory(repository, template, quantity, meant, is_fixed):
    report = repository.write({"app.yaml": template.replace("VALUE", quantity)}).check()
    (finding,) = [item for item in report.findings if item.rule == "QOS702"]
    assert finding.help == (meant and f"Did you mean {meant}?")
    assert bool(finding.edits) is is_fixed


QUOTA = "apiVersion: v1\nkind: ResourceQuota\nmetadata: {name: q}\nspec: {hard: {limits: {cpu: 1}}}"


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        (POD.format(resources="{requests: {limits: {cpu: 1}}}"), "align it with `requests`."),
        (POD.format(resources="{limits: {requests: {cpu: 1}}}"), "align it with `limits`."),
        (POD.format(resources="{limits: {limits: {cpu: 1}}}"), "Delete the second `limits`"),
        (POD.format(resources="{limits: {env: [{name: A}]}}"), "Move `env` out of `resources`"),
        (LIMIT_RANGE.format(name="a", item="default: {max: {cpu: 1}}"), "align it with `default`."),
        (QUOTA, "such as `limits.memory`."),
    ],
)
def test_nested_block_gets_advice_about_indentation(repository, text, advice):
    (message,) = collect_messages(repository, text, "QOS702")
    assert "is indented under" in message
    assert advice in message


@pytest.mark.parametrize("key", ["Memory", "memroy", "gpu", "ephemeral_storage", "Hugepages-2Mi"])
def test_invalid_quantity_of_a_misspelled_resource_is_quoted(repository, key):
    text = POD.format(resources=f"{{limits: {{{key}: lots}}}}")
    (message,) = collect_messages(repository, text, "QOS702")
    assert '"lots", which is not a valid quantity' in message


@pytest.mark.parametrize(
    ("line", "shown"),
    [("pw:made-up", "pw:***"), ("PW=made up", "PW=***"), ("cpu:100m", "cpu:100m")],
)
def test_line_that_yaml_joins_to_a_quantity_shows_no_private_value(repository, line, shown):
    text = POD.format(resources=f"{{limits: {{memory: 64Mi\n            {line} }}}}")
    (message,) = collect_messages(repository, text, "QOS702")
    assert f'is "64Mi {shown}", which' in message


def test_value_of_a_key_that_only_starts_like_a_resource_is_not_quoted(repository):
    text = POD.format(resources="{limits: {memoryToken: made-up}}")
    (message,) = collect_messages(repository, text, "QOS702")
    assert "`memoryToken` is indented under `limits`" in message
    assert "made-up" not in message


@pytest.mark.parametrize(
    ("quantity", "expected"),
    [
        ("500m", "is 500m, which rounds up to 1 byte."),
        ("512", "is 512, which is 512 bytes. help: Did you mean 512Mi?"),
        ("0.5", "is 0.5, which rounds up to 1 byte."),
    ],
)
def test_tiny_memory_is_quoted_as_written(repository, quantity, expected):
    text = POD.format(resources=f"{{requests: {{memory: {quantity}}}}}")
    (message,) = collect_messages(repository, text, "QOS701")
    hint = " help: Did you mean 500Mi?" if quantity == "500m" else ""
    assert message == f"requests.memory of Pod default/p {expected}{hint}"


@pytest.mark.parametrize(
    ("rule", "requested", "limit", "hints"),
    [
        ("QOS701", "4", "8", ["4Gi or 4Mi?", "8Gi or 8Mi?"]),
        ("QOS701", "16", "128", ["16Mi?", "128Mi?"]),
        ("QOS701", "512Mi", "2", ["2Gi?"]),
        ("QOS702", "1Gi", "1GB", ["1Gi?"]),
        ("QOS702", "1GB", "1G", ["1G?"]),
        ("QOS702", "2Gi", "1gi", ["1Gi? The limit must then be raised to the request."]),
    ],
)
def test_suggested_unit_keeps_request_within_limit(repository, rule, requested, limit, hints):
    resources = f"{{requests: {{memory: {requested}}}, limits: {{memory: {limit}}}}}"
    messages = collect_messages(repository, POD.format(resources=resources), rule)
    assert [message.partition("Did you mean ")[2] for message in messages] == hints


def test_larger_extended_resource_default_is_not_reported_as_lower(repository):
    text = POD.format(resources="{requests: {x.y/gpu: 1}}") + LIMIT_RANGE.format(
        name="gpus", item="default: {x.y/gpu: 4}"
    )
    assert collect_messages(repository, text, "QOS202") == []
    (message,) = collect_messages(repository, text, "QOS213")
    assert "must be equal to x.y/gpu limit of 4" in message


@pytest.mark.parametrize(
    ("limit", "gap"),
    [("1024k", "equal to"), ("1025k", "1,000 bytes below"), ("1M", "24,000 bytes above")],
)
def test_mixed_suffixes_compare_amounts(repository, limit, gap):
    text = POD.format(resources=f"{{requests: {{memory: 1000Ki}}, limits: {{memory: {limit}}}}}")
    (message,) = collect_messages(repository, text, "QOS703")
    assert message.endswith(f"memory request 1000Ki is {gap} its limit {limit}.")


@pytest.mark.parametrize(("request_", "severity"), [("125Mi", "note"), ("900Mi", "warning")])
def test_mixed_suffixes_far_apart_are_a_note(repository, request_, severity):
    text = POD.format(resources=f"{{requests: {{memory: {request_}}}, limits: {{memory: 1G}}}}")
    findings = repository.write({"app.yaml": text}).check().findings
    assert [item.severity.name.lower() for item in findings if item.rule == "QOS703"] == [severity]


def test_attributes_defaults_to_their_limit_range(repository):
    text = (
        POD.format(resources="{}")
        + LIMIT_RANGE.format(name="a", item="defaultRequest: {cpu: 100m, ephemeral-storage: 1Gi}")
        + LIMIT_RANGE.format(name="b", item="default: {memory: 1Gi}")
    )
    (message,) = collect_messages(repository, text, "QOS205")
    assert message == (
        "Pod default/p is Burstable instead of BestEffort: LimitRange default/a sets default "
        "requests.cpu 100m, among others."
    )


def test_container_name_is_not_expanded_as_placeholder(repository):
    text = POD.format(resources="{limits: {cpu: 1, memory: 1Gi}}").replace(
        "  containers:", "  initContainers: [{name: '{object}', image: x}]\n  containers:"
    )
    (message,) = collect_messages(repository, text, "QOS213")
    assert 'initContainers[0].name: Invalid value: "{object}"' in message


def test_facts_reports_gaps_on_stderr(repository, capfd):
    from click.testing import CliRunner

    repository.write({"broken.yaml": "apiVersion: v1\nkind: Pod\nspec: [\n"})
    result = CliRunner().invoke(cli, ["facts", str(repository.root)])
    assert result.exit_code == 0
    assert "qoslint: not checked: broken.yaml (does not parse)" in result.stderr


def check_pods(repository, text, **files):
    report = repository.write({"app.yaml": text, **files}).check()
    return report, {pod.name: pod for pod in report.pods}


@pytest.mark.parametrize(("first", "second"), [("1", "100m"), ("100m", "1")])
def test_order_dependent_rejection_names_order(repository, first, second):
    text = (
        POD.format(resources="{requests: {cpu: 500m}}")
        + LIMIT_RANGE.format(name="a", item=f"default: {{cpu: {first}}}")
        + LIMIT_RANGE.format(name="b", item=f"default: {{cpu: {second}}}")
    )
    report, pods = check_pods(repository, text)
    assert pods["p"].status == "unknown"
    assert [gap.cause for gap in report.coverage.gaps] == [GapCause.UNKNOWN_CLASS]
    (finding,) = (item for item in report.findings if item.rule == "QOS202")
    order = "b comes before a" if second == "100m" else "a comes before b"
    assert finding.message.endswith(f"if LimitRange {order}.")


def test_limit_range_placeholder_makes_class_unknown(repository):
    text = POD.format(resources="{}") + LIMIT_RANGE.format(
        name="a", item='default: {cpu: "${CPU}"}'
    )
    report, pods = check_pods(repository, text)
    assert (pods["p"].status, pods["p"].reason) == ("unknown", "a placeholder in LimitRange a")
    assert report.findings == ()


def test_custom_kind_may_omit_names_and_images(repository):
    text = """
        apiVersion: sources.knative.dev/v1
        kind: ContainerSource
        metadata: {name: s}
        spec: {template: {spec: {containers: [{resources: {requests: {memory: 1Gi}}}]}}}
    """
    report, pods = check_pods(repository, text)
    assert pods["s"].status == "Burstable"
    assert report.findings == ()


def test_windows_pod_has_no_oom_score(repository):
    nodes = {".qoslint.yaml": "nodes: [{name: lin, capacity: {memory: 8Gi}}]"}
    text = POD.format(resources="{}").replace("spec:", "spec:\n  os: {name: windows}", 1)
    _, pods = check_pods(repository, text, **nodes)
    assert pods["p"].scores == {}


def test_class_can_be_known_while_admission_is_unknown(repository):
    text = POD.format(resources="{requests: {memory: 1Gi}}")
    text = text.replace("spec:", "spec:\n  priorityClassName: elsewhere", 1)
    report, pods = check_pods(repository, text)
    assert pods["p"].status == "Burstable"
    assert [gap.cause for gap in report.coverage.gaps] == [GapCause.UNKNOWN_ADMISSION]


@pytest.mark.parametrize(("first", "second"), [("1Gi", "3Gi"), ("3Gi", "1Gi")])
def test_pod_total_is_omitted_if_limit_range_order_decides(repository, first, second):
    text = (
        POD.format(resources="{}")
        + LIMIT_RANGE.format(name="a", item=f"default: {{memory: {first}}}")
        + LIMIT_RANGE.format(name="b", item=f"default: {{memory: {second}}}")
        + LIMIT_RANGE.format(name="c", item="max: {memory: 2Gi}").replace("Container", "Pod")
    )
    (message,) = collect_messages(repository, text, "QOS207")
    assert "limit is 3Gi" in message
    assert "limits total" not in message


def test_limit_range_that_rejects_the_default_of_another_is_named(repository):
    text = LIMIT_RANGE.format(name="a", item="max: {memory: 1Gi}").replace("Container", "Pod")
    text += LIMIT_RANGE.format(name="b", item="default: {memory: 2Gi}")
    (message,) = collect_messages(repository, text, "QOS204")
    assert "which LimitRange default/a rejects" in message


@pytest.mark.parametrize(("memory", "qualifier"), [("7Gi", "about"), ("9Gi", "at most")])
def test_allocatable_memory_of_a_preset_is_qualified(repository, memory, qualifier):
    repository.write({".qoslint.yaml": "nodes: [eks/m5.large]"})
    text = POD.format(resources=f"{{requests: {{memory: {memory}}}}}")
    (message,) = collect_messages(repository, text, "QOS801")
    assert f"has {qualifier} " in message


def test_policy_can_exempt_only_init_containers(repository):
    config = "rules: {select: [QOS811], options: {QOS811: {init-containers: false}}}"
    text = POD.format(resources="{requests: {cpu: 1}}") + "  initContainers: [{name: a, image: a}]"
    (message,) = collect_messages(repository.write({".qoslint.yaml": config}), text, "QOS811")
    assert message.startswith("Container 'app'")


def test_quota_in_context_is_reported_on_the_workload(repository):
    quota = "{apiVersion: v1, kind: ResourceQuota, metadata: {name: q}, spec: {hard: {pods: 1}}}"
    pod = POD.format(resources="{}")
    files = {
        ".qoslint.yaml": "clusters: [{name: c, paths: [app.yaml], context: [live.yaml]}]",
        "live.yaml": f"{quota}\n---{pod.replace('name: p', 'name: other')}",
        "app.yaml": pod,
    }
    [finding] = (item for item in repository.write(files).check().findings if item.rule == "QOS803")
    assert finding.objects == ("Pod default/p",)


def test_conflicting_defaults_name_the_order_that_rejects_pods(repository):
    text = LIMIT_RANGE.format(name="a", item="max: {memory: 1Gi}")
    text += LIMIT_RANGE.format(name="b", item="default: {memory: 2Gi}")
    (message,) = collect_messages(repository, text, "QOS204")
    assert "If LimitRange b comes before a, pods are rejected: maximum memory usage" in message


def test_pod_total_lists_only_concurrent_containers(repository):
    text = (
        POD.format(resources="{limits: {memory: 1Gi}}").replace(
            "  containers:",
            "  initContainers:\n"
            "    - name: side\n      image: x\n      restartPolicy: Always\n"
            "      resources: {limits: {memory: 1Mi}}\n"
            "    - {name: init, image: x, resources: {limits: {memory: 2Gi}}}\n"
            "  containers:",
        )
        + "---\napiVersion: v1\nkind: LimitRange\nmetadata: {name: pods}\n"
        + "spec: {limits: [{type: Pod, max: {memory: 1Gi}}]}\n"
    )
    (message,) = collect_messages(repository, text, "QOS207")
    assert message == (
        "LimitRange default/pods rejects Pod default/p: maximum memory usage per Pod is 1Gi, but "
        "limit is 2049Mi. help: Adjust the pod's memory: requests total 2049Mi (init container "
        "'init' 2Gi and sidecar 'side' 1Mi); limits total 2049Mi (init container 'init' 2Gi and "
        "sidecar 'side' 1Mi)."
    )


def test_conflicting_defaults_list_every_value(repository):
    text = LIMIT_RANGE.format(name="a", item="default: {cpu: 1}") + LIMIT_RANGE.format(
        name="b", item="default: {cpu: 2}, maxLimitRequestRatio: {cpu: 1}"
    )
    (message,) = collect_messages(repository, text, "QOS204")
    assert message == (
        "LimitRange default/a and LimitRange default/b have conflicting defaults: requests.cpu 1 "
        "or 2 and limits.cpu 1 or 2."
    )


SHARED_CONTAINERS = """
apiVersion: v1
kind: List
items:
  - apiVersion: v1
    kind: LimitRange
    metadata: {name: pods}
    spec: {limits: [{type: Pod, max: {memory: 1Gi}}]}
  - apiVersion: v1
    kind: Pod
    metadata: {name: a}
    spec: &spec
      containers:
        - {name: app, image: x, resources: {requests: {memory: 64Mi}, limits: {memory: 2Gi}}}
  - apiVersion: v1
    kind: Pod
    metadata: {name: b}
    spec:
      <<: *spec
      initContainers: [{name: init, image: x, resources: {limits: {memory: 96Mi}}}]
"""


def test_findings_with_different_help_are_not_merged(repository):
    report = repository.write({"app.yaml": SHARED_CONTAINERS}).check()
    first, second = (finding for finding in report.findings if finding.rule == "QOS207")
    assert first.location == second.location
    assert "requests total 64Mi" in first.help
    assert "requests total 96Mi" in second.help
