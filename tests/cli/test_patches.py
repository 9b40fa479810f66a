"""Patches that select nothing, lose their object in a change, or drop a setting."""

import json
import re
from unittest import mock

import pytest

from qoslint.core.results.gaps import GapCause
from qoslint.renderers.kustomize import build

pytestmark = pytest.mark.slow

URL = "https://example.com/acme/deploy"
GIT = {".git/config": f'[remote "origin"]\n\turl = {URL}\n'}
WORKLOAD = """\
apiVersion: %s
kind: %s
metadata: {name: %s}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: %s
"""
SIZE = "resources: {requests: {cpu: 100m, memory: 128Mi}, limits: {memory: 256Mi}}"
APP = f"{{name: app, image: app, {SIZE}}}"
RESOURCES = "/spec/template/spec/containers/0/resources"
RAISE = json.dumps([{"op": "replace", "path": f"{RESOURCES}/limits/memory", "value": "300Mi"}])


def deployment(name, containers=f"[{APP}]"):
    return WORKLOAD % ("apps/v1", "Deployment", name, containers)


def rollout(containers):
    return WORKLOAD % ("argoproj.io/v1alpha1", "Rollout", "web", containers)


def patch_for(name):
    return f"{{target: {{kind: Deployment, name: '{name}'}}, patch: '{RAISE}'}}"


def list_findings(report, rule):
    return [item for item in report.findings if item.rule == rule]


def list_gaps(report):
    groups = [
        item for item in report.coverage.unchecked if item.cause is GapCause.UNDETERMINED_PATCH
    ]
    return [gap.file for group in groups for gap in group.gaps]


def shared_component(name):
    files = {"size/kustomization.yaml": f"kind: Component\npatches: [{patch_for(name)}]"}
    for app in ("web", "api"):
        files[f"{app}/app.yaml"] = deployment(app)
        content = f"namespace: {app}\nresources: [app.yaml]\ncomponents: [../size]"
        files[f"{app}/kustomization.yaml"] = content
    return files


@pytest.mark.parametrize("paths", [(), ("api",)])
@pytest.mark.parametrize(("name", "count"), [("web", 0), ("wbe", 1)])
def test_component_needs_an_object_in_one_build(repository, name, count, paths):
    repository.write({**shared_component(name), **GIT})
    report = repository.check(*paths)
    assert (len(list_findings(report, "QOS712")), list_gaps(report)) == (count, [])


def test_project_without_dead_patches_is_built_once(repository):
    repository.write(shared_component("web"))
    with mock.patch.object(build, "run_process", wraps=build.run_process) as builds:
        assert not repository.check().findings
    assert builds.call_count == 2


@pytest.mark.parametrize(
    ("patch", "rules"),
    [
        ("{kind: Service, metadata: {name: a}, $patch: delete}", []),
        ('[{"op": "remove", "path": "/absent"}]', ["QOS901"]),
    ],
    ids=["deletion of another kind", "failure"],
)
def test_other_patches_cause_no_further_build(repository, patch, rules):
    files = shared_component("web")
    files["api/app.yaml"] += "---\n{apiVersion: v1, kind: Service, metadata: {name: a}}"
    entry = {"target": {"kind": "Service"}, "patch": patch}
    files["api/kustomization.yaml"] += f"\npatches: [{json.dumps(entry)}]"
    with mock.patch.object(build, "run_process", wraps=build.run_process) as builds:
        assert [item.rule for item in repository.write(files).check("api", "web").findings] == rules
    assert builds.call_count == 2


@pytest.mark.parametrize("resource", ["https://example.com/base//web?ref=v1", "missing"])
def test_patch_of_an_incomplete_build_is_unchecked(repository, resource):
    files = shared_component("wbe")
    files["api/kustomization.yaml"] = f"resources: [app.yaml, '{resource}']\ncomponents: [../size]"
    report = repository.write(files).check()
    assert (list_findings(report, "QOS712"), list_gaps(report)) == ([], ["size/kustomization.yaml"])


