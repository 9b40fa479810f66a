"""Hostile kustomizations fail with a one-line error, within limits and without escaping."""

import json
import re
import subprocess
import sys
from base64 import b64encode

import pytest

from qoslint.core.system.process import DEFAULT_LIMITS, MIB
from qoslint.renderers.errors import RenderError
from qoslint.renderers.kustomize.build import build_overlay, collect_overlay_inputs
from qoslint.renderers.kustomize.renderers import KustomizeRenderer, find_kustomize_renderer
from qoslint.renderers.kustomize.sandbox import BuildSandbox
from qoslint.renderers.records import Overlay

POD = """
    apiVersion: v1
    kind: Pod
    metadata: {name: pod}
    spec: {containers: [{name: a, image: a:1}]}
"""
LINUX_ONLY = pytest.mark.skipif(sys.platform != "linux", reason="only Linux limits from outside")


@pytest.fixture(scope="module")
def kubectl():
    return find_kustomize_renderer("embedded", __file__)


@pytest.fixture
def tripwire(tmp_path):
    """A renderer that creates a marker file if it is started."""
    code = f"open({str(tmp_path / 'started')!r}, 'w')"
    return KustomizeRenderer("path", "kubectl", "1.36.0", (sys.executable, "-c", code))


def build_expecting_error(repository, kubectl, directory="prod", limits=DEFAULT_LIMITS, **fields):
    with pytest.raises(RenderError) as caught:
        build_overlay(repository.root, Overlay(directory, **fields), kubectl, limits)
    error = caught.value
    assert "\n" not in error.message
    assert str(repository.root) not in error.message
    return f"{error.file}:{error.line}: {error.message}"


@pytest.mark.parametrize(
    ("entry", "expected"),
    [
        ("components:\n- git::https://example.com/repo", "remote component git::"),
        ("patches:\n- path: http://example.com/patch.yaml", "remote patch http://"),
        (
            "configMapGenerator:\n- files: [x=https://example.com/x]",
            "remote generator input",
        ),
        ("transformers:\n- https://example.com/x.yaml", "remote plugin configuration https://"),
        ("crds:\n- https://example.com/x.yaml", "remote transformer configuration or schema"),
        ("openapi:\n  path: https://example.com/x.json", "remote transformer configuration"),
        ("resources:\n- ../../outside", "../../outside is outside the repository"),
        # kubectl 1.32 requests these URLs, despite the line break.
        ('patchesStrategicMerge:\n- "http://example.com/?#\\n"', "remote patch http://"),
        ('generators:\n- "http://example.com/#\\n"', "cannot verify the plugin in this entry"),
        ("resources:\n- /etc", "/etc is outside"),
        ("patches:\n- path: ../../../etc/passwd", "outside the repository"),
        ("secretGenerator:\n- envs: [/etc/environment]", "outside the repository"),
        (
            "helmGlobals: {chartHome: ../../..}\nhelmCharts:\n- name: web",
            "chart web is outside the repository",
        ),
        (
            "helmGlobals: {chartHome: /srv}\n"
            "helmChartInflationGenerator:\n- {chartName: web, chartHome: charts}",
            "chart web is outside the repository",
        ),
        ("patches:\n- path: " + "a" * 300, "path is too long"),
        ("secretGenerator:\n- envs: [" + "a/" * 3000 + "]", "path is too long"),
        ("resources:\n- ../prod", "include each other: 'prod' -> 'prod'"),
    ],
)
def test_external_reference_is_rejected_before_build(entry, expected, repository, tripwire):
    repository.write({"prod/kustomization.yaml": f"# A line.\n{entry}\n"})
    message = build_expecting_error(repository, tripwire)
    assert expected in message
    line = 3 if "chartHome" not in entry else 4
    assert message.startswith(f"prod/kustomization.yaml:{line}: ")
    assert not (repository.root / "started").exists()


