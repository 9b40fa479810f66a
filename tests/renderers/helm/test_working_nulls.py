"""A null is advised, and taken to apply, only where it works."""

import json

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from tests.builders import build_object
from tests.renderers.helm.builders import POD, chart

pytestmark = pytest.mark.slow

DEFAULTS = "server: {resources: {requests: {memory: 1Gi}, limits: {memory: 2Gi}}}\n"
PROD = "web/values-prod.yaml"
EMPTY = "server: {resources: {limits: {}}}"
TWIN = POD.replace("{{ .Chart.Name }}", "twin")
LIMIT = "(.Values.server.resources.limits).memory"
REQUIRED_LIMIT = "{{ .Values.server.resources.limits.memory }}"


def check(repository, files):
    """Return the help of each QOS711, and the errors."""
    report = repository.write(files).check()
    assert not report.failed_checks
    errors = [item.rule for item in report.findings if item.severity.name == "ERROR"]
    return [item.help for item in report.findings if item.rule == "QOS711"], errors


def print_limit(action):
    resources = (
        "\n        requests: {{ toJson .Values.server.resources.requests }}"
        f"\n        limits:\n          memory: {action}"
    )
    template = POD.replace("{{ toJson .Values.server.resources }}", resources)
    return chart(template=template, values=DEFAULTS)


def add_context(kind, spec):
    text = f"{{apiVersion: v1, kind: {kind}, metadata: {{name: team}}, spec: {spec} }}"
    return chart(values=DEFAULTS) | {"web/templates/context.yaml": text}


@pytest.mark.parametrize(
    ("files", "reason"),
    [
        (print_limit(f"{{{{ {LIMIT} }}}}"), "that Kubernetes rejects"),
        (print_limit(f'"{{{{ {LIMIT} }}}}"'), "that Kubernetes rejects"),
        (print_limit(f'{{{{ {LIMIT} | default "512Mi" }}}}'), "that Kubernetes rejects"),
        (add_context("ResourceQuota", "{hard: {limits.memory: 8Gi}}"), "would reject Pod"),
        (
            add_context(
                "LimitRange",
                "{limits: [{type: Container, max: {memory: 4Gi}, default: {memory: 512Mi}}]}",
            ),
            "would reject Pod",
        ),
    ],
    ids=["null amount", "empty amount", "low fallback", "quota", "LimitRange"],
)
def test_a_null_that_gets_the_pod_rejected_is_not_advised(repository, files, reason):
    [advice], errors = check(repository, files | {PROD: EMPTY})
    assert reason in advice
    assert "write `null`" not in advice
    assert errors == []
    assert check(repository, {PROD: EMPTY.replace("{}", "null")})[1]
    assert check(repository, {PROD: EMPTY.replace("{}", "{memory: 3Gi}")}) == ([], [])


def test_a_null_that_changes_nothing_is_not_advised(repository):
    files = print_limit(f'{{{{ {LIMIT} | default "2Gi" }}}}')
    [advice], _ = check(repository, files | {PROD: EMPTY})
    assert "falls back to the same values" in advice


def test_a_shared_null_must_work_in_every_environment(repository):
    files = add_context("ResourceQuota", "{hard: {limits.memory: 8Gi}}")
    quota = files["web/templates/context.yaml"]
    files["web/templates/context.yaml"] = f"{{{{ if .Values.quota }}}}\n{quota}\n{{{{ end }}}}"
    files |= {"web/values-common.yaml": EMPTY, PROD: "a: 1", "web/values-dev.yaml": "quota: true"}
    [advice], _ = check(repository, files)
    assert "would reject Pod" in advice


def test_a_null_is_advised_if_the_quota_needs_no_limit(repository):
    files = add_context("ResourceQuota", "{hard: {requests.memory: 8Gi}}")
    [advice], _ = check(repository, files | {PROD: EMPTY})
    assert "write `null`" in advice
    assert check(repository, {PROD: EMPTY.replace("{}", "null")}) == ([], [])