APPLICATION_SET = f"""\
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {{name: apps}}
spec:
  generators: [{{list: {{elements: [{{app: web}}, {{app: api}}]}}}}]
  template:
    metadata: {{name: '{{{{app}}}}'}}
    spec:
      destination: {{name: prod}}
      source:
        repoURL: {URL}
        path: '{{{{app}}}}'
        kustomize:
          patches:
            - {patch_for("web")}
            - {patch_for("{{app}}")}
            - {patch_for("{{app}}-prod")}
"""


@pytest.mark.parametrize("paths", [(), ("api",)])
def test_template_needs_an_object_in_one_application(repository, paths):
    files = {**shared_component(".*"), **GIT, "apps.yaml": APPLICATION_SET}
    [finding] = list_findings(repository.write(files).check(*paths), "QOS712")
    assert (finding.location.file, finding.location.span.start.line) == ("apps.yaml", 17)


FLUX = """\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: %s, namespace: flux-system}
spec: {path: %s, sourceRef: {kind: GitRepository, name: flux-system}}
"""


@pytest.mark.parametrize(("name", "files"), [("web", []), ("wbe", ["flux/kustomization.yaml"])])
def test_patch_that_a_parent_gives_to_all_its_children(repository, name, files):
    inherited = FLUX.replace("path: %s", f"patches: [{patch_for(name)}]") % "all"
    patches = [{"target": {"kind": "Kustomization"}, "patch": inherited}]
    content = json.dumps({"resources": ["api.yaml", "web.yaml"], "patches": patches})
    children = {f"flux/{app}.yaml": FLUX % (app, app) for app in ("web", "api")}
    repository.write({**shared_component(".*"), **children, "flux/kustomization.yaml": content})
    with mock.patch.object(build, "run_process", wraps=build.run_process) as builds:
        report = repository.check()
    assert [item.location.file for item in list_findings(report, "QOS712")] == files
    assert files or builds.call_count == 3


def test_patches_that_clusters_share_need_no_further_build(repository):
    shared = FLUX.replace("path: %s", f"patches: [{patch_for('web')}, {patch_for('api')}]") % "all"
    files = {"flux/all.yaml": shared, "flux/kustomization.yaml": "resources: [all.yaml]"}
    for app in ("web", "api"):
        operations = json.dumps([{"op": "add", "path": "/spec/path", "value": app}])
        content = {"resources": ["../../flux"], "patches": [{"target": {}, "patch": operations}]}
        files[f"clusters/{app}/kustomization.yaml"] = json.dumps(content)
    repository.write({**shared_component(".*"), **GIT, **files})
    with mock.patch.object(build, "run_process", wraps=build.run_process) as builds:
        report = repository.check()
    assert (list_findings(report, "QOS712"), list_gaps(report), builds.call_count) == ([], [], 4)


@pytest.mark.parametrize("paths", [(), ("api",)])
def test_file_of_transformers_needs_an_object_in_one_build(repository, paths):
    header = "apiVersion: builtin\nkind: PatchTransformer\nmetadata: {name: %s}\n"
    configs = [
        f"{header % name}target: {{name: {name}}}\npatch: '{RAISE}'" for name in ("web", "x")
    ]
    files = {"size/all.yaml": "\n---\n".join(configs), **GIT}
    files["size/kustomization.yaml"] = "resources: [all.yaml]"
    for app in ("web", "api"):
        files[f"{app}/app.yaml"] = deployment(app)
        files[f"{app}/kustomization.yaml"] = "resources: [app.yaml]\ntransformers: [../size]"
    [finding] = list_findings(repository.write(files).check(*paths), "QOS712")
    assert (finding.location.file, finding.location.span.start.line) == ("size/all.yaml", 10)


