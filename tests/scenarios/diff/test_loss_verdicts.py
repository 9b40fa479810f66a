"""Which changes fail because a container does not get a setting that Git has."""

import json
import re
import textwrap

import pytest

from tests.project import builders
from tests.scenarios.diff.builders import follow_way_out

pytestmark = pytest.mark.slow

SIZED = "resources:\n  requests: {memory: 1Gi}\n  limits:\n    memory: 2Gi\n"
SMALL = "resources:\n  requests: {memory: 64Mi}\n  limits:\n    memory: 256Mi\n"
POD = """\
apiVersion: v1
kind: Pod
metadata:
  name: web
spec:
  containers:
    - name: web
      image: web:1
      resources:
        requests: {memory: 64Mi}
        limits:
          memory: 256Mi
"""
MISSPELLED = POD.replace("limits:", "limit:")
TEMPLATE = """\
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers:
    - name: web
      image: web:1
      resources: {{ toJson .Values.resources }}
"""
WITH_SIDECAR = f"""{TEMPLATE}\
    {{{{- if eq .Values.metrics "sidecar" }}}}
    - name: exporter
      image: exporter:1
      resources: {{{{ toJson .Values.exporter.resources }}}}
    {{{{- end }}}}
"""
CLUSTER = """\
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {name: db}
spec:
  instances: 1
"""
PROXY = "    - {name: proxy, image: proxy:1, resources: {limits: {memory: 64Mi}}}\n"


def indent(key, text):
    return f"{key}:\n" + "".join(f"  {line}\n" for line in text.splitlines())


def deploy(*files, **helm):
    return {"app.yaml": builders.application("web", "web", helm={"valueFiles": files, **helm})}


def overlay(*patches, **files):
    entries = "".join(f"- {patch}\n" for patch in patches)
    kustomization = {"prod/kustomization.yaml": f"resources: [../base]\npatches:\n{entries}"}
    return kustomization | {f"prod/{name}.yaml": text for name, text in files.items()}


def json_patch(path, value, op="replace"):
    operations = json.dumps([{"op": op, "path": f"/spec/containers/{path}", "value": value}])
    return json.dumps({"target": {"kind": "Pod"}, "patch": operations})


def flux_release(values, **fields):
    release = builders.helm_release("web", None, values=values, **fields)
    return {"source.yaml": builders.GIT_REPOSITORY, "r.yaml": release.replace("charts/web", "web")}


CHART = {
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "web/values.yaml": SMALL,
    "web/templates/web.yaml": TEMPLATE,
}
HELM = CHART | deploy("prod.yaml") | {"web/prod.yaml": SIZED}
DEAD = HELM | {"web/prod.yaml": indent("app", SIZED) + "tag: 1\n"}
SIDECAR = HELM | {
    "web/templates/web.yaml": WITH_SIDECAR,
    "web/values.yaml": f"{SMALL}metrics: none\nexporter: {{resources: {{}}}}\n",
}
SIBLINGS = SIDECAR | {
    "web/templates/web.yaml": WITH_SIDECAR.replace(".Values.resources", ".Values.server.resources"),
    "web/values.yaml": "server: {resources: {}}\nmetrics: none\nexporter: {resources: {}}\n",
}
TIERS = CHART | {
    "web/templates/web.yaml": TEMPLATE.replace(
        ".Values.resources", "(index .Values.tiers .Values.tier).resources"
    ),
    "web/values.yaml": "tier: large\n"
    + indent("tiers", indent("large", SIZED) + indent("small", SMALL)),
}
BASE = {"base/kustomization.yaml": "resources: [web.yaml]\n", "base/web.yaml": POD}
PATCH = POD.replace("256Mi", "2Gi")
KUSTOMIZE = BASE | overlay("path: size.yaml", size=PATCH)
SMALLER = json_patch("0/resources/limits/memory", "128Mi")
INDEXED = BASE | overlay(SMALLER)
INLINE = BASE | overlay(f"patch: |\n{textwrap.indent(PATCH, '    ')}")
ANCHORS = "big: &big {limits: {memory: 2Gi}}\nsmall: &small {limits: {memory: 1Gi}}\nresources: "
SIDECAR_FIRST = {"base/web.yaml": POD.replace("  containers:\n", f"  containers:\n{PROXY}")}
UPGRADE = {
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 2.0.0}",
    "web/values.yaml": indent("server", SMALL),
    "web/templates/web.yaml": TEMPLATE.replace(".Values.", ".Values.server."),
}


@pytest.fixture
def check(history):
    """Return a function that gives the warnings and errors of a change."""

    def run(before, after, *options):
        history.git("remote", "add", "origin", builders.URL)
        history.commit(before).commit(after)
        result = history.run("check", "--since=HEAD~1", "--format=json", *options)
        report = json.loads(result.stdout)
        assert not [item for item in report["coverage"]["unchecked"] if item["kind"] == "target"]
        findings = report["findings"]
        return [item for item in findings if item["severity"] != "note"]

    return run


def summarize(findings):
    return sorted(f"{item['severity']} {item['rule']}" for item in findings)


def list_errors(findings):
    return [item["rule"] for item in findings if item["severity"] == "error"]


