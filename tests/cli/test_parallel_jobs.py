"""`--cluster`, `--jobs` and the cache divide or save work without changing the findings."""

import json
import random
import re
import shutil
from unittest import mock

import pytest

from qoslint.core.system import parallel
from qoslint.discovery.plan.work_list import WorkList

pytestmark = pytest.mark.slow

POD = """\
apiVersion: v1
kind: Pod
metadata: {name: NAME, namespace: shop}
spec:
  containers:
    - name: app
      image: app
      resources:
        limits: {cpu: 1, memory: 512Mi}
"""
LIMITS = """\
apiVersion: v1
kind: LimitRange
metadata: {name: limits, namespace: shop}
spec: {limits: [{type: Container, max: {memory: 256Mi}}]}
"""
PATCH = """\
patches:
  - target: {kind: Pod}
    patch: '- {op: add, path: /spec/containers/0/resources/requests, value: {memory: 64Mi}}'
"""
SOURCES = {
    ".qoslint.yaml": "remotes: {https://git.example/fleet: .}\n",
    "base/kustomization.yaml": "resources: [pod.yaml]\n",
    "base/pod.yaml": POD.replace("NAME", "web"),
    "overlays/dev/kustomization.yaml": f"resources: [../../base]\n{PATCH}",
    "overlays/prod/kustomization.yaml": "resources: [../../base, limits.yaml]\n",
    "overlays/prod/limits.yaml": LIMITS,
    "chart/Chart.yaml": "{apiVersion: v2, name: db, version: 1.0.0}\n",
    "chart/values.yaml": "memory: 512Mi\n",
    "chart/templates/pod.yaml": POD.replace("NAME", "db").replace("512Mi", "{{ .Values.memory }} "),
    "old/pod.yaml": POD.replace("NAME", "old").replace("512Mi", "512m"),
}


def application(path, cluster):
    return f"""\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {{name: {path.replace("/", "-")}, namespace: argocd}}
spec:
  source: {{repoURL: "https://git.example/fleet", path: {path}}}
  destination: {{name: {cluster}, namespace: shop}}
"""


def flux_kustomization(path):
    return f"""\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {{name: apps, namespace: flux-system}}
spec: {{path: {path}, sourceRef: {{kind: GitRepository, name: flux-system}}}}
"""


NAMES = ("dev", "prod")
ARGO = {f"apps/{name}.yaml": application(f"overlays/{name}", name) for name in NAMES}
FLUX = {f"clusters/{n}/apps.yaml": flux_kustomization(f"overlays/{n}") for n in NAMES}
RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: db, namespace: shop}
spec:
  chart: {spec: {chart: ./chart, sourceRef: {kind: GitRepository, name: flux-system}}}