def test_unrelated_workload_is_never_suggested(repository):
    objects = f"{deployment('frontend')}---\n{deployment('worker')}"
    content = f"resources: [all.yaml]\npatches: [{patch_for('web')}]"
    repository.write({"kustomization.yaml": content, "all.yaml": objects})
    [finding] = list_findings(repository.check(), "QOS712")
    assert finding.help.startswith("No Deployment has a similar name; the build has worker and fr")
    assert "name: worker" not in finding.help


def test_nearest_object_is_the_namesake_of_another_kind(repository):
    objects = f"{deployment('alerts')}---\n{deployment('web').replace('Deployment', 'StatefulSet')}"
    content = f"resources: [all.yaml]\nnamePrefix: production-\npatches: [{patch_for('web')}]"
    repository.write({"kustomization.yaml": content, "all.yaml": objects})
    [finding] = list_findings(repository.check(), "QOS712")
    assert finding.help.startswith("The nearest object is StatefulSet web.")


@pytest.mark.parametrize(
    ("target", "advice"),
    [
        ("{name: web-prod, namespace: shop}", "write `name: web` and remove `namespace`"),
        ("{kind: Job, group: batch, name: web}", "`kind: Deployment` and write `group: apps`"),
        ("{name: w*}", "regular expression"),
    ],
)
def test_advice_names_every_field_that_differs(repository, target, advice):
    patch = f"{{target: {target}, patch: '{RAISE}'}}"
    content = f"resources: [a.yaml]\nnameSuffix: -prod\nnamespace: shop\npatches: [{patch}]"
    repository.write({"kustomization.yaml": content, "a.yaml": deployment("web")})
    [finding] = list_findings(repository.check(), "QOS712")
    assert advice in finding.help


def test_patch_that_was_copied_from_a_neighbor_may_have_the_wrong_target(repository):
    files = {
        "kustomization.yaml": "resources: [cart, search]",
        "cart/kustomization.yaml": "resources: [a.yaml]",
        "cart/a.yaml": deployment("cart"),
        "search/kustomization.yaml": f"resources: [a.yaml]\npatches: [{patch_for('cart')}]",
        "search/a.yaml": deployment("search"),
    }
    [finding] = list_findings(repository.write(files).check(), "QOS712")
    assert finding.help.startswith(
        "The nearest object is Deployment cart, which is added or renamed at another stage of the "
        "build. If the patch is meant for it, move the patch to that stage. Otherwise, correct "
        "`target`."
    )


def test_patch_of_a_workload_is_not_redirected_to_an_object_without_pods(repository):
    content = f"resources: [a.yaml]\npatches: [{patch_for('web')}]"
    namespace = "{apiVersion: v1, kind: Namespace, metadata: {name: web}}"
    repository.write({"kustomization.yaml": content, "a.yaml": namespace})
    [finding] = list_findings(repository.check(), "QOS712")
    assert finding.help.startswith("The build has no such workload. If a chart")


def test_patch_for_the_output_of_a_release(repository):
    release = "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: web}}"
    content = f"resources: [release.yaml]\npatches: [{patch_for('web')}]"
    repository.write({"kustomization.yaml": content, "release.yaml": release})
    [finding] = list_findings(repository.check(), "QOS712")
    assert "`postRenderers`" in finding.help


def test_comment_suppresses_unmatched_patch(repository):
    content = f"resources: [a.yaml]\npatches:\n- {patch_for('x')} # qoslint: ignore[QOS712] soon"
    repository.write({"kustomization.yaml": content, "a.yaml": deployment("web")})
    assert not repository.check().findings


OVERLAY = "resources: [../base]\npatches:\n- %s\n"
PATCHED = {
    "base/kustomization.yaml": "resources: [web.yaml]",
    "base/web.yaml": deployment("web"),
    "prod/kustomization.yaml": OVERLAY % patch_for("web"),
}


