"""`check --fix --unsafe-fixes`: the amounts, the files that get them, and the refusals."""

import json
import re
import textwrap

import pytest

from qoslint.source.document import load_yaml
from tests.builders import build_object, deployment
from tests.fixing.builders import (
    GENERATED,
    PROD,
    REMOTES,
    URL,
    application_set,
    chart,
    generated_overlays,
    overlays,
    read_snippet,
)
from tests.remote.download.builders import (
    application,
    argo_object,
    chart_spec,
    flux_source,
    release,
)
from tests.usage.snapshot.builders import HISTORY, KILL, PEAK, limit_range, memory, snapshot


@pytest.mark.parametrize(
    ("before", "usage", "options", "after"),
    [
        (memory(100, 900), PEAK, [], memory(464, 900)),
        (memory(100, 450), PEAK, [], memory(464, 528)),
        (memory(400, 420), PEAK, [], memory(400, 528)),
        (memory(420, 420), PEAK, [], memory(528, 528)),
        (memory(None, 420), PEAK, [], memory(None, 528)),
        (memory(100), {**PEAK, "sample": True}, [], memory(464)),
        (memory(100, 420), PEAK, ["--headroom=0"], memory(400, 448)),
        (
            memory(500, 1000),
            {**PEAK, **KILL},
            [],
            "{requests: {memory: 500Mi}, limits: {memory: 2Gi}}",
        ),
        (memory(500, 1000), KILL, [], "{requests: {memory: 500Mi}, limits: {memory: 2Gi}}"),
        (memory(1000, 1000), KILL, [], memory(1408, 1408)),
        (memory(2000, 3000), PEAK, ["--downsize"], memory(464, 3000)),
        (
            "{requests: &same {memory: '420Mi'}, limits: *same} # why",
            PEAK,
            [],
            "{requests: &same {memory: '528Mi'}, limits: *same} # why",
        ),
    ],
)
def test_formula(resize, before, usage, options, after):
    changed, _ = resize({"web.yaml": deployment("web", before)}, {"shop/web": usage}, *options)
    assert changed == {"web.yaml": deployment("web", after)}


@pytest.mark.parametrize(
    ("usage", "option", "message"),
    [
        (PEAK, "--extend=QOS413", "lowering needs --downsize"),
        ({**PEAK, "sample": True}, "--downsize", "lowering needs 7 days"),
        ({**PEAK, **KILL}, "--downsize", "it was OOM-killed"),
        ({"memory": "3Gi"}, "--ignore=QOS412", "0 containers resized"),
    ],
)
def test_request_is_kept(resize, usage, option, message):
    changed, output = resize(
        {"web.yaml": deployment("web", memory(2000))}, {"shop/web": usage}, option
    )
    assert not changed
    assert message in output


def test_best_effort_pod_gets_requests(resize):
    text = deployment(replicas=3)
    changed, output = resize({"web.yaml": text}, {"shop/web": {**PEAK, "cpu": "100m"}})
    added = "resources:\n  requests:\n    memory: 464Mi\n    cpu: 120m\n"
    assert changed == {"web.yaml": text + textwrap.indent(added, " " * 10)}
    assert "CPU +360m, memory +1.4Gi" in output


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("web.json", json.dumps(load_yaml(deployment("web", memory(100))), indent=2)),
        ("web.yaml.j2", deployment("web", memory(100)).replace("app:1", "{{ image }}")),
        ("all.yaml", f"# é😀\n{deployment('api')}{deployment('web', memory(100))}"),
        ("pod-level.yaml", f"{deployment()}      resources: {memory(100)}\n"),
    ],
)
def test_only_the_amount_changes(resize, name, text):
    assert resize({name: text}, {"shop/web": PEAK})[0] == {name: text.replace("100Mi", "464Mi")}


def test_blank_line_of_a_kept_block_stays_in_it(resize):
    text = (
        deployment()
        + "          args:\n            - |+\n              a\n\n      os: {name: linux}\n"
    )
    changed, _ = resize({"web.yaml": text}, {"shop/web": PEAK})
    (container,) = load_yaml(changed["web.yaml"])["spec"]["template"]["spec"]["containers"]
    assert container["args"] == ["a\n\n"]


def test_edit_that_would_change_another_value_is_refused(resize):
    # The line break before a new key would become a part of the last argument.
    text = deployment() + "          args:\n            - |\n              a"
    changed, output = resize({"web.yaml": text}, {"shop/web": PEAK})
    assert not changed
    assert "merge this into web.yaml:" in output


@pytest.mark.parametrize(
    ("usage", "amounts"),
    [
        ({"memory": "880Mi", "cpu": "860m"}, "memory: 1Gi, cpu: 990m"),
        ({"memory": "900Mi", "cpu": "880m"}, "memory: 1152Mi, cpu: 1100m"),
    ],
)
def test_large_amounts_have_larger_steps(resize, usage, amounts):
    files = {"web.yaml": deployment("web", "{requests: {memory: 1Mi, cpu: 1m}}")}
    assert amounts in resize(files, {"shop/web": usage})[0]["web.yaml"]


def test_template_parameter_is_not_replaced(resize):
    template = build_object("Template", "web", api_version="template.openshift.io/v1")
    template["objects"] = [load_yaml(deployment("web", "{requests: {memory: '${MEMORY}'}}"))]
    template["parameters"] = [{"name": "MEMORY", "value": "100Mi"}]
    changed, output = resize({"web.json": json.dumps(template)}, {"shop/web": PEAK})
    assert not changed
    assert "a template parameter sets the value" in output


def test_krr_recommendation_is_written_without_headroom(resize):
    scan = {
        "object": {"namespace": "shop", "kind": "Deployment", "name": "web", "container": "app"},
        "recommended": {"requests": {"memory": {"value": 700 * 2**20}, "cpu": {"value": 0.25}}},
    }
    files = {
        "web.yaml": deployment("web", memory(100, 256)),
        "krr.json": json.dumps({"scans": [scan], "strategy": {"name": "simple"}}),
    }
    changed, _ = resize(files, {}, "--usage=krr.json")
    assert "{requests: {memory: 704Mi, cpu: 250m}, limits: {memory: 704Mi}}" in changed["web.yaml"]


def test_default_request_does_not_follow_a_new_limit(resize):
    defaults = limit_range(default={"memory": "420Mi"}, defaultRequest={"memory": "410Mi"})
    files = {"web.yaml": deployment(), "limits.json": json.dumps(defaults)}
    assert "410Mi/420Mi  410Mi/528Mi" in resize(files, {"shop/web": PEAK})[1]


def quota(amount):
    return build_object("ResourceQuota", "total", spec={"hard": {"requests.memory": amount}})