EQUAL = "resources:\n  requests:\n    memory: 2Gi\n  limits:\n    memory: 2Gi\n"
UNSIZED = HELM | {"web/values.yaml": "resources: {}\n"}
JOB_TEMPLATE = TEMPLATE.replace("web}", "job}").replace(".Values.", ".Values.job.")
SHARED = HELM | {
    "web/templates/job.yaml": JOB_TEMPLATE,
    "web/values.yaml": SMALL + indent("job", SMALL),
}
ALIASED = SIZED.replace("resources:", "resources: &size") + "job: {resources: *size}\n"
SWITCHED_OFF = SHARED | {
    "web/templates/job.yaml": f"{{{{- if .Values.job.enabled }}}}\n{JOB_TEMPLATE}{{{{- end }}}}",
    "web/prod.yaml": f"job:\n  enabled: false\n{SIZED}",
}
BY_SECTION = HELM | {
    "web/templates/web.yaml": TEMPLATE.replace(
        "{{ toJson .Values.resources }}",
        "{requests: {{ toJson .Values.resources.requests }}, "
        "limits: {{ toJson .Values.resources.limits }} }",
    )
}
OUTDENTED = POD[: POD.index("      resources")] + textwrap.indent(SIZED, "  ")
STATEFUL_SET = """\
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: web}]}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      resources: {requests: {storage: 1Gi}}
  #    resources: {limits: {memory: 1Gi}}
"""
OLD_CLUSTER = {".qoslint.yaml": 'kubernetes: "1.33"\n'}
OPERATION = """\
- op: replace
  path: /spec/containers/0/resources
  value:
    requests: {memory: 1Gi}
"""
LIMIT_OPERATION = "- op: add\n  path: /spec/containers/0/resources/limits/memory\n  value: 2Gi\n"
OPERATED = BASE | overlay("{path: size.yaml, target: {kind: Pod}}", size=OPERATION)
REPEATED_FILES = deploy()["app.yaml"].replace('"helm": {', '"helm": {"valueFiles": ["prod.yaml"],')
SIZING = {"kustomize": {"patches": [json.loads(SMALLER)]}}
PLACING = {"kustomize": {"patches": [json.loads(json_patch("0/image", "web:2"))]}}


def patch_release(*post_renderers):
    patch = builders.helm_release("web", None, postRenderers=post_renderers)
    entry = json.dumps({"patch": patch.replace("charts/web", "web")})
    return {"kustomization.yaml": f"resources: [source.yaml, r.yaml]\npatches: [{entry}]\n"}


ACCIDENTS = {
    "misspelled key with an anchor": (
        HELM | {"web/prod.yaml": SIZED.replace("resources:", "resources: &size")},
        {"web/prod.yaml": SIZED.replace("resources:", "resorces: &size")},
        "QOS711",
    ),
    "misspelled key that an alias still uses": (
        SHARED | {"web/prod.yaml": ALIASED},
        {"web/prod.yaml": ALIASED.replace("resources: &", "resorces: &")},
        "QOS011",
    ),
    "misspelled key above an alias": (
        SHARED | {"web/prod.yaml": ALIASED},
        {"web/prod.yaml": ALIASED.replace("job:", "jobs:")},
        "QOS011",
    ),
    "operation without its dash": (
        OPERATED | {"prod/size.yaml": LIMIT_OPERATION},
        {"prod/size.yaml": f"{LIMIT_OPERATION}  op: add\n  path: /spec/hostname\n  value: a\n"},
        "QOS710",
    ),
    "block indented under a component that is switched off": (
        SWITCHED_OFF,
        {"web/prod.yaml": f"job:\n  enabled: false\n{textwrap.indent(SIZED, '  ')}"},
        "QOS011",
    ),
    "component repeated with equal amounts": (
        SHARED
        | {
            "web/templates/web.yaml": TEMPLATE.replace(".Values.", ".Values.web."),
            "web/values.yaml": indent("web", SMALL) + indent("job", SMALL),
            "web/prod.yaml": indent("web", SIZED) + indent("job", SIZED),
        },
        {"web/prod.yaml": indent("web", SIZED) * 2},
        "QOS011",
    ),
    "block at the pod, which the version drops": (
        OLD_CLUSTER | {"a.yaml": POD.replace("256Mi", "2Gi").replace("64Mi", "1Gi")},
        {"a.yaml": OUTDENTED},
        "QOS011",
    ),
    "block at the pod, and a lower limit from the base": (
        KUSTOMIZE,
        {"prod/size.yaml": OUTDENTED.replace("1Gi", "64Mi")},
        "QOS011",
    ),
    "template that writes the block at the pod": (
        OLD_CLUSTER | HELM,
        {"web/templates/web.yaml": TEMPLATE.replace("      resources", "  resources")},
        "QOS011",
    ),
    "block in a volume claim": (
        {"a.yaml": STATEFUL_SET},
        {"a.yaml": STATEFUL_SET.replace("  #", "")},
        "QOS710",
    ),
    "repeated key with equal amounts": (
        UNSIZED | {"web/prod.yaml": EQUAL},
        {"web/prod.yaml": EQUAL.replace("limits", "requests")},
        "QOS710",
    ),
    "deleted key between equal amounts": (
        UNSIZED | {"web/prod.yaml": EQUAL},
        {"web/prod.yaml": EQUAL.replace("  limits:\n", "")},
        "QOS710",
    ),
    "repeated list of values files": (
        HELM,
        {"app.yaml": REPEATED_FILES},
        "QOS710",
    ),
    "new amount beside the value of a patch": (
        OPERATED,
        {"prod/size.yaml": f"{OPERATION}  limits: {{memory: 2Gi}}\n"},
        "QOS710",
    ),
    "old amount beside the value of a patch": (
        OPERATED | {"prod/size.yaml": f"{OPERATION}    limits: {{memory: 2Gi}}\n"},
        {"prod/size.yaml": f"{OPERATION}  limits: {{memory: 2Gi}}\n"},
        "QOS710",
    ),
    "patch that replaces the post renderers": (
        CHART
        | flux_release({}, postRenderers=[SIZING])
        | {"kustomization.yaml": "resources: [source.yaml, r.yaml]\n"},
        patch_release(PLACING),
        "QOS713",
    ),
    "misspelled field": ({"a.yaml": POD}, {"a.yaml": MISSPELLED}, "QOS710"),
    "repeated list of patches": (
        KUSTOMIZE,
        {"prod/kustomization.yaml": f"{KUSTOMIZE['prod/kustomization.yaml']}patches: []\n"},
        "QOS710",
    ),
    "repeated list of inline patches": (
        INLINE,
        {"prod/kustomization.yaml": f"{INLINE['prod/kustomization.yaml']}patches: []\n"},
        "QOS710",
    ),
    "misspelled block of values": (
        HELM,
        {"web/prod.yaml": SIZED.replace("resources", "resouces")},
        "QOS711",
    ),
    "misspelled field in a new file": ({"a.txt": ""}, {"a.yaml": MISSPELLED}, "QOS710"),
    "misspelled field of a LimitRange": (
        {"a.yaml": POD, "b.yaml": builders.limit_range("1Gi")},
        {"b.yaml": builders.limit_range("1Gi").replace('"max"', '"maximum"')},
        "QOS710",
    ),
    "edit of a misplaced amount": (
        {"a.yaml": MISSPELLED},
        {"a.yaml": MISSPELLED.replace("256Mi", "1Gi")},
        "QOS710",
    ),
    "copy of an old mistake": (
        {"a.yaml": MISSPELLED},
        {"a.yaml": f"{MISSPELLED}---\n{MISSPELLED.replace('web', 'api')}"},
        "QOS710",
    ),
    "custom resource that loses its size": (
        {"a.yaml": CLUSTER + textwrap.indent(SIZED, "  ")},
        {"a.yaml": CLUSTER + textwrap.indent(SIZED.replace("resources", "resource"), "  ")},
        "QOS710",
    ),
    "repeated key in values": (HELM, {"web/prod.yaml": SIZED + "resources: {}\n"}, "QOS710"),
    "repeated key in defaults": (CHART, {"web/values.yaml": SIZED + SMALL}, "QOS710"),
    "repeated key in inline values": (HELM, deploy(values=SIZED + SMALL), "QOS710"),
    "repeated key in a patch": (
        KUSTOMIZE,
        {"prod/size.yaml": PATCH + "          memory: 4Gi\n"},
        "QOS710",
    ),
    "moved value": (HELM, {"web/prod.yaml": indent("web", SIZED)}, "QOS711"),
    "new unread value": (HELM, {"web/prod.yaml": SIZED + indent("job", SMALL)}, "QOS711"),
    "edited unread value": (
        DEAD,
        {"web/prod.yaml": DEAD["web/prod.yaml"].replace("2Gi", "3Gi")},
        "QOS711",
    ),
    "unread priority": (HELM, {"web/prod.yaml": f"{SIZED}priorityClassName: high\n"}, "QOS711"),
    "new release": (CHART, deploy("prod.yaml") | {"web/prod.yaml": indent("a", SIZED)}, "QOS711"),
    "template reads another key": (HELM, UPGRADE, "QOS711"),
    "upgrade that also renames the container": (
        HELM,
        UPGRADE
        | {
            "web/templates/web.yaml": UPGRADE["web/templates/web.yaml"].replace(
                "- name: web", "- name: server"
            )
        },
        "QOS711",
    ),
    "upgrade with a higher default": (
        HELM,
        UPGRADE | {"web/values.yaml": indent("server", SIZED.replace("Gi", "0Gi"))},
        "QOS711",
    ),
    "placeholder that no condition needs": (
        CHART | flux_release({"host": "${HOST}", **builders.size("1Gi")}),
        flux_release({"host": "${HOST}", "app": builders.size("1Gi")}),
        "QOS711",
    ),
    "upgrade that ignores a parameter": (
        CHART | deploy(parameters=[{"name": "resources.limits.memory", "value": "2Gi"}]),
        UPGRADE,
        "QOS711",
    ),
    "upgrade that ignores a shared value": (
        HELM
        | {name.replace("web/", "api/"): text.replace("web", "api") for name, text in CHART.items()}
        | {"b.yaml": builders.application("b", "api", helm={"valueFiles": ["/web/prod.yaml"]})},
        UPGRADE,
        "QOS011",
    ),
    "one mistake repaired, and the same made elsewhere": (
        {"a.yaml": MISSPELLED, "b.yaml": POD.replace("web", "api")},
        {"a.yaml": POD, "b.yaml": MISSPELLED.replace("web", "api")},
        "QOS710",
    ),
    "another container gets it, and the line gets a comment": (
        INDEXED,
        SIDECAR_FIRST | {name: f"{text[:-1]} # a\n" for name, text in overlay(SMALLER).items()},
        "QOS011",
    ),
    "line that leaves its section, although the default is equal": (
        BY_SECTION | {"web/prod.yaml": SMALL},
        {"web/prod.yaml": SMALL.replace("    memory: 256Mi", "    cpu: 1\n  memory: 256Mi")},
        "QOS711",
    ),
    "another container gets it": (INDEXED, SIDECAR_FIRST, "QOS011"),
    "patch without a setting drops it": (
        BASE | overlay(json_patch("0/image", "web:2")),
        overlay(json_patch("0", {"name": "web", "image": "web:2"})),
        "QOS713",
    ),
}


