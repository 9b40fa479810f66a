"""Chart rendering matches the Helm CLI, including where the SDK alone differs."""

import gzip
import os
import re
import sys
import tempfile

import pytest

from qoslint.core.system.process import MIB, ProcessLimits
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm import renderers
from qoslint.renderers.helm.rendering import render_charts
from qoslint.renderers.records import (
    ChartSpec,
    HelmParameter,
    HelmRenderer,
    RenderedChart,
    ValuesLayer,
)
from tests.programs import write_python_program
from tests.renderers.conftest import write_files

CHART = ChartSpec("web", "r", "n", "1.36")


def make_chart(text):
    """Return the files of a chart `web` with one template."""
    return {
        "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 0.1.0\n",
        "web/templates/a.yaml": text,
    }


def render_texts(root, renderer, request=CHART):
    [output] = render_charts(root, [request], renderer)
    assert isinstance(output, RenderedChart), output
    return {template.name: template.text for template in output.templates}


def render_expecting_error(root, renderer, request=CHART, **limits):
    [output] = render_charts(root, [request], renderer, ProcessLimits(**limits))
    assert isinstance(output, RenderError), output
    return output


@pytest.mark.slow
def test_later_layers_and_parameters_take_precedence(tmp_path, embedded_helm):
    write_files(
        tmp_path, make_chart("v: {{ .Values.a }} {{ .Values.b }} {{ .Values.c }} {{ .Values.d }}\n")
    )
    write_files(tmp_path, {"web/values.yaml": "a: 1\nb: 1\nc: 1\nd: 1\n"})
    layers = (ValuesLayer("x", "b: 2\nc: 2\nd: 2\n"), ValuesLayer("y", '{"c": 3, "d": 3}'))
    request = CHART._replace(layers=layers, parameters=(HelmParameter("d", "4"),))
    assert render_texts(tmp_path, embedded_helm, request) == {
        "web/templates/a.yaml": "v: 1 2 3 4\n"
    }


def test_inline_values_can_be_mapping_or_string(tmp_path, embedded_helm):
    write_files(tmp_path, make_chart("v: {{ .Values.a }} {{ .Values.b }}\n"))
    application = (
        "spec:\n  helm:\n    values: |\n      a: 1\n      b: 1\n    valuesObject: {b: 2}\n"
    )
    layers = (
        ValuesLayer("app.yaml", application, ("spec", "helm", "values")),
        ValuesLayer("app.yaml", application, ("spec", "helm", "valuesObject")),
        ValuesLayer("app.yaml", application, ("spec", "helm", "none")),
    )
    assert (
        "v: 1 2\n" in render_texts(tmp_path, embedded_helm, CHART._replace(layers=layers)).values()
    )


def test_invalid_layer_is_reported_at_its_line(tmp_path, embedded_helm):
    write_files(tmp_path, make_chart("a: b\n"))
    request = CHART._replace(layers=(ValuesLayer("prod.yaml", "a: 1\nb: [\n", line=11),))
    error = render_expecting_error(tmp_path, embedded_helm, request)
    assert (error.file, error.line) == ("prod.yaml", 12)
    error = render_expecting_error(
        tmp_path, embedded_helm, CHART._replace(layers=(ValuesLayer("prod.yaml", "- a\n"),))
    )
    assert error.message == "values must be a mapping"


def test_invalid_default_values_are_reported_at_their_line(tmp_path, embedded_helm):
    write_files(tmp_path, make_chart("a: b\n") | {"web/values.yaml": "a:\n  b: 1\n c: 2\n"})
    error = render_expecting_error(tmp_path, embedded_helm)
    assert (error.file, error.line) == ("web/values.yaml", 3)


# The SDK mutates a loaded chart while rendering it.
def test_disabling_subchart_does_not_affect_next_render(checkout, embedded_helm):
    request = ChartSpec("everything", "r", "n", "1.36")
    without = request._replace(layers=(ValuesLayer("x", "cache: {enabled: false}\n"),))
    outputs = render_charts(checkout, [without, request], embedded_helm)
    name = "everything/charts/cache/templates/store.yaml"
    assert [name in {item.name for item in a.templates} for a in outputs] == [False, True]


