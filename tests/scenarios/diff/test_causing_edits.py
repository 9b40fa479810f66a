"""Each finding of a change names the edit that causes it, and is annotated there."""

import json
import re
import tarfile
import textwrap

import pytest

from qoslint.gate.comparing.files import ChangedFiles
from tests.places import layouts
from tests.scenarios.builders import make_limit_range

slow = pytest.mark.slow

WEB = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: app
          image: app:1
          ports: [{containerPort: 80}]
          resources:
            requests:
              cpu: 100m
              memory: 1Gi
"""
BARE = WEB[: WEB.index("          resources")]
LIMITED = f"{WEB}            limits:\n              memory: 1Gi\n"
URGENT = WEB.replace("      containers:", "      priorityClassName: high\n      containers:")
CLASS = """\
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: %s
value: 1000
"""
QUOTA = """\
apiVersion: v1
kind: ResourceQuota
metadata: {name: budget, namespace: shop}
spec:
  hard:
    requests.cpu: "4"
    requests.memory: 4Gi
"""
DEFAULTS = make_limit_range("defaults", "shop", "default: {memory: 2Gi}")
CHART = {
    "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    "web/values.yaml": "resources: {}\n",
    "web/templates/web.yaml": BARE + '          resources: {{ include "size" . }}\n',
    "web/templates/_helpers.tpl": '{{ define "size" }}{{ toJson .Values.resources }}{{ end }}\n',
}
RELEASE = """\
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: flux-system, namespace: flux-system}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web, namespace: shop}
spec:
  chart:
    spec:
      chart: ./web
      sourceRef: {kind: GitRepository, name: flux-system, namespace: flux-system}
  values:
    resources:
      requests: {memory: 1Gi}
"""
POST_RENDERER = """\
  postRenderers:
    - kustomize:
        patches:
          - target: {kind: Deployment, name: web}
            patch: |
              - op: add
                path: /spec/template/spec/containers/-
                value:
                  name: proxy
                  resources: {requests: {memory: 1Mi}}
"""


def check(history, *arguments):
    result = history.run("check", "--since=HEAD~1", "--format=json", *arguments)
    assert result.exit_code in (0, 1), result.output or result.exception
    return json.loads(result.stdout)["findings"]


def read_line(history, place):
    lines = (history.root / place["file"]).read_text("utf-8").splitlines()
    return lines[place["line"] - 1].strip()


def replace_in(history, file, old, new):
    text = (history.root / file).read_text("utf-8")
    assert old in text
    history.repository.write_file(file, text.replace(old, new))


@pytest.mark.parametrize(
    ("files", "change", "rule", "line"),
    [
        pytest.param(
            {"web.yaml": WEB, "limits.yaml": DEFAULTS},
            ("limits.yaml", "2Gi", "512Mi"),
            "QOS202",
            "default: {memory: 512Mi}",
            id="context",
        ),
        pytest.param(
            {"web.yaml": LIMITED},
            (
                "web.yaml",
                "limits:\n              memory: 1Gi",
                "limits:\n              memory: 9Mi",
            ),
            "QOS201",
            "memory: 9Mi",
            id="the other amount",
        ),
        pytest.param(
            {"web.yaml": WEB, "quota.yaml": QUOTA},
            ("web.yaml", "replicas: 2", "replicas: 9"),
            "QOS803",
            "replicas: 9",
            id="replicas",
        ),
        pytest.param(
            {"web.yaml": URGENT, "classes.yaml": f"{CLASS % 'low'}---\n{CLASS % 'high'}"},
            ("classes.yaml", "name: high", "name: top"),
            "QOS010",
            "name: top",
            id="renamed class",
        ),
        pytest.param(
            {"web.yaml": WEB, ".qoslint.yaml": "kubernetes: '1.35'\n"},
            (
                ".qoslint.yaml",
                "'1.35'\n",
                "'1.35'\nexpect: [{pods: {name: web}, qos: Guaranteed}]\n",
            ),
            "QOS101",
            "expect: [{pods: {name: web}, qos: Guaranteed}]",
            id="new expectation",
        ),
    ],
)
def test_unrelated_edits_do_not_attract_a_finding(history, files, change, rule, line):
    history.commit(files | {"other.yaml": LIMITED.replace("web", "other").replace("shop", "x")})
    replace_in(history, *change)
    replace_in(history, "web.yaml", "app:1", "app:2")
    replace_in(history, "other.yaml", "1Gi", "2Gi")
    findings = check(history.commit({}), "--config-from=HEAD~1")
    assert {read_line(history, item["edit"]) for item in findings if item["rule"] == rule} == {line}


def test_a_cpu_amount_does_not_cause_a_finding_about_memory(history):
    history.commit({"web.yaml": WEB, "quota.yaml": QUOTA})
    history.commit({"web.yaml": WEB.replace("replicas: 2", "replicas: 9").replace("100m", "110m")})
    [finding] = check(history)
    assert read_line(history, finding["edit"]) == "replicas: 9"


IMAGE_VALUES = "image:\n  tag: '1.0'\nresources:\n  requests: {memory: 1Gi}\n"
FLUX_SYNC = """\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: apps, namespace: flux-system}
spec:
  path: ./apps
  sourceRef: {kind: GitRepository, name: flux-system}
  postBuild:
    substitute:
      MEMORY: 1Gi
