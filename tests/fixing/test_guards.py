"""Each guard holds back an edit that is made once its cause is removed."""

import json
import re
from typing import NamedTuple

import pytest

from qoslint.source.document import load_yaml
from tests.builders import build_object, deployment
from tests.fixing.builders import autoscaler, env
from tests.usage.snapshot.builders import HISTORY, KILL, PEAK, days_ago, memory

CPU = {"cpu": "100m", **HISTORY}
CACHE = {"memory": "980Mi", "resident": "300Mi", **HISTORY}
REDIS = "          command: [sh, -c, redis-server --maxmemory %s]\n"
TMPFS = (
    "          volumeMounts: [{name: tmp, mountPath: /tmp}]\n"
    "      volumes: [{name: tmp, emptyDir: {medium: Memory, sizeLimit: %s}}]\n"
)


def env_from(**data):
    config_map = json.dumps(build_object("ConfigMap", "settings", data=data))
    return f"          envFrom: [{{configMapRef: {{name: settings}}}}]\n---\n{config_map}\n"


class Case(NamedTuple):
    resources: str
    usage: dict
    suffix: str = ""
    sections: dict = {}  # noqa: RUF012


@pytest.fixture
def fix(resize):
    """Return the new `resources`, or None if they are unchanged, and the output."""

    def run(case):
        files = {"web.yaml": deployment("web", case.resources) + case.suffix}
        changed, output = resize(files, {"shop/web": case.usage}, "--downsize", **case.sections)
        text = changed.get("web.yaml", "")
        return text.partition("resources: ")[2].partition("\n")[0] or None, output

    return run


LARGE = Case(memory(2000, 2500), PEAK)
FULL = Case(memory(1000, 1000), CACHE)
BUSY = Case("{requests: {cpu: 50m}}", CPU)
GUARANTEED = "{requests: {cpu: 2, memory: 420Mi}, limits: {cpu: 2, memory: 420Mi}}"
LIVE = {"autoscalers": {"shop/Deployment/web": ["cpu"]}}
LIVE_MEMORY = {"autoscalers": {"shop/Deployment/web": ["memory"]}}


@pytest.mark.parametrize(
    ("case", "cause", "reason"),
    [
        (LARGE, {"usage": {**PEAK, "days": 6.9}}, "7 days of history"),
        (LARGE, {"usage": {"memory": "400Mi"}}, "needs the history"),
        (LARGE, {"usage": {"memory": "400Mi", "days": 14}}, "OOM history"),
        (LARGE, {"usage": {**PEAK, **KILL}}, "it was OOM-killed"),
        (LARGE, {"usage": {**PEAK, "oomKills": 2}}, "it was OOM-killed"),
        (LARGE, {"suffix": env("-Xmx1500m")}, "heap must fit (-Xmx1500m)"),
        (LARGE, {"suffix": REDIS % "2gb"}, "cache must fit (maxmemory 2gb)"),
        (LARGE, {"suffix": REDIS % "2gb $MORE"}, "cache must fit (maxmemory 2gb)"),
        (LARGE, {"suffix": env("-XX:MaxRAMPercentage=80")}, "heap must fit"),
        (LARGE, {"suffix": env("-Xmx$(HEAP)", "HEAP_OPTS")}, "may run a JVM"),
        (LARGE, {"suffix": "          command: [java, -jar, app.jar]\n"}, "may run a JVM"),
        (LARGE._replace(suffix=env_from(A="b")), {"suffix": env_from(A="-Xmx2g")}, "heap must fit"),
        (LARGE, {"suffix": env("1500MiB", "GOMEMLIMIT")}, "heap must fit"),
        (Case(memory(2000, 4000), PEAK), {"suffix": env("-Xmx3g")}, "heap must fit"),
        (LARGE, {"suffix": autoscaler("memory")}, "utilization target"),
        (LARGE, {"sections": {"incomplete": {"horizontalpodautoscalers": []}}}, "could list"),
        (
            LARGE,
            {"sections": {"incomplete": {"verticalpodautoscalers": ["jobs"]}}},
            "list Vertical",
        ),
        (LARGE, {"sections": {"verticalAutoscalers": ["shop/Deployment/web"]}}, "VerticalPod"),
        (BUSY, {"sections": {"verticalAutoscalers": ["shop/Deployment/web"]}}, "VerticalPod"),
        (LARGE, {"sections": {"unconfirmed": True}}, "metrics are of this cluster"),
        (
            LARGE._replace(sections={"date": days_ago(29)}),
            {"sections": {"date": days_ago(31)}},
            "at most 30 days old",
        ),
        (LARGE, {"sections": {"date": days_ago(-2)}}, "date is in the future"),
        (LARGE, {"resources": memory(2000, 2000)}, "a limit of 2000Mi. Its peak usage is 400Mi."),
        (LARGE, {"resources": memory(None, 2000)}, "limits are never lowered"),
        (BUSY, {"suffix": autoscaler("cpu")}, "utilization target"),
        (BUSY, {"suffix": autoscaler("cpu", "app")}, "utilization target"),
        (BUSY, {"sections": LIVE}, "utilization target"),
        (
            Case("{requests: {cpu: 2}}", CPU),
            {"resources": "{limits: {cpu: 2}}"},
            "percentile of its usage is 100m",
        ),
        (Case(GUARANTEED, PEAK), {"suffix": autoscaler("memory")}, "must stay Guaranteed"),
        (Case(FULL.resources, {**CACHE, "resident": "950Mi"}), {"usage": CACHE}, "page cache"),
    ],
)
def test_guard_holds_back_the_edit(fix, case, cause, reason):
    resources, output = fix(case._replace(**cause))
    assert resources is None
    assert reason in output
    assert fix(case)[0] is not None