"""
HUB_CHART = {
    "hub/Chart.yaml": "{apiVersion: v2, name: hub, version: 1.0.0}\n",
    "hub/values.yaml": "clusters: [dev, prod]\n",
    "hub/templates/apps.yaml": "{{- range .Values.clusters }}\n---\n"
    + application("overlays/{{ . }} ", "{{ . }}")
    + "{{- end }}\n",
}
LAYOUTS = {
    "helm-app-of-apps": HUB_CHART,
    "deployed-helm-app-of-apps": HUB_CHART | {"apps/hub.yaml": application("hub", "dev")},
    "helm-app-of-apps-with-a-missing-path": {
        **HUB_CHART,
        "hub/templates/gone.yaml": application("gone", "dev"),
        "apps/old.yaml": application("old", "prod"),
    },
    "kustomize-app-of-apps": {
        **ARGO,
        "apps/prod.yaml": application("overlays/prod", "patched"),
        "apps/kustomization.yaml": "resources: [dev.yaml, prod.yaml]\npatches:\n"
        "  - target: {name: overlays-prod}\n"
        "    patch: '- {op: add, path: /spec/destination/name, value: prod}'\n",
    },
    "flux-release-from-a-hub": {
        **FLUX,
        "overlays/dev/kustomization.yaml": "resources: [../../base, db.yaml]\n",
        "overlays/dev/db.yaml": RELEASE + "  kubeConfig: {secretRef: {name: prod}}\n",
    },
    "flux-values-from-another-cluster": {
        **FLUX,
        "overlays/dev/kustomization.yaml": "resources: [../../base]\nconfigMapGenerator:\n"
        "  - {name: sizes, literals: ['values.yaml=memory: 512m']}\n"
        "generatorOptions: {disableNameSuffixHash: true}\n",
        "overlays/prod/kustomization.yaml": "resources: [db.yaml, limits.yaml]\n",
        "overlays/prod/db.yaml": RELEASE + "  valuesFrom: [{kind: ConfigMap, name: sizes}]\n",
    },
    "argo": ARGO | {"apps/db.yaml": application("chart", "prod")},
    "deployed-by-another-cluster": {
        **ARGO,
        "apps/hub.yaml": application("hub", "dev"),
        "hub/kustomization.yaml": "resources: [db.yaml]\n",
        "hub/db.yaml": application("chart", "prod"),
    },
    "broken": ARGO | {"overlays/dev/kustomization.yaml": "resources: [../../base]\nunknown: 1\n"},
    "broken-input": {
        **ARGO,
        "overlays/dev/kustomization.yaml": "resources: [pod.yaml, gone.yaml]\n"
        "patches: [{path: patch.yaml}]\n",
        "overlays/dev/pod.yaml": SOURCES["base/pod.yaml"],
        "overlays/dev/patch.yaml": SOURCES["base/pod.yaml"],
        "base/unlisted.yaml": SOURCES["old/pod.yaml"],
        "old/kustomization.yaml": "resources: [pod.yaml, gone.yaml]\n",
    },
    "flux": FLUX,
    "paths": {
        ".qoslint.yaml": "clusters:\n"
        "  - {name: dev, paths: [overlays/dev]}\n"
        "  - {name: prod, paths: [overlays/prod, chart]}\n"
    },
    "inferred": {},
}
COMPARE_CLUSTERS = "--extend=QOS108"
"""This rule loads the whole project, so only a run without it tests partial loading."""


@pytest.fixture
def check(qoslint):
    def run(*arguments):
        result = qoslint("check", "-o", "json", *arguments)
        assert result.returncode in (0, 1), result.stderr
        return json.loads(result.stdout)

    return run


def list_findings(*reports):
    return {
        (item["rule"], item["severity"], str(item["at"]), cluster)
        for report in reports
        for item in report["findings"]
        for cluster in item["clusters"] or [""]
    }


def list_gaps(*reports):
    groups = (group for report in reports for group in report["coverage"]["unchecked"])
    return sorted((group["cause"], name) for group in groups for name in group["names"])


def list_fingerprints(*reports):
    return sorted(item["fingerprint"] for report in reports for item in report["findings"])


@pytest.mark.parametrize(
    ("layout", "options"),
    [pytest.param(layout, [], id=layout) for layout in LAYOUTS]
    + [
        pytest.param(layout, [COMPARE_CLUSTERS], id=f"{layout}-compared")
        for layout in ("argo", "flux", "inferred")
    ],
)
def test_union_of_jobs_equals_single_run(repository, qoslint, check, layout, options):
    repository.write(SOURCES | LAYOUTS[layout])
    if options:  # A rejected pod has no class to compare.
        repository.write({"overlays/prod/kustomization.yaml": "resources: [../../base, old.yaml]"})
        (repository.root / "overlays/prod/limits.yaml").unlink()
        repository.write({"overlays/prod/old.yaml": SOURCES["old/pod.yaml"]})
    clusters = json.loads(qoslint("clusters", "-o", "json").stdout)["clusters"]
    names = json.loads(qoslint("clusters", "--names", "-o", "json").stdout)
    assert {*names} - {item["name"] for item in clusters} <= {"standalone"}
    jobs = {name: check("--cluster", name, *options) for name in names}
    whole = check(*options)
    assert any(item["rule"] == "QOS108" for item in whole["findings"]) is bool(options)
    reports = jobs.values()
    assert list_findings(*reports) == list_findings(whole)
    assert sum(len(report["pods"]) for report in reports) == len(whole["pods"])
    assert list_gaps(*reports) == list_gaps(whole)
    assert {cluster for *_, cluster in list_findings(jobs["prod"])} == {"prod"}
    for name, report in jobs.items():
        assert {cluster for *_, cluster in list_findings(report)} <= {name, ""}
    assert not jobs["prod"]["coverage"]["unchecked"]
    is_broken = layout.startswith("broken") or layout.endswith("missing-path")
    assert any(item["rule"] == "QOS901" for item in jobs["dev"]["findings"]) is is_broken
    if layout != "inferred":
        assert jobs["dev"]["coverage"]["targets"] < whole["coverage"]["targets"]


@pytest.mark.parametrize(("layout", "shared"), [("flux", []), ("helm-app-of-apps", ["hub"])])
def test_jobs_divide_the_renders(repository, qoslint, tmp_path_factory, layout, shared):
    # An unreferenced Secret cannot affect another cluster.
    base = {
        "base/kustomization.yaml": "resources: [pod.yaml]\nsecretGenerator: [{name: s}]\n",
    }
    repository.write(SOURCES | LAYOUTS[layout] | base)
    merged = tmp_path_factory.mktemp("merged")

    def list_renders(cache, *arguments):
        with mock.patch.object(
            WorkList, "_render_by_kind", autospec=True, side_effect=WorkList._render_by_kind
        ) as render:
            assert qoslint(*arguments, "--cache-dir", cache).returncode in (0, 1)
        return [target.directory for call in render.call_args_list for target in call.args[1]]

    assert {*qoslint("clusters", "--names").stdout.splitlines()} - {"in-cluster", "standalone"} == {
        *NAMES
    }
    listed = tmp_path_factory.mktemp("list")
    assert list_renders(listed, "clusters", "--names") == shared
    assert list_renders(listed, "check", "--cluster=dev") == ["overlays/dev"]
    for name in NAMES:
        cache = tmp_path_factory.mktemp(name)
        assert list_renders(cache, "check", "--cluster", name) == [*shared, f"overlays/{name}"]
        shutil.copytree(cache, merged, dirs_exist_ok=True)
    # QOS216 points at the LimitRange of prod, and finding that line builds the overlay again.
    assert list_renders(merged, "check", "--cluster=standalone") == ["chart", "overlays/prod"]


@pytest.mark.parametrize("name", ["dev", "renamed"])
def test_union_of_jobs_equals_single_run_for_a_change(repository, check, name):
    before = {"overlays/dev/kustomization.yaml": "resources: [../../base]\n"}
    repository.write(SOURCES | ARGO | before).commit()
    repository.write(SOURCES | {"apps/dev.yaml": application("overlays/dev", name)})
    jobs = [check("--since=HEAD", "--cluster", job) for job in (name, "prod", "standalone")]
    assert "QOS001" in {item["rule"] for item in jobs[0]["findings"]}
    assert list_findings(*jobs) == list_findings(check("--since=HEAD"))


def test_baseline_is_shared_by_the_clusters(repository, check):
    pod = SOURCES["old/pod.yaml"]
    config = "clusters: [{name: dev, paths: [dev]}, {name: prod, paths: [prod]}]\n"
    repository.write(
        {".qoslint.yaml": config, "dev/pod.yaml": pod, "prod/pod.yaml": POD.replace("NAME", "old")}
    )
    check("--write-baseline=baseline.json")
    assert "no longer" not in str(check("--baseline=baseline.json", "--cluster=prod"))
    repository.write({"prod/pod.yaml": pod})
    jobs = [check("--baseline=baseline.json", "--cluster", n) for n in (*NAMES, "standalone")]
    assert list_findings(*jobs) == list_findings(check("--baseline=baseline.json")) != set()


@pytest.mark.parametrize("resource", ["pod.yaml", "gone.yaml"])
def test_same_finding_in_two_clusters_has_two_identities(repository, check, resource):
    def write_overlay(name, resource, pod):
        files = {"kustomization.yaml": f"resources: [{resource}]\n", "pod.yaml": pod}
        repository.write({f"overlays/{name}/{file}": text for file, text in files.items()})

    write_overlay("dev", "pod.yaml", POD.replace("NAME", "old"))
    write_overlay("prod", resource, SOURCES["old/pod.yaml"])
    repository.write(FLUX)
    check("--write-baseline=baseline.json")
    repository.commit()
    write_overlay("dev", resource, SOURCES["old/pod.yaml"])
    jobs = [check("--cluster", name) for name in (*NAMES, "standalone")]
    assert list_fingerprints(*jobs) == list_fingerprints(check())
    new = check("--since=HEAD", "--baseline=baseline.json")
    assert list_findings(new) >= list_findings(jobs[0]) != set()
    assert not check("--cluster=prod", "--baseline=baseline.json")["findings"]


def test_cluster_name_is_validated_and_sets_the_sarif_category(repository, qoslint):
    repository.write({"pod.yaml": SOURCES["base/pod.yaml"]})
    sarif = json.loads(qoslint("check", "--cluster=default", "-o", "sarif").stdout)
    assert sarif["runs"][0]["automationDetails"]["id"] == "qoslint-default/"
    assert "unknown cluster 'prod'" in qoslint("check", "--cluster=prod").stderr
    assert qoslint("check", "--cluster=default", "--write-baseline=b.json").returncode == 2


def test_output_is_identical_for_any_number_of_jobs(repository, qoslint, tmp_path_factory):
    repository.write(SOURCES | LAYOUTS["argo"])
    outputs = set()
    for jobs in (1, 8):
        cache = tmp_path_factory.mktemp("cache")
        executor = mock.Mock(wraps=parallel.ThreadPoolExecutor)
        with mock.patch.object(parallel, "ThreadPoolExecutor", executor):
            for _ in ("cold", "warm"):
                result = qoslint("check", "-o", "json", "--jobs", jobs, "--cache-dir", cache)
                assert result.returncode == 1
                outputs.add((result.stdout, result.stderr))
        assert executor.called is (jobs > 1)
    assert len(outputs) == 1


def edit_randomly(files, rng):
    """Change an amount, a destination or a LimitRange's namespace, and move the lines of a file."""
    amount = (r"\d+(Mi|m)\b", rng.choice(["32Mi", "128Mi", "900Mi", "64m"]))
    destination = (r"(?<=destination: {name: )\w+", rng.choice(NAMES))
    namespace = (r"(?<=limits, namespace: )\w+", rng.choice(["shop", "other"]))
    pattern, value = rng.choice([amount, amount, amount, destination, namespace])
    name = rng.choice([name for name, text in files.items() if re.search(pattern, text)])
    files = files | {name: re.sub(pattern, value, files[name])}
    shifted = rng.choice(sorted(files))
    return files | {shifted: f"# This moves every line.\n{files[shifted]}"}


