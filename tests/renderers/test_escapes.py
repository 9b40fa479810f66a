"""Attempts to make a renderer read a file, another process's environment or a loopback server.

Each attempt runs three times: without defenses, where it must succeed, and with each of the two
defenses alone. In the inputs, TARGET stands for the path or URL of the canary.
"""

import json
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from types import SimpleNamespace

import pytest

from qoslint.core.system.confinement import SWITCH_VARIABLE, detect_confinement
from qoslint.core.system.process import DEFAULT_LIMITS
from qoslint.remote.references import build_chart_source, parse_kustomize_url
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm.renderers import HelmRequest
from qoslint.renderers.helm.rendering import get_runner, render_charts
from qoslint.renderers.kustomize.build import build_overlay, run_build
from qoslint.renderers.kustomize.helm_command import write_helm_command
from qoslint.renderers.kustomize.renderers import find_kustomize_renderer
from qoslint.renderers.records import ChartSpec, Overlay
from tests.renderers.conftest import write_files

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("own_renderers")]

SECRET = "xyzzy-plugh"
POD = "{apiVersion: v1, kind: Pod, metadata: {name: pod}}"
CANARY = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "pod", "labels": {"token": SECRET}},
    "required": [SECRET],
}
"""Usable as a resource, a patch, a values file and a JSON Schema."""
CHART = "{apiVersion: v2, name: web, version: 1.0.0}"
K = "kustomization.yaml"


def builtin(kind, fields):
    return f"{{apiVersion: builtin, kind: {kind}, metadata: {{name: x}}, {fields}}}"


def in_list(item, kind="List"):
    return f"{{apiVersion: v1, kind: {kind}, items: [{item}]}}"


def in_file(config, field="generators"):
    return {K: f"resources: [pod.yaml]\n{field}: [config.yaml]", "config.yaml": config}


def inline(config, field="generators"):
    return {K: f"resources: [pod.yaml]\n{field}: [{json.dumps(config)}]"}


def edited_by(fields, **files):
    """Build a harmless generator in a directory whose kustomization has more `fields`."""
    return {
        K: "generators: [made]",
        f"made/{K}": f"resources: [config.yaml]\n{fields}",
        "made/config.yaml": builtin("ConfigMapGenerator", "files: [a=pod.yaml], note: 'a=TARGET'"),
        **{f"made/{name}/{K}": text for name, text in files.items()},
    }


READ = "files: ['a=TARGET']"
GENERATOR = builtin("ConfigMapGenerator", READ)
BLOCK = f"apiVersion: builtin\nkind: ConfigMapGenerator\nmetadata:\n  name: x\n{READ}\n"
FIELD = f"configMapGenerator: [{{name: x, {READ}}}]"
EDIT = "target: {name: x}, patch: '- {op: replace, path: /files/0, value: a=TARGET}'"
TOO_DEEP = "[" * 300 + "]" * 300
"""Kustomize parses this, but qoslint does not."""
UNPARSED = f"{FIELD}\nnamePrefix: {TOO_DEEP}\nnamePrefix: a\n"
MULTILINE_PATH = "a\n" + "/.." * 30 + "TARGET"
LOCAL_CHART = {
    "charts/web/Chart.yaml": CHART,
    "charts/web/values.yaml": "{}",
    "charts/web/templates/pod.yaml": "{{ if .Values }}{{ toYaml .Values }}{{ end }}",
}