@pytest.mark.parametrize(("sections", "is_lowered"), [({}, False), ({"cluster": "prod"}, True)])
def test_unnamed_snapshot_may_be_of_an_environment_that_fails(resize, sections, is_lowered):
    files = {
        "envs/prod/web.yaml": deployment("web", LARGE.resources),
        "envs/dev/kustomization.yaml": "components: [https://git.example/apps.git//web]",
    }
    changed, output = resize(files, {"shop/web": PEAK}, "--downsize", **sections)
    assert bool(changed) is is_lowered
    assert ("may be of envs/dev" in output) is not is_lowered


@pytest.mark.parametrize(
    ("case", "expected"),
    [
        (
            Case("{requests: {cpu: 1}, limits: {cpu: 2}}", CPU),
            "{requests: {cpu: 120m}, limits: {cpu: 2}}",
        ),
        (Case("{requests: {cpu: 2}}", {"cpu": "100m", "days": 7}), "{requests: {cpu: 120m}}"),
        (LARGE._replace(suffix=env("-Xmx512m")), memory(912, 2500)),
        (LARGE._replace(suffix=REDIS % "512mb"), memory(912, 2500)),
        (LARGE._replace(suffix=env("-XX:MaxRAMPercentage=20")), memory(912, 2500)),
        # Old usage still shows a need, and so does usage without a list of autoscalers.
        (BUSY._replace(sections={"date": days_ago(400)}), "{requests: {cpu: 120m}}"),
        (
            BUSY._replace(sections={"incomplete": {"verticalpodautoscalers": []}}),
            "{requests: {cpu: 120m}}",
        ),
        # An OOM risk raises the limit alone.
        (Case(memory(100, 420), PEAK, autoscaler("memory")), memory(100, 528)),
        (Case(memory(420, 420), PEAK, autoscaler("memory")), memory(420, 528)),
        (
            Case(memory(None, 420), PEAK, autoscaler("memory")),
            "{limits: {memory: 528Mi}, requests: {memory: 420Mi}}",
        ),
        # A first request keeps the usage within the target. An unknown one matters only for memory.
        (Case(BUSY.resources, PEAK, autoscaler("memory")), "{requests: {cpu: 50m, memory: 576Mi}}"),
        (
            Case("{requests: {memory: 1Gi}}", CPU, sections=LIVE),
            "{requests: {memory: 1Gi, cpu: 120m}}",
        ),
        (Case(BUSY.resources, PEAK, sections=LIVE_MEMORY), None),
        # These targets do not depend on the request.
        (BUSY._replace(suffix=autoscaler("memory")), "{requests: {cpu: 120m}}"),
        (BUSY._replace(suffix=autoscaler("cpu", "other")), "{requests: {cpu: 120m}}"),
        (BUSY._replace(suffix=autoscaler("cpu", averageValue="1")), "{requests: {cpu: 120m}}"),
        # Only the resident part is raised for, unless the rest may not be cache.
        (Case(memory(100, 1000), CACHE), memory(352, 1000)),
        (FULL._replace(suffix=TMPFS % "100Mi"), None),
        (FULL._replace(suffix=TMPFS % "600Mi"), memory(1280, 1280)),
        (FULL._replace(suffix=TMPFS % "null"), memory(1280, 1280)),
        (Case(FULL.resources, {**CACHE, "tmpfs": True}, TMPFS % "null"), None),
        (FULL._replace(usage={"memory": "980Mi", "resident": "300Mi"}), memory(1280, 1280)),
        (FULL._replace(usage={**CACHE, "oomKills": 1}), memory(1280, 1280)),
    ],
)
def test_guard_allows_the_safe_part(fix, case, expected):
    assert fix(case)[0] == expected