@pytest.mark.parametrize(
    ("name", "obstacle", "reason"),
    [
        ("a.json", limit_range(max={"memory": "1Gi"}), "LimitRange shop/bounds would reject"),
        ("a.json", quota("2500Mi"), "ResourceQuota shop/total would need 2768Mi requests.memory"),
        ("a.json", quota("3Gi"), "to roll out or scale Deployment shop/big"),
        (
            ".qoslint.yaml",
            {"nodes": [{"name": "small", "capacity": {"memory": "2Gi"}}]},
            "not fit on node small",
        ),
        (
            "a.json",
            build_object(
                "VerticalPodAutoscaler",
                "big",
                api_version="autoscaling.k8s.io/v1",
                spec={"targetRef": {"kind": "Deployment", "name": "big"}},
            ),
            "VerticalPodAutoscaler sets its resources",
        ),
    ],
)
def test_only_the_harmful_edit_is_refused(resize, name, obstacle, reason):
    files = {f"{app}.yaml": deployment(app, memory(100, 900)) for app in ("web", "big")}
    usage = {"shop/web": PEAK, "shop/big": {"memory": "2000Mi"}}
    changed, output = resize({**files, name: json.dumps(obstacle)}, usage)
    assert list(changed) == ["web.yaml"]
    assert reason in output


def test_other_container_of_a_refused_pod_is_resized(resize):
    sidecar = f"        - {{name: log, image: log, resources: {memory(10, 900)}}}\n"
    files = {
        "web.yaml": deployment("web", memory(100, 900)) + sidecar,
        "limits.json": json.dumps(limit_range(max={"memory": "1Gi"})),
        "top.txt": "shop web-6d4cf56db6-x2k9l log 0m 400Mi",
    }
    changed, _ = resize(files, {"shop/web": {"memory": "2Gi"}}, "--usage=top.txt")
    assert changed == {"web.yaml": files["web.yaml"].replace("10Mi", "464Mi")}


def with_alias(kind, **spec):
    """Return a List in which another object has the memory request of shop/web."""
    web = json.dumps(load_yaml(deployment("web", "{requests: {memory: ANCHOR}}")))
    other = json.dumps(build_object(kind, "other", spec=spec))
    text = f"apiVersion: v1\nkind: List\nitems:\n  - {web}\n  - {other}\n"
    return {"all.yaml": text.replace('"ANCHOR"', "&size 1Gi").replace('"ALIAS"', "*size")}


@pytest.mark.parametrize(
    ("field", "peak", "is_edited"),
    [("memory", "2Gi", True), ("memory", "100Mi", False), ("storage", "2Gi", False)],
)
def test_other_users_of_an_anchor_are_protected_or_named(resize, field, peak, is_edited):
    files = with_alias("Database", requests={field: "ALIAS"})
    changed, output = resize(files, {"shop/web": {**PEAK, "memory": peak}}, "--downsize")
    assert bool(changed) == is_edited
    assert f"requests.{field}" in output
    assert "merge this" not in output


def test_wide_table_has_names_on_their_own_lines(resize):
    name = "long-" * 6 + "name"
    _, output = resize({"web.yaml": deployment(name, memory(100, 900))}, {f"shop/{name}": PEAK})
    assert f"\nDeployment shop/{name} [app]\n  memory  100Mi/900Mi  464Mi/900Mi" in output


DEV = "overlays/dev/kustomization.yaml"