OUTSIDE = "../../outside"
PLUGINS = [
    {"kind": "PatchTransformer", "path": OUTSIDE},
    {"kind": "PatchStrategicMergeTransformer", "paths": [OUTSIDE]},
    {"kind": "SecretGenerator", "envs": [OUTSIDE]},
    {"kind": "ReplacementTransformer", "replacements": [{"path": OUTSIDE}]},
    {"kind": "ValueAddTransformer", "targetFilePath": OUTSIDE},
    {"kind": "HelmChartInflationGenerator", "name": "a", "chartHome": OUTSIDE},
]
PATH_LISTS = "resources bases components crds configurations generators transformers validators"
ESCAPES = [
    *({key: [OUTSIDE]} for key in (*PATH_LISTS.split(), "patchesStrategicMerge")),
    *({key: [{"path": OUTSIDE}]} for key in ("patches", "patchesJson6902", "replacements")),
    {"openapi": {"path": OUTSIDE}},
    {"configMapGenerator": [{"files": [OUTSIDE]}]},
    {"secretGenerator": [{"envs": [OUTSIDE]}]},
    {"secretGenerator": [{"env": OUTSIDE}]},
    {"helmCharts": [{"name": "a", "valuesFile": OUTSIDE}]},
    {"helmCharts": [{"name": "a", "additionalValuesFiles": [OUTSIDE]}]},
    {"helmCharts": [{"name": "a", "repo": "https://example.com", "version": "/../../../../x"}]},
    {"helmCharts": [{"name": "a"}], "helmGlobals": {"chartHome": OUTSIDE}},
    {"helmChartInflationGenerator": [{"chartName": "a", "values": OUTSIDE}]},
    {"helmChartInflationGenerator": [{"chartName": "a", "chartHome": OUTSIDE}]},
]
SPELLINGS = {
    "upper": str.upper,
    "lower": str.lower,
    "folded": lambda key: key.replace("s", "\u017f").replace("k", "\u212a"),
}


def respell(data, spell):
    return re.sub(r'"(\w+)":', lambda key: f'"{spell(key[1])}":', json.dumps(data))


@pytest.mark.parametrize("spell", SPELLINGS.values(), ids=SPELLINGS)
def test_every_spelling_of_a_path_is_confined(spell, repository, tripwire):
    """Kustomize ignores case, and folds the long s and the Kelvin sign to ASCII."""
    texts = [respell(content, spell) for content in ESCAPES]
    texts += [json.dumps({"transformers": [respell(config, spell)]}) for config in PLUGINS]
    for text in texts:
        repository.write({"prod/kustomization.yaml": text})
        assert "outside the repository" in build_expecting_error(repository, tripwire), text
    additions = json.loads(respell({"patches": [{"path": OUTSIDE}]}, spell))
    repository.write({"prod/kustomization.yaml": "resources: []"})
    assert "outside the" in build_expecting_error(repository, tripwire, additions=additions)
    assert not (repository.root / "started").exists()


def test_error_in_miscased_field_has_its_line(repository, tripwire):
    repository.write({"prod/kustomization.yaml": f"namespace: a\nPATCHES:\n- Path: {OUTSIDE}\n"})
    assert build_expecting_error(repository, tripwire).startswith("prod/kustomization.yaml:3: ")


RENAME = '[{"op": "replace", "path": "/metadata/name", "value": "b"}]'
LONG_PATCH = f"{{apiVersion: v1, kind: Pod, metadata: {{name: pod}}, note: {'a' * 300}}}"


@pytest.mark.slow
@pytest.mark.parametrize(
    "content",
    [
        f"Resources: [pod.yaml]\npatchesJSON6902: [{{Target: {{NAME: pod}}, patch: '{RENAME}'}}]",
        "re\u017fources: [pod.yaml]\nResources: [xx]\ncommonLabels: {a: b}\nCommonLabels: {c: d}",
        "Kind: Component\nresources: [pod.yaml]",
        "kind: ''\nresources: [pod.yaml]",
        f"resources: [pod.yaml]\npatchesStrategicMerge: ['{LONG_PATCH}']",
    ],
    ids=["case", "two spellings", "component", "empty kind", "patch on one line"],
)
def test_builds_what_kustomize_builds(content, repository, kubectl):
    repository.write({"kustomization.yaml": content, "pod.yaml": POD})
    real = subprocess.run([*kubectl.command, repository.root], capture_output=True, check=True)
    assert build_overlay(repository.root, Overlay(""), kubectl).text == real.stdout.decode()


def test_label_keys_may_resemble_field_names(repository, kubectl):
    entry = "commonAnnotations: {Resources: a, Path: b}\nlabels: [{pairs: {Name: c}}]"
    repository.write({"prod/kustomization.yaml": f"resources: [pod.yaml]\n{entry}"})
    repository.write({"prod/pod.yaml": POD})
    assert "Resources: a" in build_overlay(repository.root, Overlay("prod"), kubectl).text


@pytest.mark.slow
@pytest.mark.parametrize(
    "entry", ["resources: [..]", "configMapGenerator: [{name: a, files: [.]}]"]
)
def test_directory_in_place_of_file_fails_in_renderer(entry, repository, kubectl):
    repository.write({"app/prod/kustomization.yaml": f"{entry}\n", "app/pod.yaml": POD})
    assert build_expecting_error(repository, kubectl, "app/prod").startswith(
        "app/prod/kustomization.yaml:1: "
    )


