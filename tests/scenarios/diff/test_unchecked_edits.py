"""A change says which of its edits are not checked, and which workloads are not deployed."""

import pytest

from tests.builders import format_pod
from tests.scenarios.diff.builders import check
from tests.scenarios.inputs.builders import REMOTES, app, chart, flux, sized_pod

pytestmark = pytest.mark.slow

JOB = "job: {image: 'build:1', resources: {requests: {memory: 4Gi}}}\n"
GENERATOR = "configMapGenerator: [{name: jobs, files: [job.yaml]}]\n"
JOBS = {"ci/kustomization.yaml": GENERATOR, "ci/job.yaml": JOB}
TEMPLATE = "chart/values.template.yaml"
IF = "{{ if .A }}\na: 1\n{{ end }}\n"
POD = format_pod("api", requests="memory: {{ .Values.mem }}", limits="memory: 2Gi")
CHART = chart(POD) | {"chart/values.yaml": "mem: 1Gi\n"}


def list_unchecked(history, change, *arguments):
    """Return the hook's entries for a change. They must fail only `--require-complete`."""
    history.repository.write(change)
    history.git("add", "--all")
    lines = history.run("check", "--staged", "--quiet", *arguments).output.splitlines()
    entries = [line for line in lines if line.startswith("Not checked")]
    assert check(history, "--staged", *arguments)[0] == 0
    assert check(history, "--staged", "--require-complete", *arguments)[0] == bool(entries)
    return entries


def get_comment(history):
    return history.run("check", "--since=HEAD", "--format=markdown").stdout.replace("\\", "")


@pytest.mark.parametrize("arguments", [(), ("--no-cache",)])
@pytest.mark.parametrize(
    ("old", "new", "count"), [("4Gi", "64Gi", 1), ("requests", "limits", 1), (":1", ":2", 0)]
)
def test_an_edited_setting_in_a_generated_config_map(history, old, new, count, arguments):
    history.commit(JOBS)
    assert len(list_unchecked(history, {"ci/job.yaml": JOB.replace(old, new)}, *arguments)) == count
    assert ("data[job.yaml] of ConfigMap jobs" in get_comment(history)) == bool(count)


def test_an_edited_setting_in_the_config_map_of_one_environment(history):
    data = "data: {job: 'requests: {memory: {{ .Values.mem }} }'}\n"
    template = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: jobs}\n" + data
    history.commit(chart(template, dev="mem: 1Gi", prod="mem: 2Gi"))

    assert len(list_unchecked(history, {"chart/values-dev.yaml": "mem: 2Gi"})) == 1
    assert "Not checked: data.job of" in history.run("check").output  # Not "2 settings".


def test_an_edited_variable_in_a_config_map(history):
    def sync(size):
        return {"sync.yaml": flux("ci", "ci", f"postBuild: {{substitute: {{SIZE: {size}}}}}")}

    history.commit(JOBS | sync("1Gi") | {"ci/job.yaml": JOB.replace("4Gi", "'${SIZE}'")})
    assert len(list_unchecked(history, sync("2Gi"))) == 1


@pytest.mark.parametrize(
    ("old", "new", "count"),
    [
        ("mem: 1Gi\ntag: ${TAG}\n", "mem: 4Gi\ntag: ${TAG}\n", 1),
        ("mem: 1Gi\nreplicas: 1\n", "mem: 1Gi\n", 1),
        ("mem: 1Gi\n", "# The size.\nmem: 1Gi  # Enough.\n", 0),
        ("image: {tag: v1}\n", "image: {tag: v2}\n", 0),
        ("{{ if .A }}\nmem: 1Gi\n{{ end }}\n", "{{ if .A }}\nmem: 4Gi\n{{ end }}\n", 1),
        ("{{ if .A }}\ntag: v1\n{{ end }}\n", "{{ if .A }}\ntag: v2 # New.\n{{ end }}\n", 0),
        ("images: {api: repo/api:v1}\n", "images: {api: repo/api:v2}\n", 0),
        ("image: {version: v1}\n", "image: {version: v2}\n", 0),
        ("image: {memory: 1Gi}\n", "image: {memory: 2Gi}\n", 1),
        ("images: {api: {memory: 1Gi}}\n", "images: {api: {memory: 2Gi}}\n", 1),
        (IF + "images:\n  api: repo/api:v1\n", IF + "images:\n  api: repo/api:v2\n", 0),
        (IF + "images:\n  api: a\nmem: 1Gi\n", IF + "images:\n  api: a\nmem: 2Gi\n", 1),
        ("resources: {limits: {cpu: 1}}\n", "resources: {limits: {cpu: 2}}\n", 1),
    ],
)
def test_an_edited_values_template(history, old, new, count):
    history.commit(CHART | {TEMPLATE: old})

    assert len(list_unchecked(history, {TEMPLATE: new})) == count
    assert (f"Not checked: {TEMPLATE}" in get_comment(history)) == bool(count)
    assert check(history, "--require-complete")[0] == 0


