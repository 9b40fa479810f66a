"""With a warm cache, the work of the hook follows the change, and not the size of the project."""

import itertools
import json
import subprocess
import sys

import pytest

from tests.conftest import Repository
from tests.project import builders
from tests.scenarios.operators.builders import make, make_prometheus_operator

pytestmark = pytest.mark.slow

REJECTED = "2Gi"
COUNTER = """
import json, sys
from qoslint.cli.main import run_command
from qoslint.discovery.inference import other_tools
from qoslint.discovery.plan.work_list import WorkList
from qoslint.git.blobs import BlobReader
from qoslint.renderers.helm import renderers
from qoslint.source import document

counts = {"renders": [], "processes": 0, "blobs": set(), "rounds": 0, "helm": 0}

def count_process(event, arguments):
    if event == "subprocess.Popen" and not str(arguments[1][0]).endswith("git"):
        counts["processes"] += 1

def spy(owner, name, record):
    function = getattr(owner, name)
    setattr(owner, name, lambda *args, **kwargs: (record(*args), function(*args, **kwargs))[1])

sys.addaudithook(count_process)
renders = counts["renders"]
spy(WorkList, "_render_by_kind", lambda _, items, __: renders.extend(item.name for item in items))
spy(WorkList, "run_rounds", lambda _: counts.update(rounds=counts["rounds"] + 1))
spy(BlobReader, "read_blob", lambda _, blob: counts["blobs"].add(blob.path))
spy(renderers, "_parse_response", lambda _: counts.update(helm=counts["helm"] + 1))
counts["status"] = run_command(sys.argv[1:])
counts["parsed"] = document._index_chunks.cache_info().misses
counts["searches"] = other_tools._match_paths.cache_info()[:2]
counts["blobs"] = len(counts["blobs"])
print(json.dumps(counts), file=sys.stderr)
"""


def list_names(count):
    return [f"app{number:03}" for number in range(count)]


def generate_plain(count, memory):
    files = {"platform/limits.yaml": builders.limit_range("1Gi")}
    for name in list_names(count):
        own = memory if name == "app002" else "256Mi"
        files[f"apps/{name}/deployment.yaml"] = builders.json_deployment(name, own)
        files[f"apps/{name}/autoscaler.yaml"] = builders.autoscaler(name)
        files[f"apps/{name}/budget.yaml"] = builders.disruption_budget(name)
    return files


def generate_applications(count, memory):
    files = generate_plain(count, memory)
    files["root.yaml"] = builders.application("root", "argocd")
    files["argocd/platform.yaml"] = builders.application("platform", "platform")
    for name in list_names(count):
        files[f"argocd/{name}.yaml"] = builders.application(name, f"apps/{name}")
    return files


def generate_inline_values(count, memory):
    files = generate_applications(0, memory) | builders.chart("charts/web")
    for name in list_names(count):
        helm = {"valuesObject": builders.size(memory if name == "app002" else "256Mi")}
        files[f"argocd/{name}.yaml"] = builders.application(name, "charts/web", helm=helm)
    return files


def generate_releases(count, memory):
    files = generate_plain(0, memory) | builders.chart("charts/web")
    files["clusters/prod/source.yaml"] = builders.GIT_REPOSITORY
    files["clusters/prod/platform.yaml"] = builders.flux_kustomization("platform", "platform")
    for name in list_names(count):
        own = memory if name == "app002" else "256Mi"
        files[f"clusters/prod/{name}.yaml"] = builders.flux_kustomization(name, f"apps/{name}")
        files[f"apps/{name}/kustomization.yaml"] = "resources: [release.yaml]\n"
        files[f"apps/{name}/release.yaml"] = builders.helm_release(name, own)
    return files


def generate_app_of_apps(count, memory):
    files = generate_applications(0, memory) | builders.chart("charts/web") | builders.APP_OF_APPS
    files["argocd/apps.yaml"] = builders.application("apps", "charts/apps")
    memory_by_name = dict.fromkeys(list_names(count), "256Mi") | {"app002": memory}
    return files | {"charts/apps/values.yaml": builders.list_applications(memory_by_name)}


def run_counted(repository, *arguments):
    command = [sys.executable, "-c", COUNTER, "check", "--jobs=1", "--format=json", *arguments]
    result = subprocess.run(
        command, cwd=repository.root, capture_output=True, text=True, check=True
    )
    return json.loads(result.stderr.splitlines()[-1]), json.loads(result.stdout)