@pytest.mark.parametrize(
    ("change", "status", "codes"),
    [
        ({"base/web.yaml": deployment("shop")}, 1, ["QOS010"]),
        ({"prod/kustomization.yaml": OVERLAY % patch_for("wbe")}, 1, ["QOS010"]),
        (
            {"prod/kustomization.yaml": OVERLAY % f"{patch_for('web')}\n- {patch_for('api')}"},
            0,
            ["QOS712"],
        ),
        (
            {
                "base/web.yaml": deployment("shop"),
                "prod/kustomization.yaml": OVERLAY % patch_for("shop"),
            },
            0,
            [],
        ),
    ],
    ids=["object renamed", "target edited", "new patch", "both renamed"],
)
def test_change(repository, gate, change, status, codes):
    repository.write(PATCHED).commit()
    result, output = gate(change)
    found = [word for word in output.split() if word.startswith("QOS")]
    assert (result, found) == (status, codes), output


def test_orphaned_patch_explains_the_new_class(repository, gate):
    operation = {"op": "add", "path": RESOURCES, "value": {"limits": {"cpu": 1, "memory": "2Gi"}}}
    target = "{labelSelector: tier=front}"
    labeled = deployment("web, labels: {tier: front}").replace(SIZE, REQUESTS % "")
    removal = {"op": "remove", "path": RESOURCES}
    patch = f"{{target: {target}, patch: '{json.dumps([removal, operation])}'}}"
    files = {"base/web.yaml": labeled, "prod/kustomization.yaml": OVERLAY % patch}
    repository.write({**PATCHED, **files}).commit()
    status, output = gate({"base/web.yaml": labeled.replace("front", "back")})
    assert (status, [word for word in output.split() if "QOS" in word]) == (1, ["QOS010"]), output
    assert "limits.memory 2Gi" in output


def test_dropped_settings_explain_the_new_class(repository, gate):
    repository.write({**PATCHED, "base/web.yaml": rollout(f"[{APP}]")})
    repository.write({"prod/kustomization.yaml": "resources: [../base]"}).commit()
    patch = rollout("[{name: app, image: other}]")
    _, output = gate({"prod/kustomization.yaml": OVERLAY % "path: a.yaml", "prod/a.yaml": patch})
    assert re.findall(r"(?:warning|error): (\w+)", output) == ["QOS713"], output


def test_change_is_not_blamed_for_an_old_unmatched_patch(repository, gate):
    repository.write({**PATCHED, "prod/kustomization.yaml": OVERLAY % patch_for("x")}).commit()
    status, output = gate({"base/web.yaml": deployment("shop")}, "--fail-on", "warning")
    assert status == 0, output


def json_patch(*operations):
    body = [{"op": op, "path": RESOURCES + path, "value": value} for op, path, value in operations]
    return json.dumps(body)


SIDECAR = f"{{name: proxy, image: proxy, {SIZE}}}"
REQUESTS = "resources: {requests: {cpu: 100m, memory: 128Mi}%s}"
DROPS = {
    "custom resource": (
        rollout(f"[{APP}]"),
        [rollout(f"[{{name: app, image: app, {REQUESTS % ''}}}]")],
        "drops limits.memory 256Mi from container 'app' of Rollout web",
    ),
    "other container": (
        rollout(f"[{APP}, {SIDECAR}]"),
        [rollout(f"[{APP}]")],
        "from container 'proxy'",
    ),
    "misspelled": (rollout(f"[{APP}]"), [rollout(f"[{{name: ap, {SIZE}}}]")], "mean 'app'?"),
    "whole field": (
        deployment("web"),
        [json_patch(("add", "/requests", {"memory": "200Mi"}))],
        "drops requests.cpu 100m",
    ),
    "from an earlier patch": (
        deployment("web"),
        [
            deployment("web", "[{name: app, resources: {limits: {cpu: 2}}}]"),
            json_patch(("replace", "/limits", {"memory": "200Mi"})),
        ],
        "drops limits.cpu 2",
    ),
    "replaced list": (
        deployment("web"),
        [deployment("web", f"[{{$patch: replace}}, {{name: app, image: a, {REQUESTS % ''}}}]")],
        "drops limits.memory",
    ),
    "removed first": (
        deployment("web"),
        [json_patch(("remove", "/requests/cpu", None), ("add", "/requests", {"memory": "200Mi"}))],
        None,
    ),
    "emptied": (
        rollout(f"[{APP}]"),
        [rollout(f"[{{name: app, image: app, {REQUESTS % ', limits: {}'}}}]")],
        None,
    ),
    "restored": (
        rollout(f"[{APP}]"),
        [rollout("[{name: app, image: app}]"), rollout(f"[{APP}]")],
        None,
    ),
    "another container": (rollout(f"[{APP}]"), [rollout(f"[{SIDECAR}]")], None),
}