"""
APPLICATION = """\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: web, namespace: argocd}
spec:
  destination: {name: prod, namespace: shop}
  source:
    repoURL: https://git.example/shop.git
    path: web
    helm:
      releaseName: web
      valueFiles: [big.yaml]
"""


@slow
@pytest.mark.parametrize(
    ("files", "cause", "bump", "rule"),
    [
        pytest.param(
            {
                "base/kustomization.yaml": "resources: [web.yaml]\n",
                "base/web.yaml": WEB,
                "overlays/prod/kustomization.yaml": "resources: [../../base]\n"
                "patches: [{path: size.yaml}]\nimages:\n  - name: app\n    newTag: v1\n",
                "overlays/prod/size.yaml": LIMITED,
            },
            ("base/web.yaml", "{name: web,", "{name: front,"),
            ("overlays/prod/kustomization.yaml", "newTag: v1", "newTag: v2"),
            "QOS901",
            id="renamed target of a patch",
        ),
        pytest.param(
            {
                "clusters/prod/sync.yaml": FLUX_SYNC,
                "apps/web.yaml": LIMITED.replace("1Gi", "${MEMORY}", 1),
            },
            ("clusters/prod/sync.yaml", "MEMORY: 1Gi", "MEMORY: 2Gi"),
            ("apps/web.yaml", "replicas: 2", "minReadySeconds: 5\n  replicas: 2"),
            "QOS201",
            id="variable",
        ),
        pytest.param(
            {
                **CHART,
                "app.yaml": APPLICATION,
                "web/values.yaml": IMAGE_VALUES.replace("1Gi", "64Mi"),
                "web/big.yaml": IMAGE_VALUES,
            },
            ("app.yaml", "valueFiles: [big.yaml]", "valueFiles: []"),
            ("web/big.yaml", "'1.0'", "'1.1'"),
            "QOS011",
            id="dropped values file",
        ),
        pytest.param(
            CHART | {"web/values.yaml": IMAGE_VALUES},
            ("web/values.yaml", "resources:", "resource:"),
            ("web/Chart.yaml", "1.0.0", "1.1.0"),
            "QOS711",
            id="own version of a chart",
        ),
    ],
)
def test_a_routine_edit_to_the_same_target_is_not_the_cause(history, files, cause, bump, rule):
    history.commit(files)
    replace_in(history, *cause)
    replace_in(history, *bump)
    [finding] = [item for item in check(history.commit({})) if item["rule"] == rule]
    file, _, new_text = cause
    assert finding["edit"]["file"] == file
    assert new_text in read_line(history, finding["edit"])


def test_the_tag_of_a_flux_source_is_not_a_routine_edit():
    old = "image:\n  tag: v1\n\n\n\nref:\n  tag: v1\n"
    files = ChangedFiles(["a.yaml"], {"a.yaml": old}.get, {"a.yaml": old.replace("v1", "v2")}.get)
    assert [edit.is_version_bump for edit in files.index_edits("a.yaml").edits] == [True, False]


SIZE = """\
resources:
  limits:
    cpu: 500m
    memory: 512Mi
  requests:
    cpu: 50m
    memory: 128Mi