@pytest.mark.parametrize(
    "files",
    [
        {".qoslint.yaml": "charts: [{path: chart, environments: {a: {values: [%s]}}}]"},
        {".qoslint.yaml": "exclude: [%s]"},
        {
            ".qoslint.yaml": REMOTES,
            "app.yaml": app("a", "chart", source="helm: {valueFiles: [%s]}"),
        },
    ],
)
def test_a_values_template_that_is_listed_or_excluded_is_no_gap(history, files):
    files = {name: text.replace("%s", "values.template.yaml") for name, text in files.items()}
    history.commit(CHART | files | {TEMPLATE: "mem: 1Gi\n"})
    assert list_unchecked(history, {TEMPLATE: "mem: 2Gi\n"}) == []


@pytest.mark.parametrize(
    ("read", "count"),
    [
        ('.Files.Get "values.template.yaml"', 0),
        ('.Files.Glob "*.template.yaml"', 0),
        (".Files.Get .Release.Name", 1),
    ],
)
def test_a_values_template_that_the_chart_reads_is_no_gap(history, read, count):
    template = "{{ $file := " + read + " }}\n" + POD
    history.commit(chart(template) | {"chart/values.yaml": "mem: 1Gi\n", TEMPLATE: "mem: 1Gi\n"})
    assert len(list_unchecked(history, {TEMPLATE: "mem: 2Gi\n"})) == count


@pytest.mark.parametrize(
    "amount", ["{{ default `4Gi` .Mem }}", "{{ if .A }}1Gi{{ else }} 4Gi {{ end }}", "$(max 1 4Gi)"]
)
@pytest.mark.parametrize(("old", "new", "count"), [("4Gi", "64Gi", 1), (":1", ":2", 0)])
def test_an_edited_template_in_a_config_map(history, amount, old, new, count):
    job = f"job: {{requests: {{memory: '{amount}'}}, image: 'build:1'}}\n"
    history.commit(JOBS | {"ci/job.yaml": job})
    assert len(list_unchecked(history, {"ci/job.yaml": job.replace(old, new)})) == count


def build_directory(name):
    pod = sized_pod(name, "1Gi")
    return {f"apps/{name}/kustomization.yaml": "resources: [a.yaml]", f"apps/{name}/a.yaml": pod}


INDEX = "apps/kustomization.yaml"
FLUX = {
    "clusters/prod/flux-system/sync.yaml": flux("flux-system", "clusters/prod"),
    "clusters/prod/apps.yaml": flux("apps", "apps"),
    INDEX: "resources: [db]",
    **build_directory("db"),
}
ARGO = {".qoslint.yaml": REMOTES, "argocd/db.yaml": app("db", "apps/db"), **build_directory("db")}
OMITTED = f"Flux does not deploy apps/web/kustomization.yaml, because {INDEX} does not list it."
UNREACHED = (
    "As far as qoslint can tell, Argo CD does not deploy apps/web/kustomization.yaml, "
    "but a script may."
)
LISTINGS = [
    (FLUX, {INDEX: "resources: [db, web]"}, OMITTED),
    (ARGO, {"argocd/web.yaml": app("web", "apps/web")}, UNREACHED),
    (ARGO, {"argocd/web.yaml": app("web", "apps/web", "name: eu")}, UNREACHED),
]