# The SDK ignores missing subcharts.
def test_missing_subchart_is_reported_at_its_line(tmp_path, embedded_helm):
    write_files(tmp_path, make_chart("a: b\n"))
    dependencies = (
        "dependencies:\n"
        "- {name: here, version: 1.x, repository: https://example.com, condition: here.enabled}\n"
        "- {name: there, version: 2.x, repository: https://example.com, condition: there.enabled}\n"
    )
    with (tmp_path / "web/Chart.yaml").open("a") as file:
        file.write(dependencies)
    off = CHART._replace(layers=(ValuesLayer("x", "here: {enabled: false}\n"),))
    [output] = render_charts(tmp_path, [off], embedded_helm)
    [error] = output.omitted
    assert error.message == (
        "dependency there 2.x from https://example.com is not in charts/; "
        "run `qoslint fetch`, or run `helm dependency build`"
    )
    assert (error.file, error.line) == ("web/Chart.yaml", 6)


def test_disabled_subchart_need_not_be_vendored(tmp_path, embedded_helm):
    write_files(tmp_path, make_chart("a: b\n") | {"web/values.yaml": "here: {enabled: false}\n"})
    with (tmp_path / "web/Chart.yaml").open("a") as file:
        file.write("dependencies: [{name: here, version: 1.x, condition: here.enabled}]\n")
    assert render_texts(tmp_path, embedded_helm) == {"web/templates/a.yaml": "a: b\n"}


def test_subchart_with_wrong_version_is_skipped_with_warning(checkout, embedded_helm):
    path = checkout / "everything/charts/store/Chart.yaml"
    path.write_text(path.read_text().replace("0.3.1", "0.2.0"))
    request = ChartSpec(
        "everything", "r", "n", "1.36", (ValuesLayer("x", "imported: {memory: 1Mi}\n"),)
    )
    [output] = render_charts(checkout, [request], embedded_helm)
    assert "everything/charts/queue/templates/store.yaml" not in {t.name for t in output.templates}
    assert output.assumptions[0].message == (
        "Chart everything requires store ^0.3.0, but is rendered with version 0.2.0."
    )


# The SDK ignores kubeVersion.
def test_incompatible_kube_version_is_rejected(tmp_path, embedded_helm):
    write_files(tmp_path, make_chart("a: b\n"))
    with (tmp_path / "web/Chart.yaml").open("a") as file:
        file.write("kubeVersion: '>=1.37.0-0'\n")
    error = render_expecting_error(tmp_path, embedded_helm)
    assert error.message == "web requires Kubernetes >=1.37.0-0, and not 1.36"
    assert (error.file, error.line) == ("web/Chart.yaml", 4)
    assert render_texts(tmp_path, embedded_helm, CHART._replace(kubernetes="1.37"))


def test_library_chart_is_rejected(checkout, embedded_helm):
    error = render_expecting_error(
        checkout, embedded_helm, ChartSpec("everything/charts/library", "r", "n", "1.36")
    )
    assert error.message == "library is a library chart and cannot be installed"


# The SDK's output includes notes and partials.
@pytest.mark.slow
def test_output_contains_only_installed_templates(checkout, embedded_helm):
    request = ChartSpec("everything", "r", "n", "1.36")
    names = [
        name.removeprefix("everything/") for name in render_texts(checkout, embedded_helm, request)
    ]
    assert names == [
        "charts/cache/crds/stores.yaml",
        "charts/cache/templates/store.yaml",
        "charts/packed/templates/packed.yaml",
        "charts/queue/crds/stores.yaml",
        "charts/queue/templates/store.yaml",
        "crds/widgets.yaml",
        "templates/config.yaml",
        "templates/cron.yaml",
        "templates/hooks.yaml",
        "templates/tests/connection.yaml",
        "templates/web.yaml",
        "templates/worker.yaml",
    ]
    skipping = request._replace(skip_crds=True, skip_tests=True)
    fewer = [
        name.removeprefix("everything/") for name in render_texts(checkout, embedded_helm, skipping)
    ]
    gone = ("crds/", "templates/tests/")
    assert fewer == [name for name in names if not any(item in name for item in gone)]


