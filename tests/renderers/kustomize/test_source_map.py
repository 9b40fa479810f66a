"""The Kustomize source map, verified by editing the lines that it reports."""

import json
import shutil
from collections import defaultdict
from pathlib import Path
from unittest.mock import Mock

import pytest

from qoslint.api import Project
from qoslint.core.errors import ResourceError
from qoslint.core.results.findings import FieldPart
from qoslint.core.span import LineIndex, get_at_path
from qoslint.fixing.draft import fix
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm.renderers import find_helm_renderer
from qoslint.renderers.kustomize.build import build_overlay, run_build
from qoslint.renderers.kustomize.helm_command import write_helm_command
from qoslint.renderers.kustomize.renderers import find_kustomize_renderer
from qoslint.renderers.kustomize.sourcemap.leaves import iter_leaf_values
from qoslint.renderers.kustomize.sourcemap.locations import (
    get_merge_key,
    locate_overlay_fields,
)
from qoslint.renderers.records import DocumentOrigin, Overlay
from qoslint.source.document import LocationQuery, Source, parse_documents, parse_valid_documents
from qoslint.source.locations import locate_queries
from tests.builders import deployment

pytestmark = pytest.mark.slow

OVERLAYS = Path(__file__).parent / "overlays"
ROOT, CHARTS = OVERLAYS / "everything", OVERLAYS / "charts"
PROD = Overlay("prod")
POD = ("spec", "template", "spec")
IDENTITY_PATHS = (("kind",), ("apiVersion",), ("metadata", "name"))


@pytest.fixture(scope="module")
def kubectl():
    return find_kustomize_renderer("embedded", ROOT)


@pytest.fixture(scope="module")
def built(kubectl):
    return build_overlay(ROOT, PROD, kubectl)


def parse_objects(built):
    return [document.data for document in parse_valid_documents("stream", built.text)]


def get_document(built, number):
    return list(parse_documents(Source("", "", built.text)))[number]


def find_document_number(built, kind, name):
    numbers = [
        number
        for number, data in enumerate(parse_objects(built))
        if (data["kind"], data["metadata"]["name"]) == (kind, name)
    ]
    assert len(numbers) == 1
    return numbers[0]


def is_identifying_field(data, path):
    """Return whether the field identifies an object or list item, or refers to a name."""
    name = get_merge_key(get_at_path(data, path[:-1])) if isinstance(path[-2:-1], tuple) else None
    is_item = len(path) > 1 and isinstance(path[-2], int) and name and name[0] == path[-1]
    return path in IDENTITY_PATHS or bool(is_item) or "configMapRef" in path


def format_source_line(location, root=ROOT):
    text = (root / location.file).read_text("utf-8")
    return f"{location.file}: {LineIndex(text).line(location.span.start.line).strip()}"


def make_marker(value, number):
    if isinstance(value, bool):
        return not value
    return 1000 + number if isinstance(value, int | float) else f"mark-{number}"


def replace_values(text, markers):
    """Replace the value at each location in `markers`."""
    lines = LineIndex(text)
    for location, (value, new) in sorted(markers.items(), reverse=True):
        start, end = lines.index(location.span.start), lines.index(location.span.end)
        old, written = text[start:end], json.dumps(new)
        if old.strip("\"'") != str(value) and old.count(json.dumps(value)) == 1:
            # The location covers the whole inline patch.
            written = old.replace(json.dumps(value), written)
        text = text[:start] + written + text[end:]
    return text


def test_editing_reported_line_changes_field(built, kubectl, tmp_path):
    before = parse_objects(built)
    fields = {
        (number, path): value
        for number, data in enumerate(before)
        for path, value in iter_leaf_values((), data)
        if not is_identifying_field(data, path) and path != ("data", "level")
    }
    queries = [
        LocationQuery(get_document(built, number), path, FieldPart.VALUE) for number, path in fields
    ]
    locations = dict(
        zip(fields, locate_overlay_fields(ROOT, PROD, built, queries, kubectl), strict=True)
    )
    assert all(location.exact for location in locations.values())
    markers = defaultdict(dict)
    for number, (field, location) in enumerate(locations.items()):
        markers[location.file].setdefault(
            location, (fields[field], make_marker(fields[field], number))
        )
    assert sum(map(len, markers.values())) > 35
    copy = shutil.copytree(ROOT, tmp_path / "copy")
    for file, changes in markers.items():
        (copy / file).write_text(replace_values((copy / file).read_text("utf-8"), changes), "utf-8")
    after = parse_objects(build_overlay(copy, PROD, kubectl))
    for (number, path), location in locations.items():
        actual = get_at_path(after[number], path)
        _, new = markers[location.file][location]
        assert actual == new or str(new) in str(actual), (path, format_source_line(location))
    unexpected = {
        (number, path)
        for number, data in enumerate(after)
        for path, actual in iter_leaf_values((), data)
        if get_at_path(before[number], path) != actual and not is_identifying_field(data, path)
    } - set(locations)
    assert not unexpected