def check_edit(repository, before, after):
    """Fill the cache, stage an edit, and return the counts and the report of the hook."""
    repository.write(before).commit()
    subprocess.run(
        ["git", "remote", "add", "origin", builders.URL], cwd=repository.root, check=True
    )
    command = [sys.executable, "-m", "qoslint", "check"]
    full = subprocess.run(command, cwd=repository.root, capture_output=True, check=False)
    assert full.returncode in (0, 1), full.stderr
    repository.write(after)
    subprocess.run(["git", "add", "-A"], cwd=repository.root, check=True)
    return run_counted(repository, "--staged")


@pytest.mark.parametrize(
    "generate",
    [
        generate_plain,
        generate_applications,
        generate_inline_values,
        generate_releases,
        generate_app_of_apps,
    ],
)
def test_edit_costs_the_same_among_5_and_40_applications(tmp_path, monkeypatch, generate):
    results = []
    for count in (5, 40):
        monkeypatch.setenv("QOSLINT_CACHE_DIR", str(tmp_path / f"cache-{count}"))
        before, after = generate(count, "512Mi"), generate(count, REJECTED)
        counts, report = check_edit(Repository(tmp_path / str(count)), before, after)
        assert [pod["name"] for pod in report["pods"]] == ["app002"]
        assert counts["status"] == 1
        assert counts["rounds"] <= 2, "loading must not repeat discovery"
        assert counts["searches"] == [1, 1], "the head must reuse the base's search for tools"
        results.append(counts)
    assert results[0] == results[1]


@pytest.mark.parametrize(
    ("access", "expected"),
    [
        ("", {"prod"}),
        ('.Files.Get "robots.txt"', {"prod"}),
        ('.Files.Get (printf "tags/%s" "a")', {"prod"}),
        ("tpl (toYaml .Values.labels) .", {"prod"}),
        ("index .Values .Release.Name", {"prod"}),
        ('pluck (print "Fi" "les") .', {"dev", "prod"}),
        ('$d := set (dict) "Values" $ }}{{ index $d.Values (print "Fi" "les")', {"dev", "prod"}),
        ('block "a" .Values }}{{ index . (print "Fi" "les") }}{{ end', {"dev", "prod"}),
        ('.Files.Get "values-prod.yaml"', {"dev", "prod"}),
        ('.Files.Get (printf "%s.yaml" "a")', {"dev", "prod"}),
        ('(index . "Files").Get "a"', {"dev", "prod"}),
    ],
)
def test_edit_to_values_renders_the_environments_that_can_read_them(repository, access, expected):
    files = builders.chart("web") | {
        "web/values-dev.yaml": json.dumps(builders.size("256Mi")),
        "web/values-prod.yaml": json.dumps(builders.size("512Mi")),
        "web/templates/NOTES.txt": f"{{{{ {access or 1} }}}}",
    }
    edit = {"web/values-prod.yaml": json.dumps(builders.size("1Gi"))}
    counts, _ = check_edit(repository, files, edit)
    variants = {name.removeprefix("web").strip(" ()") for name in counts["renders"]}
    assert variants == {f"values-{name}.yaml" for name in expected}


def test_edit_renders_one_of_50_configured_releases(repository):
    files, entries = builders.chart("web"), []
    for name in list_names(50):
        # The files are in the chart, and their names do not show that they hold values.
        files[f"web/services/{name}.yaml"] = json.dumps(builders.size("256Mi"))
        release = {"release": name, "values": [f"services/{name}.yaml"]}
        entries.append({"path": "web", "environments": {"prod": release}})
    files[".qoslint.yaml"] = json.dumps({"charts": entries})
    edit = {"web/services/app002.yaml": json.dumps(builders.size("1Gi"))}
    counts, report = check_edit(repository, files, edit)
    assert counts["renders"] == ["web (prod, release app002)"]
    assert [pod["name"] for pod in report["pods"]] == ["app002"]


def test_yaml_comments_do_not_hide_a_template_in_the_values(repository):
    files = builders.chart("web") | {
        "web/values-dev.yaml": """# {{/*\nnote: '{{ index $ (print "Fi" "les") }}'\n# */}}""",
        "web/values-prod.yaml": json.dumps(builders.size("512Mi")),
        "web/templates/NOTES.txt": "{{ with .Values.note }}{{ tpl . $ }}{{ end }}",
    }
    edit = {"web/values-prod.yaml": json.dumps(builders.size("1Gi"))}
    counts, _ = check_edit(repository, files, edit)
    assert "web (values-dev.yaml)" in counts["renders"]


