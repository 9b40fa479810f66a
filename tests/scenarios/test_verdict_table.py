"""Each row of the table of verdicts, and each doubt, in a full run and in a change."""

import json
import textwrap

import pytest

from tests.scenarios.builders import (
    ABOVE_LIMIT,
    CHART,
    FLUX,
    POD,
    TEMPLATE,
    UNEVALUATED,
    URL,
    application,
    release,
)

pytestmark = pytest.mark.slow

INVALID = POD.replace("image: app, ", "")
BUILD = "resources: [pod.yaml]\n"
EMPTY = "kind: Kustomization\n"
FAILING_BUILD = BUILD + "replicas: [{name: absent, count: 1}]\n"


def overlay(directory):
    return {f"{directory}/kustomization.yaml": BUILD, f"{directory}/pod.yaml": POD}


OTHER = {"live/kustomization.yaml": BUILD, "live/pod.yaml": POD.replace("web", "live")}
GITOPS = {**OTHER, "root.yaml": application("live", name="live")}
ROWS = {
    "deployed": ("web", {"a.yaml": application("web")}, "error error error error error"),
    "configured": (
        "examples/web",
        {".qoslint.yaml": "clusters: [{name: a, paths: [examples]}]"},
        "error error error error error",
    ),
    "ignored": ("live/web", GITOPS, "warning warning listed listed listed"),
    "sample": ("examples/web", OTHER, "warning warning listed listed listed"),
    "unreached": ("web", GITOPS, "error warning listed listed listed"),
    "unreached environment": ("overlays/prod", GITOPS, "error warning warning warning warning"),
    "standalone": ("web", OTHER, "error warning listed error warning"),
    "standalone environment": ("overlays/prod", OTHER, "error error error error error"),
    "only target": ("web", {}, "error error error error error"),
}
"""The directory of a target, the other files, and a full run's verdict on each of `FAULTS`."""
FAULTS = {
    "resources": ("pod.yaml", ABOVE_LIMIT),
    "invalid object": ("pod.yaml", INVALID),
    "render failure": ("kustomization.yaml", FAILING_BUILD),
    "syntax error": ("pod.yaml", POD + "- ["),
    "missing file": ("kustomization.yaml", "resources: [pod.yaml, absent]"),
}

SECRET = "{kind: Secret, name: values}"
HOST = "host: '${DOMAIN}'"


def encrypt(ciphertext):
    text = f"""
apiVersion: v1
kind: Secret
metadata: {{name: values, namespace: shop}}
stringData: {{values.yaml: "ENC[AES256_GCM,data:{ciphertext}]"}}
sops:
  mac: ENC[AES256_GCM,data:{ciphertext}]
"""
    return {**release(sources=SECRET), "apps/secret.yaml": text}


def openshift(default):
    item = textwrap.indent(POD.replace("1Gi", "'${SIZE}'"), "    ")
    head = "apiVersion: template.openshift.io/v1\nkind: Template\nmetadata: {name: a}\n"
    return {"a.yaml": f"{head}parameters: [{{name: SIZE, value: {default}}}]\nobjects:\n  -{item}"}


