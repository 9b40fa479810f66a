"""A finding names the patch or template line that causes it, and its advice repairs the pod."""

import json
import re

import pytest

from tests.renderers.helm.builders import REMOTE, chart

pytestmark = pytest.mark.slow
SIZED = "{requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 1, memory: 1Gi}}"


def find_problem(repository):
    """Return the file, the text of the line and the help of the only warning."""
    [finding] = [item for item in repository.check().findings if str(item.severity) != "note"]
    file, line = finding.location.file, finding.location.span.start.line
    return file, (repository.root / file).read_text().splitlines()[line - 1].strip(), finding.help


def assert_repaired(repository):
    report = repository.check()
    assert {pod.status for pod in report.pods} == {"Guaranteed"}
    assert [item.message for item in report.findings if str(item.severity) != "note"] == []


def workload(kind, container, name="api"):
    group = "argoproj.io/v1alpha1" if kind == "Rollout" else "apps/v1"
    return (
        f"apiVersion: {group}\nkind: {kind}\nmetadata: {{name: {name}}}\nspec:\n"
        "  selector: {matchLabels: {a: b}}\n  template:\n    metadata: {labels: {a: b}}\n"
        f"    spec:\n      containers:\n        - {{name: app, image: app, {container}}}\n"
    )


def overlay(kind, patches, base=f"resources: {SIZED}"):
    other = workload(kind, f"resources: {SIZED}", "other")
    return {
        "base/all.yaml": f"{other}---\n{workload(kind, base)}",
        "base/kustomization.yaml": "resources: [all.yaml]",
        "live/kustomization.yaml": f"resources: [../base]\n{patches}",
    }


def json_patch(name, *operations):
    lines = "".join(f"      - {operation}\n" for operation in operations)
    return f"  - target: {{name: {name}}}\n    patch: |\n{lines}"


CONTAINER = "/spec/template/spec/containers/0"
WITHOUT_QOS713 = {".qoslint.yaml": "rules: {ignore: [QOS713]}"}
HARMLESS = f"{{op: replace, path: {CONTAINER}/image, value: b}}"
REMOVAL = f"{{op: remove, path: {CONTAINER}/resources}}"


@pytest.mark.parametrize("field", ["patches: [{path: %s}]", "patchesStrategicMerge: [%s]"])
def test_patch_that_replaces_the_containers_of_a_custom_resource(repository, field):
    repository.write(overlay("Rollout", field % "p.yaml"))
    repository.write({"live/p.yaml": workload("Rollout", "args: [a]")})
    file, line, advice = find_problem(repository)
    assert (file, line) == ("live/p.yaml", "containers:")
    assert "Repeat the settings here" in advice

    repository.write(WITHOUT_QOS713)
    file, line, advice = find_problem(repository)
    assert (file, line) == ("live/p.yaml", "- {name: app, image: app, args: [a]}")
    assert "that base/all.yaml sets, because it replaces the container. Repeat them" in advice

    repository.write({"live/p.yaml": workload("Rollout", f"args: [a], resources: {SIZED}")})
    assert_repaired(repository)


def test_patch_that_drops_what_an_earlier_one_added(repository):
    repository.write(overlay("Rollout", "patches: [{path: size.yaml}, {path: args.yaml}]", ""))
    repository.write({"live/size.yaml": workload("Rollout", f"resources: {SIZED}")})
    repository.write({"live/args.yaml": workload("Rollout", "args: [a]")})
    assert find_problem(repository)[0] == "live/args.yaml"
    file, _, advice = find_problem(repository.write(WITHOUT_QOS713))
    assert file == "live/args.yaml"
    assert "that live/size.yaml sets" in advice


def test_only_the_patch_that_removes_the_resources_is_named(repository):
    before, after = json_patch("other", HARMLESS), json_patch("api", HARMLESS)
    patches = f"patches:\n{before}{json_patch('api', REMOVAL)}{after}"
    repository.write(overlay("Deployment", patches))
    file, line, advice = find_problem(repository)
    assert (file, line) == ("live/kustomization.yaml", f"- {REMOVAL}")
    assert "Leave them out of the patch" in advice

    repository.write(overlay("Deployment", f"patches:\n{before}{after}"))
    assert_repaired(repository)


@pytest.mark.parametrize(
    "other",
    [
        HARMLESS,
        f"{{op: test, path: {CONTAINER}/resources/limits/memory, value: 1Gi}}",
        f"{{op: add, path: {CONTAINER}/livenessProbe, value: {{httpGet: {{path: up, port: 80}}}}}}",
    ],
    ids=["replace", "test", "value with a path"],
)
@pytest.mark.parametrize(
    ("culprit", "expected"),
    [
        (REMOVAL, "Leave them out of the patch"),
        (f"{{op: add, path: {CONTAINER}/resources, value: {{}}}}", "Leave them out of the patch"),
        (f"{{op: replace, path: {CONTAINER}, value: {{name: app, image: b}}}}", "Repeat them here"),
    ],
    ids=["remove", "add", "replace"],
)
def test_only_the_operation_that_reaches_the_resources_is_named(
    repository, other, culprit, expected
):
    patches = f"patches:\n{json_patch('api', other, culprit)}"
    repository.write(overlay("Deployment", patches) | WITHOUT_QOS713)
    _, line, advice = find_problem(repository)
    assert line == f"- {culprit}"
    assert expected in advice