def test_edit_to_a_file_that_a_nested_dependency_reads_is_checked(repository):
    dependency = "dependencies: [{name: sub, version: 1.0.0, repository: 'file://./sub'}]\n"
    files = {
        "web/Chart.yaml": f"apiVersion: v2\nname: web\nversion: 1.0.0\n{dependency}",
        "web/sub/Chart.yaml": "apiVersion: v2\nname: sub\nversion: 1.0.0\n",
        "web/sub/templates/all.yaml": '{{ .Files.Get "text.yaml" | replace "KIND" "kind" }}',
        "web/sub/text.yaml": builders.json_deployment("web").replace("kind", "KIND"),
    }
    edit = {"web/sub/text.yaml": files["web/sub/text.yaml"].replace("256Mi", "512Mi")}
    _, report = check_edit(repository, files, edit)
    assert {pod["name"] for pod in report["pods"]} == {"web"}


def test_edit_in_one_environment_selects_no_other(repository):
    files = {}
    for name in ("dev", "staging", "prod"):
        files[f"root-{name}.yaml"] = builders.application(f"root-{name}", f"web/{name}")
        files[f"web/{name}/web.yaml"] = builders.json_deployment("web")
        files[f"web/{name}/limits.yaml"] = builders.limit_range("1Gi")
    _, report = check_edit(repository, files, {"web/dev/limits.yaml": builders.limit_range("2Gi")})
    assert [pod["cluster"] for pod in report["pods"]] == ["dev"]


@pytest.mark.parametrize("is_added", [True, False])
def test_neighbors_under_a_quota_are_loaded_at_both_revisions(repository, is_added):
    quota = {"hard": {"requests.memory": "100Gi"}}
    files = {
        "quota.yaml": builders.dump_object("v1", "ResourceQuota", "q", "shop", spec=quota),
        "old.yaml": builders.json_deployment("old", "100m"),
        "web.yaml": builders.json_deployment("web"),
    }
    without = files | {"web.yaml": ""}
    repository.write(without if is_added else files).commit()
    repository.write(files if is_added else without)
    subprocess.run(["git", "add", "-A"], cwd=repository.root, check=True)
    counts, report = run_counted(repository, "--staged", "--require-complete")
    assert (counts["status"], report["findings"]) == (0, [])


@pytest.mark.parametrize("extra", [{}, {"kustomization.yaml": "resources: [web.yaml, env.yaml]"}])
def test_edit_to_a_config_map_selects_only_the_workload_that_reads_it(repository, extra):
    def format_heap(size):
        return builders.dump_object(
            "v1", "ConfigMap", "env", "shop", data={"JAVA_OPTS": f"-Xmx{size}"}
        )

    web = json.loads(builders.json_deployment("web"))
    web["spec"]["template"]["spec"]["containers"][0]["envFrom"] = [
        {"configMapRef": {"name": "env"}}
    ]
    files = {"web.yaml": json.dumps(web), "env.yaml": format_heap("64m"), **extra}
    files["other/other.yaml"] = builders.json_deployment("other")
    _, report = check_edit(repository, files, {"env.yaml": format_heap("1g")})
    assert [pod["name"] for pod in report["pods"]] == ["web"]
    assert [finding["rule"] for finding in report["findings"]] == ["QOS504"]


def test_policy_that_generates_no_quota_selects_no_neighbors(repository):
    spec = {"rules": [{"name": "signed", "verifyImages": [{"imageReferences": ["*"]}]}]}
    files = {name: builders.json_deployment(name[0]) for name in ("a.yaml", "b.yaml")}
    files["policy.yaml"] = builders.dump_object(
        "kyverno.io/v1", "ClusterPolicy", "p", "", spec=spec
    )
    _, report = check_edit(repository, files, {"a.yaml": builders.json_deployment("a", "1Gi")})
    assert [pod["name"] for pod in report["pods"]] == ["a"]


def generate_environments():
    files = {}
    for name in ("dev", "prod"):
        files[f"root-{name}.yaml"] = builders.application(f"root-{name}", f"web/{name}")
        files[f"web/{name}/web.yaml"] = builders.json_deployment("web")
        files[f"web/{name}/other.yaml"] = builders.json_deployment("other")
    return files