@pytest.mark.parametrize("name", ACCIDENTS)
def test_an_accident_is_one_error(check, name):
    before, after, rule = ACCIDENTS[name]
    assert list_errors(check(before, after)) == [rule]


RECORDABLE = (
    "misspelled field",
    "repeated key in a patch",
    "moved value",
    "upgrade with a higher default",
    "patch without a setting drops it",
)


@pytest.mark.parametrize("name", ACCIDENTS)
def test_the_printed_comment_accepts_an_accident(check, history, name):
    check(*ACCIDENTS[name][:2])

    follow_way_out(history, history.run("check", "--since=HEAD~1").stdout)

    assert history.status("check", "--since=HEAD~2", "--config-from=HEAD~2") == 0


@pytest.mark.parametrize(
    "name",
    [
        "repeated key with equal amounts",
        "repeated list of patches",
        "repeated list of inline patches",
        "repeated list of values files",
        "new amount beside the value of a patch",
        "patch that replaces the post renderers",
    ],
)
def test_a_full_run_names_the_cause(check, history, name):
    before, after, rule = ACCIDENTS[name]
    check(before, after)
    findings = json.loads(history.run("check", "--format=json").stdout)["findings"]
    assert f"warning {rule}" in summarize(findings)


@pytest.mark.parametrize(
    ("name", "advice"),
    [
        ("misspelled key that an alias still uses", "Restore the key `resources`"),
        ("block indented under a component that is switched off", "back out of `job`"),
        ("block at the pod, which the version drops", "Move the block back into the container"),
        ("repeated key with equal amounts", "If one of them is meant to be `limits`"),
    ],
)
def test_a_slip_is_one_finding_that_says_how_to_undo_it(check, name, advice):
    [finding] = check(*ACCIDENTS[name][:2])
    assert advice in finding["help"]


def test_the_caution_about_a_sidecar_leaves_the_advice_to_move_a_block_back(check):
    [finding] = check(HELM | {"web/prod.yaml": SIZED}, {"web/prod.yaml": indent("agent", SIZED)})
    assert "If `agent` is a separate container, first check" in finding["message"]
    assert "back out of `agent`" in finding["help"]