"""
SWAPPED = SIZE.replace("limits", "_").replace("requests", "limits").replace("_", "requests")


def list_error_edits(history):
    findings = [item for item in check(history) if item["severity"] == "error"]
    assert findings
    return {(item["edit"]["file"], read_line(history, item["edit"])) for item in findings}


@slow
def test_an_error_is_annotated_in_its_own_block(history):
    production = SIZE + "worker:\n" + textwrap.indent(SIZE, "  ")
    history.commit(CHART | {"web/values-prod.yaml": production, "web/values-dev.yaml": SIZE})
    production = SWAPPED + "worker: {}\n"
    history.commit({"web/values-prod.yaml": production, "web/values-dev.yaml": "resources: {}\n"})
    edits = [item["edit"] for item in check(history) if item["severity"] == "error"]
    assert {edit["file"] for edit in edits} == {"web/values-prod.yaml"}
    assert max(edit["line"] for edit in edits) <= SWAPPED.count("\n")


@pytest.mark.parametrize(
    ("old", "new", "lines"),
    [
        ("    cpu: 50m\n", "    cpu: 60m\n", [7]),
        ("    memory: 128Mi\n", "", [7]),
        ("  requests:\n", "requests:\n", [6]),
        ("  limits:\n", "  limits:\n    # Measured.\n", []),
        ("after: 1\n", "", []),
        ("after: 1", "after: 2", []),
        ("before: 1", "before: 2", []),
    ],
)
def test_a_block_has_only_its_own_edits(old, new, lines):
    text = f"before: 1\n{SIZE}after: 1\n"
    files = ChangedFiles(["a.yaml"], {"a.yaml": text}.get, {"a.yaml": text.replace(old, new)}.get)
    assert [edit.line for edit in files.list_block_edits("a.yaml", 4)] == lines


@slow
def test_a_failure_of_one_environment_is_not_annotated_in_another(history):
    guard = '{{ if not .Values.host }}{{ fail "set the host" }}{{ end }}'
    files = {"web/values.yaml": "host: a\n", "web/templates/guard.yaml": guard}
    files |= {"web/values-prod.yaml": "a: 1\n", "web/values-dev.yaml": "host: dev\na: 1\n"}
    history.commit(CHART | files)
    history.commit({"web/values-prod.yaml": "a: 1\nhost: ''\n", "web/values-dev.yaml": "a: 1\n"})
    assert list_error_edits(history) == {("web/values-prod.yaml", "host: ''")}


@slow
def test_a_failure_is_not_annotated_in_another_release_of_its_deployer(history):
    guard = '{{ if not .Values.host }}{{ fail "set the host" }}{{ end }}'
    source, release = RELEASE.split("---\n")
    other = release.replace("name: web", "name: cart") + "    host: cart\n"
    files = {"clusters/prod/sync.yaml": FLUX_SYNC, "clusters/prod/source.yaml": source}
    files |= {"apps/web.yaml": release, "apps/cart.yaml": other, "web/values.yaml": "host: a\n"}
    history.commit(CHART | files | {"apps/kustomization.yaml": "resources: [web.yaml, cart.yaml]"})
    history.commit(
        {
            "web/templates/guard.yaml": guard.replace("not .Values.host", 'eq .Release.Name "web"'),
            "apps/cart.yaml": other.replace("    host: cart\n", ""),
        }
    )
    assert {file for file, _ in list_error_edits(history)} == {"web/templates/guard.yaml"}


def test_removed_requests_give_one_finding_beside_the_deletion(history):
    history.commit({"web.yaml": WEB}).commit({"web.yaml": BARE.replace("app:1", "app:2")})
    [finding] = check(history)
    assert finding["rule"] == "QOS001"
    assert read_line(history, finding["edit"]).startswith("ports:")


def test_the_more_severe_of_two_findings_with_one_cause_stays(history):
    history.commit({"web.yaml": WEB, ".qoslint.yaml": "rules: {severity: {QOS103: error}}"})
    assert [item["rule"] for item in check(history.commit({"web.yaml": BARE}))] == ["QOS103"]


def test_findings_with_one_edit_share_an_annotation(history):
    history.commit({"a.yaml": WEB, "b.yaml": WEB.replace("web", "cart"), "limits.yaml": DEFAULTS})
    history.commit({"limits.yaml": DEFAULTS.replace("2Gi", "512Mi")})

    def render(name):
        return history.run("check", "--since=HEAD~1", f"--format={name}").stdout

    [annotation] = render("github").splitlines()  # QOS003 gives way to the two errors.
    assert annotation.startswith("::error file=limits.yaml,line=7,")
    assert re.findall(r"Location: (\S+):17:", annotation) == ["a.yaml", "b.yaml"]
    assert "sourcepath=limits.yaml;linenumber=7;" in render("azure")
    assert json.loads(render("rdjson"))["diagnostics"][0]["location"]["path"] == "limits.yaml"
    assert render("text").count("Caused by the edit at limits.yaml:7.") == 2

    def list_alerts(sarif):
        results = json.loads(sarif)["runs"][0]["results"]
        errors = (item for item in results if item["ruleId"] == "QOS202")
        return [(item["locations"], item["partialFingerprints"]) for item in errors]

    assert list_alerts(render("sarif")) == list_alerts(history.run("check", "-o", "sarif").stdout)


def test_overview_stays_if_a_workload_has_no_error(history):
    small = WEB.replace("web", "cart").replace("1Gi", "64Mi")
    history.commit({"a.yaml": WEB, "b.yaml": small, "limits.yaml": DEFAULTS})
    history.commit({"limits.yaml": DEFAULTS.replace("2Gi", "512Mi")})
    assert {item["rule"] for item in check(history)} == {"QOS003", "QOS202"}


def test_a_deleted_file_is_named_at_the_location(history):
    history.commit({"web.yaml": URGENT, "class.yaml": CLASS % "high"})
    history.commit({"web.yaml": URGENT.replace("app:1", "app:2")}, "class.yaml")
    [finding] = check(history)
    assert finding["edit"] == {"file": "class.yaml", "line": None}
    annotation = history.run("check", "--since=HEAD~1", "--format=github").stdout.splitlines()[0]
    assert annotation.startswith("::error file=web.yaml,line=10,")
    assert "Caused by deleting or replacing class.yaml." in annotation


def test_each_new_note_keeps_its_line(history):
    history.commit({"a.yaml": WEB, "b.yaml": WEB.replace("web", "cart")})
    for file in ("a.yaml", "b.yaml"):
        replace_in(history, file, "1Gi", "1.1Gi")
    text = history.commit({}).run("check", "--since=HEAD~1").stdout
    assert re.findall(r"(\w)\.yaml:17:", text) == ["a", "b"]


@slow
def test_a_file_that_leaves_its_kustomization_is_found_there(history):
    listing = "resources:\n  - web.yaml\n  - class.yaml\n"
    history.commit(
        {"web.yaml": URGENT, "class.yaml": CLASS % "high", "kustomization.yaml": listing}
    )
    history.commit({"kustomization.yaml": "resources:\n  - web.yaml\n"}, "class.yaml")
    assert [item["edit"] for item in check(history)] == [{"file": "kustomization.yaml", "line": 2}]


@slow
def test_a_renamed_file_is_named(history):
    history.commit({"web.yaml": WEB, "kustomization.yaml": "resources: [web.yaml]\n"})
    history.commit({"shop.yaml": WEB}, "web.yaml")
    text = history.run("check", "--since=HEAD~1").stdout
    assert "Caused by renaming web.yaml to shop.yaml." in text


@slow
def test_a_failure_is_found_at_the_edit_that_names_its_subject(history):
    variants = {f"web/values-{name}.yaml": "resources: {}\n" for name in ("prod", "staging")}
    history.commit(CHART | variants)
    replace_in(history, "web/templates/_helpers.tpl", '"size"', '"amounts"')
    replace_in(history, "web/templates/web.yaml", "app:1", "app:2")
    [finding] = check(history.commit({}))
    assert finding["edit"] == {"file": "web/templates/_helpers.tpl", "line": 1}
    assert "beneath" not in finding["help"], "the values were enough at the base"


@slow
def test_a_nested_schema_complaint_points_at_its_key(history):
    closed = {"properties": {"requests": {}}, "additionalProperties": False}
    schema = json.dumps({"properties": {"resources": {"allOf": [closed]}}})
    history.commit(CHART | {"web/values.schema.json": schema, "release.yaml": RELEASE})
    [finding] = check(history.commit({"release.yaml": RELEASE.replace("requests", "request")}))
    assert read_line(history, finding["at"]) == "request: {memory: 1Gi}"
    assert finding["help"] == "Correct `resources.request` as the error describes."


@slow
def test_a_post_renderer_is_located_in_its_release(history):
    build = {"kustomization.yaml": "resources: [release.yaml]\n"}
    history.commit(CHART | build | {"release.yaml": RELEASE})
    for prefix in ("", "# This moves all lines, but changes no render.\n"):
        history.commit({"release.yaml": prefix + RELEASE + POST_RENDERER})
        findings = json.loads(history.run("check", "--format=json").stdout)["findings"]
        [finding] = [item for item in findings if item["rule"] == "QOS213"]
        assert read_line(history, finding["at"]) == "value:"


@slow
@pytest.mark.parametrize(
    "patch",
    [
        "- {op: add, path: /spec/template/spec/containers/-, value: {name: proxy, image: x}}",
        "kind: Deployment\nmetadata: {name: any}\n"
        "spec: {template: {spec: {containers: [{name: proxy, image: x}]}}}",
    ],
)
def test_an_added_container_is_found_in_the_patch_of_its_object(history, patch):
    names = ("api", "cart", "web")
    patches = [{"path": f"{name}-proxy.yaml", "target": {"name": name}} for name in names]
    files = {"kustomization.yaml": json.dumps({"resources": ["all.yaml"], "patches": patches})}
    files["all.yaml"] = "---\n".join(WEB.replace("web", name) for name in names)
    history.commit(files | {f"{name}-proxy.yaml": patch for name in names})
    findings = json.loads(history.run("check", "--select=QOS111", "--format=json").stdout)
    assert {item["at"]["file"]: item["objects"] for item in findings["findings"]} == {
        f"{name}-proxy.yaml": [f"Deployment shop/{name}"] for name in names
    }


@slow
def test_nothing_in_an_unchanged_archive_is_edited(history, tmp_path_factory):
    source = tmp_path_factory.mktemp("db")
    (source / "templates").mkdir()
    (source / "Chart.yaml").write_text("apiVersion: v2\nname: db\nversion: 1.0.0\n")
    (source / "templates/db.yaml").write_text(BARE.replace("web", "db"))
    with tarfile.open(history.repository.write_file("web/charts/db-1.0.0.tgz"), "w:gz") as archive:
        archive.add(source, "db")
    history.commit(CHART | {"web/values.yaml": "resources: {requests: {memory: 1Gi}}\n"})
    replace_in(history, "web/templates/web.yaml", "app:1", "app:2")
    assert check(history.commit({})) == []


@slow
def test_disabling_an_application_breaks_no_autoscaler(history):
    sync = """
        apiVersion: kustomize.toolkit.fluxcd.io/v1
        kind: Kustomization
        metadata: {name: %s, namespace: flux-system}
        spec: {path: %s, sourceRef: {kind: GitRepository, name: flux-system}}
    """
    autoscaler = """
        apiVersion: autoscaling/v2
        kind: HorizontalPodAutoscaler
        metadata: {name: web, namespace: shop}
        spec: {maxReplicas: 3, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}
    """
    listing = "resources:\n  - other.yaml\n  - web/sync.yaml\n"
    files = {
        "clusters/prod/sync.yaml": sync % ("apps", "./apps"),
        "apps/kustomization.yaml": listing,
        "apps/other.yaml": LIMITED.replace("web", "other"),
        "apps/web/sync.yaml": sync % ("web", "./apps/web/app"),
        "apps/web/app/kustomization.yaml": "resources: [release.yaml, hpa.yaml]\n",
        "apps/web/app/release.yaml": RELEASE,
        "apps/web/app/hpa.yaml": autoscaler,
    }
    history.commit(CHART | files)
    replace_in(history, "apps/other.yaml", "app:1", "app:2")
    history.commit({"apps/kustomization.yaml": listing.replace("- web", "# - web")})
    assert [(item["rule"], item["edit"]) for item in check(history)] == [
        ("QOS008", {"file": "apps/kustomization.yaml", "line": 3})
    ]


@slow
def test_a_deleted_template_is_named_if_all_variants_fail(history):
    variants = {f"web/values-{name}.yaml": "resources: {}\n" for name in ("prod", "staging")}
    files = {name: text for name, text in CHART.items() if name != "web/values.yaml"}
    history.commit(files | variants | {"notes.yaml": "resources: size\n"})
    [finding] = check(history.commit({"notes.yaml": "a: b\n"}, "web/templates/_helpers.tpl"))
    assert finding["edit"] == {"file": "web/templates/_helpers.tpl", "line": None}


@slow
@pytest.mark.parametrize("new_name", ["other", None])
def test_a_broken_reference_is_found_at_what_it_named(history, new_name):
    release = f"{RELEASE}  valuesFrom: [{{kind: ConfigMap, name: sizes}}]\n"
    sizes = """
        apiVersion: v1
        kind: ConfigMap
        metadata: {name: %s, namespace: shop}
        data: {values.yaml: "{}"}
    """
    history.commit(CHART | {"release.yaml": release, "sizes.yaml": sizes % "sizes"})
    (history.root / "sizes.yaml").unlink()
    renamed = {"sizes.yaml": sizes % new_name} if new_name else {}
    history.commit(renamed | {"release.yaml": release.replace("1Gi", "2Gi")})
    edits = [item["edit"] for item in check(history) if item["rule"] == "QOS010"]
    assert edits == [{"file": "sizes.yaml", "line": 3 if new_name else None}]


@slow
def test_no_edit_causes_a_failure_that_the_base_has(history):
    values = "team: shop\nresources: {}\nports: a: b\n"
    root = layouts.format_application(layouts.format_git_source("web"))
    history.git("remote", "add", "origin", layouts.GIT_URL)
    history.commit(CHART | {"root.yaml": root, "web/values.yaml": values})
    history.commit({"web/values.yaml": f"owner: me\n{values}"})
    [finding] = check(history)
    assert (finding["severity"], finding["edit"]) == ("error", None)

    history.commit({"web/values.yaml": "resources: {}\n", "web/templates/_helpers.tpl": "\n"})
    [other_failure] = check(history)
    assert other_failure["edit"]