@pytest.mark.parametrize(
    ("kind", "name", "path", "line"),
    [
        # The base and the patch set the same value; the patch wins.
        (
            "Deployment",
            "p-web",
            (*POD, "containers", 1, "resources", "limits", "memory"),
            "prod/web.yaml: memory: 128Mi",
        ),
        ("Deployment", "p-web", ("spec", "replicas"), "prod/kustomization.yaml: count: 3"),
        (
            "Deployment",
            "p-web",
            (*POD, "containers", 1, "image"),
            'prod/kustomization.yaml: newTag: "7"',
        ),
        (
            "Deployment",
            "p-web",
            (*POD, "priorityClassName"),
            "base/app.yaml: priorityClassName: high",
        ),
        ("CronJob", "p-hourly", ("spec", "suspend"), "prod/kustomization.yaml: patch: '[{"),
        (
            "Deployment",
            "p-web",
            (*POD, "containers", 0, "resources", "limits", "memory"),
            "prod/kustomization.yaml: memory: 96Mi",
        ),
        (
            "Deployment",
            "p-web",
            (*POD, "containers", 1, "env", 0, "value"),
            "classes/classes.yaml: heap: 700Mi",
        ),
        # Through an anchor.
        (
            "Deployment",
            "p-web",
            (*POD, "initContainers", 0, "resources", "limits", "cpu"),
            "base/app.yaml: cpu: 50m",
        ),
        ("PriorityClass", "p-high", ("metadata", "name"), "classes/classes.yaml: name: high"),
        (
            "ConfigMap",
            "p-settings-k4b9tgf9m9",
            ("metadata", "name"),
            "base/kustomization.yaml: - name: settings",
        ),
        (
            "Deployment",
            "p-web",
            (*POD, "containers", 3, "name"),
            "sidecar/agent.yaml: - name: agent",
        ),
        (
            "Deployment",
            "p-web",
            (*POD, "containers", 3, "resources", "requests"),
            "sidecar/agent.yaml: requests:",
        ),
        ("Deployment", "p-web", (*POD, "containers", 1, "resources"), "base/app.yaml: resources:"),
        ("Deployment", "p-web", (*POD, "containers", 1), "base/app.yaml: - name: web"),
        ("Deployment", "p-web", (*POD, "containers", 3), "sidecar/agent.yaml: - name: agent"),
    ],
)
def test_field_maps_to_line_to_edit(kind, name, path, line, built, kubectl):
    query = LocationQuery(get_document(built, find_document_number(built, kind, name)), path)
    (location,) = locate_overlay_fields(ROOT, PROD, built, [query], kubectl)
    assert format_source_line(location).startswith(line)
    assert location.exact


@pytest.mark.parametrize(
    ("kind", "name", "path", "line"),
    [
        # The container is declared in the base.
        (
            "Deployment",
            "p-web",
            (*POD, "containers", 0, "resources", "requests", "cpu"),
            "base/app.yaml: - name: bare",
        ),
        # The container is declared only in a patch.
        (
            "Deployment",
            "p-web",
            (*POD, "containers", 3, "resources", "limits", "memory"),
            "sidecar/agent.yaml: resources:",
        ),
        ("Deployment", "p-web", (*POD, "nodeSelector"), "base/app.yaml: spec:"),
        (
            "CronJob",
            "p-nightly",
            ("spec", "jobTemplate", "spec", "activeDeadlineSeconds"),
            "base/jobs.yaml: spec:",
        ),
    ],
)
def test_absent_field_maps_to_nearest_parent(kind, name, path, line, built, kubectl):
    query = LocationQuery(
        get_document(built, find_document_number(built, kind, name)), path, FieldPart.KEY
    )
    (location,) = locate_overlay_fields(ROOT, PROD, built, [query], kubectl)
    assert format_source_line(location).startswith(line)
    assert not location.exact


