"""Misplaced fields and their fixes, and resources in files that nothing renders."""

import pytest

from qoslint.core.results.gaps import GapCause
from qoslint.engine.fixes import apply_fixes
from qoslint.source.document import load_yaml

POD = """\
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {memory: high}}
spec:
  nodeSelector: {cpu: arm}
  containers:
    - name: app
      image: app
"""
RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web}
spec:
  chart: {spec: {chart: web, sourceRef: {kind: HelmRepository, name: charts}}}
  values:
"""
LIMITS = "      resources:\n        limits: {cpu: 1}\n"
PRIORITY = "  priorityClassName: high\n"
VALUES = "  web: {resources: {limits: {cpu: 1}}}\n"


def find(repository, text, rule="QOS710"):
    repository.write({"web.yaml": text})
    return [item for item in repository.check().findings if item.rule.startswith(rule)]


@pytest.mark.parametrize(
    ("head", "wrong", "right"),
    [
        (POD, LIMITS.replace("limits", "limit"), LIMITS),
        (POD, LIMITS.replace("resources", "resoucres"), LIMITS),
        (POD, "      resources:\n      limits: {cpu: 1}\n", LIMITS),
        (POD, "      limits: {cpu: 1}\n", LIMITS),
        (POD, "resources: {limits: {cpu: 1}}\n", LIMITS),
        (POD, "  priorityClass: high\n", PRIORITY),
        (POD, f"    {PRIORITY}", PRIORITY),
        (f"{POD}  securityContext:\n    fsGroup: 1\n", f"  {PRIORITY}", PRIORITY),
        (RELEASE, VALUES, f"  {VALUES}"),
    ],
)
def test_unambiguous_field_is_fixed(repository, head, wrong, right):
    [finding] = find(repository, head + wrong)
    texts, _ = apply_fixes([finding], {"web.yaml": head + wrong})
    assert load_yaml(texts["web.yaml"]) == load_yaml(head + right)
    assert find(repository, texts["web.yaml"]) == []


@pytest.mark.parametrize(
    "text",
    [
        f"{POD}      resources: {{memory: 1Gi, cpu: 1}}\n",
        f"{POD}      resources: {{app: {{limits: {{cpu: 1}}}}}}\n",
        f"{POD}{LIMITS}        limit: {{cpu: 2}}\n",
        f"{POD}{LIMITS}      resources: {{}}\n",
        f"{POD}      limits: {{cpu: 1}} # measured\n",
        f"{POD}    - {{name: proxy, image: proxy}}\n  limits: {{cpu: 1}}\n",
        f"{RELEASE}    replicas: 2\n{VALUES}",
        "apiVersion: operators.coreos.com/v1alpha1\nkind: Subscription\nmetadata: {name: web}\n"
        "spec: {config: {resources: {memory: 2Gi}}}\n",
    ],
)
def test_ambiguous_field_is_reported_once_without_fix(repository, text):
    [finding] = find(repository, text)
    assert (finding.location.span.start.line, finding.fixes) == (text.count("\n"), ())


@pytest.mark.parametrize(
    "text",
    [
        f"{POD}  resources: {{limits: {{cpu: 1}}}}\n",
        f"{POD}      <<: {{resources: {{limits: {{cpu: 2}}}}}}\n{LIMITS}",
        f"{POD}      resources: {{}}\n{LIMITS}",
        "apiVersion: example.com/v1\nkind: Web\nmetadata: {name: web}\n"
        "spec: {resources: {memory: 2Gi, limits: {cpu: 1}}}\n",
    ],
)
def test_valid_field_is_not_reported(repository, text):
    assert find(repository, text) == []


def test_unknown_resource_is_one_finding(repository):
    [finding] = find(repository, POD + LIMITS.replace("cpu", "memroy"), "QOS213")
    assert finding.help == "Did you mean 'memory'?"


def test_skipped_values_get_only_warnings(repository):
    repository.write(
        {
            "pod.yaml": POD + LIMITS,
            "compose.yaml": "services: {web: {deploy: {resources: {limits: {memory: 512m}}}}}",
        }
    )
    text = "resources:\n  requests: {cpu: 2}\n  limits: {cpu: 1, memory: 1GB}\n"
    findings = find(repository, text, ("QOS2", "QOS7"))
    assert [(item.rule, str(item.severity), item.location.file) for item in findings] == [
        ("QOS217", "warning", "web.yaml"),
        ("QOS702", "warning", "web.yaml"),
    ]


def custom(api_version, kind, spec):
    return f"apiVersion: {api_version}\nkind: {kind}\nmetadata: {{name: web}}\nspec: {spec}\n"


BLOCK = "{limits: {memory: 9Gi}}"
CONTAINERS = f"containers: [{{name: elasticsearch, image: a, resources: {BLOCK}}}]"
ELASTIC = ("elasticsearch.k8s.elastic.co/v1", "Elasticsearch")
RUNNER_SET = ("actions.github.com/v1alpha1", "EphemeralRunnerSet")
ROOK_KEYS = (
    *("mon", "mgr", "mgr-sidecar", "osd", "osd-ssd", "crashcollector", "exporter", "logcollector"),
    *("prepareosd", "cleanup", "cmd-reporter"),
)
POSTGRES = ("postgresql.cnpg.io/v1", "Cluster")


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        (
            custom(*ELASTIC, f"{{nodeSets: [{{name: a, podTemplate: {{{CONTAINERS}}}}}]}}"),
            "Move it to `spec.nodeSets[0].podTemplate.spec.containers`.",
        ),
        (
            custom("argoproj.io/v1alpha1", "Rollout", f"{{template: {{{CONTAINERS}}}}}"),
            "Move it to `spec.template.spec.containers`.",
        ),
        (custom(*POSTGRES, f"{{storage: {{resources: {BLOCK}}}}}"), "Move it to `spec.resources`."),
        (custom(*POSTGRES, BLOCK), "Move it to `spec.resources.limits`."),
        (custom(*POSTGRES, f"{{resource: {BLOCK}}}"), "Move it to `spec.resources`."),
        (
            custom(*POSTGRES, "{resources: {priorityClassName: high}}"),
            "Move it to `spec.priorityClassName`.",
        ),
    ],
)
def test_setting_of_custom_resource_names_its_place(repository, text, advice):
    [finding] = find(repository, text)
    assert (finding.help, finding.edits) == (advice, ())
    assert not any(group.kind == "setting" for group in repository.check().coverage.unchecked)


@pytest.mark.parametrize("position", [0, 1, 2])
@pytest.mark.parametrize(
    ("mistake", "place"),
    [
        ("podTemplate: {spec: {nodeSelector: {a: b}}, CONTAINERS}", "podTemplate.spec.containers"),
        ("CONTAINERS", "podTemplate.spec.containers"),
        (f"podTemplate: {{resources: {BLOCK}}}", "resources"),
    ],
)
def test_setting_is_misplaced_in_any_item_of_a_list(repository, position, mistake, place):
    containers = CONTAINERS.replace("image: a, ", "")  # The operator supplies the image.
    fields = ["podTemplate: {spec: {CONTAINERS}}"] * 3
    fields[position] = mistake
    items = ", ".join(f"{{name: n{number}, {text}}}" for number, text in enumerate(fields))
    text = custom(*ELASTIC, f"{{nodeSets: [{items}]}}".replace("CONTAINERS", containers))

    [finding] = find(repository, text)

    assert finding.help == f"Move it to `spec.nodeSets[{position}].{place}`."


def test_setting_that_may_have_a_reader_is_unchecked(repository):
    spec = f"{{resources: {BLOCK}, exporter: {{resources: {BLOCK}}}}}"
    assert find(repository, custom(*POSTGRES, spec)) == []
    coverage = repository.check().coverage
    assert [group.names for group in coverage.unchecked] == [
        ("spec.exporter.resources of Cluster default/web",)
    ]
    assert [gap.cause for gap in coverage.gaps] == [GapCause.STRAY_SETTING]


@pytest.mark.parametrize(
    "text",
    [
        # A component that is switched off, and one that another replaces.
        custom(
            "argoproj.io/v1beta1",
            "ArgoCD",
            f"{{ha: {{resources: {BLOCK}}}, notifications: {{resources: {BLOCK}}}}}",
        ),
        custom(
            "opentelemetry.io/v1beta1",
            "OpenTelemetryCollector",
            f"{{mode: sidecar, resources: {BLOCK}}}",
        ),
        # Overridden, as the operator documents.
        custom(
            "monitoring.coreos.com/v1",
            "Prometheus",
            f"{{resources: {BLOCK}, {CONTAINERS.replace('elasticsearch', 'prometheus')}}}",
        ),
        *(
            custom("ceph.rook.io/v1", "CephCluster", f"{{resources: {{{key}: {BLOCK}}}}}")
            for key in ROOK_KEYS
        ),
        custom(*RUNNER_SET, f"{{ephemeralRunnerSpec: {{spec: {{{CONTAINERS}}}}}}}"),
    ],
)
def test_setting_that_the_operator_knows_is_accounted_for(repository, text):
    assert find(repository, text) == []
    assert not any(group.kind == "setting" for group in repository.check().coverage.unchecked)


def test_block_per_component_is_not_taken_for_a_misplaced_block(repository):
    spec = f"{{vaultPodSpec: {{{CONTAINERS}}}, resources: {{vault: {BLOCK}}}}}"
    assert find(repository, custom("vault.banzaicloud.com/v1alpha1", "Vault", spec)) == []


def test_misspelled_component_is_unchecked(repository):
    text = custom("ceph.rook.io/v1", "CephCluster", f"{{resources: {{mons: {BLOCK}}}}}")
    assert find(repository, text) == []
    assert [gap.cause for gap in repository.check().coverage.gaps] == [GapCause.STRAY_SETTING]


def test_unknown_workflow_templates_are_one_group(repository):
    templates = "{templates: [{name: a, container: {image: a}}, {name: b, script: {image: b}}]}"
    repository.write(
        {"a.yaml": custom("argoproj.io/v1alpha1", "ClusterWorkflowTemplate", templates)}
    )
    [group] = repository.check().coverage.unchecked
    assert (group.cause, len(group.names)) == ("template whose resources are set per run", 2)


@pytest.mark.parametrize(
    ("text", "count"),
    [
        (f"{RELEASE}  {VALUES}    web: {{port: 80}}\n", 1),
        (f"{RELEASE}    web: {{port: 80}}\n  {VALUES}", 0),
        (f"{POD}{LIMITS}  containers: [{{name: other, image: app}}]\n", 1),
    ],
)
def test_repeated_key_that_discards_a_setting(repository, text, count):
    messages = [finding.message for finding in find(repository, text)]
    assert ["is set twice" in message for message in messages] == [True] * count


SIZED_TEXT = "values: 'resources: {limits: {cpu: 1}}'"
SIZED_OBJECT = "valuesObject: {resources: {limits: {cpu: 1}}}"


@pytest.mark.parametrize(
    ("spec", "ignored"),
    [
        (f"source: {{helm: {{{SIZED_TEXT}, valuesObject: {{port: 80}}}}}}", ["values"]),
        (f"sources: [{{helm: {{{SIZED_TEXT}, valuesObject: {{}}}}}}]", ["values"]),
        (f"source: {{helm: {{{SIZED_TEXT}}}}}, sources: [{{path: a}}]", ["source"]),
        (f"source: {{helm: {{{SIZED_TEXT}}}}}, sources: []", []),
        (f"source: {{helm: {{{SIZED_TEXT}, {SIZED_OBJECT}}}}}", []),
        (f"source: {{helm: {{{SIZED_TEXT}, {SIZED_OBJECT.replace('1', repr('1'))}}}}}", []),
        (f"source: {{helm: {{values: 'a: {{limits: {{cpu: 1}}}}', {SIZED_OBJECT}}}}}", ["values"]),
        (f"source: {{helm: {{values: 'port: 80', {SIZED_OBJECT}}}}}", []),
    ],
)
def test_setting_in_a_field_that_argo_cd_ignores(repository, spec, ignored):
    findings = find(repository, custom("argoproj.io/v1alpha1", "Application", f"{{{spec}}}"))
    assert [finding.message.split("`")[1] for finding in findings] == ignored


PROXY = "    - {name: proxy, image: proxy}\n"
SETUP = "  initContainers: [{name: setup, image: setup, resources: {limits: {cpu: 3}}}]\n"


@pytest.mark.parametrize(
    ("containers", "section", "usable"),
    [
        (LIMITS, "requests", 1),
        (LIMITS, "limits", 1),
        (f"{LIMITS}    - name: proxy\n      image: proxy\n{LIMITS}", "requests", 2),
        (f"{LIMITS}    - name: proxy\n      image: proxy\n{LIMITS}", "limits", None),
        (LIMITS + PROXY, "requests", None),
        (LIMITS + SETUP, "limits", None),
        (LIMITS.replace("1", "3"), "limits", None),
        (LIMITS.replace("1", "0"), "limits", None),
        (LIMITS.replace("cpu: 1", "memory: 1Gi"), "limits", None),
        ("", "limits", None),
    ],
)
def test_pod_level_amount_that_no_container_can_use(repository, containers, section, usable):
    text = f"{POD}{containers}  resources: {{{section}: {{cpu: 3}}}}\n"
    amounts = [item.message.split("use only ")[-1] for item in find(repository, text, "QOS210")]
    assert amounts == ([f"{usable} of its pod-level 3 cpu."] if usable else [])


@pytest.mark.parametrize(
    "text",
    [
        POD.replace("cpu: arm", "priorityClassName: high"),
        POD.replace("memory", "priorityClassName"),
        POD.replace("labels: {memory", "annotations: {priorityClassName"),
    ],
)
def test_class_among_arbitrary_keys_is_reported_unless_the_pod_has_it(repository, text):
    [finding] = find(repository, text)
    assert not finding.fixes
    assert find(repository, text + PRIORITY) == []


def test_class_in_a_node_selector_is_sent_to_the_field_of_the_operator(repository):
    spec = "{nodeSelector: {priorityClassName: high}}"
    [finding] = find(repository, custom("monitoring.coreos.com/v1", "Prometheus", spec))
    assert finding.help == "Move it to `spec.priorityClassName`."


@pytest.mark.parametrize(
    ("fields", "is_reported"),
    [("name: kb", True), ("name: kibana", False), ("name: proxy, image: proxy", False)],
)
def test_misnamed_container_of_an_operator_lacks_an_image(repository, fields, is_reported):
    spec = "{podTemplate: {spec: {containers: [{%s, resources: {limits: {cpu: 1}}}]}}}"
    text = custom("kibana.k8s.elastic.co/v1", "Kibana", spec % fields)
    messages = [item.message for item in find(repository, text, "QOS904")]
    assert any("containers[0].image is required" in item for item in messages) == is_reported


STATEFUL_SET = """\
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers: [{name: db, image: db}]
"""
CLAIM = "{metadata: {name: data}, spec: {resources: {requests: {storage: 1Gi}}, %s}}"
SIZE = "resources: {limits: {memory: 1Gi}}"
CLASS = "priorityClassName: high"


def format_volume(source):
    return f"{STATEFUL_SET}      volumes: [{{name: data, {source}}}]\n"


@pytest.mark.parametrize(
    ("text", "field"),
    [
        (f"{STATEFUL_SET}  volumeClaimTemplates: [{CLAIM % CLASS}]\n", "spec.priorityClassName"),
        (
            STATEFUL_SET.replace("selector: {", f"selector: {{{CLASS}, "),
            "selector.priorityClassName",
        ),
        (format_volume(f"csi: {{driver: a, {CLASS}}}"), "csi.priorityClassName"),
        (format_volume(f"ephemeral: {{{SIZE}}}"), "ephemeral.resources"),
        (f"{POD}      env: [{{name: A, valueFrom: {{{SIZE}}}}}]\n", "valueFrom.resources"),
    ],
    ids=["claim", "selector", "csi", "ephemeral", "valueFrom"],
)
def test_setting_inside_a_field_with_keys_of_its_own_is_reported(repository, text, field):
    [finding] = find(repository, text)
    assert finding.field.endswith(field)


@pytest.mark.parametrize(
    "source",
    [
        f"csi: {{driver: a, volumeAttributes: {{{CLASS}}}}}",
        f"flexVolume: {{driver: a, options: {{{CLASS}}}}}",
        f"ephemeral: {{volumeClaimTemplate: {CLAIM % 'volumeMode: Block'}}}",
        f"ephemeral: {{volumeClaimTemplate: {{metadata: {{labels: {{{CLASS}}}}}}}}}",
    ],
)
def test_keys_that_belong_to_a_volume_are_not_reported(repository, source):
    assert find(repository, format_volume(source)) == []


def test_pod_under_a_key_such_as_csi_has_no_misplaced_field(repository):
    kind = "{groups: [example.com], kinds: [Storage], pods: [{spec: spec.csi.template.spec}]}"
    spec = f"{{{CLASS}, containers: [{{name: a, image: a, {SIZE}}}]}}"
    head = "apiVersion: example.com/v1\nkind: Storage\nmetadata: {name: a}\n"
    repository.write({".qoslint.yaml": f"kinds: [{kind}]\n"})
    assert not find(repository, f"{head}spec: {{csi: {{template: {{spec: {spec}}}}}}}\n")