def test_cycle_is_rejected_before_build(repository, tripwire):
    repository.write(
        {
            "prod/kustomization.yaml": "resources: [../base]",
            "base/kustomization.yaml": "namePrefix: x-\ncomponents:\n- ../more",
            "more/kustomization.yaml": "kind: Component\nresources: [../base]",
        }
    )
    assert build_expecting_error(repository, tripwire) == (
        "more/kustomization.yaml:2: kustomizations include each other: 'base' -> 'more' -> 'base'"
    )


@pytest.mark.parametrize("linked", ["pod.yaml", "base", "base/kustomization.yaml", "prod"])
def test_symlinks_are_not_followed(linked, repository, tripwire):
    outside = repository.root / "outside"
    repository.write(
        {
            "outside/base/kustomization.yaml": "resources: []",
            "outside/pod.yaml": POD,
            "checkout/other/kustomization.yaml": "resources: [../base, ../pod.yaml]",
        }
    )
    repository.root = repository.root / "checkout"
    if linked != "base":
        repository.write({"base/kustomization.yaml": "resources: []"})
    if linked == "prod":
        (repository.root / "prod").symlink_to(repository.root / "other")
    else:
        (repository.root / "other").rename(repository.root / "prod")
    target = repository.root / linked
    target.unlink(missing_ok=True) if linked != "prod" else None
    if linked != "prod":
        target.symlink_to(outside / linked)
    assert "is a symbolic link, which is not followed" in build_expecting_error(
        repository, tripwire, load_restrictor_none=True
    )


@pytest.mark.slow
def test_parent_files_need_load_restrictor_none(repository, kubectl):
    repository.write({"prod/kustomization.yaml": "resources:\n- ../pod.yaml", "pod.yaml": POD})
    assert "security; file 'pod.yaml' is not in or below 'prod'" in build_expecting_error(
        repository, kubectl
    )
    allowed = Overlay("prod", load_restrictor_none=True)
    assert build_overlay(repository.root, allowed, kubectl).text.startswith("apiVersion: v1")


@pytest.mark.slow
def test_plugins_are_not_executed(repository, kubectl, tmp_path):
    program = tmp_path / "program"
    program.write_text(f"#!/bin/sh\ntouch {tmp_path}/ran\n", "utf-8")
    program.chmod(0o700)
    function = """
        apiVersion: example.com/v1
        kind: Any
        metadata:
          name: any
          annotations:
            config.kubernetes.io/function: |
              exec: {path: ./program}
    """
    repository.write(
        {
            "exec/kustomization.yaml": "generators: [function.yaml]",
            "exec/function.yaml": function,
            "legacy/kustomization.yaml": "generators: [plugin.yaml]",
            "legacy/plugin.yaml": "{apiVersion: example.com/v1, kind: Any, metadata: {name: any}}",
            "container/kustomization.yaml": "transformers: [function.yaml]",
            "container/function.yaml": function.replace(
                "exec: {path: ./program}", "container: {image: example.com/any}"
            ),
        }
    )
    (repository.root / "exec/program").write_bytes(program.read_bytes())
    (repository.root / "exec/program").chmod(0o700)
    for directory in ("exec", "legacy", "container"):
        assert build_expecting_error(repository, kubectl, directory)
    assert not (tmp_path / "ran").exists()


def test_alias_bomb_is_rejected(repository, tripwire):
    lines = ["a0: &a0 [x, x, x, x, x, x, x, x, x, x]"]
    lines += [f"a{n}: &a{n} [{', '.join([f'*a{n - 1}'] * 10)}]" for n in range(1, 9)]
    repository.write(
        {
            "prod/kustomization.yaml": "resources: [bomb.yaml]",
            "prod/bomb.yaml": "\n".join(["apiVersion: v1", "kind: Bomb", *lines]),
        }
    )
    assert build_expecting_error(repository, tripwire).startswith("prod/bomb.yaml:")


@LINUX_ONLY
@pytest.mark.slow
@pytest.mark.usefixtures("wait_for_limits")
def test_memory_and_output_are_limited(repository, kubectl):
    names = range(6)
    repository.write({f"prod/data{n}": "x" * MIB for n in names})
    files = ", ".join(f"data{n}" for n in names)
    repository.write(
        {"prod/kustomization.yaml": f"configMapGenerator: [{{name: all, files: [{files}]}}]"}
    )
    limits = DEFAULT_LIMITS._replace(output=2 * MIB)
    assert "Kustomize exceeded the output limit" in build_expecting_error(
        repository, kubectl, limits=limits
    )
    limits = DEFAULT_LIMITS._replace(memory=48 * MIB)
    assert "Kustomize exceeded the memory limit" in build_expecting_error(
        repository, kubectl, limits=limits
    )