@pytest.mark.parametrize(
    ("cluster", "edit", "expected"),
    [
        ("dev", {"priorityClassName": "system-node-critical"}, ["other", "web"]),
        ("dev", {"nodeSelector": {"pool": "web"}}, ["other", "web"]),
        ("dev", {"hostname": "web"}, ["web"]),
        ("prod", {"nodeSelector": {"pool": "web"}}, ["web"]),
    ],
)
def test_only_a_new_rank_selects_the_cluster_of_a_preempting_job(
    repository, cluster, edit, expected
):
    web = json.loads(builders.json_deployment("web"))
    web["spec"]["template"]["spec"] |= edit
    template = json.loads(builders.json_deployment("job"))["spec"]["template"]
    template["spec"] |= {"priorityClassName": "system-node-critical", "restartPolicy": "Never"}
    job = builders.dump_object("batch/v1", "Job", "job", "shop", spec={"template": template})
    files = generate_environments() | {f"web/{cluster}/job.yaml": job}
    _, report = check_edit(repository, files, {"web/dev/web.yaml": json.dumps(web)})
    assert sorted(pod["name"] for pod in report["pods"] if pod["name"] != "job") == expected


def test_undeployed_webhook_selects_no_cluster(repository):
    rule = {
        "apiGroups": [""],
        "apiVersions": ["v1"],
        "operations": ["CREATE"],
        "resources": ["pods"],
    }
    webhook = builders.dump_object(
        "admissionregistration.k8s.io/v1",
        "MutatingWebhookConfiguration",
        "injector",
        "",
        webhooks=[{"name": "injector.example.com", "rules": [rule]}],
    )
    _, report = check_edit(repository, generate_environments(), {"draft/webhook.yaml": webhook})
    assert not report["pods"]


CRD = """\
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: queues.example.com
  labels: {chart: queue-1.0.0}
spec:
  group: example.com
  names: {kind: Queue}
  versions: [{name: v1alpha1, served: true}]
"""


def generate_api_testers(version):
    """Return a CRD, and two charts whose pods need too much memory if an API exists."""
    files = generate_applications(2, "256Mi")
    files["platform/crd.yaml"] = CRD.replace("v1alpha1", version)
    for name, group in (("queue", "example.com"), ("other", "example.org")):
        test = f'.Capabilities.APIVersions.Has "{group}/v1"'
        memory = f"{{{{ if {test} }}}}{REJECTED}{{{{ else }}}}256Mi{{{{ end }}}}"
        template = builders.json_deployment(name, "MEMORY").replace("MEMORY", memory)
        files |= builders.chart(f"charts/{name}")
        files[f"charts/{name}/templates/deployment.yaml"] = template
        files[f"argocd/{name}.yaml"] = builders.application(name, f"charts/{name}")
    return files


def test_a_new_api_selects_only_the_charts_that_test_for_it(repository):
    before, after = generate_api_testers("v1alpha1"), generate_api_testers("v1")
    counts, report = check_edit(repository, before, after)
    assert [pod["name"] for pod in report["pods"]] == ["queue"]
    assert counts["status"] == 1
    assert not [name for name in counts["renders"] if "other" in name]
    _, uncached = run_counted(repository, "--staged", "--no-cache")
    assert (uncached["pods"], uncached["findings"]) == (report["pods"], report["findings"])


POLICY = """\
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: limits
  labels: {chart: queue-1.0.0}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  validations: [{expression: "object.spec.containers.all(c, has(c.resources.limits))"}]
"""


@pytest.mark.parametrize(
    ("text", "old", "new", "pods"),
    [(CRD, "1.0.0", "1.0.1", 0), (POLICY, "1.0.0", "1.0.1", 0), (POLICY, "all(", "exists(", 2)],
    ids=["label of a CRD", "label of a policy", "rule of a policy"],
)
def test_a_new_version_label_selects_no_cluster(repository, text, old, new, pods):
    before = generate_applications(2, "256Mi") | {"platform/extra.yaml": text}
    _, report = check_edit(repository, before, {"platform/extra.yaml": text.replace(old, new)})
    assert len(report["pods"]) == pods


NODES = """\
nodes: [eks/m6i.xlarge]
expect: [{pods: {namespace: shop}, protected: true}]
"""


def generate_unsized_releases(count, memory):
    """Return releases of one build. All but app002 are BestEffort, and so are not protected."""
    files = builders.chart("charts/web")
    template = json.loads(builders.json_deployment("{{ .Release.Name }}"))
    pod = template["spec"]["template"]["spec"]
    pod["containers"][0]["resources"] = "RESOURCES"
    text = json.dumps(template).replace('"RESOURCES"', "{{ toJson .Values.resources }}")
    files["charts/web/templates/deployment.yaml"] = text
    files["charts/web/templates/autoscaler.yaml"] = builders.autoscaler("{{ .Release.Name }}")
    files["charts/web/values.yaml"] = "resources: {}\n"
    files["clusters/prod/source.yaml"] = builders.GIT_REPOSITORY
    files["clusters/prod/apps.yaml"] = builders.flux_kustomization("apps", "apps")
    names = list_names(count)
    files["apps/kustomization.yaml"] = json.dumps({"resources": [f"{name}.yaml" for name in names]})
    for name in names:
        files[f"apps/{name}.yaml"] = builders.helm_release(name, memory if name == "app002" else "")
    return files


