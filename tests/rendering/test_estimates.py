"""An estimate claims at least what the render of its target contains."""

import json
import shutil
from pathlib import Path

import pytest

from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.discovery.plan.builds import Builds, _is_broken
from qoslint.project.load import load_run
from qoslint.project.run_spec import RunSpec
from qoslint.project.selection.types import Selection
from qoslint.renderers.records import ChartSpec, Overlay
from qoslint.renderers.summary import ANY, ANY_LINK
from tests.conftest import BUILTIN_PLUGINS, Repository
from tests.corpus import CORPUS
from tests.project import builders
from tests.project.builders import PROJECTS, UNUSUAL_PROJECTS, History
from tests.remote.download.servers import pack

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]
CHART = "{apiVersion: v2, name: web, version: 1.0.0}"
SERVICE = "apiVersion: v1\nkind: Service\nmetadata:\n  name: a\n"
LIMITS = "apiVersion: v1\nkind: LimitRange\nmetadata:\n  name: a\n  namespace: shop\n"


def list_omissions(estimate, exact):
    """Return what the exact summary has and the estimate lacks."""
    omissions = list(exact.keywords - estimate.keywords)
    for field, anything in (
        *(("kinds", ANY), ("namespaces", ANY)),
        *(("provides", ANY_LINK), ("reads", ANY_LINK)),
    ):
        claimed = set(getattr(estimate, field))
        if anything not in claimed:
            omissions += set(getattr(exact, field)) - claimed
    return omissions


@pytest.fixture
def compare(monkeypatch):
    """Return a function that loads a project, and returns the estimate of each rendered target."""
    record, estimates, omissions = Builds._record_contents, {}, {}

    def record_both(builds, part, result):
        record(builds, part, result)
        target = part.build.target
        if isinstance(target.spec, ChartSpec | Overlay) and not _is_broken(result):
            estimates[target.name] = builds._estimate(target)
            if omitted := list_omissions(estimates[target.name], part.contents.summary):
                omissions[target.name] = omitted

    def run(repository):
        config = load_config(find_project([str(repository.root)]), BUILTIN_PLUGINS)
        load_run(RunSpec(config, Selection()))
        assert omissions == {}
        return estimates

    monkeypatch.setattr(Builds, "_record_contents", record_both)
    return run


def build_chart(template, values=None, helpers=""):
    return {
        "Chart.yaml": CHART,
        "values.yaml": json.dumps(values or {}),
        "templates/a.yaml": template,
        "templates/_helpers.tpl": helpers,
    }


def build_overlay(resource=SERVICE, **fields):
    return {
        "a.yaml": resource,
        "kustomization.yaml": json.dumps({"resources": ["a.yaml"]} | fields),
    }


def patch(path, value):
    operation = json.dumps([{"op": "add", "path": path, "value": value}])
    return [{"target": {"name": "a"}, "patch": operation, "options": {"allowKindChange": True}}]


def replace_with_label(field):
    target = {"select": {"name": "a"}, "fieldPaths": [field], "options": {"create": True}}
    return [{"source": {"name": "a", "fieldPath": "metadata.labels.to"}, "targets": [target]}]


LABELED = f"{SERVICE}  labels: {{to: Other}}\n"
COMPUTED = {
    "kind": build_chart(SERVICE.replace("Service", "{{ .Values.type }}"), {"type": "LimitRange"}),
    "kind-part": build_chart(SERVICE.replace("Service", 'Limit{{ "Range" }}')),
    "kind-key": build_chart(SERVICE.replace("kind:", '{{ print "ki" "nd" }}:')),
    "encoded": build_chart(SERVICE.replace("kind: Service", '{{ b64dec "a2luZDogQQ==" }}')),
    # Helm accepts a document that is indented as a whole only if a comment precedes it.
    "dict": build_chart(
        "# a\n"
        '{{ dict "apiVersion" "v1" "kind" "A" "metadata" (dict "name" "a") | toYaml | nindent 2 }}'
    ),
    "tpl": build_chart(
        "{{ tpl .Values.extra . }}", {"extra": LIMITS.replace("shop", '{{ print "sh" "op" }}')}
    ),
    "values": build_chart("# a\n{{ .Values.extra | nindent 2 }}", {"extra": LIMITS}),
    "files": build_chart('# a\n{{ .Files.Get "a.txt" | nindent 2 }}') | {"a.txt": LIMITS},
    "disguised-files": build_chart(
        SERVICE + '  {{- (pluck (print "Fi" "les") . | first).Get "a.txt" | nindent 2 }}'
    )
    | {"a.txt": "namespace: shop"},
    "helper": build_chart(
        SERVICE + '  namespace: {{ include "web.namespace" . }}',
        helpers='{{ define "web.namespace" }}{{ .Chart.Name }}-prod{{ end }}',
    ),
    "metadata": build_chart(
        SERVICE + '  {{- include "meta" . | nindent 2 }}',
        helpers='{{ define "meta" }}namespace: {{ .Chart.Name }}{{ end }}',
    ),
    "suffix": build_chart(SERVICE + "  namespace: {{ .Release.Namespace }}-db"),
    "next-line": build_chart(SERVICE + "  namespace: a\n  {{- if true }}-db{{ end }}"),
    "release": build_chart(
        '{{ $_ := set .Release "Namespace" "b" }}\n'
        + SERVICE
        + "  namespace: {{ .Release.Namespace }}"
    ),
    "namespace-name": build_chart(
        'apiVersion: v1\nkind: Namespace\nmetadata:\n  {{- include "meta" . | nindent 2 }}',
        helpers='{{ define "meta" }}name: {{ .Chart.Name }}{{ end }}',
    ),
    "keyword": build_chart(SERVICE + '  labels:\n    argoproj.io/{{ "secret" }}-type: cluster'),
    "packaged": build_chart(SERVICE),
    "replaced-kind": build_overlay(LABELED, replacements=replace_with_label("kind")),
    "replaced-namespace": build_overlay(
        LABELED, replacements=replace_with_label("metadata.namespace")
    ),
    "patched-kind": build_overlay(patches=patch("/kind", "LimitRange")),
    "patched-namespace": build_overlay(patches=patch("/metadata/namespace", "shop")),
    "patched-name": build_overlay(
        SERVICE.replace("Service", "Namespace"), patches=patch("/metadata/name", "shop")
    ),
    "patched-label": build_overlay(
        LABELED, patches=patch("/metadata/labels/argoproj.io~1secret-type", "cluster")
    ),
    "prefix": build_overlay(SERVICE.replace("name: a", "name: flags"), namePrefix="feature-"),
    "generator": build_overlay(secretGenerator=[{"name": "b", "literals": ["a=b"]}]),
    "alias": build_overlay(f"{SERVICE}  labels: {{to: &to shop}}\n  namespace: *to\n"),
}