def test_templates_record_their_source_files(checkout, embedded_helm):
    [output] = render_charts(checkout, [ChartSpec("everything", "r", "n", "1.36")], embedded_helm)
    files = {
        item.name.split("/", 1)[1]: (item.file, item.archive_path) for item in output.templates
    }
    store = "everything/charts/store/templates/store.yaml"
    assert files["charts/cache/templates/store.yaml"] == (store, "")
    assert files["charts/queue/templates/store.yaml"] == (store, "")
    assert files["charts/packed/templates/packed.yaml"] == (
        "everything/charts/packed-2.1.4.tgz",
        "templates/packed.yaml",
    )


# A template that loops or exhausts memory kills the whole worker.
HOSTILE = {
    "endless": ("{{ tpl .Values.again . }}", "again: '{{ tpl .Values.again . }}'\n"),
    "memory": (
        '{{ $x := "0123456789" }}{{ range until 60 }}{{ $x = print $x $x }}{{ end }}{{ $x }}',
        "",
    ),
    "range": ("{{ range until 2000000000 }}a{{ end }}", ""),
    "output": (
        '{{ range until 90000 }}{{ "a: 0123456789\\n" | repeat 100 }}{{ end }}',
        "",
    ),
}


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux limits a program from outside")
@pytest.mark.parametrize("hostile", HOSTILE)
@pytest.mark.slow
@pytest.mark.usefixtures("wait_for_limits")
def test_chart_over_resource_limit_fails_alone(hostile, tmp_path, embedded_helm):
    template, values = HOSTILE[hostile]
    for name in ("before", "guilty", "after"):
        write_files(
            tmp_path,
            {
                f"{name}/Chart.yaml": f"apiVersion: v2\nname: {name}\nversion: 0.1.0\n",
                f"{name}/values.yaml": values if name == "guilty" else "",
                f"{name}/templates/a.yaml": template if name == "guilty" else "a: b\n",
            },
        )
    requests = [ChartSpec(name, "r", "n", "1.36") for name in ("before", "guilty", "after")]
    limits = ProcessLimits(seconds=60, cpu_seconds=3, memory=1024 * MIB, output=8 * MIB)
    before, guilty, after = render_charts(tmp_path, requests, embedded_helm, limits)
    assert [item.text for item in before.templates] == ["a: b\n"]
    assert [item.text for item in after.templates] == ["a: b\n"]
    assert isinstance(guilty, RenderError)
    assert re.fullmatch(
        "chart guilty: Helm exceeded the (time|memory|output) limit",
        guilty.message,
    )
    assert guilty.file == "guilty/Chart.yaml"
    assert not guilty.cacheable


@pytest.mark.slow
def test_hanging_helm_times_out(tmp_path):
    program = tmp_path / "helm"
    write_python_program(program, "import time; time.sleep(60)")
    write_files(tmp_path, make_chart("a: b\n"))
    error = render_expecting_error(
        tmp_path, HelmRenderer("path", "4.0.0", (str(program),)), seconds=1
    )
    assert error.message == "chart web: Helm exceeded the time limit"


# The SDK follows symbolic links out of the chart.
def test_symlink_out_of_repository_is_rejected(tmp_path, embedded_helm):
    root, secret = tmp_path / "root", tmp_path / "secret"
    secret.write_text("canary")
    write_files(root, make_chart('a: {{ .Files.Get "link" | quote }}\n'))
    (root / "web/link").symlink_to(secret)
    error = render_expecting_error(root, embedded_helm)
    assert error.message == "symbolic link points outside the repository"
    assert error.file == "web/link"
    (root / "web/link").unlink()
    (root / "web/link").symlink_to("Chart.yaml")
    assert "apiVersion" in render_texts(root, embedded_helm)["web/templates/a.yaml"]


