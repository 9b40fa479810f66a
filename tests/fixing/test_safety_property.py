"""Whatever the project and its snapshots, `--downsize` lowers no limit and stays in its scope.

Each case generates a project with three environments, of which some have a snapshot. One copy gets
`--fix`, and another `--fix --unsafe-fixes --downsize`. Compared with the first, the second has no
lower admitted limit, and the same workloads in each environment without a snapshot.

Other projects have a deployment that qoslint cannot see, such as a script that layers values files.
Helm and Kustomize render those before and after the edit, just as they are really deployed.

QOSLINT_TEST_SIZING_PROJECTS=N tries N projects of each layout.
"""

import json
import math
import random
from collections import Counter

import pytest

import qoslint as api
from qoslint.analysis.side_effects import ClusterSizes
from qoslint.k8s.api.quantity import parse_quantity
from tests.builders import deployment
from tests.fixing.builders import argo_application, autoscaler, copy_resources, plugin_set
from tests.fixing.random_projects import (
    ENVIRONMENTS,
    NAMES,
    PROJECTS,
    UNITS,
    VALUES,
    draw_chart,
    draw_resources,
    draw_values,
    draw_values_files,
)
from tests.gitops import flux_diff
from tests.programs import require_variable
from tests.remote.download.builders import chart_spec, flux_source, release
from tests.usage.snapshot.builders import HISTORY, KILL, limit_range, snapshot

pytestmark = pytest.mark.slow

URL = "https://git.example/repo"


def draw_workloads(rng):
    texts = [deployment(name, json.dumps(draw_resources(rng))) for name in NAMES]
    if rng.random() < 0.3:  # Another container reads the same lines.
        texts[0] = texts[0].replace("resources: ", "resources: &same ")
        texts[0] += "        - {name: log, image: log, resources: *same}\n"
    if rng.random() < 0.2:
        texts[1] = deployment("api", "{requests: &both {cpu: 2, memory: 2Gi}, limits: *both}")
    if rng.random() < 0.3:
        texts.append(f"---\n{json.dumps(limit_range(default={'memory': '2000Mi'}))}\n")
    if rng.random() < 0.2:
        texts.append(autoscaler(rng.choice(list(UNITS))))
    return "".join(texts)


def draw_plain(rng):
    """Two clusters apply one directory."""
    paths = dict(zip(ENVIRONMENTS, rng.sample(["own", "shared", "shared"], 3), strict=True))
    clusters = [{"name": name, "paths": [path]} for name, path in paths.items()]
    files = {f"{path}/all.yaml": draw_workloads(rng) for path in ("own", "shared")}
    return {**files, ".qoslint.yaml": json.dumps({"clusters": clusters})}


def draw_overlays(rng):
    files = {
        "base/all.yaml": draw_workloads(rng),
        "base/kustomization.yaml": "resources: [all.yaml]",
    }
    for name in ENVIRONMENTS:
        base = rng.choice(["../../base", "../staging"]) if name == "prod" else "../../base"
        text = f"resources: [{base}]\n"
        if rng.random() < 0.6:
            patch = deployment(rng.choice(NAMES), json.dumps(draw_resources(rng)))
            files[f"overlays/{name}/patch.yaml"] = patch
            text += "patches: [{path: patch.yaml}]\n"
        files[f"overlays/{name}/kustomization.yaml"] = text
    return files


def draw_releases(rng):
    def draw_release():
        values = f"values: {json.dumps(draw_values(rng))}"
        return release(*chart_spec("*", "GitRepository"), values, name="a")

    files = {
        **draw_chart(rng),
        ".qoslint.yaml": json.dumps({"remotes": {URL: "."}}),
        "base/all.yaml": f"{flux_source('GitRepository', URL)}\n---\n{draw_release()}",
        "base/kustomization.yaml": "resources: [all.yaml]",
    }
    for name in ENVIRONMENTS:
        text = "resources: [../../base]\n"
        if rng.random() < 0.6:
            files[f"overlays/{name}/patch.yaml"] = draw_release()
            text += "patches: [{path: patch.yaml}]\n"
        files[f"overlays/{name}/kustomization.yaml"] = text
    return files