@pytest.mark.parametrize("severity", ["warning", "note"])
def test_a_configured_severity_of_the_cause_covers_the_loss(check, severity):
    before, after, _ = ACCIDENTS["misspelled key with an anchor"]
    before = before | {".qoslint.yaml": f"rules: {{severity: {{QOS711: {severity}}}}}"}
    assert "QOS011" not in [item["rule"] for item in check(before, after)]


def test_an_old_baseline_entry_accepts_no_further_loss(check, history):
    stray = "resorces: {limits: {cpu: 1}}\n"
    check({"a.txt": ""}, HELM | {"web/prod.yaml": SIZED + stray})
    history.run("check", "--write-baseline=baseline.json")
    history.commit({".qoslint.yaml": "baseline: baseline.json\n"})
    history.commit({"web/prod.yaml": "resorces: {limits: {memory: 2Gi}}\n"})
    assert history.status("check", "--since=HEAD~1") == 1


@pytest.mark.parametrize("block", ["resources", "resources.web"])
@pytest.mark.parametrize(
    ("name", "meant"), [("memry", "memory"), ("Memory", "memory"), ("cup", "cpu"), ("gpu", "")]
)
def test_a_misspelled_resource_that_no_template_reads_is_an_error(check, block, name, meant):
    def nest_limits(limits):
        values = {"limits": limits}
        for key in reversed(block.split(".")):
            values = {key: values}
        return json.dumps(values)

    fields = ", ".join(
        f"{key}: {{{{ .Values.{block}.limits.{key} }}}} " for key in ("cpu", "memory")
    )
    template = TEMPLATE.replace("{{ toJson .Values.resources }}", f"{{limits: {{ {fields} }} }}")
    before = HELM | {
        "web/templates/web.yaml": template,
        "web/values.yaml": nest_limits({"cpu": 1, "memory": "1Gi"}),
        "web/prod.yaml": "{}",
    }
    findings = check(before, {"web/prod.yaml": nest_limits({name: 2})})

    errors = [item["message"] for item in findings if item["severity"] == "error"]
    suggestions = [message.partition("did you mean ")[2] for message in errors]
    assert suggestions == ([f"`{block}.limits.{meant}`?"] if meant else [])


def test_a_block_at_the_pod_that_still_applies_is_a_warning(check):
    before, after, _ = ACCIDENTS["block at the pod, which the version drops"]
    assert summarize(check(before | {".qoslint.yaml": "{}"}, after)) == ["warning QOS011"]


def test_a_file_that_does_not_parse_is_only_a_parse_error(check, history):
    history.commit(CHART | {"web/values-prod.yaml": SIZED})
    history.commit({"web/values-prod.yaml": SIZED.replace("resources:", "resorces: [")})
    findings = json.loads(history.run("check", "--since=HEAD~1", "-ojson").stdout)["findings"]
    assert list_errors(findings) == ["QOS901"]


@pytest.mark.parametrize("name", RECORDABLE)
def test_a_baseline_accepts_an_accident(check, history, name):
    check(*ACCIDENTS[name][:2])
    history.run("check", "--write-baseline=baseline.json")
    history.commit({".qoslint.yaml": "baseline: baseline.json\n"})
    assert history.status("check", "--since=HEAD~2") == 0


def test_values_that_an_umbrella_chart_does_not_pass_on_are_an_error(history):
    template = TEMPLATE.replace("{name: web}", '{name: "{{ .Release.Name }}-web"}')
    history.commit(CHART | {"web/templates/web.yaml": template, "web/values-prod.yaml": SIZED})
    dependency = "{name: web, version: 1.0.0, repository: 'file://../web'}"
    umbrella = f"{{apiVersion: v2, name: shop, version: 1.0.0, dependencies: [{dependency}]}}"
    files = {"shop/Chart.yaml": umbrella, "shop/values-prod.yaml": SIZED}
    history.commit(files, "web/values-prod.yaml")
    assert "error QOS711 `resources` has no effect" in history.run("check", "--since=HEAD~1").stdout


def test_a_warning_also_says_what_the_container_gets(check):
    template = TEMPLATE.replace(".Values.resources", "(.Values.new | default .Values.resources)")
    after = {"web/templates/web.yaml": template, "web/values.yaml": "new: {limits: {memory: 1Gi}}"}
    [finding] = [item for item in check(HELM, after) if item["rule"] == "QOS711"]
    assert "memory limit of 1Gi (it was 2Gi)" in json.dumps(finding)