DEPLOYED = {**overlay("web"), "a.yaml": application("web")}
PINNED = {**DEPLOYED, "a.yaml": application("web", "v1")}
SERVER_SIDE = {
    **DEPLOYED,
    "a.yaml": application("web") + "  syncPolicy: {syncOptions: [ServerSideApply=true]}",
}
NEEDS_HOST = '{{ if not .Values.host }}{{ fail "who am I?" }}{{ end }}' + POD
LOOKUP = '{{ if not (lookup "v1" "Secret" "a" "b") }}{{ fail "none" }}{{ end }}' + POD
KUSTOMIZATION = "web/kustomization.yaml"
RENAMED_RELEASE = release(f"{HOST}, mode: a")["apps/web.yaml"].replace("name: web", "name: site")
NO_RELEASE = {**release(), "apps/web.yaml": POD}
SIZED = {
    "clusters/prod/sync.yaml": FLUX.replace(
        "postBuild: {", "postBuild: {substitute: {SIZE: 1Gi}, "
    ),
    "apps/web.yaml": POD.replace("1Gi", "'${SIZE}'"),
}
SCENARIOS = {
    # name: base, change, the verdict of a full run, and that of the change
    "placeholder, schema": (release(HOST), release(f"{HOST}, prot: 1"), "error error"),
    "placeholder, template": (release(HOST), release(f"{HOST}, mode: a"), "warning error"),
    "placeholder, rejection": (release(HOST), {TEMPLATE: ABOVE_LIMIT}, "error error"),
    "placeholder is added": (release(), release(f"{HOST}, mode: a"), "warning error"),
    "placeholder in a new release": (NO_RELEASE, release(f"{HOST}, mode: a"), "warning error"),
    "placeholder fails a new release": (NO_RELEASE, release("mode: '${MODE}'"), "warning warning"),
    "placeholder fails a condition": (
        release(HOST),
        release("mode: '${DOMAIN}'"),
        "warning warning",
    ),
    "placeholder fails the schema": (release(), release("port: '${PORT}'"), "clean warning"),
    "placeholder and typo": (release(), release("port: '${PORT}', prot: 1"), "error error"),
    "placeholder, missing value": (
        release("port: '${PORT}'"),
        {TEMPLATE: NEEDS_HOST},
        "warning error",
    ),
    "Secret, schema": (release("", SECRET), release("prot: 1", SECRET), "error error"),
    "Secret may correct a default": (
        release("", SECRET),
        {"chart/values.yaml": "{mode: single, port: a}"},
        "warning error",
    ),
    "Secret is added, schema": (release(), release("port: a", SECRET), "error error"),
    "release is renamed": (release(HOST), {"apps/web.yaml": RENAMED_RELEASE}, "warning error"),
    "Application is renamed": (
        PINNED,
        {"a.yaml": application("web", "v1", "b"), KUSTOMIZATION: FAILING_BUILD},
        "warning error",
    ),
    "variable leaves Git": (SIZED, {"clusters/prod/sync.yaml": FLUX}, "listed error"),
    "variable is misspelled": (
        SIZED,
        {"apps/web.yaml": POD.replace("1Gi", "'${SZIE}'")},
        "listed error",
    ),
    "rejected sample": (
        {**GITOPS, "examples/pod.yaml": ABOVE_LIMIT},
        {"examples/pod.yaml": ABOVE_LIMIT.replace("name: app", "name: main")},
        "warning warning",
    ),
    "Secret, missing value": (release("", SECRET), {TEMPLATE: NEEDS_HOST}, "warning warning"),
    "Secret, amounts": (release("", SECRET), {TEMPLATE: ABOVE_LIMIT}, "error error"),
    "Secret is added": (release(), release("mode: a", SECRET), "warning warning"),
    "ciphertext, amounts": (encrypt("a"), {TEMPLATE: ABOVE_LIMIT}, "warning error"),
    "ciphertext is edited": (
        encrypt("a"),
        {**encrypt("b"), TEMPLATE: ABOVE_LIMIT},
        "warning warning",
    ),
    "guessed values": (
        {**CHART, "set.yaml": UNEVALUATED},
        {TEMPLATE: ABOVE_LIMIT},
        "warning error",
    ),
    "guess is added": (
        {**CHART, TEMPLATE: ABOVE_LIMIT},
        {"set.yaml": UNEVALUATED},
        "warning warning",
    ),
    "Template parameter": (openshift("1Gi"), openshift("3Gi"), "warning error"),
    "build options": (
        overlay("web"),
        {KUSTOMIZATION: "resources: [../a.yaml]", "a.yaml": POD},
        "warning error",
    ),
    "empty kustomization": (OTHER, {"clusters/prod/kustomization.yaml": EMPTY}, "warning warning"),
    "empty kustomization, Argo CD": (DEPLOYED, {KUSTOMIZATION: EMPTY}, "error error"),
    "empty base": (
        overlay("web"),
        {KUSTOMIZATION: "resources: [pod.yaml, base]", "web/base/kustomization.yaml": EMPTY},
        "error error",
    ),
    "lookup": (release(), {TEMPLATE: LOOKUP}, "warning warning"),
    "other revision, failure": (PINNED, {KUSTOMIZATION: FAILING_BUILD}, "warning error"),
    "other revision, rejection": (PINNED, {"web/pod.yaml": ABOVE_LIMIT}, "error error"),
    "ignored file": (
        {**DEPLOYED, ".gitignore": "key.yaml"},
        {KUSTOMIZATION: "resources: [pod.yaml, key.yaml]"},
        "warning warning",
    ),
    "generator input": (
        overlay("web"),
        {KUSTOMIZATION: BUILD + "configMapGenerator: [{name: a, files: [a.txt]}]"},
        "listed error",
    ),
    "fragment": (SERVER_SIDE, {"web/pod.yaml": INVALID}, "listed error"),
    "fragment is added": (GITOPS, {**SERVER_SIDE, "web/pod.yaml": INVALID}, "listed listed"),
    "no fragment": (SERVER_SIDE, {"web/pod.yaml": POD + "    - {name: typo}"}, "error error"),
    "entry point": (
        GITOPS,
        {"east/kustomization.yaml": FAILING_BUILD, "east/pod.yaml": application("live")},
        "error error",
    ),
    "added and unreached": (GITOPS, {"web/pod.yaml": POD + "    - {name: typo}"}, "warning error"),
    "added and standalone": (OTHER, {"web/pod.yaml": POD + "    - {name: typo}"}, "warning error"),
    "added with a missing file": (OTHER, {KUSTOMIZATION: "resources: [absent]"}, "warning error"),
    "added sample": (GITOPS, {"examples/pod.yaml": ABOVE_LIMIT}, "warning warning"),
}
for row, (directory, others, verdicts) in ROWS.items():
    for (fault, (file, text)), verdict in zip(FAULTS.items(), verdicts.split(), strict=True):
        change = {f"{directory}/{file}": text}
        SCENARIOS[f"{row}, {fault}"] = overlay(directory) | others, change, f"{verdict} error"