def test_field_that_a_patch_sets_to_null_maps_to_that_patch(built, kubectl):
    document = get_document(built, find_document_number(built, "Deployment", "p-web"))
    query = LocationQuery(
        document, (*POD, "containers", 2, "resources", "limits", "memory"), FieldPart.KEY
    )
    (location,) = locate_overlay_fields(ROOT, PROD, built, [query], kubectl)
    assert format_source_line(location) == "prod/web.yaml: - name: proxy"
    assert "drops the resources that base/app.yaml sets" in location.cause


def test_patch_of_a_controller_maps_to_its_path_among_the_additions(repository, kubectl):
    repository.write(
        {
            "app/kustomization.yaml": "{resources: [web.yaml], namePrefix: a-}",
            "app/web.yaml": """
                apiVersion: apps/v1
                kind: Deployment
                metadata: {name: web}
                spec:
                  replicas: 1
                  template: {spec: {containers: [{name: web, image: web:1}]}}
            """,
            "flux.yaml": """
                kind: Kustomization
                spec:
                  targetNamespace: shop
                  patches:
                  - patch: |
                      kind: Deployment
                      apiVersion: apps/v1
                      metadata: {name: web}
                      spec:
                        template:
                          spec:
                            containers:
                            - name: web
                              resources:
                                requests: {cpu: 100m}
                    target: {kind: Deployment}
            """,
        }
    )
    spec = parse_valid_documents("", (repository.root / "flux.yaml").read_text())[0].data["spec"]
    overlay = Overlay(
        "app",
        additions={"namespace": "shop", "namePrefix": "b-", "patches": spec["patches"]},
        addition_origins={
            "namespace": DocumentOrigin("flux.yaml", 0, ("spec", "targetNamespace")),
            "patches": DocumentOrigin("flux.yaml", 0, ("spec", "patches")),
        },
    )
    built = build_overlay(repository.root, overlay, kubectl)
    # Controllers replace the prefix instead of adding another.
    number = find_document_number(built, "Deployment", "b-web")
    assert built.origins == (DocumentOrigin("app/web.yaml", 0),)
    assert (repository.root / "app/kustomization.yaml").read_text().startswith("{resources")
    locations = locate_overlay_fields(
        repository.root,
        overlay,
        built,
        [
            LocationQuery(get_document(built, number), ("metadata", "namespace")),
            LocationQuery(
                get_document(built, number), (*POD, "containers", 0, "resources", "requests", "cpu")
            ),
            LocationQuery(get_document(built, number), ("spec", "replicas")),
        ],
        kubectl,
    )
    namespace, cpu, replicas = locations
    assert (namespace.file, namespace.exact) == ("app/kustomization.yaml", False)
    # The source map of the target follows this path into the GitOps object.
    assert cpu.values_key[:3] == ("patches", 0, "patch")
    assert cpu.values_key[-3:] == ("resources", "requests", "cpu")
    assert format_source_line(replicas, repository.root) == "app/web.yaml: replicas: 1"


@pytest.mark.parametrize(
    ("script", "error"),
    [("kill -KILL $$", ResourceError), ("exit 137", ResourceError), ("exit 1", RenderError)],
)
def test_killed_helm_shim_is_not_blamed_on_the_chart(kubectl, tmp_path, script, error):
    command = write_helm_command(tmp_path, find_helm_renderer("auto", CHARTS), "1.36")
    command.script.write_text(command.script.read_text().replace("echo > request", script))
    with pytest.raises(error):
        build_overlay(CHARTS, Overlay("prod", helm_command=command), kubectl)


@pytest.mark.parametrize(("status", "cacheable"), [(1, True), (2, False)])
def test_crash_is_not_cacheable(kubectl, tmp_path, status, cacheable):
    (tmp_path / "kustomization.yaml").write_text("resources: []")
    renderer = kubectl._replace(command=("/bin/sh", "-c", f"exit {status}"))
    with pytest.raises(RenderError) as caught:
        build_overlay(tmp_path, Overlay(""), renderer)
    assert caught.value.cacheable is cacheable