@pytest.mark.parametrize("name", DROPS)
def test_dropped_settings(repository, name):
    manifest, patches, expected = DROPS[name]
    files = {f"{index}.yaml": text for index, text in enumerate(patches)}
    entries = [
        {"path": file, "target": {"name": "web"} if text.startswith("[") else None}
        for file, text in files.items()
    ]
    content = json.dumps({"resources": ["web.yaml"], "patches": entries})
    repository.write({**files, "web.yaml": manifest, "kustomization.yaml": content})
    report = repository.check()
    assert not list_findings(report, "QOS901")
    findings = list_findings(report, "QOS713")
    assert [item.location.file for item in findings] == ([[*files][-1]] if expected else [])
    assert all(expected in f"{item.message} {item.help}" for item in findings)


@pytest.mark.parametrize(("step", "container"), [(1, "app"), (-1, "proxy")])
def test_dropped_setting_of_a_container_that_moves(repository, step, container):
    texts = [
        json_patch(("add", "/requests", {"memory": "200Mi"})),
        deployment("web", f"[{SIDECAR}]"),
    ]
    patches = [{"target": {"name": "web"}, "patch": text} for text in texts[::step]]
    content = json.dumps({"resources": ["web.yaml"], "patches": patches})
    repository.write({"web.yaml": deployment("web"), "kustomization.yaml": content})
    [finding] = list_findings(repository.check(), "QOS713")
    assert f"requests.cpu 100m from container '{container}'" in finding.message


@pytest.mark.parametrize("name", ["ap", "main"])
def test_misspelled_container_is_not_told_to_add_an_image(repository, name):
    patch = deployment("web", f"[{{name: {name}, {SIZE}}}]")
    content = "resources: [web.yaml]\npatches: [path: patch.yaml]"
    files = {"kustomization.yaml": content, "web.yaml": deployment("web"), "patch.yaml": patch}
    [finding] = list_findings(repository.write(files).check(), "QOS213")
    assert (finding.location.file, finding.help[:19]) == ("patch.yaml", "Did you mean 'app'?")


@pytest.mark.parametrize(
    "entry",
    [
        {"patch": deployment("api")},
        {"target": {"name": "web"}, "patch": json_patch(("replace", "/limit/cpu", 1))},
        {"target": {"name": "web"}, "patch": json_patch(("add", "/limit/cpu", 1))},
    ],
)
def test_failure_is_at_its_patch(repository, entry):
    content = OVERLAY % f"{patch_for('web')}\n- {json.dumps(entry)}"
    [finding] = repository.write({**PATCHED, "prod/kustomization.yaml": content}).check().findings
    assert (finding.rule, finding.location.span.start.line) == ("QOS901", 4)


def test_failure_of_a_generator_has_no_memory_address(repository):
    content = "resources: [../base]\nconfigMapGenerator: [{name: env, behavior: merge}]"
    [finding] = repository.write({**PATCHED, "prod/kustomization.yaml": content}).check().findings
    assert "merging from generator: ConfigMap env does not exist" in finding.message


def test_failure_keeps_the_cause_after_a_quoted_object(repository):
    manifest = deployment("web") + "---\n{apiVersion: v1, kind: A, metadata: {name: a}, b: {80: c}}"
    [finding] = repository.write({**PATCHED, "base/web.yaml": manifest}).check().findings
    assert "an object has a key that is not a string" in finding.message