def find_verdict(history, *arguments):
    """Return the worst verdict on a failure or rejection, and whether there are gaps."""
    report = json.loads(history.run("check", "-o", "json", *arguments).stdout)
    has_gaps = bool(report["coverage"]["unchecked"])
    findings = [
        item
        for item in report["findings"]
        if item["rule"] in ("QOS008", "QOS010", "QOS201", "QOS213", "QOS901")
    ]
    if any(item["severity"] == "error" for item in findings):
        return "error", has_gaps
    if any("only a warning because" in item["help"] for item in findings):
        return "warning", has_gaps
    return "listed" if has_gaps else "clean", has_gaps


@pytest.mark.parametrize("name", SCENARIOS)
def test_verdict(history, name):
    base, change, expected = SCENARIOS[name]
    history.git("remote", "add", "origin", URL)
    history.commit(base).commit(change)

    in_full_run, _ = find_verdict(history)
    in_change, has_gaps = find_verdict(history, "--since=HEAD~1")

    assert f"{in_full_run} {in_change}" == expected
    assert has_gaps or in_change == "error" or name in ("added sample", "rejected sample")


@pytest.mark.parametrize("path", ["examples", "examples/web", "examples/web/pod.yaml"])
def test_sample_is_an_error_if_a_path_enters_it(history, path):
    history.commit({**overlay("examples/web"), "examples/web/pod.yaml": ABOVE_LIMIT})
    assert find_verdict(history, path)[0] == "error"


@pytest.mark.parametrize("fault", ["invalid object", "missing file"])
@pytest.mark.parametrize("project", ["", "deploy/"])
def test_standalone_target_is_strict_under_a_path_below_the_root(history, fault, project):
    file, text = FAULTS[fault]
    files = {**OTHER, **overlay("manifests/web"), f"manifests/web/{file}": text}
    files[".qoslint.yaml"] = "{}"
    history.commit({project + name: content for name, content in files.items()})

    assert find_verdict(history, f"./{project}")[0] == "warning"
    assert find_verdict(history, f"{project}manifests")[0] == "error"


def test_lowered_failure_names_its_placeholder(history):
    history.git("remote", "add", "origin", URL)
    history.commit(release(f"{HOST}, mode: '${{MODE}}'"))

    [finding] = json.loads(history.run("check", "-o", "json", "--select=QOS901").stdout)["findings"]

    assert "because it may depend on ${MODE}, which" in finding["help"]


@pytest.mark.parametrize(
    ("directory", "verdict"),
    [
        *(
            (name, "listed")
            for name in ("archive", "decommissioned", "obsolete", "retired", "unused")
        ),
        ("apps", "error"),
        ("legacy", "error"),
    ],
)
def test_moved_application_needs_its_path_unless_it_is_retired(history, directory, verdict):
    history.git("remote", "add", "origin", URL)
    history.commit({**GITOPS, **DEPLOYED, f"{directory}/README.md": ""})
    history.git("mv", "a.yaml", "web", directory)
    assert find_verdict(history, "--staged")[0] == verdict
