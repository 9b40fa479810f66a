"""Kinds and versions that the API server lacks, and documents that only look like them."""

import pytest

TEMPLATE = """\
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: app, image: app, resources: {requests: {memory: 64Mi}}}]
"""
NAMED = "metadata: {name: web}\nspec: {}\n"
PATCH = TEMPLATE.replace("image: app, ", "")
APPLICATION = """\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: root}
spec:
  destination: {name: in-cluster, namespace: shop}
  source: {repoURL: "https://example.com/repo.git", path: apps}
"""


def write(api_version, kind, body):
    return (f"apiVersion: {api_version}\n" if api_version else "") + f"kind: {kind}\n{body}"


def find_errors(repository, files):
    findings = repository.write(files).check().findings
    return [item for item in findings if item.severity.name == "ERROR"]


@pytest.mark.parametrize(
    ("api_version", "kind", "body", "line", "advice"),
    [
        ("v1", "Deployment", TEMPLATE, 1, "Set `apiVersion: apps/v1`."),
        ("app/v1", "Deployment", TEMPLATE, 1, "Set `apiVersion: apps/v1`."),
        ("apps/v2", "Deployment", TEMPLATE, 1, "Set `apiVersion: apps/v1`."),
        ("", "Deployment", TEMPLATE, 1, "Set `apiVersion: apps/v1`."),
        ("apps/v1", "Statefulset", TEMPLATE, 2, "Set `kind: StatefulSet`."),
        ("apps/v1", "Deploymnet", TEMPLATE, 2, "Set `kind: Deployment`."),
        ("apps/v1", "job", TEMPLATE, 1, "Set `apiVersion: batch/v1` and `kind: Job`."),
        ("extensions/v1beta1", "Deployment", TEMPLATE, 1, "Set `apiVersion: apps/v1`, and migr"),
        ("apps/v1", "Rollout", TEMPLATE, 1, "Use a kind and version"),
        ("v1", "Limitrange", NAMED, 2, "Set `kind: LimitRange`."),
        ("v1", "PriorityClass", NAMED, 1, "Set `apiVersion: scheduling.k8s.io/v1`."),
        ("scheduling.k8s.io/v1beta1", "PriorityClass", NAMED, 1, "Set `apiVersion: sched"),
        ("autoscaling/v2beta2", "HorizontalPodAutoscaler", NAMED, 1, "Set `apiVersion: autos"),
    ],
)
def test_unserved_type_is_rejected(repository, api_version, kind, body, line, advice):
    [finding] = find_errors(repository, {"web.yaml": write(api_version, kind, body)})
    assert finding.location.span.start.line == line
    assert finding.help.startswith(advice)


@pytest.mark.parametrize(("file", "image"), [("web.yaml", "<url>"), ("web.yaml.j2", "{{ url }}")])
def test_literal_type_is_rejected_despite_placeholders(repository, file, image):
    body = TEMPLATE.replace("image: app", f'image: "{image}"')
    [finding] = find_errors(repository, {file: write("extensions/v1beta1", "DaemonSet", body)})
    assert finding.help.startswith("Set `apiVersion: apps/v1`")


def test_kind_that_affects_no_pod_is_rejected_only_if_deployed(repository):
    ingress = write("extensions/v1beta1", "Ingress", NAMED)
    assert find_errors(repository, {"apps/web.yaml": ingress}) == []
    [finding] = find_errors(repository, {"root.yaml": APPLICATION})
    assert "`apiVersion: networking.k8s.io/v1`" in finding.help


@pytest.mark.parametrize(
    ("config", "clusters"),
    [
        ("{}", ()),  # The default version is older, but says nothing about the cluster.
        ("kubernetes: '1.37'", ()),
        ("kubernetes: '1.36'", ("in-cluster",)),
        ("clusters: [{name: in-cluster, kubernetes: '1.36'}]", ("in-cluster",)),
        (
            "clusters: [{name: old, paths: [.], kubernetes: '1.36'}, "
            "{name: new, paths: [.], kubernetes: '1.37'}, {name: unknown, paths: [.]}]",
            ("old",),
        ),
    ],
)
def test_newer_type_is_rejected_only_by_a_stated_version(repository, config, clusters):
    files = {
        ".qoslint.yaml": config,
        "root.yaml": APPLICATION,
        "apps/rule.yaml": write("resource.k8s.io/v1", "DeviceTaintRule", NAMED),
    }
    findings = find_errors(repository, files)
    assert len(findings) == len(clusters)
    for finding in findings:
        assert "before Kubernetes 1.37" in finding.message
        assert finding.clusters in ((), clusters)