FALLBACK = TEMPLATE.replace(
    ".Values.resources", "(.Values.resources | default .Values.all.resources)"
)
REPEATED = f"{KUSTOMIZE['prod/kustomization.yaml']}patches: []\n"
COMPONENT = {
    "small/kustomization.yaml": "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n"
    f"patches: [{SMALLER}]\n"
}
LABELED = POD.replace("  name: web\n", "  name: web\n  labels: {size: %s}\n")
BY_LABEL = overlay(
    "{path: large.yaml, target: {labelSelector: size=large}}",
    "{path: small.yaml, target: {labelSelector: size=small}}",
    large=PATCH,
    small=POD.replace("256Mi", "512Mi"),
)
TWO_PODS = BASE | {"base/web.yaml": f"{POD}---\n{POD.replace('  name: web', '  name: job')}"}
WITHOUT_CPU_LIMITS = TEMPLATE.replace(
    "{{ toJson .Values.resources }}",
    "{requests: {{ toJson .Values.resources.requests }}, "
    'limits: {{ toJson (omit .Values.resources.limits "cpu") }} }',
)
FLAT_TEMPLATE = TEMPLATE.replace(
    "{{ toJson .Values.resources }}",
    "{ {{- with .Values.web.cpuLimit }} limits: {cpu: {{ . }} } {{- end }} }",
)
FLAT = HELM | {
    "web/values.yaml": "web: {}\njob: {enabled: false}\n",
    "web/templates/web.yaml": FLAT_TEMPLATE,
}
DELIBERATE = {
    "dropped patch, beside a repeated key of another overlay": (
        KUSTOMIZE | {"dev/kustomization.yaml": REPEATED, "dev/size.yaml": PATCH},
        {
            "prod/kustomization.yaml": "resources: [../base]\n",
            "dev/kustomization.yaml": f"# Reviewed\n{REPEATED}",
        },
    ),
    "new heap size that no template reads": (
        HELM,
        {"web/prod.yaml": f"{SIZED}jvm: {{memory: 1Gi}}\n"},
    ),
    "deleted limit that another component gains, with the former number of replicas": (
        FLAT | {"web/prod.yaml": "web: {replicas: 2, cpuLimit: 500m}\njob: {replicas: 1}\n"},
        {"web/prod.yaml": "web: {replicas: 3}\njob: {replicas: 2, cpuLimit: 500m}\n"},
    ),
    "new fallback": (
        HELM | {"web/templates/web.yaml": FALLBACK, "web/values.yaml": "all: {}\n"},
        {"web/prod.yaml": SIZED + indent("all", SMALL)},
    ),
    "disabled component": (
        HELM
        | {"web/templates/web.yaml": f"{{{{- if .Values.enabled }}}}\n{TEMPLATE}{{{{- end }}}}"}
        | {"web/prod.yaml": f"{SIZED}enabled: true\n"},
        {"web/prod.yaml": f"{SIZED}enabled: false\n"},
    ),
    "disabled sidecar": (
        SIDECAR | {"web/prod.yaml": f"metrics: sidecar\n{indent('exporter', SIZED)}"},
        {"web/prod.yaml": f"metrics: none\n{indent('exporter', SIZED)}"},
    ),
    "sidecar that the chart no longer has": (
        SIDECAR | {"web/prod.yaml": f"metrics: sidecar\n{indent('exporter', SIZED)}"},
        {"web/templates/web.yaml": TEMPLATE},
    ),
    "renamed container": (HELM, {"web/templates/web.yaml": TEMPLATE.replace("e: web\n", "e: a\n")}),
    "renamed container with an old mistake": (
        {"a.yaml": MISSPELLED},
        {"a.yaml": MISSPELLED.replace("name: web", "name: api")},
    ),
    "other tier": (
        TIERS,
        {"web/values.yaml": TIERS["web/values.yaml"].replace("tier: large", "tier: small")},
    ),
    "other tier in a release": (TIERS | deploy(), deploy(values="tier: small")),
    "other preset": (
        CHART
        | deploy(values="resourcesPreset: large")
        | {
            "web/templates/web.yaml": TEMPLATE.replace(
                "{{ toJson .Values.resources }}",
                '{limits: {memory: {{ get (dict "large" "2Gi" "small" "1Gi") '
                ".Values.resourcesPreset }} }}",
            ),
            "web/values.yaml": "resourcesPreset: small\n",
        },
        deploy(values="resourcesPreset: small"),
    ),
    "other anchor": (
        HELM | {"web/prod.yaml": f"{ANCHORS}*big"},
        {"web/prod.yaml": f"{ANCHORS}*small"},
    ),
    "other values file": (HELM | {"web/small.yaml": SMALL}, deploy("small.yaml")),
    "move to another layer": (HELM, deploy("prod.yaml", values=SIZED) | {"web/prod.yaml": "{}"}),
    "deletion": (HELM, {"web/prod.yaml": "{}"}),
    "null": (HELM, {"web/prod.yaml": "resources: {limits: null}"}),
    "upgrade with moved values": (HELM, UPGRADE | {"web/prod.yaml": indent("server", SIZED)}),
    "upgrade with deleted values": (HELM, UPGRADE | {"web/prod.yaml": "{}"}),
    "edit beside an old unread value": (
        DEAD,
        {"web/prod.yaml": DEAD["web/prod.yaml"].replace("tag: 1", "tag: 2")},
    ),
    "new release with a shared old unread value": (
        DEAD,
        {"b.yaml": builders.application("b", "web", helm={"valueFiles": ["prod.yaml"]})},
    ),
    "new overlay of a base with an old mistake": (
        BASE | {"base/web.yaml": MISSPELLED},
        overlay(json_patch("0/image", "web:2")),
    ),
    "leftover in a new chart": ({"a.txt": ""}, CHART | {"web/values.yaml": indent("job", SMALL)}),
    "volume size": (HELM, {"web/prod.yaml": f"{SIZED}persistence: {{size: 8Gi}}\n"}),
    "new field of a custom resource": (
        {"a.yaml": CLUSTER},
        {"a.yaml": CLUSTER + textwrap.indent(SIZED.replace("resources", "resource"), "  ")},
    ),
    "label": (
        {"a.yaml": POD},
        {"a.yaml": POD.replace("metadata:", "metadata:\n  labels: {priorityClassName: a}")},
    ),
    "sample": ({"examples/a.yaml": POD, "b.yaml": POD}, {"examples/a.yaml": MISSPELLED}),
    "patch that replaces the resources": (
        BASE | overlay(json_patch("0/image", "web:2")),
        overlay(json_patch("0/resources", {"requests": {"memory": "1Gi"}})),
    ),
    "repeated key that discards nothing": (HELM, {"web/prod.yaml": "resources: {}\n" + SIZED}),
    "empty second entry in a patch": (
        KUSTOMIZE,
        {"prod/size.yaml": PATCH + "        limits: {}\n"},
    ),
    "limit that becomes a request": (
        {"a.yaml": POD + "          cpu: 1\n"},
        {"a.yaml": POD.replace("{memory: 64Mi}", "{memory: 64Mi, cpu: 1}")},
    ),
    "limits that become the requests of the defaults": (
        HELM
        | {
            "web/values.yaml": "resources: {requests: {memory: 2Gi}}",
            "web/prod.yaml": "resources:\n  limits:\n    memory: 2Gi\n",
        },
        {"web/prod.yaml": "resources:\n  requests:\n    memory: 2Gi\n"},
    ),
    "reordered values files": (
        HELM | deploy("small.yaml", "prod.yaml") | {"web/small.yaml": SMALL},
        deploy("prod.yaml", "small.yaml"),
    ),
    "added values file": (HELM | {"web/small.yaml": SMALL}, deploy("prod.yaml", "small.yaml")),
    "added component": (
        KUSTOMIZE | COMPONENT | {"live/kustomization.yaml": "resources: [../prod]\n"},
        {"live/kustomization.yaml": "resources: [../prod]\ncomponents: [../small]\n"},
    ),
    "size chosen by a label": (
        BASE | BY_LABEL | {"base/web.yaml": LABELED % "large"},
        {"base/web.yaml": LABELED % "small"},
    ),
    "size chosen by the target of a patch": (
        TWO_PODS | overlay("{path: size.yaml, target: {name: web}}", size=PATCH),
        overlay("{path: size.yaml, target: {name: job}}"),
    ),
    "block moved to another component": (SHARED, {"web/prod.yaml": indent("job", SIZED)}),
    "block moved to a component with equal defaults": (
        SHARED | {"web/values.yaml": SMALL + indent("job", SIZED)},
        {"web/prod.yaml": indent("job", SIZED)},
    ),
    "template that omits CPU limits": (
        HELM | {"web/prod.yaml": f"{SIZED}    cpu: 2\n"},
        {"web/templates/web.yaml": WITHOUT_CPU_LIMITS},
    ),
    "limit deleted while reformatting": (
        UNSIZED,
        {"web/prod.yaml": json.dumps({"resources": {"requests": {"memory": "1Gi"}}})},
    ),
    "limit deleted while its amount is written elsewhere": (
        UNSIZED,
        {"web/prod.yaml": "resources:\n  requests: {memory: 1Gi}\nheap:\n    memory: 2Gi\n"},
    ),
    "limit deleted while a new component gets its amount": (
        SIDECAR | {"web/prod.yaml": f"{SIZED}    cpu: 2\n"},
        {"web/prod.yaml": SIZED + indent("exporter", f"{SMALL}    cpu: 2\n")},
    ),
    "limit deleted while a sibling component gets its amount": (
        SIBLINGS | {"web/prod.yaml": indent("server", f"{SIZED}    cpu: 2\n")},
        {"web/prod.yaml": indent("server", SIZED) + indent("exporter", f"{SMALL}    cpu: 2\n")},
    ),
    "block deleted while a sibling component gets one of its amounts": (
        SIBLINGS | {"web/prod.yaml": indent("server", f"tag: 1\n{SIZED}    cpu: 2\n")},
        {"web/prod.yaml": "server: {tag: 1}\n" + indent("exporter", f"{SMALL}    cpu: 2\n")},
    ),
    "limit deleted beside an equal request": (
        UNSIZED | {"web/prod.yaml": EQUAL},
        {"web/prod.yaml": "resources:\n  requests:\n    memory: 2Gi\n"},
    ),
    "limit that becomes one for another resource": (
        UNSIZED,
        {"web/prod.yaml": SIZED.replace("memory: 2Gi", "ephemeral-storage: 2Gi")},
    ),
    "equal repeated key that loses nothing": (
        UNSIZED | {"web/prod.yaml": "resources:\n  requests:\n    memory: 2Gi\n"},
        {"web/prod.yaml": EQUAL.replace("limits", "requests")},
    ),
    "post renderers repeated in the patch": (
        CHART | flux_release({}, postRenderers=[SIZING]) | patch_release(SIZING),
        patch_release(PLACING, SIZING),
    ),
    "suppressed": (
        HELM,
        {
            "web/prod.yaml": indent("web", SIZED).replace(
                "resources:", "resources: # qoslint: ignore[QOS711] for the next version"
            )
        },
    ),
}


