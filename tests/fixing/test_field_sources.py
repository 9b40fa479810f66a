"""The file and key that get an amount, when several places could set the amount."""

import json
import shutil

import pytest

from qoslint.api import Project
from qoslint.core.span import format_field_path
from qoslint.project.helm_values import build_field_sources
from qoslint.renderers.parsing import get_resource_id
from qoslint.source.document import LocationQuery, load_yaml
from qoslint.source.edit.fields import SourceFiles
from tests.builders import build_object, deployment
from tests.fixing.builders import PROD, REMOTES, URL, chart, overlays
from tests.remote.download.builders import (
    application,
    argo_object,
    chart_spec,
    flux_source,
    release,
)
from tests.usage.snapshot.builders import PEAK, memory

pytestmark = pytest.mark.slow

POD_SPEC = ("spec", "template", "spec")
KEY = "app.resources.requests.memory"
CPU_ONLY = "{app: {resources: {requests: {cpu: 1}} }}"


@pytest.fixture
def place(repository):
    """Return the file and key that `--fix` would try for a Deployment's memory request, if any."""

    def find(files, name="a", owner=(*POD_SPEC, "containers", 0)):
        state = Project(repository.write(files).build_run_spec()).state
        editable = {file for file, text in files.items() if "DO NOT EDIT" not in text}
        sources = build_field_sources(state, SourceFiles(state.read_text), editable.__contains__)
        documents = {}
        for document in state.discovery.documents:
            identity = get_resource_id(document.data)
            documents[identity.kind, identity.name] = document
        path = (*owner, "resources", "requests", "memory")
        (fields,) = sources.find([LocationQuery(documents["Deployment", name], path)]).values()
        for field in fields:
            if field.file in editable:
                return field.file, format_field_path(field.keys or ())
        return None

    return find


def deploy_chart(*helm, name="a", path="web"):
    fields = (f"  {line}" for line in helm)
    return application(URL, "HEAD", f"path: {path}", "helm:", *fields, name=name)


def test_generated_patch_gives_way_to_an_earlier_patch(place):
    patch = "- {op: replace, path: /spec/replicas, value: 6}\n"
    files = overlays(memory(100), patch)
    files[PROD] += "  - {path: scale.yaml, target: {kind: Deployment}}\nnamePrefix: prod-\n"
    files["overlays/prod/scale.yaml"] = f"# DO NOT EDIT\n{patch}"
    assert place(files, "prod-web")[0] == PROD


def test_template_of_a_resource_set_is_edited(place):
    spec = {"resources": [load_yaml(deployment("a", memory(100)))]}
    owner = build_object("ResourceSet", "all", "shop", "fluxcd.controlplane.io/v1", spec=spec)
    file, path = place({"set.yaml": json.dumps(owner)})
    assert (file, path.partition(".spec")[0]) == ("set.yaml", "spec.resources[0]")


def test_values_that_resemble_the_workload_are_no_manifest(place):
    files = chart(None, f"web: {{kind: Deployment}}\napp: {{resources: {memory(100)}}}\n")
    files["web/templates/app.yaml"] = (
        deployment("web") + "      resources: {{ toJson .Values.app.resources }}\n"
    )
    assert place(files, "web", POD_SPEC) == ("web/values.yaml", KEY)


def test_parameter_in_the_config_is_held_back(resize):
    config = {
        "charts": [
            {"path": "web", "environments": {"prod": {"release": "a", "set": {KEY: "100Mi"}}}}
        ]
    }
    changed, output = resize({**chart(), ".qoslint.yaml": json.dumps(config)}, {"shop/a": PEAK})
    assert not changed
    assert "only repeats a parameter that your deploy script sets" in output


def test_top_level_key_belongs_to_no_block_of_a_values_file(place):
    files = REMOTES | chart("{requests: {memory: {{ .Values.memory }} }}", "memory: 100Mi\n")
    files["a.yaml"] = deploy_chart("valueFiles: [a.yaml]", "valuesObject: {tier: x}")
    files["b.yaml"] = deploy_chart(name="b")
    files["web/a.yaml"] = "# DO NOT EDIT\ntag: v1\n"
    assert place(files) == ("a.yaml", "spec.source.helm.valuesObject.memory")