def test_other_documents_are_not_rejected(repository):
    documents = [
        write("v1", "Config", "clusters: []\nmetadata: {name: web}\n"),
        write("v1", "List", "metadata: {name: web}\nitems: []\n"),
        write("v1", "Template", "metadata: {name: web}\nobjects: []\n"),
        write("v1", "DeploymentConfig", TEMPLATE),
        write("v1", "RoleBinding", NAMED),
        write("v1", "Route", NAMED),
        write("v3", "service", NAMED),
        write("openslo/v1", "Service", NAMED),
        write("apps.kruise.io/v1beta1", "StatefulSet", TEMPLATE),
        write("gateway.networking.k8s.io/v1", "Gateway", NAMED),
        write("snapshot.storage.k8s.io/v1", "VolumeSnapshot", NAMED),
        write("autoscaling.k8s.io/v1", "VerticalPodAutoscaler", NAMED),
        write("kubescheduler.config.k8s.io/v1", "KubeSchedulerConfiguration", NAMED),
        write("audit.k8s.io/v1", "Policy", NAMED),
        write("resource.k8s.io/v1beta1", "DeviceClass", NAMED),
        write("admissionregistration.k8s.io/v1alpha1", "MutatingAdmissionPolicy", NAMED),
        write("policy/v1", "Eviction", NAMED),
        write("apps/v1", "not-important", TEMPLATE),
    ]
    files = {f"apps/{index}.yaml": text for index, text in enumerate(documents)}
    assert find_errors(repository, {**files, "root.yaml": APPLICATION}) == []


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("values.yaml", "kind: Deployment\nspec: {replicas: 2}\n"),
        ("values.yaml", write("v1", "Deployment", NAMED)),
        ("patch.yaml", write("v1", "Deployment", PATCH)),
        ("patch.yaml", write("", "Deployment", PATCH)),
        ("patch.yaml", write("", "Deployment", TEMPLATE.replace("{labels: {app: web}}", "{}"))),
        ("patch.yaml", write("extensions/v1beta1", "Deployment", NAMED)),
        ("web.yaml", write("${API}", "Deployment", TEMPLATE)),
        ("web.yaml.j2", write("{{ api }}", "Deployment", TEMPLATE)),
        ("web.yaml.j2", write("", "Deployment", TEMPLATE.replace("app,", "{{ name }},"))),
    ],
)
def test_values_patches_and_templates_are_not_rejected(repository, file, text):
    assert find_errors(repository, {file: text}) == []


def test_unknown_kind_with_settings_is_rejected_in_a_builtin_group(repository):
    sized = NAMED.replace("{}", "{nodes: [{resources: {limits: {memory: 2Gi}}}]}")
    files = {
        "sized.yaml": write("apps/v1", "Elasticsearch", sized),
        "other.yaml": write("apps/v1", "Dashboard", NAMED),
    }
    [finding] = find_errors(repository, files)
    assert (finding.rule, finding.location.file) == ("QOS214", "sized.yaml")


@pytest.mark.slow
def test_version_that_a_chart_chooses_by_capabilities_is_not_rejected(repository):
    choice = '{{ .Capabilities.APIVersions.Has "policy/v1beta1" | ternary "v1beta1" "v1" }}'
    files = {
        "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "web/templates/budget.yaml": write(f"policy/{choice}", "PodDisruptionBudget", NAMED),
        "web/templates/quota.yaml": write("v1", "Resourcequota", NAMED),
    }
    [finding] = find_errors(repository, files)
    assert finding.location.file == "web/templates/quota.yaml"
