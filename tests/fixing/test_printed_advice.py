"""The edits that `explain` prints are as safe as those of `--fix`, since people paste them.

Each paragraph of advice is read from the text, applied to a copy of the project, and rendered.
No other container may get a lower limit, or a new one below its peak, and each other workload that
changes must be named.
"""

import json
import math
import random
import re
import textwrap

import pytest
from ruamel.yaml import YAML

import qoslint as api
from qoslint.analysis.side_effects import ClusterSizes
from qoslint.core.style import Style
from qoslint.reports.explain.text.workload import render_explanation
from tests.builders import deployment, format_container, format_workload
from tests.fixing.builders import REMOTES, argo_application, copy_resources, parameter_set
from tests.fixing.random_projects import ENVIRONMENTS, PROJECTS, draw_values_files
from tests.remote.download.builders import chart_spec, flux_source, release
from tests.usage.snapshot.builders import HISTORY, PEAK, memory, snapshot

pytestmark = pytest.mark.slow

URL = "https://git.example/repo"
PEAKS = {"web": 300, "worker": 1800, "api": 900}
UNLIMITED, LIMITED = memory(128), memory(128, 512)
CHOSEN = {"cpu": "7777m", "memory": "7777Mi", "priorityClassName": "system-cluster-critical"}
"""What the user writes for a placeholder."""


def measure(*names, cluster="prod"):
    usage = {f"shop/{name}": {"memory": f"{PEAKS[name]}Mi", **HISTORY} for name in names}
    return {f"qoslint-snapshot-{cluster}.yaml": snapshot(usage, cluster=cluster)}


def chart(defaults, web="{{ toJson .Values.resources }}", worker="{{ toJson .Values.resources }}"):
    return {
        "chart/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
        "chart/values.yaml": f"resources: {defaults}\n",
        "chart/templates/all.yaml": deployment("web", web) + deployment("worker", worker),
        "chart/values-dev.yaml": "tier: a\n",
        "chart/values-prod.yaml": "tier: b\n",
    }


def overlays(base, prod="", names=("dev", "prod")):
    files = {"base/all.yaml": base, "base/kustomization.yaml": "resources: [all.yaml]\n"}
    for name in names:
        own = prod if name == "prod" else ""
        files[f"overlays/{name}/kustomization.yaml"] = f"resources: [../../base]\n{own}"
    return files


def configure(**config):
    return {".qoslint.yaml": json.dumps(config)}


BOTH = deployment("web", UNLIMITED) + deployment("worker", UNLIMITED)
EVERY_DEPLOYMENT = {
    **overlays(BOTH, "patches: [{path: all.yaml, target: {kind: Deployment}}]"),
    "overlays/prod/all.yaml": deployment("any", memory(200)),
}
RESOURCES = "spec.template.spec.containers.0.resources"
REPLACEMENTS = f"""\
replacements:
  - source: {{name: web, fieldPath: {RESOURCES}}}
    targets: [{{select: {{name: worker}}, fieldPaths: [{RESOURCES}]}}]
"""
ANCHOR = (
    deployment("web", f"&same {UNLIMITED}")
    + "      initContainers: [{name: migrate, image: a, resources: *same}]\n"
)
QUOTA = """\
apiVersion: v1
kind: ResourceQuota
metadata: {name: small, namespace: shop}
spec: {hard: {requests.memory: 1400Mi}}
"""
HALF = "{limits: {memory: {{ .Values.resources.limits.memory | trimSuffix `Mi` | mul 500000 }} }}"
PRESET = "{{ .Values.resources | default (fromYaml `x: %s`).x | toJson }}"
RELEASES = {
    **{key: text for key, text in chart(UNLIMITED).items() if "values-" not in key},
    **configure(remotes={URL: "."}),
    **overlays(
        f"{flux_source('GitRepository', URL)}\n---\n"
        + release(*chart_spec("*", "GitRepository"), "values: {tier: a}", name="a")
    ),
}
RELEASES = {key.replace("chart/", "web/"): text for key, text in RELEASES.items()}
UNEXPANDED_SET = f"""\
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {{name: previews, namespace: argocd}}
spec:
  generators: [{{plugin: {{configMapRef: {{name: a}}}}}}]
  template:
    metadata: {{name: "{{{{name}}}}"}}
    spec:
      source: {{repoURL: "{URL}", path: plain}}
      destination: {{name: "{{{{name}}}}"}}
"""