def test_removal_of_another_container_is_not_blamed(repository):
    containers = f"resources: {SIZED}}}\n        - {{name: main, image: app, resources: {SIZED}"
    culprit = "{op: remove, path: /spec/template/spec/containers/1/resources}"
    patch = json_patch("api", culprit, f"{{op: remove, path: {CONTAINER}}}")
    repository.write(overlay("Deployment", f"patches:\n{patch}", containers))
    assert find_problem(repository)[1] == f"- {culprit}"


def test_a_patch_is_not_blamed_for_resources_that_nothing_sets(repository):
    repository.write(overlay("Deployment", f"patches:\n{json_patch('api', HARMLESS)}", ""))
    file, _, advice = find_problem(repository)
    assert file == "base/all.yaml"
    assert "patch" not in advice


POD = """\
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers:
    - name: app
      image: app
"""
VALUES = f"worker:\n  resources: {SIZED}\n"
OUTPUT = "resources: {{- toYaml .Values.worker.resources | nindent 8 }}"


def template(*lines):
    return POD + "".join(f"      {line}\n" for line in lines)


def guard(key):
    return template(f"{{{{- if .Values.{key} }}}}", OUTPUT, "{{- end }}")


def wrap(text, values):
    """Return a chart without templates, whose dependency is a third party's."""
    metadata = {"apiVersion": "v2", "name": "web", "version": "1.0.0", "dependencies": [REMOTE]}
    return chart("web/charts/db", text, "") | {
        "web/Chart.yaml": json.dumps(metadata),
        "web/values.yaml": "db:\n" + re.sub("(?m)^(?=.)", "  ", values),
    }


@pytest.mark.parametrize("key", ["resources", "worker.resource", "tolerations"])
def test_condition_on_the_wrong_key(repository, key):
    values = f"{VALUES}tolerations: []\n"
    repository.write(chart(template=guard(key), values=values))
    file, line, advice = find_problem(repository)
    assert (file, line) == ("web/templates/pod.yaml", f"{{{{- if .Values.{key} }}}}")
    assert advice.endswith(f"only if `{key}` is. Test `worker.resources` here instead.")

    repository.write(chart(template=guard("worker.resources"), values=values))
    assert_repaired(repository)


def test_switch_that_is_off(repository):
    repository.write(chart(template=guard("sized"), values=f"{VALUES}sized: false"))
    assert find_problem(repository)[2].endswith("Set `sized` too.")
    repository.write({"web/values.yaml": f"{VALUES}sized: true"})
    assert_repaired(repository)


def test_condition_in_a_dependency_is_worked_around_in_the_values(repository):
    repository.write(wrap(guard("resources"), VALUES))
    findings = {item.rule: item for item in repository.check().findings}
    assert findings["QOS103"].location.file == "web/values.yaml"
    assert findings["QOS103"].help.endswith("Set `db.resources` too.")
    assert findings["QOS711"].message.endswith("switch off the template that reads it.")
    repository.write(wrap(guard("resources"), f"{VALUES}resources: {SIZED}"))
    assert_repaired(repository)


STRAY = "{{- toYaml .Values.worker.resources | nindent 6 }}"


@pytest.mark.parametrize(
    ("lines", "culprit"),
    [
        ([STRAY], 0),
        (["{{- with .Values.worker.resources }}", "{{- toYaml . | nindent 6 }}", "{{- end }}"], 1),
        (["env:", "{{- toYaml list | nindent 8 }}", STRAY], 2),
        ([OUTPUT.replace("resources:", "resource:")], 0),
    ],
)
def test_template_line_that_misplaces_correct_values(repository, lines, culprit):
    repository.write(chart(template=template(*lines, OUTPUT), values=VALUES))
    file, line, _ = find_problem(repository)
    assert (file, line) == ("web/templates/pod.yaml", lines[culprit])

    repository.write(chart(template=template(OUTPUT), values=VALUES))
    assert_repaired(repository)


@pytest.mark.parametrize("mistake", ["request: {cpu: 1}", "resources: {requests: {cpu: 1}}"])
def test_mistake_in_the_values_is_not_blamed_on_the_template(repository, mistake):
    values = f"worker:\n  resources:\n    limits: {{memory: 1Gi}}\n    {mistake}\n"
    repository.write(chart(template=template(OUTPUT), values=values))
    assert find_problem(repository)[:2] == ("web/values.yaml", mistake)


def test_unset_value_of_a_dependency_is_not_to_be_set_in_its_copy(repository):
    defaults = {"web/charts/db/values.yaml": "worker: {resources: {}}"}
    repository.write(wrap(template(OUTPUT), "replicas: 1") | defaults)
    file, _, advice = find_problem(repository)
    assert file == "web/values.yaml"
    assert advice.endswith("The Helm value to set is `db.worker.resources`.")


def test_stray_line_of_a_dependency_is_not_to_be_edited(repository):
    repository.write(wrap(template(STRAY, OUTPUT), VALUES))
    file, _, advice = find_problem(repository)
    assert file == "web/values.yaml"
    assert advice.endswith("Upgrade it, or patch its output.")


def test_the_offered_quota_permits_a_system_class(repository):
    pod = template(f"resources: {SIZED}").replace("{name: web}", "{name: web, namespace: shop}")
    repository.write({"pod.yaml": f"{pod}  priorityClassName: system-cluster-critical\n"})
    [finding] = [item for item in repository.check().findings if "GKE" in item.message]
    quota = "apiVersion: v1\nkind: ResourceQuota\nmetadata: {name: a, namespace: shop}\n"
    repository.write({"quota.yaml": quota + finding.help.split("`")[1]})
    assert not [item for item in repository.check().findings if "GKE" in item.message]
    assert_repaired(repository)
    assert [pod.priority for pod in repository.check().pods] == [2_000_000_000]