NULL = {"db": {"server": {"resources": {"limits": None}}}}
WRAPPER = chart(template="", values="team: shop") | chart("web/charts/db", values=DEFAULTS)


def build_release(values=None, sources=()):
    source = {"kind": "GitRepository", "name": "flux-system"}
    spec = {"chart": "web", "sourceRef": source, "valuesFiles": ["web/values.yaml", PROD]}
    release = {
        "apiVersion": "helm.toolkit.fluxcd.io/v2",
        "kind": "HelmRelease",
        "metadata": {"name": "web", "namespace": "shop"},
        "spec": {"chart": {"spec": spec}, "values": values or {}, "valuesFrom": sources},
    }
    return {"release.yaml": json.dumps(release)}


def find_limit(repository):
    [pod] = repository.facts()["clusters"][0]["pods"]
    return pod["limits"].get("memory")


@pytest.mark.parametrize(
    "files",
    [
        {PROD: json.dumps(NULL)},
        {PROD: json.dumps(NULL), "web/values.yaml": f"db: {{{DEFAULTS.replace('2Gi', '3Gi')}}}"},
        {PROD: "db: {port: 1}", "web/values.yaml": json.dumps(NULL)},
        {PROD: f"db: {{{EMPTY}}}"},
    ],
    ids=["null", "over the parent's limit", "in the first file", "empty mapping"],
)
def test_a_null_for_a_subchart_belongs_in_the_helm_release(repository, files):
    [advice], _ = check(repository, WRAPPER | build_release() | files)
    assert "`spec.values` of the HelmRelease" in advice
    assert find_limit(repository) == "2Gi"

    assert check(repository, build_release(NULL)) == ([], [])
    assert find_limit(repository) is None


@pytest.mark.parametrize(
    "release",
    [build_release({"db": {"port": 1}}), build_release(sources=[{"kind": "Secret", "name": "db"}])],
    ids=["inline", "unreadable"],
)
def test_a_null_in_values_files_applies_beside_values_for_the_subchart(repository, release):
    files = WRAPPER | release | {PROD: json.dumps(NULL)}
    assert check(repository, files) == ([], [])
    assert find_limit(repository) is None


def test_a_null_in_values_files_applies_to_the_chart_itself(repository):
    files = chart(values=DEFAULTS) | build_release() | {PROD: json.dumps(NULL["db"])}
    assert check(repository, files) == ([], [])
    assert find_limit(repository) is None


PROMETHEUS = """\
apiVersion: monitoring.coreos.com/v1
kind: Prometheus
metadata: {name: db}
spec: {resources: {{ toJson .Values.server.resources }} }
"""


@pytest.mark.parametrize(("memory", "errors"), [(None, []), ("2Gi", ["QOS201"])])
def test_an_ignored_null_is_no_error_for_the_pod_of_an_operator(repository, memory, errors):
    resources = {"requests": {"memory": "3Gi"}, "limits": {"memory": memory}}
    files = WRAPPER | chart("web/charts/db", template=PROMETHEUS, values=DEFAULTS)
    files |= build_release() | {PROD: json.dumps({"db": {"server": {"resources": resources}}})}
    assert check(repository, files)[1] == errors
    assert "QOS201" in [item.rule for item in repository.check().findings]


def test_an_ignored_null_excuses_no_other_error_under_a_path(repository, monkeypatch):
    annotations = "annotations: {qoslint.dev/expect-qos: Guaranteed}"
    template = PROMETHEUS.replace("name: db", f"name: db, {annotations}")
    files = WRAPPER | chart("web/charts/db", template=template, values=DEFAULTS)
    files |= build_release() | {PROD: json.dumps(NULL)}
    # The cluster needs an object that is loaded, but not selected.
    files["other.yaml"] = json.dumps(build_object("ResourceQuota", "a", spec={"hard": {"pods": 9}}))
    files[".qoslint.yaml"] = "clusters: [{name: prod, paths: [release.yaml, other.yaml]}]"
    monkeypatch.chdir(repository.write(files).root)
    assert "error QOS101" in CliRunner().invoke(cli, ["check", "web"]).stdout