def test_inflated_chart_maps_to_values_templates_and_patches(kubectl, tmp_path):
    helm = find_helm_renderer("auto", CHARTS)
    assert not isinstance(helm, str)
    overlay = Overlay("prod", helm_command=write_helm_command(tmp_path, helm, "1.36"))
    built = build_overlay(CHARTS, overlay, kubectl)
    number = find_document_number(built, "Deployment", "p-shop-web")
    assert built.origins[number] == DocumentOrigin("prod/charts/web/templates/web.yaml")
    resources = (*POD, "containers", 0, "resources")
    paths = [
        ("spec", "replicas"),
        (*resources, "limits", "cpu"),
        (*resources, "limits", "memory"),
        (*resources, "limits", "ephemeral-storage"),
        (*resources, "requests", "memory"),
        (*POD, "terminationGracePeriodSeconds"),
        (*POD, "containers", 0, "livenessProbe"),
    ]
    queries = [LocationQuery(get_document(built, number), path) for path in paths]
    locations = locate_overlay_fields(CHARTS, overlay, built, queries, kubectl)
    assert [(format_source_line(location, CHARTS), location.exact) for location in locations] == [
        ("prod/kustomization.yaml: replicas: 4", True),
        ("prod/charts/web/values.yaml: cpu: 250m", True),
        ("prod/values.yaml: memory: 256Mi", True),
        ("prod/charts/web/templates/web.yaml: ephemeral-storage: 1Gi", True),
        ("prod/kustomization.yaml: value: {memory: 96Mi}", True),
        ("prod/charts/web/templates/web.yaml: terminationGracePeriodSeconds: 15", True),
        ("prod/charts/web/templates/web.yaml: - name: web", False),
    ]


@pytest.fixture
def trial(monkeypatch):
    mock = Mock(wraps=run_build)
    monkeypatch.setattr("qoslint.renderers.kustomize.sourcemap.trials.run_build", mock)
    return mock


def write_database(file, name, spec):
    data = {"apiVersion": "example.com/v1", "kind": "Database", "metadata": {"name": name}}
    file.write_text(json.dumps(data | {"spec": spec}))


def locate_in_databases(directory, patches, path, kubectl):
    manifests = [file.name for file in directory.glob("db*.json")]
    (directory / "kustomization.yaml").write_text(
        json.dumps({"resources": manifests, "patches": patches})
    )
    built = build_overlay(directory, Overlay(""), kubectl)
    documents = parse_valid_documents("", built.text)
    queries = [LocationQuery(item, path) for item in documents]
    locations = locate_overlay_fields(directory, Overlay(""), built, queries, kubectl)
    names = [item.data["metadata"]["name"] for item in documents]
    return dict(zip(names, locations, strict=True))


@pytest.mark.parametrize("count", [2, 40])
@pytest.mark.parametrize(
    ("path", "file", "builds"),
    [
        (("spec",), "{}.json", 0),
        (("spec", "resources"), "patch.json", 1),
        (("spec", "enablePDB"), "patch.json", 1),
    ],
)
def test_trial_builds_do_not_grow_with_findings(
    kubectl, tmp_path, trial, count, path, file, builds
):
    spec = {"enablePDB": True, "resources": {"limits": {"memory": "1Gi"}}}
    names = [f"db{number}" for number in range(count)]
    for name in (*names, "patch"):
        write_database(tmp_path / f"{name}.json", name, spec)
    patches = [{"path": "patch.json", "target": {"kind": "Database"}}]
    locations = locate_in_databases(tmp_path, patches, path, kubectl)
    assert [locations[name].file for name in names] == list(map(file.format, names))
    assert all(item.exact for item in locations.values())
    assert trial.call_count == builds