@pytest.mark.parametrize("name", DELIBERATE)
def test_a_deliberate_change_passes(check, name):
    assert list_errors(check(*DELIBERATE[name])) == []


def test_the_error_names_the_edit_the_setting_and_what_the_container_gets(check):
    [finding] = check(HELM, {"web/prod.yaml": indent("web", SIZED)})

    assert finding["edit"]["file"] == "web/prod.yaml"
    assert "`web.resources` has no effect" in finding["message"]
    assert "a memory limit of 256Mi (it was 2Gi)" in finding["message"]


def test_an_old_finding_follows_its_values_file(history):
    rewritten = "".join(f"key{number}: 1\n" for number in range(20)) + DEAD["web/prod.yaml"]
    history.git("remote", "add", "origin", builders.URL)
    history.commit(DEAD)
    history.commit(deploy("env/prod.yaml") | {"web/env/prod.yaml": rewritten}, "web/prod.yaml")

    assert "QOS711" not in history.run("check", "--since=HEAD~1").stdout
    assert "QOS711" in history.run("check").stdout


def test_an_upgrade_that_loses_many_values_is_one_error(check):
    def build(prefix, version):
        files = {"web/Chart.yaml": f"{{apiVersion: v2, name: web, version: {version}}}"}
        for name in "abc":
            template = TEMPLATE.replace(".Values.", f".Values.{prefix}{name}.")
            files[f"web/templates/{name}.yaml"] = template.replace("name: web", f"name: {name}")
        defaults = "".join(f"{prefix}{name}: {{resources: {{}}}}\n" for name in "abc")
        return files | {"web/values.yaml": defaults}

    values = {"web/prod.yaml": "".join(indent(name, SIZED) for name in "abc")}

    findings = check(build("", "1.0.0") | deploy("prod.yaml") | values, build("new", "2.0.0"))

    [error] = [item for item in findings if item["severity"] == "error"]
    assert "`a.resources`, `b.resources` and `c.resources`" in error["message"]


def test_a_loss_that_a_placeholder_may_decide_is_a_warning_with_the_reason(check):
    chosen = '(ternary .Values.resources .Values.server.resources (eq .Values.mode "single"))'
    chart = {
        "web/templates/web.yaml": TEMPLATE.replace(".Values.resources", chosen),
        "web/values.yaml": indent("server", SMALL),
    }
    before = CHART | chart | flux_release({"mode": "${MODE}"})
    after = flux_release({"mode": "${MODE}", **builders.size("1Gi")})

    [finding] = check(before, after)

    assert summarize([finding]) == ["warning QOS711"]
    assert "only a warning because it may depend on a value" in finding["help"]


