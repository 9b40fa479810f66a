"""Autoscalers whose workload is missing, in full runs, selections and changes."""

import json
import subprocess

import pytest

from tests.builders import build_object, deployment
from tests.cli.conftest import qoslint, qoslint_process  # noqa: F401
from tests.remote.download.builders import application, chart_spec, flux_source, release

KINDS = {
    "HorizontalPodAutoscaler": ("autoscaling/v2", "scaleTargetRef"),
    "VerticalPodAutoscaler": ("autoscaling.k8s.io/v1", "targetRef"),
    "ScaledObject": ("keda.sh/v1alpha1", "scaleTargetRef"),
}
SIZE = "{requests: {cpu: 100m, memory: 64Mi}}"
URL = "https://git.example/repo"


def scaler(name="web", kind="HorizontalPodAutoscaler", namespace="shop", target="Deployment"):
    version, field = KINDS[kind]
    reference = {"name": name} if kind == "ScaledObject" else {"kind": target, "name": name}
    obj = build_object(kind, "scaler", namespace, version, spec={field: reference})
    return f"---\n{json.dumps(obj)}\n"


def scale_target(name="web", **options):
    return deployment(name, SIZE, **options)


def custom(kind, name="web", version="example.com/v1"):
    return f"---\n{json.dumps(build_object(kind, name, 'shop', version, spec={}))}\n"


def overlay(text, directory="app"):
    return {f"{directory}/kustomization.yaml": "resources: [a.yaml]", f"{directory}/a.yaml": text}


def find(repository, *paths):
    return [item for item in repository.check(*paths).findings if item.rule == "QOS814"]


@pytest.mark.parametrize(
    ("kind", "other"), [*zip(KINDS, ["StatefulSet", "DaemonSet", "Rollout"], strict=True)]
)
def test_workload_of_another_kind(repository, kind, other):
    repository.write({"a.yaml": scale_target(kind=other)})
    repository.write({"b/b.yaml": scaler(kind=kind)}).commit()

    [finding] = find(repository)

    assert f"Set `kind: {other}`" in finding.help
    assert [item.message for item in find(repository, "b")] == [finding.message]
    assert find(repository, "a.yaml") == []


@pytest.mark.parametrize(
    "text",
    [
        scale_target() + scale_target(kind="StatefulSet"),
        scale_target("api"),
        scale_target(kind="StatefulSet", namespace="other"),
        scale_target(kind="Job"),
        custom("RabbitmqCluster", version="rabbitmq.com/v1beta1"),
    ],
    ids=["both kinds", "no release", "other namespace", "job", "operator"],
)
def test_plain_manifests_without_evidence(repository, text):
    assert find(repository.write({"a.yaml": text + scaler()})) == []


MONITOR = custom("ServiceMonitor", version="monitoring.coreos.com/v1")
REMOTE = flux_source("HelmRepository", "https://charts.example")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "others", "advice"),
    [
        (scale_target("db") + scale_target("web-server") + MONITOR, {}, "set `name: web-server`"),
        (
            scale_target("webs", kind="StatefulSet") + scale_target("web-frontend") + MONITOR,
            {},
            "set `name: web-frontend`",
        ),
        (scale_target(namespace="other"), {}, "Move the autoscaler"),
        (scale_target().replace("  namespace: shop\n", ""), {}, None),
        (scale_target("api", namespace="other"), {}, None),
        (scale_target("${NAME}"), {}, None),
        (scale_target("api") + custom("Database", "db"), {}, None),
        (scale_target("api") + REMOTE + release(*chart_spec("1.0.0")), {}, None),
        (scale_target("api"), overlay(scale_target(), "other"), None),
        (scale_target("api"), {"r.yaml": REMOTE + release(*chart_spec("1.0.0"), name="web")}, None),
        (MONITOR, {}, None),
        (
            scale_target("api"),
            overlay(scale_target("db", namespace="data") + "---\n[", "web"),
            None,
        ),
    ],
    ids=range(12),
)
def test_release_without_the_workload(repository, text, others, advice):
    repository.write({**overlay(text + scaler()), **others}).commit()
    for paths in ([], ["app"]):
        assert [advice in item.help for item in find(repository, *paths)] == [True] * bool(advice)