@pytest.mark.parametrize("count", [2, 40])
def test_trial_builds_do_not_grow_with_patches_that_drop_resources(kubectl, tmp_path, trial, count):
    names, patches = [f"db{number}" for number in range(count)], []
    for name in names:
        container = {"name": "db", "resources": {"limits": {"memory": "1Gi"}}}
        write_database(tmp_path / f"{name}.json", name, {"containers": [container]})
        write_database(tmp_path / f"drop-{name}.json", name, {"containers": [{"name": "db"}]})
        patches.append({"path": f"drop-{name}.json"})
    harmless = [{"op": "add", "path": "/spec/containers/0/image", "value": "db:2"}]
    patches.append({"target": {"kind": "Database"}, "patch": json.dumps(harmless)})
    locations = locate_in_databases(
        tmp_path, patches, ("spec", "containers", 0, "resources"), kubectl
    )
    assert [locations[name].file for name in names] == [f"drop-{name}.json" for name in names]
    assert trial.call_count == 3


@pytest.mark.usefixtures("cached")
@pytest.mark.parametrize("is_timeout", [True, False])
def test_failed_trial_leaves_an_inexact_finding_without_an_edit(repository, trial, is_timeout):
    manifest = deployment("web", "{requests: {memory: 512m}}")
    kustomization = "{resources: [web.yaml], patches: [{path: patch.yaml}]}"
    repository.write(
        {"kustomization.yaml": kustomization, "web.yaml": manifest, "patch.yaml": manifest}
    )

    def locate_mistake():
        (finding,) = (item for item in repository.check().findings if "512m" in item.message)
        return finding.location.file, finding.location.exact

    trial.side_effect = RenderError("failed", "kustomization.yaml", cacheable=not is_timeout)
    assert locate_mistake() == ("web.yaml", False)
    assert (trial.call_count == 1) == is_timeout
    assert not fix(repository.build_run_spec()).rewrites
    if is_timeout:  # The cache must not keep its result.
        trial.side_effect = None
        assert locate_mistake() == ("patch.yaml", True)
        assert [item.path for item in fix(repository.build_run_spec()).rewrites] == ["patch.yaml"]


def locate_in_releases(repository, entries, path, **fields):
    """Return the file and values key of a field of the last container, by Deployment."""
    template = deployment("NAME", "{{ toJson .Values.server.resources }}")
    repository.write(
        {
            "app/kustomization.yaml": json.dumps({"helmCharts": entries, **fields}),
            "app/charts/web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
            "app/charts/web/values.yaml": "{name: web, server: {resources: {}}}",
            "app/charts/web/templates/web.yaml": template.replace("NAME", "{{ .Values.name }}"),
        }
    )
    queries = {}
    for document in Project(repository.build_run_spec()).state.discovery.documents:
        last = len(get_at_path(document.data, (*POD, "containers"))) - 1
        queries[document.data["metadata"]["name"]] = LocationQuery(
            document, (*POD, "containers", last, *path)
        )
    found = locate_queries(queries.values())
    return {
        name: (found[query].file, ".".join(found[query].values_key))
        for name, query in queries.items()
    }


def build_container_patch(pointer, value, name=".*"):
    operation = {"op": "add", "path": f"/spec/template/spec/containers/{pointer}", "value": value}
    return {"target": {"name": name}, "patch": json.dumps([operation])}


def test_missing_resources_map_to_the_values_of_their_own_release(repository, trial):
    repository.write({f"app/{name}.yaml": f"name: {name}" for name in "ab"})
    entries = [{"name": "web", "valuesFile": f"{name}.yaml"} for name in "ba"]
    patches = [build_container_patch("0", {"name": "proxy", "image": "proxy:1"})]
    assert locate_in_releases(
        repository, entries, ["resources"], namePrefix="p-", patches=patches
    ) == {
        "p-a": ("app/a.yaml", "server.resources"),
        "p-b": ("app/b.yaml", "server.resources"),
    }
    trial.assert_not_called()


@pytest.mark.parametrize("patched", ["1Gi", "2Gi"])
def test_patch_wins_over_the_values_even_with_the_same_amount(repository, patched):
    values = "server: {resources: {limits: {memory: 1Gi}}}"
    repository.write({f"app/{name}.yaml": f"name: {name}\n{values}" for name in "ab"})
    entries = [{"name": "web", "releaseName": name, "valuesFile": f"{name}.yaml"} for name in "ab"]
    patches = [build_container_patch("0/resources/limits/memory", patched, "b")]
    assert locate_in_releases(
        repository, entries, ["resources", "limits", "memory"], patches=patches
    ) == {
        "a": ("app/a.yaml", "server.resources.limits.memory"),
        "b": ("app/kustomization.yaml", ""),
    }
