"""Suppressions in chart templates, values files, patches and bases."""

from textwrap import dedent

import pytest

from tests.scenarios.builders import (
    CONFIG,
    IGNORE_COMMENT,
    add_ignore_comments,
    make_deployment,
)

pytestmark = pytest.mark.slow

CHART = {
    "Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}\n",
    "values.yaml": "resources:\n  requests:\n    memory: 400\nagent: true\n",
}


def make_template(resources="", item="", first="", toyaml=""):
    return dedent(f"""\
        apiVersion: v1{first}
        kind: Pod
        metadata:
          name: {{{{ .Release.Name }}}}
        spec:
          containers:
            - name: app{item}
              image: x
              resources:{resources}
                {{{{- toYaml .Values.resources | nindent 8 }}}}{toyaml}
            {{{{- if .Values.agent }}}}
            - name: agent
              image: x
            {{{{- end }}}}
        """)


@pytest.mark.parametrize(
    "insertions",
    [
        {"item": f" {IGNORE_COMMENT}"},
        {"first": f" {IGNORE_COMMENT}"},
        {"resources": f" {IGNORE_COMMENT}"},
        {"toyaml": f" {IGNORE_COMMENT}"},
        {"item": " {{/* qoslint: ignore[QOS701] r */}}"},
        {"first": " {{- /* qoslint: ignore[QOS701] r */}}"},
    ],
    ids=lambda insertions: next(iter(insertions)),
)
def test_template_comment_covers_rendered_output(check_files, insertions):
    assert check_files({**CHART, "templates/pod.yaml": make_template(**insertions)}) == (
        [],
        ["comment"],
    )


@pytest.mark.parametrize("values", ["    memory: 400 {}\n", "    {}\n    memory: 400\n"])
def test_values_comment_covers_its_key(check_files, values):
    values = f"resources:\n  requests:\n{values.format(IGNORE_COMMENT)}agent: true\n"
    files = {**CHART, "values.yaml": values, "templates/pod.yaml": make_template()}
    assert check_files(files) == ([], ["comment"])


def test_first_line_comment_does_not_cover_whole_values_file(check_files):
    values = f"agent: true {IGNORE_COMMENT}\n" + CHART["values.yaml"].replace("agent: true\n", "")
    files = {**CHART, "values.yaml": values, "templates/pod.yaml": make_template()}
    assert check_files(files)[0] == ["QOS903 values.yaml:1", "QOS701 values.yaml:4"]


def test_supports_go_template_comments(check_files):
    text = (
        make_template()
        .replace("memory", "memory")
        .replace(
            "{{- toYaml .Values.resources | nindent 8 }}",
            "requests:\n          {{/* qoslint: ignore[QOS701] r */}}\n          memory: 400",
        )
    )
    assert check_files({**CHART, "templates/pod.yaml": text}) == ([], ["comment"])


def test_reports_unused_template_comment_at_its_source(check_files):
    text = make_template(item=f" {IGNORE_COMMENT}").replace(
        "- name: agent", f"- name: agent {IGNORE_COMMENT.replace('it', 'us')}"
    )
    files = {**CHART, "templates/pod.yaml": text}
    assert check_files(files) == (["QOS903 templates/pod.yaml:12"], ["comment"])
    # A comment in a branch that is not rendered is not reported as unused.
    off = {"values.yaml": CHART["values.yaml"].replace("agent: true", "agent: false")}
    assert check_files({**files, **off}) == ([], ["comment"])


def test_template_annotation_applies_per_environment(check_files):
    text = make_template().replace(
        "  name: {{ .Release.Name }}\n",
        "  name: {{ .Release.Name }}\n  annotations: {qoslint.dev/ignore: '{{ .Values.ok }}'}\n",
    )
    charts = "charts: [{path: ., environments: {a: {values: [a.yaml]}, b: {values: [b.yaml]}}}]\n"
    files = {
        **CHART,
        ".qoslint.yaml": CONFIG[".qoslint.yaml"] + charts,
        "templates/pod.yaml": text,
        "a.yaml": "ok: QOS701 the load test\n",
        "b.yaml": "ok: ''\n",
    }
    reported, suppressed = check_files(files)
    assert reported == ["QOS701 values.yaml:3"]
    assert suppressed == ["annotation"]


INVALID_COMMENT = "# qoslint: ignore[QOS7O1] r"
FAILING = "apiVersion: v1\nkind: Pod\nmetadata:\n  name: {{ fail .Values.why }}\n"
MISSING = (
    "{apiVersion: v2, name: web, version: 1.0.0, dependencies: "
    "[{name: redis, version: 1.0.0, repository: 'https://charts.example.org'}]}\n"
)