@pytest.mark.slow
class TestKustomize:
    @pytest.mark.parametrize("base", [100, 700, 2000])
    def test_shared_line_gets_the_largest_need(self, resize, base):
        usage = {"dev/web": {**PEAK, "memory": "200Mi"}, "prod/web": PEAK}
        changed, _ = resize(generated_overlays(memory(base)), usage, "--downsize")
        assert changed == {"base/web.yaml": deployment("web", memory(464))}

    @pytest.mark.parametrize("paths", [[], ["base", "overlays/dev"], ["--cluster=dev"]])
    def test_unmeasured_sharer_keeps_the_line(self, resize, repository, paths):
        repository.write({".qoslint.yaml": "{}"})
        changed, output = resize(
            generated_overlays(memory(2000)), {"dev/web": PEAK}, "--downsize", *paths
        )
        assert not changed
        assert "shared with Deployment prod/web" in output

    @pytest.mark.parametrize(("base", "prod"), [(2000, "900Mi"), (100, "80Mi")])
    def test_one_run_is_enough(self, resize, base, prod):
        # Either prod stops reading the base, or dev raises the base far above prod's need.
        files = overlays(memory(base), "- {op: replace, path: /spec/replicas, value: 6}\n")
        files[DEV] = GENERATED + files[DEV]
        usage = {"dev/web": PEAK, "prod/web": {**PEAK, "memory": prod}}
        assert list(resize(files, usage, "--downsize")[0]) == ["base/web.yaml", PROD]

    def test_base_of_an_overlay_that_does_not_build_is_not_edited(self, resize):
        files = overlays(memory(2000), "- {op: replace, path: /no/such/field, value: 1}\n")
        options = "--downsize", "--fail-on=never"
        assert list(resize(files, {"dev/web": PEAK}, *options, cluster="dev")[0]) == [DEV]
        files[DEV] = GENERATED + files[DEV]
        changed, output = resize(files, {"dev/web": PEAK}, *options, cluster="dev")
        assert not changed
        assert "overlays/prod reads base/web.yaml too" in output
        assert "merge this into a new overlay that builds on overlays/dev" in output

    def test_overlay_outside_the_configured_clusters_does_not_change(self, resize):
        config = {".qoslint.yaml": "clusters: [{name: dev, paths: [overlays/dev]}]"}
        changed, output = resize({**generated_overlays(memory(100)), **config}, {"dev/web": PEAK})
        assert not changed
        assert "requests.memory of Deployment web of overlays/prod" in output

    def test_sharer_stays_guaranteed(self, resize):
        patch = deployment("web", "{requests: {memory: 420Mi}}")
        files = generated_overlays(
            "{requests: {memory: 400Mi}, limits: {cpu: 1, memory: 420Mi}}", patch
        )
        files["other.yaml"] = deployment("other", memory(100))
        changed, output = resize(files, {"dev/web": PEAK, "shop/other": PEAK})
        assert list(changed) == ["other.yaml"]
        assert "prod/web would no longer be Guaranteed" in output

    def test_resizes_that_harm_each_others_workloads_are_told_apart(self, resize):
        files = generated_overlays("{requests: {cpu: 10m, memory: 100Mi}}")
        files["base/kustomization.yaml"] = "resources: [web.yaml, limits.json]\n"
        files["base/limits.json"] = json.dumps(limit_range(max={"cpu": "1"}))
        changed, output = resize(files, {"dev/web": PEAK, "prod/web": {"cpu": "2"}})
        assert changed == {"base/web.yaml": files["base/web.yaml"].replace("100Mi", "464Mi")}
        assert "would reject" in output

    def test_missing_key_joins_the_patch(self, resize):
        files = overlays(None, deployment("web", "{requests: {cpu: 1}}"))
        changed, _ = resize(files, {"prod/web": PEAK})
        assert changed == {PROD: files[PROD].replace("cpu: 1", "cpu: 1, memory: 464Mi")}

    def test_json_patch(self, resize):
        path = "/spec/template/spec/containers/0/resources/requests/memory"
        files = overlays(memory(100), f"- {{op: replace, path: {path}, value: 200Mi}}\n")
        changed, _ = resize(files, {"prod/web": PEAK})
        assert changed == {PROD: files[PROD].replace("200Mi", "464Mi")}

    @pytest.mark.parametrize(
        ("patch", "added"),
        [
            (
                "kind: Deployment\napiVersion: apps/v1\nmetadata: {name: web}\n"
                "spec:\n  replicas: 6\n",
                "  template:\n    spec:\n      containers:\n        - name: app\n"
                "          resources:\n            requests:\n              memory: 464Mi\n",
            ),
            (
                "- {op: replace, path: /spec/template/spec/containers/0/image, value: a}\n",
                "- op: add\n  path: /spec/template/spec/containers/0/resources/requests/memory\n"
                "  value: 464Mi\n",
            ),
        ],
    )
    def test_own_patch_is_preferred_to_the_base(self, resize, patch, added):
        files = overlays(memory(100), patch)
        changed, output = resize(files, {"prod/web": PEAK})
        assert changed == {PROD: files[PROD] + textwrap.indent(added, " " * 6)}
        assert "dev" not in output

    def test_patch_that_selects_another_workload_too_is_not_own(self, resize):
        files = overlays(memory(100), "- {op: replace, path: /spec/replicas, value: 6}\n")
        files["base/web.yaml"] += deployment("api", memory(200))
        changed, _ = resize(files, {"prod/web": PEAK})
        assert list(changed) == [PROD]
        assert len(load_yaml(changed[PROD])["patches"]) == 2

    def test_patch_overrides_a_generated_base(self, resize):
        files = overlays(memory(100), "- {op: replace, path: /spec/replicas, value: 6}\n")
        files["base/web.yaml"] = "# DO NOT EDIT\n" + files["base/web.yaml"]
        del files["overlays/dev/kustomization.yaml"]
        assert list(resize(files, {"prod/web": PEAK})[0]) == [PROD]

    def test_missing_key_joins_its_relatives_in_a_shared_patch(self, resize):
        files = generated_overlays(None)
        files["base/kustomization.yaml"] += "patches: [{path: size.yaml}]\n"
        files["base/size.yaml"] = deployment("web", "{requests: {cpu: 10m}}")
        assert list(resize(files, {"dev/web": PEAK, "prod/web": PEAK})[0]) == ["base/size.yaml"]

    def test_missing_key_does_not_join_an_operation(self, resize):
        path = "/spec/template/spec/containers/0/resources/requests/cpu"
        files = overlays("{requests: {cpu: 1}}", f"- {{op: replace, path: {path}, value: 2}}\n")
        changed, _ = resize(files, {"prod/web": PEAK})
        assert "requests/memory" in changed[PROD]

    def test_patch_for_a_kind_is_not_own_in_a_shared_component(self, resize):
        files = overlays(memory(100))
        files["extra/kustomization.yaml"] = (
            "kind: Component\npatches: [{path: patch.yaml, target: {kind: Deployment}}]\n"
        )
        files["extra/patch.yaml"] = "- {op: replace, path: /spec/replicas, value: 6}\n"
        files[PROD] += "components: [../../extra]\n"
        files["overlays/qa/kustomization.yaml"] = files[PROD].replace("prod", "qa")
        usage = {f"{name}/web": PEAK for name in ("dev", "qa", "prod")}
        assert set(resize(files, usage)[0]) == {DEV, PROD, "overlays/qa/kustomization.yaml"}

    def test_patch_of_a_component_that_others_use_is_not_own(self, resize):
        files = overlays(memory(100))
        files["overlays/qa/kustomization.yaml"] = "namespace: qa\nresources: [../../base]\n"
        files["extra/kustomization.yaml"] = (
            "kind: Component\npatches: [{path: patch.yaml, target: {kind: Deployment}}]\n"
        )
        files["extra/patch.yaml"] = "- {op: replace, path: /spec/replicas, value: 6}\n"
        files["api/api.yaml"] = deployment("api", memory(100))
        files["api/kustomization.yaml"] = "resources: [api.yaml]\ncomponents: [../extra]\n"
        files[PROD] += "components: [../../extra]\n"
        usage = {f"{name}/web": PEAK for name in ("dev", "qa", "prod")}
        assert set(resize(files, usage)[0]) == {DEV, PROD, "overlays/qa/kustomization.yaml"}

    @pytest.mark.parametrize("options", [[], ["--cluster=prod"]])
    def test_other_users_of_a_shared_line_are_named(self, resize, options):
        usage = {"prod/web": PEAK, "dev/web": {"memory": "90Mi"}}
        _, output = resize(generated_overlays(memory(100)), usage, *options)
        assert re.search(r"Resized in dev.*\n.*\n(.*\n)?.*memory \(1\) +100Mi", output)
        assert "(1) Changes only because it shares the edited line" in output

    @pytest.mark.parametrize("base", [None, memory(100), memory(400, 420)])
    def test_unmeasured_environment_does_not_change(self, resize, repository, base):
        files = generated_overlays(base)
        changed, output = resize(files, {"prod/web": PEAK})
        assert not changed
        assert "also change Deployment dev/web in dev, which was not measured" in output
        repository.write({PROD: files[PROD] + read_snippet(output, "builds on overlays/prod")})
        assert resize({}, {"prod/web": PEAK})[1] == "0 containers resized in 0 files.\n"

    def test_unmeasured_environment_with_an_unknown_pod_does_not_change(self, resize):
        files = generated_overlays(memory(100), deployment("web", "{limits: {cpu: '${CPU}'}}"))
        changed, output = resize(files, {"dev/web": PEAK})
        assert not changed
        assert "prod/web in prod, which was not measured" in output

    def test_patch_is_not_printed_for_an_overlay_that_another_builds_on(self, resize):
        files = overlays(memory(100))
        files["overlays/dev/kustomization.yaml"] = "namespace: dev\nresources: [../prod]\n"
        changed, output = resize(files, {"prod/web": PEAK})
        assert not changed
        assert "merge this into a new overlay that builds on overlays/prod:" in output

    def test_generated_base_is_patched_under_its_own_name(self, resize):
        files = overlays(None)
        files["base/web.yaml"] = (
            "# Code generated by a tool. DO NOT EDIT.\n" + files["base/web.yaml"]
        )
        files[PROD] += "namePrefix: x-\n"
        assert list(resize(files, {"prod/x-web": PEAK})[0]) == [PROD]
        assert resize({}, {"prod/x-web": PEAK})[1] == "0 containers resized in 0 files.\n"

    def test_printed_patch_keeps_the_edits_that_were_made(self, resize):
        files = generated_overlays("{requests: {cpu: 10m, memory: 2000Mi}}")
        usage = {"prod/web": {**PEAK, "cpu": "100m"}, "dev/web": {"cpu": "5m"}}
        changed, output = resize(files, usage, "--downsize")
        assert "{cpu: 120m, memory: 2000Mi}" in changed["base/web.yaml"]
        (patch,) = load_yaml(read_snippet(output, "builds on overlays/prod"))["patches"]
        (container,) = load_yaml(patch["patch"])["spec"]["template"]["spec"]["containers"]
        assert container == {"name": "app", "resources": {"requests": {"memory": "464Mi"}}}

    def test_base_outside_the_path_is_not_edited(self, resize, repository):
        repository.write({".qoslint.yaml": "{}"})
        changed, output = resize(
            generated_overlays(memory(100)), {"prod/web": PEAK}, "overlays/prod"
        )
        assert not changed
        assert "base/web.yaml is outside the paths" in output