def test_orphaned_patch_explains_the_missing_requests(repository, gate):
    patch = "target: {name: web}\n  patch: " + json.dumps(deployment("web"))
    bare = deployment("web", "[{name: app, image: app}]")
    files = {"base/web.yaml": bare, "prod/kustomization.yaml": OVERLAY % patch}
    repository.write({**PATCHED, **files}).commit()
    _, output = gate({"prod/kustomization.yaml": OVERLAY % patch.replace("web", "wbe", 1)})
    assert re.findall(r"QOS\d+", output) == ["QOS010"], output


POST_RENDERED = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web, namespace: flux-system}
spec:
  chart: {spec: {chart: web, sourceRef: {kind: GitRepository, name: flux-system}}}
  postRenderers: [kustomize: {patches: [{target: {name: web}, patch: '%s'}]}]
"""
BARE = "{name: app, image: app}"


@pytest.mark.parametrize(
    ("containers", "index", "name", "rules"),
    [
        (f"[{APP}]", 0, "app", {"QOS713"}),
        (f"[{APP}, {SIDECAR}]", 0, "app", {"QOS713"}),
        (f"[{BARE}, {SIDECAR}]", 1, "proxy", {"QOS103", "QOS713"}),
    ],
)
def test_patch_of_a_chart_explains_what_it_drops(repository, containers, index, name, rules):
    path = f"/spec/template/spec/containers/{index}"
    operation = {"op": "replace", "path": path, "value": {"name": name, "image": "other"}}
    files = {
        "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "web/templates/web.yaml": deployment("web", containers),
        "release.yaml": POST_RENDERED % json.dumps([operation]),
    }
    assert {item.rule for item in repository.write(files).check().findings} == rules


@pytest.mark.parametrize(
    ("resource", "rules"), [("memory", {"QOS011"}), ("cpu", {"QOS011", "QOS111"})]
)
def test_lost_setting_explains_only_its_own_request(repository, gate, resource, rules):
    patch = json_patch(("add", f"/requests/{resource}", "1Gi" if resource == "memory" else 1))
    after = deployment("web", "[{name: app, image: app, resources: {requests: {cpu: 100m}}}]")
    after = after.replace("100m", "100m,\n        ephemeral-storage: 1Gi")
    before = after if resource == "memory" else after.replace("ephemeral-storage", "memory")
    overlay = OVERLAY % "{target: {name: web}, path: size.yaml}"
    files = {"base/web.yaml": before, "prod/kustomization.yaml": overlay, "prod/size.yaml": patch}
    repository.write({**PATCHED, **files}).commit()
    _, output = gate({"base/web.yaml": after, "prod/kustomization.yaml": "resources: [../base]"})
    assert set(re.findall(r"warning: (QOS[01]11)", output)) == rules, output


@pytest.mark.parametrize("prefix", ["", "web-"])
@pytest.mark.parametrize(("web", "database", "count"), [(APP, BARE, 0), (BARE, APP, 1)])
def test_patched_object_of_a_chart_is_compared_with_itself(
    repository, prefix, web, database, count
):
    value = [{"name": "app", "image": "other"}]
    operation = {"op": "replace", "path": "/spec/template/spec/containers", "value": value}
    kustomization = {
        "namePrefix": prefix,
        "helmCharts": [{"name": "web"}],
        "patches": [{"target": {"name": "web-db"}, "patch": json.dumps([operation])}],
    }
    workloads = deployment("web", f"[{web}]"), deployment("web-db", f"[{database}]")
    files = {
        "app/charts/web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "app/charts/web/values.yaml": "{}",
        "app/charts/web/templates/all.yaml": "---\n".join(workloads),
        "app/kustomization.yaml": json.dumps(kustomization),
    }
    assert len(list_findings(repository.write(files).check(), "QOS713")) == count