def test_an_ignored_null_hides_no_misplaced_value(repository):
    values = {"db": NULL["db"] | {"resources": {"requests": {"cpu": "1"}}}}
    advice, _ = check(repository, WRAPPER | build_release() | {PROD: json.dumps(values)})
    assert len(advice) == 2


def test_helm_3_applies_a_null_in_values_files(repository, each_renderer, request):
    is_applied = request.node.callspec.params["each_renderer"] == "helm-3"
    advice, _ = check(repository, WRAPPER | build_release() | {PROD: json.dumps(NULL)})
    assert bool(advice) is not is_applied
    assert find_limit(repository) == (None if is_applied else "2Gi")


@pytest.mark.parametrize(
    ("action", "reason"),
    [(f"{{{{ {LIMIT} }}}}", "that Kubernetes rejects"), (REQUIRED_LIMIT, "would not render")],
)
def test_an_ignored_null_is_not_moved_to_where_it_breaks_the_chart(repository, action, reason):
    subchart = {f"web/charts/db/{name[4:]}": text for name, text in print_limit(action).items()}
    files = WRAPPER | subchart | {"web/charts/db/Chart.yaml": WRAPPER["web/charts/db/Chart.yaml"]}
    [advice], errors = check(repository, files | build_release() | {PROD: json.dumps(NULL)})
    assert reason in advice
    assert "spec.values" not in advice
    assert errors == []
    assert check(repository, build_release(NULL))[1]


def test_a_container_with_its_own_equal_limit_is_no_reason_against_a_null(repository):
    fixed = TWIN.replace("{{ toJson .Values.server.resources }}", "{limits: {memory: 2Gi} }")
    fixed = fixed.replace("{name:", "{namespace: strict, name:", 1)
    quota = "{apiVersion: v1, kind: ResourceQuota, metadata: {name: q, namespace: strict}, "
    quota += "spec: {hard: {limits.memory: 8Gi} } }"
    files = {"web/templates/twin.yaml": fixed, "web/templates/quota.yaml": quota}
    [advice], _ = check(repository, chart(values=DEFAULTS) | files | {PROD: EMPTY})
    assert "write `null`" in advice
    assert check(repository, {PROD: EMPTY.replace("{}", "null")}) == ([], [])


def test_an_ignored_null_is_not_moved_to_where_it_gets_the_pod_rejected(repository):
    quota = add_context("ResourceQuota", "{hard: {limits.memory: 8Gi}}")
    files = WRAPPER | {"web/templates/context.yaml": quota["web/templates/context.yaml"]}
    [advice], errors = check(repository, files | build_release() | {PROD: json.dumps(NULL)})
    assert "would reject Pod" in advice
    assert "spec.values" not in advice
    assert errors == []
    assert check(repository, build_release(NULL))[1] == ["QOS802"]
    limit = json.dumps(NULL).replace("null", '{"memory": "3Gi"}')
    assert check(repository, build_release() | {PROD: limit}) == ([], [])


@pytest.mark.parametrize(
    ("kind", "spec", "section", "reason"),
    [
        (
            "LimitRange",
            "{limits: [{type: Container, default: {memory: 1Gi}}]}",
            "limits",
            "to a default of 1Gi",
        ),
        ("ResourceQuota", "{hard: {requests.memory: 3Gi}}", "requests", "would need 4Gi"),
    ],
)
def test_a_null_that_harms_an_admitted_pod_is_not_advised(repository, kind, spec, section, reason):
    files = add_context(kind, spec) | {"web/templates/twin.yaml": TWIN}
    empty = EMPTY.replace("limits", section)
    [advice], _ = check(repository, files | {PROD: empty})
    assert reason in advice
    assert "write `null`" not in advice
    assert check(repository, {PROD: empty.replace("{}", "{memory: 1280Mi}")}) == ([], [])