def test_named_pipe_is_rejected_without_blocking(tmp_path, embedded_helm):
    write_files(tmp_path, make_chart("a: b\n"))
    os.mkfifo(tmp_path / "web/pipe")
    assert render_expecting_error(tmp_path, embedded_helm).file == "web/pipe"


def test_templates_cannot_read_outside_chart(tmp_path, embedded_helm):
    write_files(
        tmp_path, make_chart('a: "{{ .Files.Get "../secret" }}{{ .Files.Get "/etc/passwd" }}"\n')
    )
    write_files(tmp_path, {"secret": "canary"})
    assert render_texts(tmp_path, embedded_helm) == {"web/templates/a.yaml": 'a: ""\n'}


# The SDK truncates Helm's own version.
def test_helm_version_check_reports_chart_message(tmp_path, embedded_helm):
    demand = (
        '{{ if semverCompare "<5" .Capabilities.HelmVersion.Version }}'
        '{{ fail "needs Helm 5" }}{{ end }}\n'
    )
    write_files(tmp_path, make_chart(f"a: b\n{demand}"))
    error = render_expecting_error(tmp_path, embedded_helm)
    assert error.message == "chart web: needs Helm 5"
    assert (error.file, error.line) == ("web/templates/a.yaml", 2)


# The SDK would parse each parameter alone and pad lists with nulls.
def test_parameter_changes_one_list_item(tmp_path, embedded_helm):
    write_files(tmp_path, make_chart("v: x{{ .Values.l | toJson }} {{ .Values.big }}\n"))
    request = CHART._replace(
        layers=(ValuesLayer("x", "l: [{m: 1}, {m: 2}, {m: 3}]\n"),),
        parameters=(HelmParameter("l[1].m", "9"), HelmParameter("big", "1073741824")),
    )
    text = 'v: x[{"m":1},{"m":9},{"m":3}] 1073741824\n'
    assert render_texts(tmp_path, embedded_helm, request) == {"web/templates/a.yaml": text}


# Each Helm release has a different default Kubernetes version.
@pytest.mark.slow
def test_templates_receive_kubernetes_version(tmp_path, embedded_helm):
    write_files(tmp_path, make_chart("v: {{ .Capabilities.KubeVersion.Version }}\n"))
    for version in ("1.31", "1.36"):
        text = f"v: v{version}.0\n"
        texts = render_texts(tmp_path, embedded_helm, CHART._replace(kubernetes=version))
        assert texts == {"web/templates/a.yaml": text}


HELPER = '{{- define "h" -}}\nx: 1\ny: {{ .Values.a.b.c }}\n{{- end -}}\n'


@pytest.mark.parametrize(
    ("template", "message", "file", "line"),
    [
        (
            "x: 1\na: {{ .Values.a.b.c }}\n",
            "nil pointer evaluating interface {}.c (at {{ .Values.a.b.c }})",
            "a.yaml",
            2,
        ),
        ('\na: {{ required "give a limit." .Values.z }}\n', "give a limit", "a.yaml", 2),
        ("a: {{ if .Values.a }}\nb: 1\n", "unexpected EOF", "a.yaml", 3),
        ("a: 1\nb: {{ nothing 1 }}\n", 'function "nothing" not defined', "a.yaml", 2),
        (
            'a: {{ include "h" . }}\n',
            "nil pointer evaluating interface {}.c (at {{ .Values.a.b.c }})",
            "_h.tpl",
            3,
        ),
        ("a: {{ (split .Values.a.b).c.d }}\n", None, "a.yaml", 1),
    ],
)
def test_template_error_is_reported_at_its_line(
    template, message, file, line, tmp_path, embedded_helm
):
    write_files(tmp_path, make_chart(template) | {"web/templates/_h.tpl": HELPER})
    write_files(tmp_path, {"web/values.yaml": "a: {}\n"})
    error = render_expecting_error(tmp_path, embedded_helm)
    assert (error.file, error.line) == (f"web/templates/{file}", line)
    assert message is None or error.message.endswith(f"chart web: {message}")