def test_a_printed_placeholder_does_not_excuse_a_moved_amount(check):
    ingress = "{apiVersion: networking.k8s.io/v1, kind: Ingress, spec: {rules: [{host: HOST}]}}"
    chosen = '(ternary .Values.resources .Values.server.resources (eq .Values.mode "single"))'
    chart = {
        "web/templates/web.yaml": TEMPLATE.replace(".Values.resources", chosen),
        "web/templates/host.yaml": ingress.replace("HOST", " {{ quote .Values.host }} "),
        "web/values.yaml": indent("server", SMALL) + "mode: cluster\n",
    }
    before = CHART | chart | flux_release({"host": "a.${DOMAIN}", "server": builders.size("1Gi")})
    after = flux_release({"host": "a.${DOMAIN}", **builders.size("1Gi")})

    assert summarize(check(before, after)) == ["error QOS711"]


def test_a_block_inside_a_node_selector_is_told_to_move_out(check):
    selector = "  nodeSelector:\n    resources: {limits: {memory: 1Gi}}\n"

    [finding] = check({"web.yaml": POD}, {"web.yaml": POD + selector})

    assert finding["help"].startswith("Move `resources` out of `nodeSelector`")


@pytest.mark.parametrize("files", [{}, BASE])
def test_a_repeated_block_may_be_meant_for_another_container(history, files):
    repeated = POD + "      resources: {limits: {memory: 1Gi}}\n"
    history.commit({"base/web.yaml": POD} | files).commit({"base/web.yaml": repeated})

    report = json.loads(history.run("check", "--since=HEAD~1", "--format=json").stdout)

    [finding] = (item for item in report["findings"] if item["severity"] == "error")
    assert re.search("container.*move it there. .*Otherwise, merge", finding["help"])


def test_a_block_that_takes_fields_of_its_container_to_the_pod_is_told_to_go_back(check):
    before = POD + "      workingDir: /app\n"
    head, block = POD.split("      resources:\n")
    after = f"{head}  resources:\n{block.replace('        ', '      ')}      workingDir: /app\n"

    [finding] = check({"web.yaml": before}, {"web.yaml": after})

    assert "If `resources` is for the container above it, indent it" in finding["help"]


def test_a_whole_block_under_another_component_has_slipped(check):
    before = SIBLINGS | {"web/prod.yaml": indent("server", f"tag: 1\n{SIZED}")}

    assert list_errors(
        check(before, {"web/prod.yaml": "server:\n  tag: 1\n" + indent("exporter", SIZED)})
    )


@pytest.mark.parametrize(
    ("expression", "old", "new"),
    [
        (
            "{{ toJson .Values.web.resources }}",
            "resources:\n  limits: {cpu: 1, memory: 2Gi}\n",
            "resources:\n  limits: {cpu: 2, memory: 2Gi}\n",
        ),
        (
            "{limits: {cpu: {{ .Values.web.cpu }}, memory: {{ .Values.web.memory }} }}",
            "cpu: 2\nmemory: 2Gi\n",
            "cpu: 2\nmemory: 2Gi\n",
        ),
    ],
    ids=["block with an edit", "two values"],
)
def test_a_key_that_is_inserted_above_amounts_takes_them(check, expression, old, new):
    template = TEMPLATE.replace("{{ toJson .Values.resources }}", expression)
    before = HELM | {
        "web/templates/web.yaml": f"{template}# {{{{ toJson .Values.config }}}}\n",
        "web/values.yaml": "web: {cpu: 1, memory: 64Mi, resources: {limits: {memory: 64Mi}}}\n",
        "web/prod.yaml": indent("web", f"tag: 1\n{old}"),
    }
    after = {"web/prod.yaml": "web:\n  tag: 1\n" + indent("config", f"debug: true\n{new}")}

    assert list_errors(check(before, after))


def test_a_rejected_block_at_the_pod_is_one_error_that_names_its_container(check):
    sidecar = "    - name: proxy\n      image: proxy:1\n"
    block = "resources:\n  requests: {memory: 8Mi}\n  limits: {memory: 16Mi}\n"
    overlays = {f"{name}/kustomization.yaml": "resources: [../base]\n" for name in ("dev", "prod")}
    before = BASE | overlays | {"base/web.yaml": POD + sidecar + textwrap.indent(block, " " * 6)}

    findings = check(before, {"base/web.yaml": POD + sidecar + textwrap.indent(block, "  ")})

    [error] = (item for item in findings if item["severity"] == "error")
    assert error["help"] == "Move the block back into container 'proxy', beside its `name`."


def test_a_conflict_with_the_pod_is_one_error_without_a_limit_range(check):
    block = "  resources: {requests: {memory: 8Mi}, limits: {memory: 16Mi}}\n"

    [error] = check({"web.yaml": POD}, {"web.yaml": POD + block})

    assert "LimitRange" not in error["help"]
    assert "back" not in error["help"]


@pytest.mark.parametrize(
    ("path", "value"),
    [("0/resources", {"limits": {"memory": "2Gi"}}), ("0/resources/requests/memory", "128Mi")],
)
def test_a_misspelled_value_of_an_operation_is_told_to_be_renamed(check, path, value):
    patch = json_patch(path, value)

    findings = check(BASE | overlay(patch), overlay(patch.replace("value", "vlue")))

    assert any(item["help"].startswith("Rename `vlue` to `value`.") for item in findings)


def test_a_template_that_repeats_resources_does_not_blame_the_values(check):
    repeated = TEMPLATE + "      resources: {{ toJson .Values.job }}\n"
    values = {"web/prod.yaml": f"{SIZED}job: {{limits: {{memory: 1Gi}}}}\n"}

    findings = check(HELM | values, {"web/templates/web.yaml": repeated})

    [error] = (item for item in findings if item["severity"] == "error")
    assert error["at"]["file"] == "web/templates/web.yaml"
    assert "merge" not in error["help"]


def test_an_accepted_loss_is_not_called_a_warning(check):
    accepted = MISSPELLED.replace("limit:", "limit: # qoslint: ignore[QOS710] on purpose")

    findings = check({"web.yaml": POD}, {"web.yaml": accepted})

    [audit] = (item for item in findings if item["rule"] == "QOS007")
    assert "suppresses 1 finding: QOS710" in audit["message"]


def test_a_configured_severity_is_final(check):
    before = {".qoslint.yaml": "rules: {severity: {QOS710: warning}}", "a.yaml": POD}
    assert summarize(check(before, {"a.yaml": MISSPELLED})) == ["warning QOS710"]