ADDED = "app:\n  resources:\n    requests:\n      memory: 464Mi\n"


@pytest.mark.slow
class TestHelm:
    def test_values_of_a_local_chart(self, resize):
        changed, _ = resize(chart(), {"shop/web": PEAK})
        assert changed == {"web/values.yaml": ADDED.replace("resources:", "resources: # none")}

    def test_shared_template_gets_a_new_value_instead_of_a_copy(self, resize):
        files = chart(memory(100))
        files |= {
            f"web/values-{stage}.yaml": f"app: {{stage: {stage}}}" for stage in ("dev", "prod")
        }
        changed, output = resize(files, {"shop/web": PEAK}, cluster="prod")
        assert not changed
        assert "merge this into a new Helm value for this environment alone" in output
        assert "the container at web/templates/app.yaml:" in output

    def test_literal_in_a_template(self, resize):
        files, name = chart(memory(100)), "web/templates/app.yaml"
        files[name] += "{{- if .Values.paused }}\n  paused: true\n{{- end }}\n"
        changed, _ = resize(files, {"shop/web": PEAK})
        assert changed == {name: files[name].replace("100Mi", "464Mi")}

    @pytest.mark.parametrize(
        "rest",
        [
            "",
            "          env:\n            {{- toJson list | nindent 12 }}\n",
            "          {{- if .Values.app }}\n          tty: true\n          {{- end }}\n",
        ],
    )
    def test_key_is_added_to_a_template(self, resize, rest):
        files, name = chart(None), "web/templates/app.yaml"
        added = textwrap.indent("resources:\n  requests:\n    memory: 464Mi\n", " " * 10)
        changed, _ = resize({**files, name: files[name] + rest}, {"shop/web": PEAK})
        assert changed == {name: files[name] + added + rest}

    def test_template_that_is_not_yaml_gets_only_its_literals_replaced(self, resize):
        files, name = chart(memory(100)), "web/templates/app.yaml"
        files[name] += "  paused: {{ if true }}false{{ else }}a: b: [{{ end }}\n"
        changed, _ = resize(files, {"shop/web": {**PEAK, "cpu": "100m"}})
        assert changed == {name: files[name].replace("100Mi", "464Mi")}

    def test_argo_parameter(self, resize):
        parameter = "    - {name: app.resources.requests.memory, value: 100Mi}"
        other = "    - {name: tier, value: x}"
        app = application(URL, "HEAD", "path: web", "helm:", "  parameters:", parameter, other)
        changed, _ = resize({**REMOTES, **chart(), "a.yaml": app}, {"shop/a": PEAK})
        assert changed == {"a.yaml": app.replace("100Mi", "464Mi")}

    @pytest.mark.parametrize("failing_tier", ["none", "b"])
    def test_own_values_are_preferred_to_shared_ones(self, resize, failing_tier):
        files = {**REMOTES, **chart(), "web/common.yaml": ADDED.replace("464", "100")}
        failure = '{{ if eq .Values.tier "%s" }}{{ fail "no" }}{{ end }}'
        files["web/templates/fail.yaml"] = failure % failing_tier
        for name in "ab":
            helm = ("path: web", "helm:", f"  valueFiles: [common.yaml, {name}.yaml]")
            files[f"{name}.yaml"] = application(URL, "HEAD", *helm, name=name)
            files[f"web/{name}.yaml"] = f"tier: {name}\n"
        changed, _ = resize(files, {"shop/a": PEAK}, "--fail-on=never")
        assert changed == {"web/a.yaml": f"tier: a\n{ADDED}"}

    def test_values_that_an_unfetched_chart_reads_do_not_change(self, resize):
        files = {**REMOTES, **chart(), "common.yaml": ADDED.replace("464", "100")}
        files["a.yaml"] = application(
            URL, "HEAD", "path: web", "helm: {valueFiles: [/common.yaml]}"
        )
        remote = {"repoURL": "https://charts.example", "chart": "web", "targetRevision": "1.0.0"}
        other = load_yaml(application(URL, "HEAD", "path: web", name="b"))
        del other["spec"]["source"]
        other["spec"]["sources"] = [
            {**remote, "helm": {"valueFiles": ["$values/common.yaml"]}},
            {"repoURL": URL, "ref": "values"},
        ]
        files["b.yaml"] = json.dumps(other)
        changed, output = resize(files, {"shop/a": PEAK}, "--fail-on=never")
        assert "common.yaml" not in changed
        assert "merge this into common.yaml" not in output

    @pytest.mark.parametrize("directory", ["web", "."])
    def test_chart_that_a_failed_overlay_deploys_does_not_change(self, resize, directory):
        files = {name.replace("web", directory): text for name, text in chart(memory(100)).items()}
        files["base/a.yaml"] = application(URL, "HEAD", f"path: {directory}")
        files["base/kustomization.yaml"] = "resources: [a.yaml]\n"
        files["envs/prod/kustomization.yaml"] = "resources: [../../base]\n"
        files["envs/dev/kustomization.yaml"] = "resources: [../../base]\npatches: [{patch: x}]\n"
        changed, output = resize({**REMOTES, **files}, {"shop/a": PEAK}, "--fail-on=never")
        assert not changed
        assert "could not be rendered" in output

    @pytest.mark.parametrize("own", ["    values:\n      tier: x\n", ""])
    def test_values_that_an_app_of_apps_passes_on(self, resize, own):
        copy = "    {{- with .values }}{{ toYaml . | nindent 8 }}{{ end }}"
        inline = ("  values: |", "    shared: x", copy)
        helm = ("path: web", "helm:", *inline)
        app = application(URL, "HEAD", *helm, name="{{ .name }}")
        values = f"apps:\n  - name: b\n    values: {{tier: x}}\n  - name: a\n{own}"
        files = {
            **REMOTES,
            **chart(),
            "apps/Chart.yaml": "apiVersion: v2\nname: apps\nversion: 1.0.0\n",
            "apps/templates/apps.yaml": f"{{{{ range .Values.apps }}}}\n---\n{app}{{{{ end }}}}\n",
            "apps/values.yaml": values,
        }
        changed, _ = resize(files, {"shop/a": PEAK})
        added = ("" if own else "    values:\n") + textwrap.indent(ADDED, " " * 6)
        assert changed == {"apps/values.yaml": values + added}

    def test_app_of_apps_with_release_names_as_keys(self, resize):
        copy = "    {{- with $app.values }}{{ toYaml . | nindent 8 }}{{ end }}"
        inline = ("  values: |", "    shared: x", copy)
        app = application(URL, "HEAD", "path: web", "helm:", *inline, name="{{ $name }}")
        template = "{{ range $name, $app := .Values.apps }}\n---\n" + app + "{{ end }}\n"
        values = "apps:\n  b:\n    values: {tier: x}\n  a:\n    team: shop\n"
        files = {
            **REMOTES,
            **chart(),
            "apps/Chart.yaml": "apiVersion: v2\nname: apps\nversion: 1.0.0\n",
            "apps/templates/apps.yaml": template,
            "root.yaml": application(
                URL, "HEAD", "path: apps", "helm: {values: 'x: 1'}", name="root"
            ),
            "apps/values.yaml": values,
        }
        changed, _ = resize(files, {"shop/a": PEAK})
        added = "    values:\n" + textwrap.indent(ADDED, " " * 6)
        assert changed == {"apps/values.yaml": values + added}

    def test_app_of_apps_with_an_empty_entry(self, resize):
        copy = "    {{- with $app }}{{ toYaml . | nindent 8 }}{{ end }}"
        inline = ("  values: |", "    shared: x", copy)
        app = application(URL, "HEAD", "path: web", "helm:", *inline, name="{{ $name }}")
        template = "{{ range $name, $app := .Values.apps }}\n---\n" + app + "{{ end }}\n"
        files = {
            **REMOTES,
            **chart(),
            "apps/Chart.yaml": "apiVersion: v2\nname: apps\nversion: 1.0.0\n",
            "apps/templates/apps.yaml": template,
            "apps/values.yaml": "apps:\n  a: {}\n  b: {tier: x}\n",
        }
        changed, _ = resize(files, {"shop/a": PEAK})
        assert list(changed) == ["apps/values.yaml"]
        apps = {"a": load_yaml(ADDED), "b": {"tier": "x"}}
        assert load_yaml(changed["apps/values.yaml"]) == {"apps": apps}

    def test_key_that_an_app_of_apps_renames(self, resize):
        inline = "  valuesObject: {app: {resources: {{ toJson .Values.sizes }} }}"
        files = (
            REMOTES
            | chart()
            | {
                "apps/Chart.yaml": "apiVersion: v2\nname: apps\nversion: 1.0.0\n",
                "apps/templates/a.yaml": application(URL, "HEAD", "path: web", "helm:", inline),
                "apps/values.yaml": "sizes: {requests: {cpu: 1}}\n",
            }
        )
        changed, _ = resize(files, {"shop/a": PEAK})
        assert changed == {"apps/values.yaml": "sizes: {requests: {cpu: 1, memory: 464Mi}}\n"}

    def test_values_in_the_template_of_an_application_set(self, resize):
        generator = application_set("prod")
        helm = {"releaseName": "a", "valuesObject": {"tier": "{{env}}"}}
        generator["spec"]["template"]["spec"]["source"] |= {"path": "web", "helm": helm}
        files = REMOTES | chart() | {"set.yaml": json.dumps(generator, indent=2)}
        files["web/values.yaml"] = "# DO NOT EDIT\napp: {}"
        changed, _ = resize(files, {"shop/a": PEAK})
        helm["valuesObject"] |= load_yaml(ADDED)
        assert load_yaml(changed["set.yaml"]) == generator

    def test_release_of_a_shared_chart_gets_values_in_its_patch(self, resize):
        files = {**REMOTES, **chart(), "base/source.yaml": flux_source("GitRepository", URL)}
        files["base/a.yaml"] = release(*chart_spec("*", "GitRepository"))
        files["base/kustomization.yaml"] = "resources: [source.yaml, a.yaml]\n"
        files["overlays/dev/kustomization.yaml"] = "resources: [../../base]\n"
        files[PROD] = "resources: [../../base]\npatches: [{path: a.yaml}]\n"
        patch = files["overlays/prod/a.yaml"] = release("interval: 1h")
        changed, _ = resize(files, {"shop/a": PEAK}, cluster="prod")
        values = textwrap.indent(ADDED, " " * 4)
        assert changed == {"overlays/prod/a.yaml": f"{patch}  values:\n{values}"}

    def test_defaults_that_flux_skips_are_not_edited(self, resize):
        files = {**REMOTES, **chart(), "source.yaml": flux_source("GitRepository", URL)}
        files["a.yaml"] = release(
            *chart_spec("*", "GitRepository"), "    valuesFiles: [web/a.yaml]"
        )
        files["web/a.yaml"] = "app: {}\n"
        assert list(resize(files, {"shop/a": PEAK})[0]) == ["web/a.yaml"]

    def test_inline_values_may_extend_the_block_of_a_shared_file(self, resize):
        files = {**REMOTES, **chart(), "web/common.yaml": "app: {resources: {limits: {cpu: 1}}}\n"}
        for name in "ab":
            helm = "helm: {valueFiles: [common.yaml]}"
            files[f"{name}.yaml"] = application(URL, "HEAD", "path: web", helm, name=name)
        assert list(resize(files, {"shop/a": PEAK})[0]) == ["a.yaml"]

    def test_parameter_of_an_application_set_is_held_back(self, resize):
        generator = application_set("100Mi")
        parameter = {"name": "app.resources.requests.memory", "value": "{{env}}"}
        helm = {"releaseName": "a", "parameters": [parameter]}
        generator["spec"]["template"]["spec"]["source"] |= {"path": "web", "helm": helm}
        files = REMOTES | chart() | {"set.yaml": json.dumps(generator)}
        changed, output = resize(files, {"shop/a": PEAK})
        assert not changed
        assert "Held back" in output

    def test_application_set_gets_no_source_of_its_own(self, resize):
        generator = application_set("dev", "prod")
        helm = {"releaseName": "{{env}}"}
        generator["spec"]["template"]["spec"]["source"] |= {"path": "web", "helm": helm}
        files = REMOTES | chart() | {"set.yaml": json.dumps(generator)}
        assert list(resize(files, {"shop/dev": PEAK, "shop/prod": PEAK})[0]) == ["web/values.yaml"]

    def test_chart_without_defaults_gets_no_new_file(self, resize):
        files = REMOTES | chart("{{ toJson (.Values.resources | default dict) }}")
        del files["web/values.yaml"]
        files["a.yaml"] = application(URL, "HEAD", "path: web")
        assert list(resize(files, {"shop/a": PEAK})[0]) == ["a.yaml"]

    def test_amount_that_another_edit_raises_is_not_pinned(self, resize):
        shared = "{requests: {cpu: 10m, memory: 100Mi}}"
        values = f"resources: {shared}\napp: {{resources: {memory(200)}}}\n"
        files = chart("{{ merge .Values.app.resources .Values.resources | toJson }}", values)
        changed, _ = resize(files, {"shop/web": {**PEAK, "cpu": "100m"}})
        assert changed["web/values.yaml"] == values.replace("200Mi", "464Mi").replace("10m", "120m")

    def test_raise_that_harms_the_same_release_is_not_printed(self, resize):
        files = chart(values="app: {resources: {requests: {cpu: 10m}}}\n")
        files["web/templates/db.yaml"] = deployment("db", "{{ toJson .Values.app.resources }}")
        autoscalers = {"shop/Deployment/db": ["cpu"]}
        usage = {"shop/web": {"cpu": "100m"}, "shop/db": {"cpu": "5m"}}
        changed, output = resize(files, usage, autoscalers=autoscalers)
        assert not changed
        assert "threshold of the autoscaler" in output
        assert "merge this" not in output

    @pytest.mark.parametrize(
        ("existing", "place"),
        [
            ("", "in a.yaml"),
            (
                "  postRenderers:\n  - kustomize: {images: [{name: app, newTag: '2'}]}\n",
                "in a.yaml, at the end of the list",
            ),
        ],
    )
    def test_one_post_renderer_sizes_the_whole_release(self, resize, repository, existing, place):
        files = {**REMOTES, **chart("{{ dict | toJson }}")}
        files["web/templates/db.yaml"] = deployment("db", "{{ dict | toJson }}")
        files["source.yaml"] = flux_source("GitRepository", URL)
        files["a.yaml"] = release(*chart_spec("*", "GitRepository"), name="a") + existing
        usage = {"shop/a": PEAK, "shop/db": PEAK}
        output = resize(files, usage)[1]
        assert output.count("merge this") == 1
        snippet = read_snippet(output, place)
        assert (existing + snippet).count("postRenderers:") == 1
        repository.write({"a.yaml": files["a.yaml"] + textwrap.indent(snippet, "  ")})
        assert "Held back" not in resize({}, usage)[1]

    def test_value_that_another_workload_of_the_release_needs_is_not_printed(self, resize):
        files = chart(values=f"app: {{resources: {memory(2000)}}}\n")
        files["web/templates/db.yaml"] = deployment("db", "{{ toJson .Values.app.resources }}")
        changed, output = resize(files, {"shop/web": PEAK}, "--downsize")
        assert not changed
        assert "shared with Deployment shop/db" in output
        assert "merge this" not in output

    def test_chart_without_a_setting(self, resize):
        changed, output = resize(chart("{{ dict | toJson }}"), {"shop/web": PEAK})
        assert not changed
        assert "because qoslint found no Helm value" in output

    def test_preset_is_copied_when_a_value_replaces_it(self, resize):
        custom = "{{ with .Values.app.resources }}{{ toJson . }}"
        preset = custom + "{{ else }} " + memory(100, 900) + " {{ end }}"
        changed, output = resize(chart(preset), {"shop/web": PEAK})
        assert list(changed) == ["web/values.yaml"]
        assert "100Mi/900Mi  464Mi/900Mi" in output

    @pytest.mark.parametrize("field", ["values: |", "valuesObject:"])
    def test_default_of_a_shared_chart_is_overridden(self, resize, field):
        files = {**REMOTES, **chart(values=f"app: {{resources: {memory(100)}}}\n")}
        for name in "ab":
            helm = ("path: web", "helm:", f"  {field}", "    tier: x")
            files[f"{name}.yaml"] = application(URL, "HEAD", *helm, name=name)
        changed, _ = resize(files, {"shop/a": PEAK})
        assert changed == {"a.yaml": files["a.yaml"] + textwrap.indent(ADDED, " " * 8)}

    @pytest.mark.parametrize("inline", [(), ("  valuesObject: {tier: x}",)])
    def test_inline_values_do_not_shadow_an_own_file(self, resize, repository, inline):
        helm = ("path: web", "helm:", "  valueFiles: [/env/a.yaml]", *inline)
        files = {**REMOTES, **chart(), "a.yaml": application(URL, "HEAD", *helm)}
        files["env/a.yaml"] = ADDED.replace("464", "100")
        files["env/kustomization.yaml"] = "resources: [a.yaml]\n"  # It does not build.
        changed, output = resize(files, {"shop/a": PEAK}, "--fail-on=never")
        assert not changed
        assert read_snippet(output, "merge this into env/a.yaml") == ADDED

    def test_inline_values_do_not_split_the_block_of_an_own_file(self, resize):
        files = {**REMOTES, **chart()}
        for name in "ab":
            helm = ("path: web", "helm:", f"  valueFiles: [{name}.yaml]")
            files[f"{name}.yaml"] = application(URL, "HEAD", *helm, name=name)
            files[f"web/{name}.yaml"] = "# DO NOT EDIT\napp: {resources: {limits: {cpu: 1}}}\n"
        changed, output = resize(files, {"shop/a": PEAK})
        assert not changed
        assert "merge this" in output

    @pytest.mark.parametrize("measured", ["a", "ab"])
    def test_inline_values_do_not_shadow_a_shared_file(self, resize, measured):
        files = {**REMOTES, **chart(), "web/common.yaml": ADDED.replace("464", "100")}
        inline = "  valuesObject: {app: {resources: {limits: {cpu: 1}}}}"
        for name in "ab":
            helm = ("path: web", "helm:", "  valueFiles: [common.yaml]", inline)
            files[f"{name}.yaml"] = application(URL, "HEAD", *helm, name=name)
        changed, output = resize(files, {f"shop/{name}": PEAK for name in measured})
        assert changed == ({"web/common.yaml": ADDED} if measured == "ab" else {})
        assert ("merge this into the Helm values of" in output) is (measured == "a")

    @pytest.mark.parametrize("dev", ["", "components: [missing]\n"])
    def test_release_in_a_shared_base_gets_a_patch_that_works(self, resize, dev):
        files = {**REMOTES, **chart(), "base/source.yaml": flux_source("GitRepository", URL)}
        files["base/a.yaml"] = release(*chart_spec("*", "GitRepository"), name="a")
        files["base/kustomization.yaml"] = "resources: [source.yaml, a.yaml]\n"
        for name in ("dev", "prod"):
            files[f"overlays/{name}/kustomization.yaml"] = "resources: [../../base]\n"
        files["overlays/dev/kustomization.yaml"] += dev
        changed, _ = resize(files, {"shop/a": PEAK}, "--fail-on=never", cluster="prod")
        assert list(changed) == [PROD]
        _, output = resize({}, {"shop/a": PEAK}, "--fail-on=never", cluster="prod")
        assert output == "0 containers resized in 0 files.\n"

        values = "values: {app: {resources: {requests: {cpu: 10m}}}}"
        files = {"base/a.yaml": release(*chart_spec("*", "GitRepository"), values, name="a")}
        usage = {"shop/a": {**PEAK, "cpu": "100m"}}
        _, output = resize(files, usage, "--fail-on=never", cluster="prod")
        assert "10m" in output, "the patch must keep the values that the base gains"

    def test_json_patch_of_a_release_does_not_get_all_values(self, resize):
        files = {**REMOTES, **chart(), "base/source.yaml": flux_source("GitRepository", URL)}
        files["base/a.yaml"] = release(*chart_spec("*", "GitRepository"), name="a")
        files["base/kustomization.yaml"] = "resources: [source.yaml, a.yaml]\n"
        files["overlays/dev/kustomization.yaml"] = base = "resources: [../../base]\n"
        files[PROD] = base + "patches: [{path: patch.yaml, target: {kind: HelmRelease, name: a}}]\n"
        files["overlays/prod/patch.yaml"] = "- {op: add, path: /spec/timeout, value: 5m}\n"
        changed, _ = resize(files, {"shop/a": PEAK}, cluster="prod")
        assert list(changed) == [PROD]
        _, added = load_yaml(changed[PROD])["patches"]
        assert load_yaml(added["patch"])["spec"] == {"values": load_yaml(ADDED)}

    def test_release_that_kustomize_builds(self, resize):
        files = {**REMOTES, **chart(), "apps/source.yaml": flux_source("GitRepository", URL)}
        files["apps/kustomization.yaml"] = "resources: [source.yaml, a.yaml, b.yaml]\n"
        for name in "ab":
            spec = (*chart_spec("*", "GitRepository"), "values:", "  replicas: 2")
            files[f"apps/{name}.yaml"] = release(*spec, name=name)
        changed, _ = resize(files, {"shop/a": PEAK})
        assert changed == {"apps/a.yaml": files["apps/a.yaml"] + textwrap.indent(ADDED, " " * 4)}

    def test_empty_values_file(self, resize):
        files = {**chart(), "dev.yaml": "{}\n", "prod.yaml": "# nothing yet"}
        environments = {
            name: {"values": [f"/{name}.yaml"], "release": name} for name in ("dev", "prod")
        }
        files[".qoslint.yaml"] = json.dumps(
            {"charts": [{"path": "web", "environments": environments}]}
        )
        changed, _ = resize(files, {"shop/prod": PEAK})
        assert changed == {"prod.yaml": f"# nothing yet\n{ADDED}"}

    @pytest.mark.parametrize("has_file", [True, False])
    def test_chart_that_kustomize_inflates(self, resize, has_file):
        files = {f"app/charts/{name}": text for name, text in chart().items()}
        service = build_object("Service", "x-a")
        files["app/charts/web/templates/service.yaml"] = json.dumps(service)
        files["app/charts/web/templates/other.yaml"] = deployment("other", memory(100))
        text = "namePrefix: x-\nhelmCharts:\n  - name: web\n    releaseName: a\n"
        inline = textwrap.indent(ADDED, " " * 6)
        expected = {"app/kustomization.yaml": f"{text}    valuesInline:\n{inline}"}
        if has_file:
            text += "    valuesFile: values.yaml\n"
            files["app/values.yaml"] = "tier: x\n"
            expected = {"app/values.yaml": f"tier: x\n{ADDED}"}
        changed, _ = resize({**files, "app/kustomization.yaml": text}, {"shop/x-a": PEAK})
        assert changed == expected

    def test_manifest_in_a_templates_directory_is_no_chart(self, resize):
        name = "app/templates/web.yaml"
        files = {"kustomization.yaml": f"resources: [{name}]", name: deployment("web", memory(100))}
        assert list(resize(files, {"shop/web": PEAK})[0]) == [name]

    def test_patch_of_an_inflated_chart_is_edited(self, resize):
        files = {f"app/charts/{name}": text for name, text in chart().items()}
        files["app/kustomization.yaml"] = (
            "helmCharts: [{name: web, releaseName: a}]\npatches: [{path: patch.yaml}]\n"
        )
        files["app/patch.yaml"] = deployment("a", memory(100))
        changed, _ = resize(files, {"shop/a": PEAK})
        assert changed == {"app/patch.yaml": deployment("a", memory(464))}

    @pytest.mark.parametrize("resources", [None, memory(100)])
    def test_vendored_template_is_not_edited(self, resize, resources):
        app = application("https://charts.example", "1.0.0", "chart: web")
        files = {".qoslint.yaml": "remotes: {'https://charts.example/web': web}\n", "a.yaml": app}
        changed, output = resize({**files, **chart(resources)}, {"shop/a": PEAK})
        assert not changed
        assert "because qoslint found no Helm value" in output

    def test_values_go_to_the_source_with_the_chart(self, resize):
        other = f"  - {{repoURL: '{URL}', ref: values}}"
        source = (
            "  - repoURL: https://charts.example",
            "    chart: web",
            "    targetRevision: 1.0.0",
        )
        app = argo_object("sources:", other, *source)
        files = {".qoslint.yaml": "remotes: {'https://charts.example/web': web}\n", "a.yaml": app}
        changed, _ = resize({**files, **chart()}, {"shop/a": PEAK})
        values = textwrap.indent(ADDED, " " * 10)
        assert changed == {"a.yaml": f"{app}      helm:\n        valuesObject:\n{values}"}

    def test_list_item_is_edited_where_the_list_is(self, resize):
        values = f"apps: [{{resources: {memory(100)}}}]\n"
        files = REMOTES | chart("{{ toJson (first .Values.apps).resources }}", values)
        for name in "ab":
            helm = ("path: web", "helm:", "  valuesObject: {tier: x}")
            files[f"{name}.yaml"] = application(URL, "HEAD", *helm, name=name)
        changed, _ = resize(files, {"shop/a": PEAK, "shop/b": PEAK})
        assert changed == {"web/values.yaml": values.replace("100Mi", "464Mi")}

    def test_vendored_chart_is_not_edited(self, resize):
        app = application("https://charts.example", "1.0.0", "chart: web")
        files = {".qoslint.yaml": "remotes: {'https://charts.example/web': web}\n", "a.yaml": app}
        changed, _ = resize({**files, **chart()}, {"shop/a": PEAK})
        values = textwrap.indent(ADDED, " " * 8)
        assert changed == {"a.yaml": f"{app}    helm:\n      valuesObject:\n{values}"}