def test_computed_output_is_covered(repository, compare):
    for name, files in COMPUTED.items():
        repository.write({f"{name}/{file}": text for file, text in files.items()})
    archive = repository.root / "packaged/charts/web-1.0.0.tgz"
    archive.parent.mkdir()
    archive.write_bytes(pack({"web/Chart.yaml": CHART, "web/templates/a.yaml": LIMITS}))
    assert compare(repository).keys() == COMPUTED.keys()


@pytest.mark.parametrize(
    "text",
    [
        SERVICE.replace("Service", "Limit${PART}"),
        f"{SERVICE}  namespace: team-${{PART}}\n",
        SERVICE.replace("name: a", "name: feature-${UNSET:=flags}"),
    ],
)
def test_flux_substitution_is_covered(repository, compare, text):
    variables = {"substitute": {"PART": "Range"}}
    files = {f"apps/{file}": content for file, content in build_overlay(text).items()}
    files["clusters/prod/source.yaml"] = builders.GIT_REPOSITORY
    files["clusters/prod/apps.yaml"] = builders.flux_kustomization("a", "apps", postBuild=variables)
    assert "Kustomization flux-system/a" in compare(repository.write(files))


def test_ordinary_targets_have_narrow_estimates(repository, compare):
    template = (
        "{{- if .Values.enabled }}\n"
        + SERVICE.replace("name: a", "name: {{ .Release.Name }}")
        + "  namespace: {{ .Release.Namespace | quote }}\n"
        + '  labels:\n    {{- include "labels" . | nindent 4 }}\n{{- end }}\n'
    )
    helpers = '{{ define "labels" }}\n{{ .Chart.Name }}: a\n{{ end }}'
    overlay = build_overlay(namespace="shop", patches=patch("/spec", {}))
    for name, files in (("a", build_chart(template, {"enabled": True}, helpers)), ("b", overlay)):
        repository.write({f"{name}/{file}": text for file, text in files.items()})
    estimates = compare(repository)
    assert estimates["a"][:2] == ({"Service"}, {"", "default"})
    assert estimates["b"][:3] == ({"Service"}, {"", "shop"}, set())


@pytest.mark.parametrize(
    "path",
    [
        *("examples/gitops", "examples/overlays", "examples/shop"),
        *("bench/deployers", "bench/tools", "bench/sources"),
        *("tests/renderers/charts", "tests/renderers/kustomize/overlays"),
    ],
)
def test_example_is_covered(repository, compare, path):
    shutil.copytree(ROOT / path, repository.root, dirs_exist_ok=True)
    assert compare(repository)


@pytest.mark.parametrize("build", [*PROJECTS[1:], *UNUSUAL_PROJECTS])
def test_project_of_the_stored_plan_is_covered(repository, compare, build):
    history = History(repository, build, 0)
    for file in history.absent:
        history.write(file)
    assert compare(repository)


@pytest.mark.corpus
@pytest.mark.parametrize("root", sorted(CORPUS.iterdir()) if CORPUS else (), ids=lambda p: p.name)
def test_corpus_is_covered(compare, root):
    estimates = compare(Repository(root))
    unknown = sum(ANY in estimate.kinds for estimate in estimates.values())
    print(f"{root.name}: {len(estimates)} targets, {unknown} unknown")