FLEET = """\
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {name: web, namespace: argocd}
spec:
  generators: [{clusters: {selector: {matchLabels: {env: prod}}}}]
  template:
    metadata: {name: "web-{{name}}"}
    spec:
      destination: {server: "{{server}}", namespace: shop}
      source: {repoURL: "https://git.example/repo", path: deploy}
"""


@pytest.mark.parametrize(
    ("clusters", "name", "is_lowered"),
    [
        ([], None, False),
        ([], "unknown-cluster-prod", False),
        ([{"name": "eu", "destination": "unknown-cluster-prod"}], "eu", False),
        ([{"name": "eu", "labels": {"env": "prod"}}], "eu", True),
    ],
)
def test_one_cluster_does_not_lower_a_fleet(resize, clusters, name, is_lowered):
    files = {"deploy/web.yaml": deployment("web", LARGE.resources), "apps/web.yaml": FLEET}
    if clusters:
        files[".qoslint.yaml"] = json.dumps({"clusters": clusters})
    sections = {"cluster": name} if name else {}
    changed, output = resize(files, {"shop/web": PEAK}, "--downsize", **sections)
    assert bool(changed) is is_lowered
    assert ("may select clusters that are not in Git" in output) is not is_lowered


HUB = """\
apiVersion: v1
kind: Secret
metadata: {name: hub, labels: {argocd.argoproj.io/secret-type: cluster, env: prod}}
stringData: {name: hub, server: "https://kubernetes.default.svc"}
"""
CHILD = """\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: child, namespace: argocd}
spec:
  destination: {server: "https://kubernetes.default.svc", namespace: shop}
  source: {repoURL: "https://git.example/repo", path: deploy}
"""


@pytest.mark.parametrize(
    "deployers",
    [
        {"apps/web.yaml": FLEET},
        {"apps/web.yaml": FLEET.replace("path: deploy", "path: child"), "child/web.yaml": CHILD},
    ],
    ids=["direct", "nested"],
)
def test_hub_does_not_lower_a_fleet_until_the_clusters_are_declared(resize, deployers):
    files = {"deploy/web.yaml": deployment("web", LARGE.resources), "apps/hub.yaml": HUB}
    changed, output = resize({**files, **deployers}, {"shop/web": PEAK}, "--downsize")
    assert not changed
    assert "may select clusters that are not in Git (list all of them, with `labels`" in output
    hub = {"name": "hub", "labels": {"env": "prod"}}
    files[".qoslint.yaml"] = json.dumps({"clusters": [hub]})
    changed, _ = resize(files, {"shop/web": PEAK}, "--downsize", cluster="hub")
    assert list(changed) == ["deploy/web.yaml"]


def build_chart(container_fields="tty: true", others=""):
    template = deployment("web", "{{ toJson .Values.resources }}")
    return {
        "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "web/values.yaml": f"resources: {LARGE.resources}\n",
        "web/templates/web.yaml": f"{template}{'':10}{container_fields}\n{others}",
    }


@pytest.mark.slow
def test_fleet_bundle_is_lowered_only_for_a_named_cluster(resize):
    bundle = "targetCustomizations:\n  - name: eu\n    %s\n    helm: {values: {resources: %s}}\n"
    files = {**build_chart(), "web/fleet.yaml": bundle % ("clusterGroup: eu", LARGE.resources)}
    changed, output = resize(files, {"shop/web": PEAK}, "--downsize", cluster="eu")
    assert not changed
    assert "give each a target customization with `clusterName`" in output
    files["web/fleet.yaml"] = bundle % ("clusterName: eu", LARGE.resources)
    changed, _ = resize(files, {"shop/web": PEAK}, "--downsize", cluster="eu")
    assert list(changed) == ["web/fleet.yaml"]