def test_a_null_is_advised_if_a_limit_range_raises_the_limit(repository):
    files = add_context("LimitRange", "{limits: [{type: Container, default: {memory: 4Gi}}]}")
    [advice], _ = check(repository, files | {PROD: EMPTY})
    assert "write `null`" in advice
    assert check(repository, {PROD: EMPTY.replace("{}", "null")}) == ([], [])
    assert find_limit(repository) == "4Gi"


def layer_values(earlier, hard):
    files = add_context("ResourceQuota", f"{{hard: {hard}}}")
    return files | {
        "web/values.yaml": DEFAULTS.replace("limits: {", "limits: {cpu: 1, "),
        "web/values-common.yaml": EMPTY.replace("{}", earlier),
        PROD: EMPTY,
    }


@pytest.mark.parametrize(
    ("hard", "expected", "errors"),
    [("{limits.memory: 8Gi}", "would reject Pod", ["QOS802"]), ("{pods: 9}", "write `null`", [])],
)
def test_a_null_also_removes_what_earlier_values_set(repository, hard, expected, errors):
    report = repository.write(layer_values("{memory: 3Gi}", hard)).check()
    [finding] = [item for item in report.findings if item.rule == "QOS711"]
    assert finding.message.endswith("default `cpu: 1`, and `memory` from earlier values.")
    assert expected in finding.help
    assert check(repository, {PROD: EMPTY.replace("{}", "null")}) == ([], errors)


def test_an_earlier_value_without_a_default_beside_it_is_not_reported(repository):
    assert check(repository, layer_values("{cpu: 2, memory: 3Gi}", "{pods: 9}")) == ([], [])


def test_nulls_that_work_only_alone_are_not_both_advised(repository):
    files = add_context("ResourceQuota", "{hard: {requests.memory: 8Gi}}")
    both = "server:\n  resources:\n    limits: {}\n    requests: {}\n"
    [limits, requests], _ = check(repository, files | {PROD: both})
    assert "write `null`" in limits
    assert "would reject Pod default/web-web once you write the other advised nulls" in requests
    assert "write `null`" not in requests

    [requests], errors = check(repository, {PROD: both.replace("{}", "null", 1)})
    assert ("write `null`" in requests, errors) == (False, [])
    assert check(repository, {PROD: both.replace("{}", "null")}) == ([], ["QOS802"])


@pytest.mark.parametrize(("quota", "is_advised"), [("3Gi", False), ("4Gi", True)])
def test_the_releases_of_one_line_share_a_quota(repository, quota, is_advised):
    release = build_release()["release.yaml"]
    spec = f"{{hard: {{requests.memory: {quota}}}}}"
    context = add_context("ResourceQuota", spec)["web/templates/context.yaml"]
    files = chart(values=DEFAULTS) | {
        "one.yaml": release,
        "two.yaml": release.replace('"name": "web"', '"name": "two"'),
        "quota.yaml": context.replace("name: team", "name: team, namespace: shop"),
    }
    empty = EMPTY.replace("limits", "requests")
    [advice], _ = check(repository, files | {PROD: empty})
    assert ("write `null`" in advice) is is_advised
    assert ("would need 4Gi" in advice) is not is_advised

    report = repository.write({PROD: empty.replace("{}", "null")}).check()
    assert any(item.rule == "QOS803" for item in report.findings) is not is_advised


@pytest.mark.parametrize(("memory", "is_advised"), [("8Gi", False), ("16Gi", True)])
def test_the_nodes_must_hold_the_requests_that_a_null_raises(repository, memory, is_advised):
    pods = "---\n".join(TWIN.replace("twin", f"twin-{number}") for number in range(10))
    nodes = f"nodes: [{{name: small, maxCount: 2, capacity: {{cpu: 4, memory: {memory}}}}}]"
    files = chart(template=pods, values=DEFAULTS) | {".qoslint.yaml": nodes}
    empty = EMPTY.replace("limits", "requests")
    [advice], _ = check(repository, files | {PROD: empty})
    assert ("write `null`" in advice) is is_advised
    assert ("could not all run" in advice) is not is_advised

    report = repository.write({PROD: empty.replace("{}", "null")}).check()
    assert any(item.rule == "QOS815" for item in report.findings) is not is_advised