def test_null_in_a_shared_file_is_overridden(place):
    files = REMOTES | chart() | {"web/all.yaml": "app: {resources: {requests: {memory: null}}}"}
    for name in "ab":
        files[f"{name}.yaml"] = deploy_chart("valueFiles: [all.yaml]", name=name)
    assert place(files) == ("a.yaml", f"spec.source.helm.valuesObject.{KEY}")


class TestInflatedCharts:
    def test_packaged_subchart_gets_inline_values(self, place, repository):
        repository.write(chart())
        archive = repository.root / "app/charts/all/charts/web-1.0.0"
        shutil.move(shutil.make_archive(archive, "gztar", repository.root, "web"), f"{archive}.tgz")
        shutil.rmtree(repository.root / "web")
        files = {
            "app/charts/all/Chart.yaml": "{apiVersion: v2, name: all, version: 1.0.0}",
            "app/charts/all/values.yaml": "{}",
            "app/kustomization.yaml": "helmCharts: [{name: all, releaseName: a}]\n",
        }
        assert place(files) == ("app/kustomization.yaml", f"helmCharts[0].valuesInline.web.{KEY}")

    @pytest.mark.parametrize(("name", "index"), [("db-a", 0), ("db-db", 1)])
    def test_prefix_is_not_the_name_of_another_release(self, place, name, index):
        entries = "[{name: web, releaseName: a}, {name: web, releaseName: db}]"
        files = {f"app/charts/{file}": text for file, text in chart().items()}
        files["app/kustomization.yaml"] = f"namePrefix: db-\nhelmCharts: {entries}\n"
        assert place(files, name)[1] == f"helmCharts[{index}].valuesInline.{KEY}"

    def test_own_values_file_is_preferred_to_a_shared_one(self, place):
        files = {f"app/charts/{file}": text for file, text in chart().items()}
        files["app/all.yaml"] = f"app: {{resources: {memory(100)}}}"
        files["app/a.yaml"] = "tier: gold"
        files["app/kustomization.yaml"] = """
            helmCharts:
              - {name: web, releaseName: a, valuesFile: all.yaml, additionalValuesFiles: [a.yaml]}
              - {name: web, releaseName: b, valuesFile: all.yaml}
        """
        assert place(files) == ("app/a.yaml", KEY)

    def test_releases_with_equal_output_get_their_own_values(self, place):
        files = {f"app/charts/{file}": text for file, text in chart().items()}
        files["app/kustomization.yaml"] = "resources: [z, x]"
        for name in "xz":
            files[f"app/{name}/kustomization.yaml"] = f"""
                namePrefix: {name}-
                helmGlobals: {{chartHome: ../charts}}
                helmCharts: [{{name: web, releaseName: a, valuesFile: values.yaml}}]
            """
            files[f"app/{name}/values.yaml"] = "app: {resources: {}}"
        for name in "xz":
            assert place(files, f"{name}-a") == (
                f"app/{name}/values.yaml",
                "app.resources.requests.memory",
            )

    def test_release_from_a_generator_does_not_get_the_values_of_another(self, place):
        files = {f"app/charts/{file}": text for file, text in chart().items()}
        files["app/kustomization.yaml"] = """
            helmCharts: [{name: web, releaseName: a}]
            generators: [b.yaml]
        """
        files["app/b.yaml"] = """
            apiVersion: builtin
            kind: HelmChartInflationGenerator
            metadata: {name: b}
            name: web
            releaseName: b
        """
        assert place(files, "b") == ("app/b.yaml", f"valuesInline.{KEY}")

    def test_same_name_in_another_chart_is_another_workload(self, place):
        entries = "[{name: web, releaseName: a}, {name: db, releaseName: a}]"
        files = {"app/kustomization.yaml": f"helmCharts: {entries}\n"}
        for file, text in chart().items():
            files[f"app/charts/{file}"] = text
            files[f"app/charts/{file.replace('web', 'db')}"] = text.replace("shop", "bank")
        assert place(files)[1] == f"helmCharts[0].valuesInline.{KEY}"


def build_release(*spec, patch):
    """Return a local chart and its HelmRelease, which Kustomize patches."""
    files = REMOTES | chart(values="app: {}\n")
    files["apps/source.yaml"] = flux_source("GitRepository", URL)
    files["apps/a.yaml"] = release(*chart_spec("*", "GitRepository"), *spec)
    files["apps/kustomization.yaml"] = (
        "resources: [source.yaml, a.yaml]\npatches: [{path: patch.yaml, target: {name: a}}]\n"
    )
    files["apps/patch.yaml"] = patch
    return files