@pytest.mark.parametrize(("project", "listing", "reason"), LISTINGS)
def test_a_new_workload_is_not_deployed_until_it_is_listed(history, project, listing, reason):
    history.commit(project)
    history.repository.write(build_directory("web"))

    comment = get_comment(history)
    assert f"| not deployed | not deployed<br>{reason}<br>if it is deployed: Guaranteed" in comment
    assert "total requests" not in comment
    assert [item["notDeployed"] for item in history.changes()["workloads"]] == [reason]
    assert "1 workload changed (1 not deployed)" in history.diff()
    assert "added:" not in history.diff()

    history.repository.write(listing)
    comment = get_comment(history)
    assert "| not deployed | **Guaranteed**" in comment
    assert "+1Gi" in comment


@pytest.mark.parametrize(("project", "listing", "reason"), LISTINGS)
def test_a_workload_that_is_taken_off_the_list_is_only_removed(history, project, listing, reason):
    history.commit(project | build_directory("web") | listing)
    for file in listing:
        history.repository.write({file: project.get(file, "")})

    comment, diff = get_comment(history), history.changes()
    assert "1 changed pod" in comment
    assert f"| **not deployed**<br>{reason} |" in comment
    assert "-1Gi" in comment
    assert "+1Gi" not in comment
    [change] = diff["workloads"]
    assert (change["changeType"], change["notDeployed"]) == ("removed", reason)
    assert diff["unchanged"] == 1


@pytest.mark.parametrize(
    "project",
    [
        build_directory("db"),
        ARGO | {".qoslint.yaml": REMOTES + "clusters: [{name: in-cluster, paths: [apps]}]"},
    ],
)
def test_a_workload_counts_if_gitops_does_not_decide_about_it(history, project):
    history.commit(project)
    history.repository.write(build_directory("web"))
    assert "+1Gi" in get_comment(history)


@pytest.mark.parametrize(("project", "listing", "reason"), LISTINGS)
def test_a_committed_workload_that_is_put_on_the_list_is_only_added(
    history, project, listing, reason
):
    history.commit(project | build_directory("web"))
    history.repository.write(listing)

    comment, diff = get_comment(history), history.changes()
    assert "1 changed pod" in comment
    assert "+1Gi" in comment
    assert "-1Gi" not in comment
    assert [item["changeType"] for item in diff["workloads"]] == ["added"]
    assert diff["unchanged"] == 1


@pytest.mark.parametrize(("name", "is_deployed"), [("web", True), ("other", False)])
def test_a_local_chart_counts_if_its_name_is_pulled_from_a_repository(history, name, is_deployed):
    release = f"""\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {{name: web, namespace: shop}}
spec: {{chart: {{spec: {{chart: {name}, sourceRef: {{kind: HelmRepository, name: own}}}}}}}}
"""
    metadata = "apiVersion: v2\nname: web\nversion: 1.0.0\n"
    history.commit(FLUX | {"clusters/prod/web.yaml": release, "web/Chart.yaml": metadata})
    history.repository.write({"web/templates/a.yaml": sized_pod("web", "1Gi")})

    assert ("+1Gi" in get_comment(history)) == is_deployed
    assert ("not deployed" not in history.diff()) == is_deployed


EXTRA = {"apps/db/b.yaml": sized_pod("extra", "1Gi")}


@pytest.mark.parametrize("project", [FLUX, ARGO])
def test_a_new_file_that_its_kustomization_does_not_list_is_not_deployed(history, project):
    history.commit(project)
    history.repository.write(EXTRA)

    for output in (get_comment(history), history.diff()):
        assert "Not deployed: apps/db/b.yaml. No kustomization lists it." in output
        assert "compared" not in output


@pytest.mark.parametrize("project", [FLUX, ARGO])
def test_a_file_that_is_taken_off_its_kustomization_is_not_deployed(history, project):
    history.commit(project | EXTRA | {"apps/db/kustomization.yaml": "resources: [a.yaml, b.yaml]"})
    history.repository.write(build_directory("db"))

    reason = "No kustomization lists apps/db/b.yaml."
    assert f"| **not deployed**<br>{reason} |" in get_comment(history)
    assert f"not deployed: {reason}" in history.diff()