@pytest.mark.slow
def test_schema_violation_is_reported_at_last_layer(checkout, embedded_helm):
    request = ChartSpec(
        "everything", "r", "n", "1.36", (ValuesLayer("x", "worker: {cpu: many}\n"),)
    )
    error = render_expecting_error(checkout, embedded_helm, request)
    assert "/worker/cpu" in error.message
    assert error.file == "x"
    assert render_texts(checkout, embedded_helm, request._replace(skip_schema=True))


@pytest.mark.slow
def test_keys_that_a_schema_rejects_have_a_fixed_order(tmp_path, embedded_helm):
    values = "".join(f"{name}: 1\n" for name in "hgfedcba")
    files = {
        "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "web/values.yaml": values,
        "web/values.schema.json": '{"additionalProperties": false}',
    }
    write_files(tmp_path, files)
    error = render_expecting_error(tmp_path, embedded_helm)
    assert "'a', 'b', 'c', 'd', 'e', 'f', 'g', 'h' not allowed" in error.message


def test_invalid_or_missing_chart_yaml_is_reported(tmp_path, embedded_helm):
    write_files(
        tmp_path, {"web/Chart.yaml": "name: web\nversion: [\n", "none/templates/a.yaml": ""}
    )
    assert render_expecting_error(tmp_path, embedded_helm).file == "web/Chart.yaml"
    error = render_expecting_error(tmp_path, embedded_helm, CHART._replace(directory="none"))
    assert error.message == "Chart.yaml is missing"


def test_corrupt_archive_is_reported(checkout, embedded_helm):
    path = checkout / "everything/charts/packed-2.1.4.tgz"
    path.write_bytes(path.read_bytes()[:60])
    error = render_expecting_error(
        checkout, embedded_helm, ChartSpec("everything", "r", "n", "1.36")
    )
    assert error.file == "everything/charts/packed-2.1.4.tgz"
    assert error.message.startswith("cannot read chart archive: ")


def test_worker_calls_only_offline_sdk_functions():
    called = set(re.findall(r"helm_[a-z_]+", renderers.EMBEDDED_SCRIPT.read_text()))
    assert called == {
        "helm_python",
        "helm_sdk_version",
        "helm_chart_load",
        "helm_render",
        "helm_chart_crds",
        "helm_chart_free",
    }


@pytest.mark.usefixtures("own_renderers")
def test_rendering_leaves_no_files(checkout, embedded_helm, monkeypatch, tmp_path_factory):
    scratch = tmp_path_factory.mktemp("scratch")
    monkeypatch.setattr(tempfile, "tempdir", str(scratch))
    before = sorted(checkout.rglob("*"))
    request = ChartSpec("everything", "r", "n", "1.36", parameters=(HelmParameter("bytes", "5"),))
    assert render_texts(checkout, embedded_helm, request)
    assert sorted(checkout.rglob("*")) == before
    assert list(scratch.iterdir()) == []


@pytest.mark.slow
def test_decompression_bomb_is_rejected(checkout, embedded_helm):
    path = checkout / "everything/charts/packed-2.1.4.tgz"
    path.write_bytes(gzip.compress(bytes(200 * MIB)))
    error = render_expecting_error(
        checkout, embedded_helm, ChartSpec("everything", "r", "n", "1.36")
    )
    assert error.message == "chart is larger than 100 MiB"


def test_nested_subchart_aliases_are_limited(tmp_path, embedded_helm):
    directory = ""
    for depth in range(6):
        entries = "".join(
            f"- {{name: c{depth + 1}, version: 1.x, alias: a{n}}}\n" for n in range(50)
        )
        text = f"apiVersion: v2\nname: c{depth}\nversion: 1.0.0\ndependencies:\n{entries}"
        write_files(
            tmp_path, {f"c0/{directory}Chart.yaml": text if depth < 5 else text.split("dep")[0]}
        )
        directory += f"charts/c{depth + 1}/"
    error = render_expecting_error(tmp_path, embedded_helm, CHART._replace(directory="c0"))
    assert error.message == "chart is larger than 100 MiB"