class TestBuiltReleases:
    @pytest.mark.parametrize("values", [CPU_ONLY, "{app: {a: x}}"])
    def test_key_joins_its_block_in_the_release(self, place, values):
        patch = "- {op: add, path: /spec/values/app/name, value: shop}\n"
        files = build_release(f"values: {values}", patch=patch)
        assert place(files) == ("apps/a.yaml", f"spec.values.{KEY}")

    def test_key_joins_an_unnamed_source_in_a_patch(self, place):
        app = argo_object("sources:", f"  - {{repoURL: '{URL}', path: web}}")
        files = build_release(patch=app) | {"apps/a.yaml": app, "b.yaml": deploy_chart(name="b")}
        assert place(files) == ("apps/patch.yaml", f"spec.sources[0].helm.valuesObject.{KEY}")


def build_parent(template, values):
    """Return a local chart, and an app-of-apps chart with one template."""
    return {
        **REMOTES,
        **chart(),
        "apps/Chart.yaml": "{apiVersion: v2, name: apps, version: 1.0.0}",
        "apps/templates/apps.yaml": template,
        "apps/values.yaml": values,
    }


def build_loop(expression):
    """Return a template that copies `expression` into the values of each entry of `apps`."""
    copy = "  {{- with " + expression + " }}{{ toYaml . | nindent 8 }}{{ end }}"
    app = deploy_chart("values: |", "  shared: x", copy, name="{{ $name }}")
    return "{{ range $name, $app := .Values.apps }}\n---\n" + app + "{{ end }}\n"


class TestAppOfApps:
    def test_empty_entry_is_itself_the_values(self, place):
        files = build_parent(build_loop("$app"), "apps: {a: {}, b: {tier: x}}")
        assert place(files) == ("apps/values.yaml", f"apps.a.{KEY}")

    def test_own_key_is_preferred_to_the_key_of_a_sibling(self, place):
        values = "apps: {a: {values: {tier: x}}, b: {overrides: {tier: z}}}"
        files = build_parent(build_loop("or $app.overrides $app.values"), values)
        assert place(files, "b") == ("apps/values.yaml", f"apps.b.overrides.{KEY}")

    def test_values_that_name_only_a_sibling_are_skipped(self, place):
        files = build_parent(build_loop("$app.values"), "apps: {a: {values: {tier: x}}}\n")
        inline = "valuesObject: {apps: {b: {values: {tier: z}}}}"
        files["root.yaml"] = deploy_chart(inline, name="root", path="apps")
        assert place(files) == ("apps/values.yaml", f"apps.a.values.{KEY}")

    def test_rendered_values_of_the_parent_are_skipped(self, place):
        files = build_parent(build_loop("$app.values"), "apps: {a: {values: {tls: true}}, b: {}}\n")
        inline = "valuesObject: {apps: {a: {values: {debug: true}}}}"
        files["root/root.yaml"] = deploy_chart(inline, name="root", path="apps")
        files["root/kustomization.yaml"] = "resources: [root.yaml]"
        assert place(files) == ("apps/values.yaml", f"apps.a.values.{KEY}")

    def test_application_of_another_parent_is_no_sibling(self, place):
        values = "a: {enabled: true}\nb: {labels: {tier: x}}\n"
        files = build_parent(deploy_chart("valuesObject: {tier: z}"), values)
        files["b.yaml"] = deploy_chart("valuesObject: {tier: x}", name="b")
        assert place(files)[0] == "apps/templates/apps.yaml"

    def test_template_that_is_not_yaml_gets_no_key(self, place):
        template = deploy_chart(f"valuesObject: {CPU_ONLY}")
        template += "  project: {{ if true }}shop{{ else }}a: b: [{{ end }}\n"
        assert place(build_parent(template, "{}")) is None

    def test_template_that_copies_a_file_gets_no_key(self, place):
        files = build_parent('# Applications\n{{ .Files.Get "a.txt" }}\n', "{}")
        files["apps/a.txt"] = deploy_chart(f"valuesObject: {CPU_ONLY}")
        assert place(files) is None

    def test_key_joins_values_that_start_with_booleans(self, place):
        template = deploy_chart("valuesObject: {{ toJson .Values.child }}")
        files = build_parent(template, "child: {app: {a: true, b: true, tier: gold}}")
        files["web/values.yaml"] = "app: {}"
        assert place(files) == ("apps/values.yaml", f"child.{KEY}")