@pytest.mark.slow
def test_advice_for_a_renamed_workload_suits_every_overlay(repository):
    files = overlay(scale_target() + scaler(kind="ScaledObject"), "base")
    files["overlays/prod/kustomization.yaml"] = "{resources: [../../base], namePrefix: prod-}"
    files["overlays/dev/kustomization.yaml"] = "{resources: [../../base]}"
    [finding] = find(repository.write(files))

    kustomization = "{resources: [a.yaml], configurations: [names.yaml]}"
    advised = next(text for text in finding.help.split("`") if text.startswith("nameReference"))
    repository.write({"base/kustomization.yaml": kustomization, "base/names.yaml": advised})
    assert not {"QOS814", "QOS901"} & {item.rule for item in repository.check().findings}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "target", "count"),
    [
        ("RELEASE-server", "RELEASE", 1),
        ("RELEASE", "RELEASE-server", 1),
        ("RELEASE", "api", 0),
        ("RELEASE", "RELEASE-web", 0),
    ],
)
def test_assumed_release_name_is_no_evidence(repository, name, target, count):
    template = (scale_target(name) + scaler(target)).replace("RELEASE", "{{ .Release.Name }}")
    chart = "{apiVersion: v2, name: web, version: 1.0.0}"
    repository.write({"web/Chart.yaml": chart, "web/templates/a.yaml": template})
    assert len(find(repository)) == count


GITOPS = {
    ".qoslint.yaml": f"remotes: {{'{URL}': .}}",
    "apps.yaml": application(URL, "HEAD", "path: app")
    + application(URL, "HEAD", "path: b", name="b"),
    **overlay(scale_target()),
    **overlay(scaler(kind="ScaledObject"), "b"),
}
PLAIN = {"app/a.yaml": scale_target(), "b/a.yaml": scaler(kind="ScaledObject")}


@pytest.mark.slow
@pytest.mark.parametrize("base", [PLAIN, GITOPS], ids=["plain", "gitops"])
@pytest.mark.parametrize(
    ("change", "rules"),
    [
        ({"app/a.yaml": scale_target("api")}, ["QOS010"]),
        ({"app/a.yaml": scale_target(kind="Rollout")}, ["QOS010"]),
        ({"app/a.yaml": MONITOR}, ["QOS010"]),
        ({"b/a.yaml": scaler("wbe", "ScaledObject")}, ["QOS010"]),
        ({"app/a.yaml": scale_target("api"), "b/a.yaml": scaler("api")}, []),
        ({"app/a.yaml": scale_target("api"), "b/a.yaml": MONITOR}, []),
        ({"app/a.yaml": REMOTE + release(*chart_spec("1.0.0"))}, []),
        ({"app/a.yaml": custom("WebApp")}, []),
        ({"b/a.yaml": scaler() + scaler("elsewhere", "VerticalPodAutoscaler")}, []),
    ],
    ids=range(9),
)
def test_change_that_removes_the_workload(repository, qoslint, base, change, rules):  # noqa: F811
    repository.write(base).commit().write(change)
    subprocess.run(["git", "add", "-A"], cwd=repository.root, check=True)

    result = qoslint("check", "--staged", "--select=QOS010,QOS814", "-o", "json")

    assert [item["rule"] for item in json.loads(result.stdout)["findings"]] == rules


@pytest.mark.parametrize(
    ("version", "count"), [("apps/v1", 1), ("argoproj.io/v1", 0), ("${GROUP}/v1", 0)]
)
def test_workload_of_another_group(repository, version, count):
    text = scaler(target="Rollout").replace('"Rollout"', f'"Rollout", "apiVersion": "{version}"')
    findings = find(repository.write({"a.yaml": scale_target(kind="Rollout") + text}))
    assert ["API group argoproj.io" in item.message for item in findings] == [True] * count


def test_path_of_a_removed_workload_selects_its_autoscaler(repository, qoslint):  # noqa: F811
    repository.write(PLAIN).commit().write({"app/a.yaml": scale_target("api")})
    assert "QOS010" in qoslint("check", "--since=HEAD", "app").stdout


def test_change_of_kind_is_not_told_to_restore_the_workload(repository, qoslint):  # noqa: F811
    repository.write(PLAIN).commit().write({"app/a.yaml": scale_target(kind="Rollout")})
    result = qoslint("check", "--since=HEAD", "--select=QOS010,QOS814", "-o", "json")
    [finding] = json.loads(result.stdout)["findings"]
    assert finding["help"].startswith("Set `kind: Rollout` and `apiVersion: argoproj.io/v1alpha1`")


@pytest.mark.slow
def test_advice_prefers_the_workload_with_the_name_of_the_autoscaler(repository):
    text = (
        scale_target("web-api")
        + scale_target("web-worker")
        + scaler().replace('"scaler"', '"web-worker"')
    )
    [finding] = find(repository.write(overlay(text)))
    assert "Deployment web-worker" in finding.help