REQUEST = '{{ .Values.resources.requests.memory | trimSuffix "Mi" }}'
FROM_FIELD = "env: [{name: GOMEMLIMIT, valueFrom: {resourceFieldRef: {resource: requests.%s}}}]"
HEAP_MAP = """---
{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: shop}, data: {OPTS: "%s"}}
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fields", "others", "reason"),
    [
        (FROM_FIELD % "memory", "", "may size itself by the request (GOMEMLIMIT)"),
        (FROM_FIELD % "cpu", "", ""),
        (f"args: ['--cache={REQUEST}mb']", "", "would also change the arguments or variables"),
        (
            "envFrom: [{configMapRef: {name: a}}]",
            HEAP_MAP % "-Xmx{{ div (.Values.resources.requests.memory | trimSuffix `Mi`) 4 }}m",
            "would also change the arguments or variables",
        ),
        ("envFrom: [{configMapRef: {name: a}}]", HEAP_MAP % "-Xmx64m", ""),
    ],
)
def test_request_that_sizes_the_program_is_not_lowered(resize, fields, others, reason):
    changed, output = resize(build_chart(fields, others), {"shop/web": PEAK}, "--downsize")
    assert bool(changed) == (not reason)
    assert reason in output


@pytest.mark.slow
def test_chart_with_values_from_another_tool_is_lowered_once_they_are_listed(resize):
    release = 'resource "helm_release" "a" {\n  chart = "./web"\n  values = [var.values]\n}\n'
    files = {**build_chart(), "main.tf": release}
    changed, output = resize(files, {"shop/web": PEAK}, "--downsize")
    assert not changed
    assert "main.tf deploys the chart with other values (list them under `charts`)" in output
    files[".qoslint.yaml"] = "charts: [{path: web, environments: {prod: {values: [prod.yaml]}}}]"
    changed, _ = resize({**files, "web/prod.yaml": "a: b\n"}, {"shop/web": PEAK}, "--downsize")
    assert len(changed) == 1


@pytest.mark.slow
def test_advice_matches_usage_to_the_namespace_of_a_release(resize):
    files = build_chart()
    files["web/templates/web.yaml"] = files["web/templates/web.yaml"].replace(
        "namespace: shop", "namespace: {{ .Release.Namespace }}"
    )
    _, output = resize(files, {"shop/web": PEAK}, "--downsize", "--dry-run")
    (setting,) = re.findall("`([^`]*)` to .qoslint.yaml", output)
    changed, _ = resize({**files, ".qoslint.yaml": setting}, {"shop/web": PEAK}, "--downsize")
    assert list(changed) == ["web/values.yaml"]


def test_directory_that_a_plugin_deploys_elsewhere_is_not_edited(resize):
    dev, prod = (
        CHILD.replace("child", name).replace(
            'server: "https://kubernetes.default.svc"', f"name: {name}"
        )
        for name in ("dev", "prod")
    )
    files = {"deploy/web.yaml": deployment("web", LARGE.resources), "apps/dev.yaml": dev}
    assert resize(files, {"shop/web": PEAK}, "--downsize", cluster="dev")[0]
    files["apps/prod.yaml"] = prod.replace("path: deploy", "path: deploy, plugin: {name: a}")
    changed, output = resize(files, {"shop/web": PEAK}, "--downsize", cluster="dev")
    assert not changed
    assert "Application argocd/prod reads deploy/web.yaml too, but could not be rendered" in output


def test_manifest_of_several_namespaces_is_not_lowered_for_one(resize):
    manifest = deployment("web", LARGE.resources)
    files = {
        "web.yaml": manifest.replace("  namespace: shop\n", ""),
        ".qoslint.yaml": "clusters: [{name: default, namespace: shop}]",
    }
    usage = {"shop/web": PEAK, "prod/web": PEAK}
    changed, output = resize(files, usage, "--downsize")
    assert not changed
    assert "names no namespace, and may be deployed to prod too" in output
    assert resize(files, {"shop/web": PEAK}, "--downsize")[0]
    assert resize({"web.yaml": manifest}, usage, "--downsize")[0]


def test_shared_line_does_not_change_a_workload_that_a_vertical_autoscaler_sizes(resize):
    web, db = (json.dumps(load_yaml(deployment(name, name.upper()))) for name in ("web", "db"))
    text = f"apiVersion: v1\nkind: List\nitems:\n  - {web}\n  - {db}\n"
    files = {"all.yaml": text.replace('"WEB"', f"&same {memory(100)}").replace('"DB"', "*same")}
    changed, output = resize(files, {"shop/web": PEAK}, verticalAutoscalers=["shop/Deployment/db"])
    assert not changed
    assert "shop/db, which a VerticalPodAutoscaler sizes" in output
    assert resize(files, {"shop/web": PEAK})[0]


def test_missing_request_of_an_autoscaled_container_is_added(resize):
    changed, _ = resize(
        {"web.yaml": deployment(), "hpa.yaml": autoscaler("cpu")}, {"shop/web": CPU}
    )
    assert "cpu: 150m" in changed["web.yaml"]


def test_page_cache_gives_a_note(fix, qoslint):
    fix(FULL)
    (finding,) = json.loads(qoslint("check", "--snapshot=snapshot.yaml", "-o", "json").stdout)[
        "findings"
    ]
    assert (finding["rule"], finding["severity"]) == ("QOS508", "note")
    assert "only 300Mi is resident" in finding["message"]


@pytest.mark.parametrize(
    ("header", "is_edited"),
    [
        ("---\n# This manifest was generated by flux. DO NOT EDIT.\n", False),
        ("# Licensed to you.\n\n# @generated\n", False),
        ("# Serves the generated site.\n", True),
    ],
)
def test_generated_file_is_not_edited(resize, header, is_edited):
    changed, output = resize({"web.yaml": header + deployment()}, {"shop/web": PEAK})
    assert bool(changed) == is_edited
    assert ("web.yaml is generated" in output) != is_edited


def test_krr_lowers_nothing(resize):
    scan = {
        "object": {"namespace": "shop", "kind": "Deployment", "name": "web", "container": "app"},
        "recommended": {"requests": {"memory": {"value": 2**27}, "cpu": {"value": 0.1}}},
    }
    files = {
        "web.yaml": deployment("web", "{requests: {cpu: 2, memory: 2Gi}}"),
        "krr.json": json.dumps({"scans": [scan], "strategy": {"name": "simple"}}),
    }
    changed, output = resize(files, {}, "--usage=krr.json", "--downsize")
    assert not changed
    assert "needs the history" in output


@pytest.mark.parametrize(
    ("cause", "name"),
    [
        (
            {"suffix": autoscaler("memory")},
            "70% memory utilization target (HorizontalPodAutoscaler",
        ),
        ({"sections": {"autoscalers": {"shop/Deployment/web": ["memory"]}}}, "live autoscaler's"),
    ],
)
def test_memory_target_is_named_with_its_fixes(fix, cause, name):
    resources, output = fix(Case(memory(100), PEAK)._replace(**cause))
    assert resources is None
    assert name in output
    assert "raise the request, raise the target, or drop the metric" in output


def test_memory_target_of_a_container_that_shares_the_line_is_named(resize):
    sidecar = "        - {name: log, image: log, resources: *same}\n"
    text = deployment("web", f"&same {memory(100)}") + sidecar + autoscaler("memory", "log")
    changed, output = resize({"web.yaml": text}, {"shop/web": PEAK})
    assert not changed
    assert "(HorizontalPodAutoscaler web) of Deployment shop/web;" in output


def test_heap_guard_ignores_an_overridden_variable(fix):
    suffix = env("-Xmx100m", "OPTS") + env_from(OPTS="-Xmx2g")
    assert fix(Case(memory(2000, 4000), PEAK, suffix))[0] == memory(512, 4000)


@pytest.mark.parametrize(
    "place", ["other/settings.yaml", pytest.param("rendered/settings.yaml", marks=pytest.mark.slow)]
)
def test_heap_guard_reads_a_config_map_of_another_target(resize, place):
    reference, config_map = env_from(OPTS="-Xmx2g").split("---\n")
    files = {"web.yaml": deployment("web", memory(2000, 4000)) + reference, place: config_map}
    if place.startswith("rendered"):
        files["rendered/kustomization.yaml"] = "resources: [settings.yaml]"
    changed, output = resize(files, {"shop/web": PEAK}, "--downsize")
    assert not changed
    assert "heap must fit (-Xmx2g)" in output


def test_shared_line_does_not_move_the_threshold_of_another_container(resize):
    sidecar = "        - {name: log, image: log, resources: *same}\n"
    text = deployment("web", "&same {requests: {cpu: 50m}}") + sidecar
    changed, output = resize({"web.yaml": text + autoscaler("cpu", "log")}, {"shop/web": CPU})
    assert not changed
    assert "move the cpu threshold of the autoscaler" in output
    changed, _ = resize({"web.yaml": text}, {"shop/web": CPU})
    assert "120m" in str(load_yaml(changed["web.yaml"]))