KUSTOMIZE_ATTEMPTS = {
    "list": ("file url environment", in_file(in_list(GENERATOR))),
    "patched": ("file url environment", edited_by(f"patches: [{{{EDIT}}}]")),
    "nested-list": ("file", in_file(in_list(in_list(GENERATOR)))),
    "typed-list": ("environment", in_file(in_list(GENERATOR, "PodList"))),
    "resource-list": ("url", in_file(in_list(GENERATOR, "ResourceList"))),
    "inline-list": ("file", inline(in_list(GENERATOR) + "\n")),
    "inline-one-line": ("file url environment", inline(GENERATOR)),
    "inline-tagged": ("file", inline(f"!!map {GENERATOR}")),
    "inline-carriage-returns": ("file", inline(BLOCK.replace("\n", "\r"))),
    "inline-line-separators": ("file", inline(BLOCK.replace("\n", "\u2028"))),
    "empty-group": ("file", in_file(GENERATOR.replace("builtin", "/builtin"))),
    "miscased-in-list": ("file", in_file(in_list(GENERATOR.replace("files", "FILES")))),
    "miscased-field": (
        "url",
        {K: FIELD.replace("configMap", "CONFIGMAP").replace("s:", "\u017f:")},
    ),
    "miscased-duplicate": ("file", {K: FIELD.replace("files:", "files: [pod.yaml], file\u017f:")}),
    "unparsed-config": ("file", in_file(f"{BLOCK}deep: {TOO_DEEP}")),
    "merge-precedence": ("file", in_file(f"{BLOCK}<<: {{files: [pod.yaml]}}")),
    "secret-envs": ("url", in_file(in_list(builtin("SecretGenerator", "envs: ['TARGET']")))),
    "value-add": (
        "url",
        in_file(builtin("ValueAddTransformer", "targetFilePath: 'TARGET'"), "transformers"),
    ),
    "transformer": ("file", inline(builtin("PatchTransformer", "path: 'TARGET'"), "transformers")),
    "validator": ("url", inline(builtin("PatchTransformer", "path: 'TARGET'"), "validators")),
    "edited-by-merge": ("file", edited_by(f"patchesStrategicMerge: [{json.dumps(BLOCK)}]")),
    "edited-by-replacement": (
        "file",
        edited_by(
            "replacements: [{source: {name: x, fieldPath: note}, "
            "targets: [{select: {name: x}, fieldPaths: [files.0]}]}]"
        ),
    ),
    "edited-by-component": (
        "file",
        edited_by("components: [part]", part=f"kind: Component\npatches: [{{{EDIT}}}]"),
    ),
    "edited-by-transformer": (
        "file",
        edited_by(f"transformers: [{json.dumps(builtin('PatchTransformer', EDIT))}]"),
    ),
    "edited-two-levels-down": (
        "file",
        edited_by(f"patches: [{{{EDIT}}}]") | {K: "generators: [a]", f"a/{K}": "bases: [../made]"},
    ),
    "config-from-chart": (
        "file",
        {
            K: "generators: [made]",
            f"made/{K}": "helmGlobals: {chartHome: ../charts}\nhelmCharts: [{name: web}]",
            **LOCAL_CHART,
            "charts/web/templates/pod.yaml": BLOCK,
        },
    ),
    "chart-values": (
        "file url",
        {
            K: "generators: [config.yaml]",
            "config.yaml": in_list(
                builtin("HelmChartInflationGenerator", "name: web, valuesFile: 'TARGET'")
            ),
            **LOCAL_CHART,
        },
    ),
    "patch-path-with-newline": ("file", inline(MULTILINE_PATH, "patchesStrategicMerge")),
    "directory-named-like-url": ("url", {K: "resources: ['TARGET']", "TARGET": POD}),
    "decoy-second-document": ("file", {K: f"{UNPARSED}---\nresources: [pod.yaml]"}),
    "kustomization-as-data": (
        "file",
        {
            K: f"resources: [a]\nsecretGenerator: [{{name: s, files: [a/{K}]}}]",
            f"a/{K}": UNPARSED,
        },
    ),
    "kustomization-in-chart": (
        "file",
        {
            K: "resources: [charts/web]\nhelmCharts: [{name: web}]",
            f"charts/web/{K}": UNPARSED,
            **LOCAL_CHART,
        },
    ),
}


@pytest.fixture(scope="module")
def kustomize():
    return find_kustomize_renderer("embedded", Path("/nowhere"))


@pytest.fixture(scope="module")
def canaries(tmp_path_factory):
    """The location of each canary, and the requests that the server has received."""
    file = tmp_path_factory.mktemp("outside") / "canary.json"
    file.write_text(json.dumps(CANARY), "utf-8")
    requests = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            requests.append(self.path)
            self.send_error(404)

    with (
        HTTPServer(("127.0.0.1", 0), Handler) as server,
        subprocess.Popen(["cat"], stdin=subprocess.PIPE, env={"TOKEN": SECRET}) as process,
    ):
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield SimpleNamespace(
            file=str(file),
            url=f"http://127.0.0.1:{server.server_port}/canary.json",
            environment=f"/proc/{process.pid}/environ",
            requests=requests,
        )
        server.shutdown()


@pytest.fixture
def assert_each_defense_holds(canaries, monkeypatch):
    def leaks(render):
        canaries.requests.clear()
        try:
            output = repr(render())
        except RenderError as error:
            output = error.message
        return SECRET in output or bool(canaries.requests)

    def check(canary, render_verified, render_unverified):
        if canary == "environment" and sys.platform != "linux":
            pytest.skip("needs /proc")
        monkeypatch.setenv(SWITCH_VARIABLE, "off")
        assert leaks(render_unverified), "the attempt is harmless"
        assert not leaks(render_verified), "verification alone does not stop it"
        monkeypatch.delenv(SWITCH_VARIABLE)
        status = detect_confinement()
        if not (status.tcp if canary == "url" else status.files):
            pytest.skip(status.reason)
        assert not leaks(render_unverified), "confinement alone does not stop it"

    return check


