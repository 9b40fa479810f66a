"""QOS011: settings that are unchanged in Git, but no longer reach their container."""

import json
import textwrap

import pytest

from tests.project import builders

CONTAINER = """\
    - name: {}
      image: app:1
      resources:
        requests: {{memory: 32Mi}}
        limits:
          memory: {}
"""
INDEX_PATCH = """\
- target: {kind: Pod}
  patch: |
    - op: replace
      path: /spec/containers/0/resources/limits/memory
      value: 2Gi
"""
OVERLAY = f"resources: [../base]\npatches:\n{INDEX_PATCH}"
TEMPLATE = """\
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers: {{ if .Values.proxy }}
    - {name: proxy, image: proxy, resources: {limits: {memory: 64Mi}}}
    {{- end }}
    - name: web
      image: web:1
      resources: {{ toJson .Values.resources }}
"""
VALUES = "resources:\n  requests: {{memory: 32Mi}}\n  limits:\n    memory: {}\n"
RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web, namespace: shop}
spec:
  chart:
    spec: {chart: web, sourceRef: {kind: GitRepository, name: flux-system, namespace: flux-system}}
  postRenderers:
    - kustomize:
        patches:
""" + "".join(f"          {line}\n" for line in INDEX_PATCH.splitlines())


def pod_with_limits(**limits):
    containers = "".join(CONTAINER.format(*item) for item in limits.items())
    return "apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec:\n  containers:\n" + containers


def application(*files):
    return {"app.yaml": builders.application("web", "web", helm={"valueFiles": files})}


KUSTOMIZE = {
    "base/kustomization.yaml": "resources: [web.yaml]\n",
    "base/web.yaml": pod_with_limits(web="256Mi", proxy="64Mi"),
    "prod/kustomization.yaml": OVERLAY,
}
CHART = {
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "web/values.yaml": VALUES.format("256Mi"),
    "web/templates/web.yaml": TEMPLATE,
}
HELM = {
    **CHART,
    **application("shared.yaml", "large.yaml"),
    "web/shared.yaml": VALUES.format("512Mi"),
    "web/large.yaml": VALUES.format("2Gi"),
}
FLUX = {**CHART, "source.yaml": builders.GIT_REPOSITORY, "release.yaml": RELEASE}


@pytest.fixture
def check(history):
    """Return a function that gives the warnings and errors of a change, with their lines."""

    def run(before, after, *options):
        history.git("remote", "add", "origin", builders.URL)
        history.commit(before).commit(after)
        result = history.run("check", "--since=HEAD~1", "--format=json", *options)
        findings = []
        for item in json.loads(result.stdout)["findings"]:
            lines = (history.root / item["at"]["file"]).read_text().split("\n")
            place = f"{item['at']['file']}: {lines[item['at']['line'] - 1].strip()}"
            if item["severity"] != "note":
                findings.append((item["rule"], place, item["message"]))
        return findings

    return run


@pytest.mark.parametrize(
    ("before", "after", "place", "amount"),
    [
        pytest.param(
            KUSTOMIZE,
            {"base/web.yaml": pod_with_limits(proxy="64Mi", web="256Mi")},
            "prod/kustomization.yaml: value: 2Gi",
            "256Mi",
            id="reordered containers",
        ),
        pytest.param(
            HELM,
            application("large.yaml", "shared.yaml"),
            "web/large.yaml: memory: 2Gi",
            "512Mi",
            id="reordered values files",
        ),
        pytest.param(
            FLUX,
            {"release.yaml": RELEASE.replace("spec:\n", "spec:\n  values: {proxy: true}\n", 1)},
            "release.yaml: value: 2Gi",
            "256Mi",
            id="post renderer",
        ),
    ],
)
def test_names_the_setting_and_both_amounts(check, before, after, place, amount):
    [(rule, found, message)] = check(before, after)
    assert (rule, found) == ("QOS011", place)
    assert message.endswith(f"now has a memory limit of {amount} (it was 2Gi).")


def test_a_dead_patch_does_not_hide_a_moved_container(check):
    after = {
        "base/web.yaml": pod_with_limits(proxy="64Mi", web="256Mi"),
        "prod/kustomization.yaml": OVERLAY + "- {target: {name: job}, path: job.yaml}\n",
        "prod/job.yaml": "- {op: add, path: /spec/template/spec/priorityClassName, value: low}",
    }
    assert sorted(item[0] for item in check(KUSTOMIZE, after)) == ["QOS011", "QOS712"]


def test_an_orphaned_patch_explains_only_its_own_workload(check):
    other = pod_with_limits(app="128Mi").replace("{name: web}", "{name: db}")
    patch = INDEX_PATCH.replace("kind: Pod", "labelSelector: a=b").replace("2Gi", "1Gi")
    before = KUSTOMIZE | {
        "base/db.yaml": other.replace("name: db", "name: db, labels: {a: b}"),
        "base/kustomization.yaml": "resources: [web.yaml, db.yaml]\n",
        "prod/kustomization.yaml": f"resources: [../base]\npatches:\n{patch}- path: web.yaml\n",
        "prod/web.yaml": pod_with_limits(web="2Gi"),
    }
    after = {
        "base/db.yaml": other,
        "prod/kustomization.yaml": f"resources: [../base]\npatches:\n{patch}",
    }
    findings = [item[:2] for item in check(before, after)]
    assert findings == [
        ("QOS010", "prod/kustomization.yaml: - target: {labelSelector: a=b}"),
        ("QOS011", "prod/web.yaml: memory: 2Gi"),
    ]


def test_an_unlisted_patch_is_not_rejected_as_a_manifest(check):
    start = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\nspec:\n  template:\n"
    containers = "    spec:\n     containers:\n" + textwrap.indent(CONTAINER, " ")
    labels = "    metadata: {labels: {a: b}}\n  selector: {matchLabels: {a: b}}\n"
    before = KUSTOMIZE | {
        "base/web.yaml": start + containers.format("web", "256Mi") + labels,
        "prod/kustomization.yaml": "{resources: [../base], patches: [path: patches/web.yaml]}",
        "prod/patches/web.yaml": start + containers.format("web", "2Gi"),
    }
    findings = check(before, {"prod/kustomization.yaml": "resources: [../base]"})
    assert [item[:2] for item in findings] == [("QOS011", "prod/patches/web.yaml: memory: 2Gi")]


def test_an_unread_value_in_another_file_hides_nothing(check):
    after = application("large.yaml", "shared.yaml", "new.yaml")
    after["web/new.yaml"] = VALUES.format("1Gi").replace("resources", "resourses")
    assert {item[0] for item in check(HELM, after)} == {"QOS011", "QOS711"}


@pytest.mark.parametrize(("options", "rule"), [((), "QOS711"), (("--ignore=QOS711",), "QOS011")])
def test_a_renamed_key_is_one_finding(check, options, rule):
    renamed = {"web/large.yaml": VALUES.format("2Gi").replace("resources", "webResources")}
    assert [item[0] for item in check(HELM, renamed, *options)] == [rule]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        pytest.param(
            HELM,
            application("large.yaml", "shared.yaml") | {"web/shared.yaml": VALUES.format("1Gi")},
            id="the replacement is written",
        ),
        pytest.param(HELM, {"web/shared.yaml": "{}"}, id="an overridden setting is deleted"),
        pytest.param(
            HELM | application("large.yaml", "last.yaml") | {"web/last.yaml": "{}"},
            {"web/last.yaml": "resources:\n  limits: null\n"},
            id="a null removes it",
        ),
        pytest.param(
            KUSTOMIZE | {"prod/kustomization.yaml": OVERLAY.replace("kind: Pod", "kind: Job")},
            {"prod/kustomization.yaml": OVERLAY},
            id="a repaired patch overrides the manifest",
        ),
    ],
)
def test_an_intended_change_is_no_finding(check, before, after):
    assert check(before, after) == []


def test_following_the_advice_restores_the_amount(history, check):
    moved = {"base/web.yaml": pod_with_limits(proxy="64Mi", web="256Mi")}
    corrected = {"prod/kustomization.yaml": OVERLAY.replace("containers/0", "containers/1")}

    assert check(KUSTOMIZE, moved | corrected) == []
    assert history.changes("HEAD~1")["workloads"] == []


BLOCK = "resources:\n  requests:\n    cpu: 300m\n    memory: 1Gi\n  limits:\n    memory: 1Gi\n"
WITHOUT_LIMIT = BLOCK.partition("  limits")[0]


def pod_with_blocks(web="", pod="", rest=""):
    """Return a Pod with further lines for its first container, and then for its spec."""
    header = "apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec:\n  containers:\n"
    container = "    - name: web\n      image: web:1\n" + textwrap.indent(web, " " * 6)
    return {"web.yaml": header + container + textwrap.indent(rest + pod, "  ")}


def list_lost_settings(history, before, after):
    history.commit(before).commit(after)
    findings = json.loads(history.run("check", "--since=HEAD~1", "--format=json").stdout)[
        "findings"
    ]
    return [json.dumps(item) for item in findings if item["rule"] == "QOS011"]


@pytest.mark.parametrize("version", ["1.32", "1.34"])
@pytest.mark.parametrize("rest", ["", "  - {name: proxy, image: proxy}\n"])
def test_moving_the_resources_of_the_pod_into_a_container_is_no_loss(history, version, rest):
    config = {".qoslint.yaml": f"kubernetes: '{version}'\n"}
    before, after = pod_with_blocks(pod=BLOCK, rest=rest), pod_with_blocks(web=BLOCK, rest=rest)
    assert list_lost_settings(history, config | before, after) == []


def test_moving_the_resources_in_a_template_is_no_loss(history):
    line = "resources: {{ toJson .Values.resources }}\n"
    before, after = (
        {"web/templates/web.yaml": pod_with_blocks(**{place: line})["web.yaml"]}
        for place in ("pod", "web")
    )
    assert list_lost_settings(history, CHART | before, after) == []


def test_raising_an_amount_while_moving_it_is_no_loss(history):
    before = pod_with_blocks(pod=BLOCK.replace("1Gi", "512Mi", 1))
    after = pod_with_blocks(web=WITHOUT_LIMIT + "  limits:\n    memory: 2Gi\n")
    assert list_lost_settings(history, before, after) == []


def test_an_amount_that_the_move_misplaces_is_lost(check):
    after = pod_with_blocks(web=WITHOUT_LIMIT + "limits:\n  memory: 1Gi\n")
    [(rule, place, _)] = check(pod_with_blocks(pod=BLOCK), after)
    assert (rule, place) == ("QOS710", "web.yaml: limits:")


def test_a_move_into_an_init_container_is_a_loss(history):
    setup = "initContainers:\n  - name: setup\n    image: setup\n"
    after = pod_with_blocks(rest=setup + textwrap.indent(BLOCK, " " * 4))
    assert list_lost_settings(history, pod_with_blocks(pod=BLOCK, rest=setup), after)


def test_a_loss_beside_the_move_is_reported(history):
    proxy = "  - {name: proxy, image: proxy, resources: {limits: {memory: 64Mi}}}\n"
    overlay = OVERLAY.replace("containers/0", "containers/1").replace("2Gi", "128Mi")
    before = {
        "base/web.yaml": pod_with_blocks(pod=BLOCK, rest=proxy)["web.yaml"],
        "prod/kustomization.yaml": overlay,
    }
    log = proxy.replace("proxy", "log")
    after = {"base/web.yaml": pod_with_blocks(web=BLOCK, rest=log + proxy)["web.yaml"]}
    [finding] = list_lost_settings(history, KUSTOMIZE | before, after)
    assert "now applies to container 'log'" in finding