@pytest.mark.parametrize(
    ("files", "renderer"),
    [
        ({"templates/pod.yaml": FAILING}, "auto"),
        ({"Chart.yaml": MISSING}, "auto"),
        ({"templates/pod.yaml": make_template()}, "none"),
    ],
    ids=["failing", "remote", "not asked for"],
)
def test_reports_invalid_code_in_unrendered_chart(check_files, files, renderer):
    """Without a render, it is unknown whether a valid comment is unused."""
    config = {".qoslint.yaml": f"{CONFIG['.qoslint.yaml']}renderer: {renderer}\n"}
    values = {
        "values.yaml": f"memory: 400 {INVALID_COMMENT}\nwhy: no {IGNORE_COMMENT}\n",
        "values-prod.yaml": f"why: {{}} {INVALID_COMMENT}\n",
        "templates/other.yaml": (
            f"{{{{- /* {INVALID_COMMENT[2:]} */}}}}\n{{{{- /* {IGNORE_COMMENT[2:]} */}}}}\n"
        ),
    }
    assert check_files({**CHART, **config, **values, **files}) == (
        ["QOS903 templates/other.yaml:1", "QOS903 values-prod.yaml:1", "QOS903 values.yaml:1"],
        [],
    )


BASE = {"base/kustomization.yaml": "resources: [a.yaml]\n", "base/a.yaml": make_deployment()}
PATCH = """\
apiVersion: apps/v1{first}
kind: Deployment
metadata: {{name: web, namespace: shop}}
spec:
  template:
    spec:
      containers:
        - name: app{item}
          resources:
            requests:
              memory: 300{line}
"""
OVERLAY = {"prod/kustomization.yaml": "resources: [../base]\npatches: [{path: patch.yaml}]\n"}


def make_overlay(base=None, **insertions):
    patch = PATCH.format(**{"first": "", "item": "", "line": "", **insertions})
    base = base or make_deployment().replace("memory: 400", "memory: 400Mi")
    return {**BASE, **OVERLAY, "base/a.yaml": base, "prod/patch.yaml": patch}


def test_finding_points_at_patch(check_files):
    assert check_files(make_overlay()) == (["QOS701 prod/patch.yaml:11"], [])


@pytest.mark.parametrize("position", ["first", "item", "line"])
def test_patch_comment_applies(check_files, position):
    assert check_files(make_overlay(**{position: f" {IGNORE_COMMENT}"})) == ([], ["comment"])


@pytest.mark.parametrize("line", [1, 12, 13])
def test_base_block_comment_covers_patched_field(check_files, line):
    base = add_ignore_comments(
        make_deployment().replace("memory: 400", "memory: 400Mi"), {line: "after"}
    )
    assert check_files(make_overlay(base)) == ([], ["comment"])


def test_base_line_comment_does_not_cover_patched_value(check_files):
    base = add_ignore_comments(
        make_deployment().replace("memory: 400", "memory: 400Mi"), {17: "after"}
    )
    assert check_files(make_overlay(base))[0] == [
        "QOS903 base/a.yaml:17",
        "QOS701 prod/patch.yaml:11",
    ]


@pytest.mark.parametrize(("line", "remaining"), [(1, []), (13, [22]), (17, [22]), (18, [17])])
def test_base_comment_applies_to_every_overlay(check_files, line, remaining):
    files = {
        **BASE,
        "base/a.yaml": add_ignore_comments(make_deployment(), {line: "after"}),
        "prod/kustomization.yaml": "resources: [../base]\nnamespace: prod\n",
        "stage/kustomization.yaml": "resources: [../base]\nnamespace: stage\n",
    }
    assert check_files(files)[0] == [f"QOS701 base/a.yaml:{number}" for number in remaining]


def test_reports_unused_comment_in_base_or_patch(check_files):
    base = add_ignore_comments(
        make_deployment().replace("memory: 400", "memory: 400Mi"), {22: "after"}
    )
    files = make_overlay(base, line=f" {IGNORE_COMMENT}")
    assert check_files(files) == (["QOS903 base/a.yaml:22"], ["comment"])
    files = make_overlay(line="Mi # qoslint: ignore[QOS701] r")
    assert check_files(files)[0] == ["QOS903 prod/patch.yaml:11"]


def test_annotation_added_by_patch_applies(check_files):
    files = make_overlay()
    files["prod/patch.yaml"] = files["prod/patch.yaml"].replace(
        "namespace: shop}", "namespace: shop, annotations: {qoslint.dev/ignore: QOS701 r}}"
    )
    assert check_files(files) == ([], ["annotation"])