def draw_snapshot(rng, cluster):
    usage = {}
    for name in rng.choice([NAMES, NAMES, NAMES[:1]]):
        amounts = {key: f"{rng.choice([30, 150, 150, 1900])}{unit}" for key, unit in UNITS.items()}
        usage[f"shop/{name}"] = {**amounts, **HISTORY, **rng.choice([{}, {}, {}, KILL])}
    return snapshot(usage, cluster=cluster)


def write_files(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def fix_copy(root, files, qoslint, *options):
    write_files(root, files)
    result = qoslint("check", "--fix", "--fail-on=never", *options, cwd=root)
    assert result.returncode == 0, result.stderr
    return ClusterSizes(api.load(root).state.clusters)


@pytest.mark.parametrize("draw", [draw_plain, draw_overlays, draw_values_files, draw_releases])
def test_no_limit_is_lowered_and_no_unmeasured_pod_changes(draw, qoslint, tmp_path):
    seen = Counter()
    for seed in range(PROJECTS):
        rng = random.Random(seed)
        files, measured = draw(rng), rng.sample(ENVIRONMENTS, 1 + seed % 3)
        for name in measured:
            files[f"qoslint-snapshot-{name}.yaml"] = draw_snapshot(rng, name)
        safe = fix_copy(tmp_path / f"{seed}-safe", files, qoslint)
        sized = fix_copy(tmp_path / f"{seed}-sized", files, qoslint, "--unsafe-fixes", "--downsize")

        assert safe.workloads.keys() == sized.workloads.keys(), seed
        for key, evaluated in safe.workloads.items():
            if evaluated.cluster not in measured:
                seen["unmeasured"] += 1
                new = sized.workloads[key].workload.object.data
                assert new == evaluated.workload.object.data, (seed, key)
            for container, block in safe.get_resources(key).items():
                old, new = block.to_nanos(), sized.get_resources(key)[container].to_nanos()
                for resource in UNITS:
                    limit, request = ("limits", resource), ("requests", resource)
                    assert new.get(limit, math.inf) >= old.get(limit, math.inf), (seed, key)
                    is_lowered = new.get(request, 0) < old.get(request, 0)
                    assert not (is_lowered and old[request] == old.get(limit)), (seed, key)
                    seen["lowered"] += is_lowered
                    seen["raised"] += new.get(request, 0) > old.get(request, 0)
    # A program that edits nothing would have the property too.
    assert min(seen["unmeasured"], seen["lowered"], seen["raised"]) > 0, seen


def draw_memory(rng):
    request, limit = rng.choice([(100, 200), (100, 4000), (2000, 4000), (300, 1000)])
    return {"requests": {"memory": f"{request}Mi"}, "limits": {"memory": f"{limit}Mi"}}


def draw_sized_chart(rng):
    return {
        "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
        "web/values.yaml": json.dumps({"resources": draw_memory(rng)}),
        "web/templates/all.yaml": deployment("web", VALUES),
    }


def draw_base(rng):
    workloads = (deployment(name, json.dumps(draw_memory(rng))) for name in (*NAMES, "jobs"))
    return {"base/all.yaml": "".join(workloads), "base/kustomization.yaml": "resources: [all.yaml]"}


def draw_layered_values(rng):
    """Return the files, the measured cluster, and the command that deploys each cluster."""
    pattern = rng.choice(["web/values-{}.yaml", "values/{}.yaml", "env/{}/values.yaml"])
    stage = rng.choice(["prod", "staging"])
    lower = pattern.format(stage)
    files, commands = draw_sized_chart(rng), {}
    files[lower] = json.dumps({"resources": draw_memory(rng)})
    for name in (f"{stage}-eu", f"{stage}-us"):
        files[pattern.format(name)] = json.dumps({"resources": rng.choice([{}, draw_memory(rng)])})
        commands[name] = f"helm template web -f {lower} -f {pattern.format(name)}"
    return files, f"{stage}-eu", commands


def draw_lone_overlay(rng):
    stage = rng.choice(["dev", "staging"])
    files = draw_base(rng) | {f"overlays/{stage}/kustomization.yaml": "resources: [../../base]\n"}
    return (
        files,
        stage,
        {stage: f"kustomize overlays/{stage}", "prod": "kustomize base"},
    )


def draw_unexpanded_set(rng):
    files = {".qoslint.yaml": json.dumps({"remotes": {URL: "."}})}
    if rng.random() < 0.5:
        files |= draw_sized_chart(rng) | {"dev.yaml": "tier: a\n"}
        source, shared = {"path": "web", "helm": {"valueFiles": ["/dev.yaml"]}}, "web"
        commands = {"dev": "helm template web -f dev.yaml", "tenant": "helm template web"}
    else:
        files |= draw_base(rng) | {"own/kustomization.yaml": "resources: [../base]\n"}
        source, shared = {"path": "own"}, "base"
        commands = {"dev": "kustomize own", "tenant": "kustomize base"}
    files["argo/dev.yaml"] = argo_application("dev", source)
    files["argo/set.yaml"] = plugin_set({"path": shared})
    return files, "dev", commands


def draw_replacements(rng):
    text = "resources: [../../base]\n" + copy_resources(
        *rng.choice([NAMES, ("api", "web"), ("api", "jobs")])
    )
    files = draw_base(rng) | {"overlays/prod/kustomization.yaml": text}
    return files, "prod", {"prod": "kustomize overlays/prod"}


def find_command(program):
    renderers = require_variable("QOSLINT_TEST_RENDERERS")
    if program == "helm":
        return [f"{renderers}/helm-4"]
    return [f"{renderers}/kubectl-1.34", "kustomize"]


def render_memory(root, commands):
    """Return the memory request and limit of each workload, by cluster and name."""
    sizes = {}
    for cluster, command in commands.items():
        program, *arguments = command.split()
        for obj in flux_diff.load(flux_diff.run(*find_command(program), *arguments, cwd=root)):
            resources = obj["spec"]["template"]["spec"]["containers"][0]["resources"]
            amounts = (resources[section]["memory"] for section in ("requests", "limits"))
            sizes[cluster, obj["metadata"]["name"]] = [parse_quantity(a).value() for a in amounts]
    return sizes


@pytest.mark.parametrize(
    "draw", [draw_layered_values, draw_lone_overlay, draw_unexpanded_set, draw_replacements]
)
def test_what_is_really_deployed_loses_nothing_that_it_may_need(draw, qoslint, tmp_path):
    edited = 0
    for seed in range(PROJECTS):
        rng, root, peak = random.Random(seed), tmp_path / str(seed), (40, 600)[seed % 2]
        files, measured, commands = draw(rng)
        usage = {"shop/web": {"memory": f"{peak}Mi", **HISTORY}}
        write_files(root, files | {"qoslint-snapshot.yaml": snapshot(usage, cluster=measured)})
        before = render_memory(root, commands)

        result = qoslint(
            "check", "--fix", "--unsafe-fixes", "--downsize", "--fail-on=never", cwd=root
        )

        assert result.returncode == 0, result.stderr
        assert "merge this" not in result.stderr, seed
        after = render_memory(root, commands)
        edited += after != before
        for key, (request, limit) in after.items():
            old_request, old_limit = before[key]
            need = peak * 2**20 if key == (measured, "web") else math.inf
            assert min(old_request, need) <= request <= limit, (seed, key)
            assert limit >= old_limit, (seed, key)
            # The base of a lone overlay is still raised in place.
            if key[0] != measured and draw is not draw_lone_overlay:
                assert after[key] == before[key], (seed, key)
    assert edited, "a program that edits nothing would have the property too"