@pytest.mark.parametrize(("seed", "rules"), [(1, []), (2, [COMPARE_CLUSTERS])])
def test_since_agrees_with_full_runs_after_random_edits(
    repository, check, qoslint_process, seed, rules
):
    def run_uncached(*arguments):
        # A new process has no results in memory either.
        options = ("-o", "json", *rules, "--no-cache", "--jobs=1")
        return json.loads(qoslint_process("check", *options, *arguments).stdout)

    def list_problems(report):
        return {(item["rule"], name) for item in report["findings"] for name in item["clusters"]}

    rng, files, introduced = random.Random(seed), SOURCES | LAYOUTS["argo"], set()
    repository.write(files).commit()
    base = check(*rules)
    for _ in range(4):
        files = edit_randomly(edit_randomly(files, rng), rng)
        repository.write(files)
        since, full = check("--since=HEAD", *rules), run_uncached()
        assert since == run_uncached("--since=HEAD")
        for item in since["findings"]:
            # A full run has no edit to point at, and no former QoS class to compare with.
            timeless = {"edit": None, "message": item["message"].partition(" As a result, ")[0]}
            assert item | timeless in full["findings"] or item["rule"] < "QOS100"
        new = list_problems(full) - list_problems(base)
        assert new <= list_problems(since)
        introduced |= new
    assert introduced


def test_since_renders_only_the_changed_target(repository, check):
    repository.write(SOURCES | LAYOUTS["argo"]).commit()
    check()
    file = "overlays/dev/kustomization.yaml"
    repository.write({file: SOURCES[file].replace("64Mi", "32Mi")})
    with mock.patch.object(
        WorkList, "_render_by_kind", autospec=True, side_effect=WorkList._render_by_kind
    ) as render:
        check("--since=HEAD")
    assert {item.directory for call in render.call_args_list for item in call.args[1]} == {
        "overlays/dev"
    }


def test_standalone_job_reports_an_unused_suppression_of_any_cluster(repository, qoslint):
    files = {
        "apps/db.yaml": application("db", "prod"),
        "db/pod.yaml": POD.replace("NAME", "db").replace("Mi}", "Mi} # qoslint: ignore[QOS701] x"),
        "web/pod.yaml": POD.replace("NAME", "web"),
    }
    repository.write(files)
    assert "QOS903" in qoslint("check", "--cluster=standalone").stdout