LAYOUTS = {
    "a key that fits the largest": (
        chart(UNLIMITED) | measure("web", "worker"),
        ["limits.memory: 2432Mi", "This also changes Deployment shop/worker in prod."],
    ),
    "a key with an unmeasured reader": (
        chart(UNLIMITED) | measure("web"),
        ["limits.memory: <value>", "highest peak of all affected pods"],
    ),
    "a key that nothing sets": (chart("{}") | measure("web"), ["limits.memory: <value>"]),
    "a key of its own": (
        chart(UNLIMITED, worker=UNLIMITED) | measure("web"),
        ["chart/values-prod.yaml resources.requests", "limits.memory: 400Mi This reserves"],
    ),
    "a limit that is computed from the key": (
        chart(UNLIMITED, worker=f"{{{{ if .Values.resources.limits }}}}{HALF}{{{{ end }}}}")
        | measure("web", "worker"),
        ["limits.memory: <value>", "This also changes Deployment shop/worker in prod."],
    ),
    "defaults that the key switches off": (
        chart("{}", web=PRESET % LIMITED, worker=PRESET % memory(2000, 4000)),
        ["limits.memory: <value>", "Deployment shop/worker"],
    ),
    "chart defaults that dev uses too": (
        chart(UNLIMITED, worker=UNLIMITED)
        | measure("web")
        | configure(
            charts=[
                {
                    "path": "chart",
                    "environments": {"prod": {}, "dev": {"values": ["values-dev.yaml"]}},
                }
            ]
        ),
        ["chart/values.yaml", "limits.memory: <value>", "also changes Deployment shop/web in dev."],
    ),
    "a template without a value": (
        chart("{}", web=UNLIMITED, worker=UNLIMITED) | measure("web"),
        ["limits.memory: <value>", "This also changes Deployment shop/web in dev."],
    ),
    "a quota": (
        chart(LIMITED) | {"quota.yaml": QUOTA},
        ["requests.memory: 512Mi", "But ResourceQuota shop/small would need"],
    ),
    "a shared base": (
        overlays(BOTH) | measure("web"),
        ["in a new patch in overlays/prod/kustomization.yaml", "400Mi", "edit of base/all.yaml:"],
    ),
    "a base with the overlay's own patch": (
        overlays(BOTH, "patches: [{path: web.yaml}]")
        | {"overlays/prod/web.yaml": deployment("web")}
        | measure("web"),
        ["in the patch at overlays/prod/web.yaml:", "limits.memory: 400Mi"],
    ),
    "a patch for every Deployment": (
        EVERY_DEPLOYMENT | measure("web"),
        ["in a new patch in overlays/prod/kustomization.yaml", "limits.memory: 400Mi"],
    ),
    "replacements": (
        overlays(BOTH, REPLACEMENTS) | measure("web", "worker"),
        ["limits.memory: 2432Mi", "This also changes Deployment shop/worker in prod."],
    ),
    "a release in a shared base": (
        RELEASES | measure("web"),
        ["in a new patch in overlays/prod/kustomization.yaml, for the values of the release"],
    ),
    "an anchor": (
        {"prod/all.yaml": ANCHOR} | measure("web"),
        ["limits.memory: <value>", "also changes container migrate of Deployment shop/web"],
    ),
    "an anchor in a directory that is no chart": (
        {"prod/templates/all.yaml": ANCHOR} | measure("web"),
        ["limits.memory: <value>", "also changes container migrate of Deployment shop/web"],
    ),
    "a directory of two clusters": (
        {"plain/all.yaml": BOTH}
        | configure(clusters=[{"name": name, "paths": ["plain"]} for name in ("dev", "prod")])
        | measure("web"),
        ["limits.memory: <value>", "This also changes Deployment shop/web in dev."],
    ),
}