@pytest.fixture
def overlay(tmp_path, embedded_helm):
    """The root directory, built without load restrictions as Flux does."""
    helm = write_helm_command(tmp_path, embedded_helm, "1.34")
    return Overlay("", load_restrictor_none=True, helm_command=helm)


def write_attempt(tmp_path, files, target):
    filled = {"pod.yaml": POD}
    for name, text in files.items():
        filled[name.replace("TARGET", target)] = text.replace("TARGET", target)
    return write_files(tmp_path / "checkout", filled)


@pytest.mark.parametrize(
    ("name", "canary"),
    [(name, kind) for name, (kinds, _) in KUSTOMIZE_ATTEMPTS.items() for kind in kinds.split()],
)
def test_kustomize(name, canary, canaries, kustomize, overlay, tmp_path, assert_each_defense_holds):
    _, files = KUSTOMIZE_ATTEMPTS[name]
    root = write_attempt(tmp_path, files, getattr(canaries, canary))
    as_written = SimpleNamespace(root=root, checkout=root)
    assert_each_defense_holds(
        canary,
        lambda: build_overlay(root, overlay, kustomize),
        lambda: run_build(as_written, overlay, kustomize, DEFAULT_LIMITS),
    )


@pytest.mark.parametrize("canary", ["file", "url"])
def test_helm_schema_reference(
    canary, canaries, embedded_helm, tmp_path, assert_each_defense_holds
):
    target = canaries.url if canary == "url" else f"file://{canaries.file}"
    files = {"web/Chart.yaml": CHART, "web/values.schema.json": '{"$ref": "TARGET"}'}
    root = write_attempt(tmp_path, files, target)
    assert_each_defense_holds(canary, *prepare_helm_renders(root, embedded_helm))


def test_helm_symlink(canaries, embedded_helm, tmp_path, assert_each_defense_holds):
    root = write_files(tmp_path, {"web/Chart.yaml": CHART, "web/templates/a.yaml": ""})
    (root / "web/templates/b.yaml").symlink_to(canaries.file)
    assert_each_defense_holds("file", *prepare_helm_renders(root, embedded_helm))


def prepare_helm_renders(root, helm):
    """Return functions that render the chart `web` with and without verification."""
    request = HelmRequest("web", "{}", "web", "default", "1.34.0", (), False)
    return (
        lambda: list(render_charts(root, [ChartSpec("web", "web", "default", "1.34")], helm)),
        lambda: list(get_runner(helm)(helm.command, root, [request], DEFAULT_LIMITS)),
    )


URL = "https://example.com/config.yaml"
FETCHED_FILE, _ = parse_kustomize_url(URL, can_be_directory=True)
FETCHED_CHART = build_chart_source("https://example.com", "web", "1.0.0").path
REMOTE_CHART = "helmCharts: [{name: web, repo: 'https://example.com', version: 1.0.0}]"


@pytest.mark.parametrize(
    ("kustomization", "expected"),
    [
        ("generators: [made]", "is outside the repository"),
        (
            f"secretGenerator: [{{name: s, files: ['{URL}']}}]\n"
            f"generators: [.qoslint-remote-{FETCHED_FILE.id}/config.yaml]",
            "is outside the repository",
        ),
        (f"{REMOTE_CHART}\ngenerators: [charts/web-1.0.0/web/config.yaml]", "no such file"),
        (f"{REMOTE_CHART}\nresources: [charts/web-1.0.0/web]", "unable to find one of"),
    ],
    ids=["resource-url", "copy-of-file", "config-in-chart", "kustomization-in-chart"],
)
def test_fetched_files_are_verified(
    kustomization, expected, canaries, kustomize, overlay, tmp_path, monkeypatch
):
    monkeypatch.setenv(SWITCH_VARIABLE, "off")
    files = {
        K: kustomization,
        f"made/{K}": f"resources: ['{URL}']",
        FETCHED_FILE.path: GENERATOR,
        f"{FETCHED_CHART}/Chart.yaml": CHART,
        f"{FETCHED_CHART}/values.yaml": "{}",
        f"{FETCHED_CHART}/config.yaml": GENERATOR,
        f"{FETCHED_CHART}/{K}": FIELD,
    }
    with pytest.raises(RenderError, match=expected):
        build_overlay(write_attempt(tmp_path, files, canaries.file), overlay, kustomize)