@LINUX_ONLY
@pytest.mark.slow
def test_slow_build_times_out(repository, tmp_path):
    repository.write({"prod/kustomization.yaml": "resources: []"})
    endless = KustomizeRenderer(
        "path", "kubectl", "1.36.0", (sys.executable, "-c", "while True: pass")
    )
    limits = DEFAULT_LIMITS._replace(seconds=1)
    assert "Kustomize exceeded the time limit" in build_expecting_error(
        repository, endless, limits=limits
    )


def test_missing_renderer_is_reported(repository):
    repository.write({"prod/kustomization.yaml": "resources: []"})
    gone = KustomizeRenderer("path", "kubectl", "1.36.0", ("/nowhere/kubectl", "kustomize"))
    assert "cannot run /nowhere/kubectl" in build_expecting_error(repository, gone)


@pytest.mark.parametrize(
    ("source", "target", "expected"),
    [
        ("", "stringData.a.b", "expected MappingNode but got ScalarNode"),
        (", options: {delimiter: '-', index: 9}", "stringData.a", "index 9 is out of bounds"),
    ],
)
def test_replacement_error_does_not_leak_secret(repository, kubectl, source, target, expected):
    data = "stringData: {a: canary}"
    replacement = (
        f"{{source: {{kind: Secret, name: s, fieldPath: stringData.a{source}}}, "
        f"targets: [{{select: {{kind: Secret}}, fieldPaths: [{target}]}}]}}"
    )
    repository.write(
        {
            "a.yaml": f"{{apiVersion: v1, kind: Secret, metadata: {{name: s}}, {data}}}",
            "kustomization.yaml": f"{{resources: [a.yaml], replacements: [{replacement}]}}",
        }
    )
    message = build_expecting_error(repository, kubectl, "")
    assert expected in message
    assert "canary" not in message


@pytest.mark.slow
def test_namespace_conflict_does_not_quote_the_objects(repository, kubectl):
    secret = "{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: %s}, data: {a: canary}}"
    repository.write(
        {
            "prod/kustomization.yaml": "{namespace: shop, resources: [s.yaml]}",
            "prod/s.yaml": f"{secret % 'a'}\n---\n{secret % 'b'}",
        }
    )
    message = build_expecting_error(repository, kubectl, "prod")
    assert message.endswith("ID conflict between Secret objects")


@pytest.mark.slow
def test_generator_error_does_not_leak_secret(repository, kubectl):
    repository.write(
        {
            "prod/kustomization.yaml": "secretGenerator: [{name: s, literals: [canary]}]",
            "env/kustomization.yaml": "secretGenerator: [{name: s, envs: [s.env]}]",
            "env/s.env": "9=canary\n",
            "utf8/kustomization.yaml": "secretGenerator: [{name: s, envs: [s.env]}]",
        }
    )
    (repository.root / "utf8/s.env").write_bytes(b"\xff=canary\n")
    secret = "{apiVersion: v1, kind: Secret, metadata: {name: s}, data: {a: canary"
    repository.write({"patch/kustomization.yaml": f"patches: [{{patch: '{secret}'}}]"})
    for directory in ("prod", "env", "utf8", "patch"):
        message = build_expecting_error(repository, kubectl, directory)
        for text in ("canary", b64encode(b"canary").decode(), "99 97 110"):
            assert text not in message


@pytest.mark.parametrize(
    "entry",
    [
        "resources:\n- https://example.com/org/repo//base?ref=v1",
        "resources:\n- git@example.com:org/repo.git",
        "bases:\n- github.com/org/repo/base",
        "resources:\n- ssh://git@example.com/repo",
        "helmCharts:\n- {name: web, releaseName: /, repo: https://example.com}",
    ],
)
def test_kustomize_never_sees_remote_entry(entry, repository):
    root = repository.write({"prod/kustomization.yaml": f"# A line.\n{entry}\n"}).root
    inputs = collect_overlay_inputs(root, Overlay("prod"))
    [omission] = inputs.omissions
    assert (omission.file, omission.line) == ("prod/kustomization.yaml", 3)
    with BuildSandbox(root, Overlay("prod"), inputs) as sandbox:
        assert ".com" not in (sandbox.root / omission.file).read_text()
        sandbox.write({omission.file: entry}, {"namespace": "shop"})
        assert ".com" not in (sandbox.root / omission.file).read_text()


@pytest.mark.parametrize("error", [r'"no match for \"web\""', '<\n\tno match for\n\t  "web"\n >'])
def test_logged_error_is_read_like_a_printed_one(repository, error):
    repository.write({"prod/kustomization.yaml": "resources: []"})
    record = f'E0102 03:04:05.678901   19752 run.go:72] "command failed" err={error}'
    command = (sys.executable, "-c", f"raise SystemExit({record!r})")
    renderer = KustomizeRenderer("path", "kubectl", "1.32.0", command)
    assert build_expecting_error(repository, renderer).endswith(': no match for "web"')