def write(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    (root / ".qoslint.yaml").touch()
    return root


def explain(root, path=".", cluster="prod"):
    document = (
        api.load(root / path, cluster=cluster).explain("web", cluster=cluster or None).document
    )
    return render_explanation(document, Style(verbosity=1, width=1000))


def set_key(data, key, value):
    *parents, last = key.split(".")
    for step in parents:
        data = data.setdefault(step, {})
    data[last] = value


def apply_advice(paragraph, files):
    """Return the files after the edits of a paragraph, made as a reader would make them."""
    files, title = dict(files), ""
    for line in paragraph.splitlines():
        if match := re.fullmatch(r"  (?:(\S+)  |  )(\S+): (\S+)", line):
            title, key, value = match[1] or title, match[2], match[3]
            value = CHOSEN[key.rpartition(".")[2]] if value.startswith("<") else value
            file = re.search(r"[\w/.-]+\.yaml", title)[0]
            files[file] = edit_file(files[file], title, key, value)
        elif line.startswith("  "):
            title = line
    return files


def edit_file(text, title, key, value):
    documents = list(filter(None, YAML(typ="safe", pure=True).load_all(text)))
    data = documents[0]
    if "new patch" in title:
        patch = YAML(typ="safe", pure=True).load(deployment("web"))
        target = {"kind": "Deployment", "name": "web"}
        if "release" in title:
            target = {"kind": "HelmRelease"}
            patch = {"apiVersion": "helm.toolkit.fluxcd.io/v2", **target, "metadata": {"name": "a"}}
        set_field(patch, key, value)
        data.setdefault("patches", []).append({"target": target, "patch": json.dumps(patch)})
    else:
        set_field(data, key, value)  # In each layout, web is the first document of its file.
    return "\n---\n".join(map(json.dumps, documents))


def set_field(data, key, value):
    if data.get("kind") == "Deployment":
        pod = data["spec"]["template"]["spec"]
        set_key(pod["containers"][0] if key.startswith("resources") else pod, key, value)
    else:
        set_key(data, f"spec.values.{key}" if "kind" in data else key, value)


def check_advice(tmp_path, files, peaks):
    """Follow each piece of advice for web in prod, and return the explanation."""
    root = write(tmp_path / "before", files)
    text = explain(root)
    before = ClusterSizes(api.load(root).state.clusters)
    paragraphs = [item for item in text.split("\n\n") if item.startswith("To ")]
    for number, paragraph in enumerate(paragraphs):
        if "templates/" in paragraph:
            continue  # A template is not YAML, so the test cannot edit it.
        edited = write(tmp_path / str(number), apply_advice(paragraph, files))
        after = ClusterSizes(api.load(edited).state.clusters)
        for key, old in before.workloads.items():
            is_changed = old.workload.pod_spec != after.workloads[key].workload.pod_spec
            if (old.cluster, old.workload.name) == ("prod", "web"):
                assert is_changed, paragraph
                continue
            named = rf"also changes .*{old.label}.* {old.cluster}\b"
            assert not is_changed or re.search(named, paragraph), (key, paragraph)
            for name, block in before.get_resources(key).items():
                limits = block.limits, after.get_resources(key)[name].limits
                for resource, new in limits[1].items():
                    if str(new) in ("0", CHOSEN[resource]):  # A limit of 0 is no limit.
                        continue
                    least = math.inf
                    if resource in limits[0]:
                        least = limits[0][resource].nanos
                    elif resource == "memory" and (old.cluster, old.workload.name) in peaks:
                        least = peaks[old.cluster, old.workload.name] * 2**20 * 10**9
                    assert new.nanos >= least or "<value>" in paragraph, (key, paragraph)
    return text


@pytest.mark.parametrize("name", LAYOUTS)
def test_advice_harms_no_other_container_and_names_what_it_changes(tmp_path, name):
    files, expected = LAYOUTS[name]
    measured = files.get("qoslint-snapshot-prod.yaml", "")
    peaks = {("prod", key): peak for key, peak in PEAKS.items() if f"/{key}/" in measured}

    text = " ".join(check_advice(tmp_path, files, peaks).split())

    assert [phrase for phrase in expected if phrase not in text] == [], text


@pytest.mark.parametrize("seed", range(PROJECTS // 3))
def test_advice_for_generated_layers_of_values(tmp_path, seed):
    rng = random.Random(seed)
    files, peaks = draw_values_files(rng), {}
    for cluster in rng.sample(ENVIRONMENTS, 1 + seed % 3):
        files |= measure("web", "api", cluster=cluster)
        peaks |= {(cluster, name): PEAKS[name] for name in ("web", "api")}
    check_advice(tmp_path, files, peaks)


@pytest.mark.parametrize(
    ("files", "path"),
    [
        (chart("{}", web=UNLIMITED), "chart/values-prod.yaml"),
        (overlays(BOTH), "overlays/prod"),
        (RELEASES, "overlays/prod"),
    ],
)
def test_a_selection_does_not_change_the_advice(repository, files, path):
    root = repository.write(files).commit().root
    [whole] = (
        pod for pod in api.load(root).explain("web").document["pods"] if pod["cluster"] == "prod"
    )

    for project in (api.load(root / path), api.load(root, cluster="prod")):
        [pod] = project.explain("web").document["pods"]
        assert pod["eviction"]["resize"] == whole["eviction"]["resize"]


def test_equal_advice_for_several_environments_is_printed_once(tmp_path):
    text = explain(write(tmp_path / "overlays", overlays(BOTH)), cluster="")
    assert text.count("To protect it") == 1
    assert "in overlays/dev/kustomization.yaml and overlays/prod/kustomization.yaml" in text

    text = explain(write(tmp_path / "template", chart("{}", web=UNLIMITED)), cluster="")
    assert text.count("To protect it") == 1
    assert "also changes" not in text


def share_request(*limits):
    """Return a chart whose containers read one request, and each have a memory limit."""
    block = "{requests: {{ toJson .Values.requests }}, limits: {cpu: 1, memory: %s}}"
    containers = (format_container(block % size, f"c{n}") for n, size in enumerate(limits))
    return chart("{}") | {
        "chart/values.yaml": "requests: {cpu: 1, memory: 128Mi}\n",
        "chart/templates/all.yaml": format_workload("web", *containers, namespace="shop"),
    }


@pytest.mark.parametrize(("limit", "works"), [("256Mi", True), ("512Mi", False)])
def test_a_request_that_two_containers_read_gets_one_amount(tmp_path, limit, works):
    root = write(tmp_path, share_request(limit, "256Mi"))
    [pod] = api.load(root).explain("web", cluster="prod").document["pods"]
    proposal = pod["guaranteed"]["proposal"]

    for edit_set in (pod["eviction"]["resize"], proposal):
        assert {edit["after"] for edit in edit_set["changes"]} == {"256Mi"}
        assert (edit_set["obstacle"] is None) is works
    assert proposal["works"] is works


def test_advice_says_once_that_a_shared_request_is_not_enough(tmp_path):
    text = explain(write(tmp_path, share_request("512Mi", "256Mi")))
    [recipe] = (item for item in text.split("\n\n") if item.startswith("To make it Guaranteed"))
    assert recipe.count("enough") == 1
    assert "c0 and c1 share that request and have different limits" in recipe


@pytest.mark.parametrize(("limit", "is_advised"), [("2Gi", True), ("1Gi", False)])
def test_a_peak_is_not_divided_among_containers_that_share_a_request(tmp_path, limit, is_advised):
    peaks = {"c0": "300Mi", "c1": "800Mi"}
    usage = {f"shop/Deployment/web/{name}": {"memory": peaks[name], **HISTORY} for name in peaks}
    measured = json.loads(snapshot({}, cluster="prod")) | {"usage": usage}
    files = share_request(limit, limit) | {"qoslint-snapshot-prod.yaml": json.dumps(measured)}

    text = explain(write(tmp_path, files))

    assert ("To cover only its measured peak" in text) is is_advised
    assert f"requests.memory: {limit}" in text
    assert "not enough" not in text


def test_a_file_that_another_environment_reads_through_a_symlink(tmp_path):
    root = write(tmp_path, chart(UNLIMITED, worker=UNLIMITED) | measure("web"))
    (root / "chart/values-prod.yaml").unlink()
    (root / "chart/values-prod.yaml").symlink_to("values-dev.yaml")

    text = explain(root)

    assert "limits.memory: <value>" in text
    assert "This also changes Deployment shop/web in dev." in text


@pytest.mark.parametrize(
    ("files", "cluster", "expected"),
    [
        (
            chart(UNLIMITED, worker=UNLIMITED)
            | {
                "chart/values-prod.yaml": f"resources: {memory(1000, 4000)}",
                "chart/values-prod-eu.yaml": "tier: c",
            },
            "prod-eu",
            ["limits.memory: <value>", "may be used together with chart/values-prod.yaml"],
        ),
        (
            overlays(BOTH, names=["dev"]),
            "dev",
            ["in a new patch in overlays/dev/kustomization.yaml", "limits.memory: 400Mi"],
        ),
        (
            {"plain/all.yaml": BOTH, "set.yaml": UNEXPANDED_SET}
            | configure(remotes={URL: "."}, clusters=[{"name": "prod", "paths": ["plain"]}]),
            "prod",
            ["limits.memory: <value>", "reads plain/all.yaml too, but could not be rendered"],
        ),
    ],
    ids=["layered values", "a lone stage", "an unexpanded set"],
)
def test_advice_spares_a_deployment_that_is_not_rendered(tmp_path, files, cluster, expected):
    text = explain(write(tmp_path, files | measure("web", cluster=cluster)), cluster=cluster)
    assert [phrase for phrase in expected if phrase not in text] == [], text


RELEASED = {
    "chart/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
    "chart/values.yaml": f"resources: {LIMITED}\n",
    "chart/templates/web.yaml": deployment("{{ .Release.Name }}", "{{ toJson .Values.resources }}"),
}
WEB = RELEASED | {"chart/templates/web.yaml": deployment("web", "{{ toJson .Values.resources }}")}
HELMFILE = """\
releases:
  - {name: web, namespace: shop, chart: ./chart, values: VALUES}
  - name: worker
    namespace: shop
    chart: ./chart
    values: VALUES
    set: [{name: resources.limits.memory, value: 256Mi}]
"""
FLEET = f"""\
helm:
  chart: chart
  values:
    resources: {memory(150)}
targetCustomizations:
  - clusterName: prod
    helm:
      values: {{tier: a}}
  - clusterName: dev
"""
RESOURCE_SET = """\
apiVersion: fluxcd.controlplane.io/v1
kind: ResourceSet
metadata: {name: apps, namespace: shop}
spec:
  inputs: [{name: worker, size: 100Mi}, {name: web, size: 100Mi}]
  resources:
    - """ + textwrap.indent(
    deployment("'<< inputs.name >>'", LIMITED.replace("128Mi", "'<< inputs.size >>'")), " " * 6
).lstrip("- \n")
PARAMETERS = {"parameters": [{"name": "resources.requests.memory", "value": "200Mi"}]}
OVERRIDDEN = WEB | REMOTES | {"chart/.argocd-source.yaml": json.dumps({"helm": PARAMETERS})}
PLACES = {
    "the element of a generator": (
        WEB | REMOTES | {"set.yaml": parameter_set()},
        "set.yaml:9 spec.generators[0].list.elements[1].mem: 512Mi This reserves",
    ),
    "a parameter that is only a part of the value": (
        WEB | REMOTES | {"set.yaml": parameter_set("{{mem}}Mi", "100", "200")},
        "set.yaml:21 takes the value from a parameter or variable",
    ),
    "the input of a ResourceSet": (
        {"inputs.yaml": RESOURCE_SET},
        "inputs.yaml:5 spec.inputs[1].size: 512Mi This reserves",
    ),
    "a lower values file": (
        WEB
        | {"chart/values.yaml": "{}", "chart/values-prod-eu.yaml": f"resources: {memory(3000)}"}
        | {"chart/values-prod.yaml": "tier: a"}
        | measure("web"),
        "chart/values-prod.yaml may be used together with chart/values-prod-eu.yaml",
    ),
    "a helmfile release": (
        RELEASED | {"helmfile.yaml": HELMFILE.replace("VALUES", "[]")},
        "helmfile.yaml releases[0].values[0].resources.requests.memory: 512Mi This reserves",
    ),
    "a shared file whose edit would get another pod rejected": (
        RELEASED
        | {"helmfile.yaml": HELMFILE.replace("VALUES", "[common.yaml]")}
        | {"common.yaml": f"resources: {memory(100)}"},
        "requests.memory: <value> This also changes Deployment shop/worker. But the API server",
    ),
    "an override file": (
        OVERRIDDEN | {"app.yaml": argo_application("prod", {"path": "chart"})},
        "chart/.argocd-source.yaml:1 helm.parameters[0].value: 512Mi",
    ),
    "an override file that replaces a parameter": (
        OVERRIDDEN | {"app.yaml": argo_application("prod", {"path": "chart", "helm": PARAMETERS})},
        "chart/.argocd-source.yaml:1 helm.parameters[0].value: 512Mi",
    ),
    "a Fleet customization": (
        WEB | {"fleet.yaml": FLEET},
        "fleet.yaml:8 targetCustomizations[0].helm.values.resources.requests.memory: 512Mi",
    ),
    "the workload that replacements copy": (
        {
            "app/web.yaml": deployment("web", UNLIMITED),
            "app/worker.yaml": deployment("worker", UNLIMITED),
            "app/kustomization.yaml": "resources: [web.yaml, worker.yaml]\n"
            + copy_resources("worker", "web"),
        },
        "an equal limit: app/worker.yaml:",
    ),
}


@pytest.mark.parametrize("name", PLACES)
def test_advice_names_the_narrowest_place_that_has_an_effect(tmp_path, name):
    files, expected = PLACES[name]
    has_clusters = any(
        file in files for file in ("set.yaml", "fleet.yaml", "chart/values-prod.yaml")
    )

    text = explain(write(tmp_path, files), cluster="prod" if has_clusters else "")

    assert expected in " ".join(text.split()), text


def test_fix_names_the_line_that_uses_a_parameter(resize):
    files = WEB | REMOTES | {"set.yaml": parameter_set()}
    changed, output = resize(files, {"shop/web": PEAK}, cluster="prod")
    assert not changed
    assert "because set.yaml:21 takes the value from a parameter or variable" in output


def test_fix_edits_the_parameter_in_an_override_file(resize):
    files = OVERRIDDEN | {"app.yaml": argo_application("prod", {"path": "chart"})}
    changed, _ = resize(files, {"shop/web": PEAK})
    assert list(changed) == ["chart/.argocd-source.yaml"]


def test_fix_names_the_workload_that_replacements_copy(resize):
    files, _ = PLACES["the workload that replacements copy"]
    changed, output = resize(files, {"shop/web": PEAK})
    assert not changed
    assert re.search(r"from app/worker.yaml:\d+, which belongs to Deployment worker", output)