def test_a_full_run_only_warns_and_says_what_follows(history):
    history.commit(CHART | {"web/values.yaml": indent("web", SIZED)})

    [finding] = json.loads(history.run("check", "--format=json").stdout)["findings"]

    assert summarize([finding]) == ["warning QOS711"]
    assert finding["message"].endswith("Pod default/web is BestEffort.")
    assert "QOS103" in history.run("check", "--ignore=QOS711").stdout


def test_explain_names_the_misplaced_value_instead_of_asking_for_a_measurement(history):
    history.commit(CHART | {"web/values.yaml": indent("web", SIZED)})

    text = history.run("explain", "web").stdout

    assert "web/values.yaml:2  Move `web.resources` to `resources`." in text
    assert "snapshot" not in text


def test_values_that_argo_cd_ignores_are_one_finding(check):
    after = deploy(values=SIZED, valuesObject={"tag": "2"})
    assert summarize(check(CHART | deploy(values=SIZED), after)) == ["error QOS710"]


LATER = json_patch("0/resources/limits/memory", "512Mi")
POST_RENDERERS = [{"kustomize": {"patches": [json.loads(LATER)]}}]
OVERRIDES = {
    "values": (
        HELM | deploy("prod.yaml", "all.yaml") | {"web/all.yaml": SMALL},
        {"web/prod.yaml": SIZED.replace("2Gi", "4Gi")},
        "web/all.yaml:4",
    ),
    "inline values": (
        HELM | deploy("prod.yaml", values=SMALL),
        {"web/prod.yaml": SIZED.replace("2Gi", "4Gi")},
        "app.yaml:",
    ),
    "post-renderer": (
        CHART | flux_release(builders.size("1Gi"), postRenderers=POST_RENDERERS),
        flux_release(builders.size("4Gi"), postRenderers=POST_RENDERERS),
        "r.yaml:",
    ),
    "merge patch": (
        BASE | overlay("path: size.yaml", "path: all.yaml", size=PATCH, all=POD),
        {"prod/size.yaml": PATCH.replace("2Gi", "4Gi")},
        "prod/all.yaml:12",
    ),
    "JSON patch": (
        BASE | overlay("path: size.yaml", LATER, size=PATCH),
        {"prod/size.yaml": PATCH.replace("2Gi", "4Gi")},
        "prod/kustomization.yaml:4",
    ),
}


@pytest.mark.parametrize("name", OVERRIDES)
def test_an_overridden_edit_names_the_line_that_wins(check, name):
    before, after, winner = OVERRIDES[name]

    [finding] = check(before, after)

    assert summarize([finding]) == ["warning QOS011"]
    assert finding["at"]["file"] in after
    assert f"4Gi`, because {winner}" in finding["message"]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        pytest.param(HELM, {"web/values.yaml": SMALL.replace("256", "300")}, id="chart defaults"),
        pytest.param(KUSTOMIZE, {"base/web.yaml": POD.replace("256", "300")}, id="base"),
        pytest.param(
            OVERRIDES["values"][0]
            | {"b.yaml": builders.application("b", "web", helm={"valueFiles": ["prod.yaml"]})},
            OVERRIDES["values"][1],
            id="another release gets it",
        ),
        pytest.param(
            CHART
            | deploy("prod.yaml", "last.yaml")
            | {"web/prod.yaml": SMALL, "web/last.yaml": SIZED},
            {"web/prod.yaml": SMALL.replace("256Mi", "2048Mi")},
            id="the same quantity wins",
        ),
    ],
)
def test_an_edit_that_may_be_overridden_is_no_finding(check, before, after):
    assert check(before, after) == []


LIMIT_RANGE = builders.limit_range("4Gi").replace('"max"', '"default": {"memory": "128Mi"}, "max"')
NAMESPACED = POD.replace("  name: web\n", "  name: web\n  namespace: shop\n")
LIMIT = "        limits:\n          memory: {}\n"


@pytest.mark.parametrize(
    ("before", "after", "advice"),
    [
        (
            HELM | {"web/prod.yaml": SIZED.replace("1Gi", "64Mi")},
            {"web/prod.yaml": "resources: {requests: {memory: 64Mi}}\n"},
            "set `resources.limits.memory` to null in web/prod.yaml",
        ),
        (
            HELM | {"web/prod.yaml": SIZED.replace("1Gi", "64Mi")},
            {
                "web/prod.yaml": SIZED.replace("1Gi", "64Mi").replace(
                    "  limits:\n   ", "# limits:\n#"
                )
            },
            "To keep 2Gi, restore the line",
        ),
        (KUSTOMIZE, {"prod/size.yaml": PATCH.replace(LIMIT.format("2Gi"), "")}, "null in a patch"),
        (
            {"a.yaml": NAMESPACED, "limits.yaml": LIMIT_RANGE},
            {"a.yaml": NAMESPACED.replace(LIMIT.format("256Mi"), "")},
            "LimitRange",
        ),
    ],
)
def test_a_deleted_limit_that_brings_back_a_lower_default_warns(check, before, after, advice):
    [finding] = check(before, after)

    assert summarize([finding]) == ["warning QOS011"]
    assert advice in finding["help"]


def test_a_request_above_its_limit_in_a_disabled_sidecar_is_reported_in_a_change(check):
    values = f"{SMALL}exporterResources: {{requests: {{cpu: %s}}, limits: {{cpu: 2}}}}\n"
    template = WITH_SIDECAR.replace("exporter.resources", "exporterResources")
    before = CHART | {"web/templates/web.yaml": template, "web/values.yaml": values % 1}
    assert summarize(check(before, {"web/values.yaml": values % 3})) == ["warning QOS217"]


def test_a_chart_that_nothing_deploys_does_not_excuse_a_value(history):
    dependency = "{name: web, version: 1.0.0, repository: 'file://../web'}"
    wrapper = {
        "app/Chart.yaml": f"apiVersion: v2\nname: a\nversion: 1.0.0\ndependencies: [{dependency}]",
        "app/values.yaml": indent("web", SIZED),
    }
    history.git("remote", "add", "origin", builders.URL)
    history.commit(CHART | wrapper | deploy("/app/values.yaml"))
    assert "app/values.yaml:2:3: warning: QOS711" in history.run("check", "-oconcise").stdout