@pytest.mark.slow
class TestOwnCopies:
    WEB = deployment("web", memory(2000))

    def build_files(self, parent, web=WEB, set_file="apps/set.yaml"):
        return REMOTES | {
            set_file: json.dumps(application_set("prod")),
            "apps/kustomization.yaml": parent,
            "apps/web/kustomization.yaml": "resources: [web.yaml]",
            "apps/web/web.yaml": web,
        }

    @pytest.mark.parametrize(
        ("parent", "web", "set_file"),
        [
            ("resources: [set.yaml, web]", WEB, "apps/set.yaml"),
            ("resources: [set.yaml, web]", WEB.replace("  namespace: shop\n", ""), "apps/set.yaml"),
            ("resources: [web]", WEB, "argocd/set.yaml"),
        ],
    )
    def test_copy_in_a_parent_does_not_block(self, resize, parent, web, set_file):
        files = self.build_files(parent, web, set_file)
        changed, _ = resize(files, {"shop/web": PEAK}, "--downsize", cluster="in-cluster")
        assert changed == {"apps/web/web.yaml": web.replace("2000Mi", "464Mi")}

    @pytest.mark.parametrize("is_deployed", [False, True])
    def test_parent_that_is_another_environment_blocks(self, resize, is_deployed):
        files = self.build_files("resources: [web]\n", set_file="argocd/set.yaml")
        if is_deployed:
            edge = application(URL, "HEAD", "path: apps")
            files["argocd/edge.yaml"] = edge.replace("{namespace: shop}", "{name: edge}")
        else:
            files["apps/kustomization.yaml"] += "namespace: other\n"
        changed, output = resize(files, {"shop/web": PEAK}, "--downsize", cluster="in-cluster")
        assert not changed
        assert "is shared with" in output

    @pytest.mark.parametrize(("init_peak", "amount"), [(None, "464Mi"), ("700Mi", "700Mi")])
    def test_init_container_of_an_operator_follows(self, repository, qoslint, init_peak, amount):
        spec = {"instances": 1, "resources": {"requests": {"memory": "2000Mi"}}}
        database = build_object("Cluster", "db", "shop", "postgresql.cnpg.io/v1", spec=spec)
        usage = {"shop/Cluster/db/postgres": PEAK}
        if init_peak:
            usage["shop/Cluster/db/bootstrap-controller"] = {"memory": init_peak, **HISTORY}
        measured = json.dumps(json.loads(snapshot()) | {"usage": usage})
        repository.write({"db.yaml": json.dumps(database), "qoslint-snapshot.yaml": measured})

        qoslint("check", "--fix", "--unsafe-fixes", "--downsize")

        edited = load_yaml((repository.root / "db.yaml").read_text())
        assert edited["spec"]["resources"] == {"requests": {"memory": amount}}

    @pytest.mark.parametrize("source", ["source", "sources"])
    def test_printed_patch_works_in_the_application_set(self, resize, repository, source):
        generator = application_set("prod", source=source)
        files = self.build_files("", f"# DO NOT EDIT\n{self.WEB}", "set.yaml")
        del files["apps/kustomization.yaml"]
        files["apps/web/kustomization.yaml"] = "# DO NOT EDIT\nresources: [web.yaml]"
        files["set.yaml"] = json.dumps(generator)
        _, output = resize(files, {"shop/web": PEAK}, "--downsize")

        field = "source" if source == "source" else "sources[0]"
        place = f"`spec.template.spec.{field}.kustomize` of ApplicationSet web in set.yaml"
        entry = generator["spec"]["template"]["spec"][source]
        entry = entry if source == "source" else entry[0]
        entry["kustomize"] = load_yaml(read_snippet(output, place))
        repository.write({"set.yaml": json.dumps(generator)})
        _, output = resize({}, {"shop/web": PEAK}, "--downsize")
        assert output == "0 containers resized in 0 files.\n"

    def test_patch_is_not_printed_for_a_template_that_others_share(self, resize):
        files = self.build_files("", set_file="set.yaml")
        del files["apps/kustomization.yaml"]
        files["set.yaml"] = json.dumps(application_set("dev", "prod"))
        changed, output = resize(files, {"shop/web": PEAK}, "--downsize", cluster="dev")
        assert not changed
        assert "a copy of ApplicationSet web in set.yaml that takes over only App" in output

    def test_prefix_does_not_hide_that_others_share_the_template(self, resize):
        files = self.build_files("", set_file="set.yaml")
        del files["apps/kustomization.yaml"]
        generator = application_set("dev", "prod")
        generator["spec"]["template"]["spec"]["source"]["kustomize"] = {"namePrefix": "{{env}}-"}
        files["set.yaml"] = json.dumps(generator)
        _, output = resize(files, {"shop/dev-web": PEAK}, "--downsize", cluster="dev")
        assert "a copy of ApplicationSet web in set.yaml that takes over only App" in output