def test_nodes_and_expectations_add_no_runs_of_helm(tmp_path, monkeypatch):
    runs = []
    for count, config in itertools.product((3, 30), ({}, {".qoslint.yaml": NODES})):
        directory = tmp_path / str(len(runs))
        monkeypatch.setenv("QOSLINT_CACHE_DIR", str(directory / "cache"))
        before = generate_unsized_releases(count, "512Mi") | config
        after = generate_unsized_releases(count, "1Gi")
        counts, report = check_edit(Repository(directory / "project"), before, after)
        assert len(report["pods"]) == (count if config else 1)
        assert counts["status"] == 0
        runs.append(counts["helm"])
    assert len(set(runs)) == 1
    assert runs[0] > 0


def count_hook(repository):
    """Return the counts of the hook with its default output, which has no eviction order."""
    command = [sys.executable, "-c", COUNTER, "check", "--jobs=1", "--staged"]
    run = subprocess.run(command, cwd=repository.root, capture_output=True, text=True, check=True)
    counts = json.loads(run.stderr.splitlines()[-1])
    return counts["renders"], counts["helm"], counts["blobs"], counts["parsed"]


@pytest.mark.parametrize("description", ["nodes", "complete", "snapshot"])
def test_new_tag_costs_the_same_in_a_described_cluster(tmp_path, monkeypatch, description):
    def generate(count, tag):
        files = generate_releases(count, "256Mi")
        files["apps/app002/kustomization.yaml"] = "resources: [web.yaml]\n"
        return files | {"apps/app002/web.yaml": builders.tagged_deployment("web", f"app:{tag}")}

    results, described = [], builders.DESCRIPTIONS[description]
    for count, config in ((3, {}), (3, described), (30, described)):
        directory = tmp_path / str(len(results))
        monkeypatch.setenv("QOSLINT_CACHE_DIR", str(directory / "cache"))
        repository = Repository(directory / "project")
        check_edit(repository, generate(count, 1) | config, generate(count, 2))
        results.append(count_hook(repository))
    plain, small, large = results
    assert small == large
    assert small[:2] == plain[:2]


def test_new_finding_of_an_unchanged_release_is_traced(repository):
    before = generate_releases(3, "512Mi")
    _, report = check_edit(
        repository, before, {"platform/limits.yaml": builders.limit_range("300Mi")}
    )
    errors = [item for item in report["findings"] if item["severity"] == "error"]
    assert [item["at"]["file"] for item in errors] == ["apps/app002/release.yaml"]
    full = run_counted(repository)[1]["findings"]
    assert [item["at"] for item in full if item["severity"] == "error"] == [errors[0]["at"]]


def test_helm_is_asked_for_its_version_once(repository):
    before, after = generate_releases(3, "512Mi"), generate_releases(3, "1Gi")
    repository.write(before).commit()
    subprocess.run(
        ["git", "remote", "add", "origin", builders.URL], cwd=repository.root, check=True
    )
    repository.write(after)
    command = [sys.executable, "-m", "qoslint", "check", "--since=HEAD", "--no-cache", "--debug"]
    run = subprocess.run(command, cwd=repository.root, capture_output=True, text=True, check=True)
    log = " ".join(run.stderr.split())  # Long lines are wrapped.
    assert log.count("(embedded Helm) version") == 1


@pytest.mark.parametrize(
    ("flag", "status"),
    [("--prometheus-config-reloader=image:2", 0), ("--config-reloader-memory-limit=2Gi", 1)],
)
def test_edit_of_an_operator_loads_only_the_resources_that_it_configures(repository, flag, status):
    def build_operator(*flags):
        text = make_prometheus_operator(*flags).replace("namespace: shop", "namespace: operators")
        return {"operator/deployment.yaml": text}

    files = generate_releases(3, "256Mi") | build_operator()
    files["metrics/prometheus.yaml"] = make("Prometheus", "{resources: EQUAL}", name="metrics")
    for name in ("operator", "metrics"):
        files[f"clusters/prod/{name}.yaml"] = builders.flux_kustomization(name, name)
    counts, report = check_edit(repository, files, build_operator(flag))
    assert {pod["name"] for pod in report["pods"]} == {"operator", "metrics"}
    assert counts["status"] == status