@pytest.mark.slow
def test_patch_of_a_list_item_fails_rather_than_replace_later_fields(repository, qoslint):
    def format_cache(pool):
        spec = {"pools": [pool]}
        return json.dumps(build_object("Cache", "web", "shop", "example.com/v1", spec=spec))

    config = """
        kinds:
          - groups: [example.com]
            kinds: [Cache]
            roles:
              - podName: =metadata.name
                spec:
                  containers: [{$each: =spec.pools, name: =it.name, resources: =it.main.resources}]
    """
    files = {".qoslint.yaml": textwrap.dedent(config), "base/a.yaml": format_cache({"name": "app"})}
    files["base/kustomization.yaml"] = "resources: [a.yaml]\n"
    for name in ("dev", "prod"):
        files[f"overlays/{name}/kustomization.yaml"] = "resources: [../../base]\n"
    files["top.txt"] = "NAMESPACE POD NAME CPU(cores) MEMORY(bytes)\nshop web-0 app 100m 400Mi\n"
    command = ("check", "--usage=prod=top.txt", "--fix", "--unsafe-fixes")
    repository.write(files)
    qoslint(*command)
    assert "No findings" in qoslint("check", "--usage=prod=top.txt", "--cluster=prod").stdout

    repository.write({"base/a.yaml": format_cache({"name": "app", "main": {"tag": "v2"}})})
    assert "test failed" in " ".join(qoslint("check").stdout.split())
