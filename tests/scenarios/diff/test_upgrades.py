"""The summary of an upgrade, in `check --since` and `diff`."""

import json
from unittest import mock

import pytest

from qoslint.renderers.errors import HelmCause
from qoslint.renderers.helm import rendering
from qoslint.renderers.helm.error_keys import find_named_key
from qoslint.renderers.helm.sourcemap import trials
from qoslint.renderers.records import ValuesLayer
from tests.builders import build_container, build_workload
from tests.project import builders

slow = pytest.mark.slow
SIZED = {"requests": {"cpu": "100m", "memory": "128Mi"}, "limits": {"memory": "1Gi"}}


def release_workload(name, containers, kind="Deployment", replicas=None):
    """Return a template. A string in place of a container's resources is a Helm expression."""
    items = [
        build_container(key, image=f"{key}:1", resources=size) for key, size in containers.items()
    ]
    workload = build_workload(name, *items, kind=kind, namespace=None, replicas=replicas)
    workload["metadata"]["name"] = f"{{{{ .Release.Name }}}}-{name}"
    text = json.dumps(workload, indent=1) + "\n"
    return text.replace('"<', "{{ toJson ").replace('>"', " }}")


def chart(version, *templates, values="{}"):
    return {
        "vendor/db/Chart.yaml": f"apiVersion: v2\nname: db\nversion: {version}\n",
        "vendor/db/values.yaml": values,
        "vendor/db/templates/all.yaml": "\n---\n".join(templates),
    }


def release(name="a", **values):
    spec = {"chart": {"spec": {"chart": "vendor/db", "sourceRef": builders.FLUX_SOURCE}}}
    text = builders.dump_object(
        "helm.toolkit.fluxcd.io/v2", "HelmRelease", name, "shop", spec={**spec, "values": values}
    )
    return {f"apps/{name}.yaml": text}


@pytest.fixture
def upgrade(history):
    """Return a function that commits two revisions, and gives the findings of the change."""
    history.git("remote", "add", "origin", builders.URL)
    flux = {
        "cluster/source.yaml": builders.GIT_REPOSITORY,
        "cluster/apps.yaml": builders.flux_kustomization("apps", "apps"),
    }

    def run(before, after, *options):
        history.commit(flux | release() | before).commit(after)
        result = history.run("check", "--since=HEAD~1", "--format=json", *options)
        return json.loads(result.stdout)["findings"]

    return run


@slow
def test_summary_has_memory_limits_first_and_the_total_last(history, upgrade):
    lower = SIZED | {"limits": {"memory": "512Mi"}}
    small, cache = {"requests": {"memory": "10Mi"}}, {"requests": {"cpu": "1", "memory": "9Gi"}}
    before = chart(
        "1.0.0",
        release_workload("server", {"db": SIZED, "reloader": small}),
        release_workload("old", {"old": SIZED}),
        release_workload("proxy", {"proxy": small}),
    )
    after = chart(
        "2.0.0",
        release_workload("primary", {"db": lower, "reloader": small}),
        release_workload("cache", {"cache": cache}, "StatefulSet", replicas=2),
        release_workload("agent", {"agent": small}, "DaemonSet"),
        release_workload("proxy", {"proxy": small}, replicas=3),
    )
    expected = [
        "memory limit lowered from 1Gi to 512Mi for container 'db' of Deployment shop/a-primary",
        "added StatefulSet shop/a-cache (2 replicas, Burstable): container 'cache' with requests "
        "cpu=1 memory=9Gi",
        "added DaemonSet shop/a-agent (Burstable): container 'agent' with requests memory=10Mi",
        "renamed Deployment shop/a-server to Deployment shop/a-primary: container 'db': "
        "limits.memory 1Gi → 512Mi; container 'reloader' with requests memory=10Mi",
        "Deployment shop/a-proxy: replicas 1 → 3",
        "removed Deployment shop/a-old (1 replica, Burstable): container 'old' with requests "
        "cpu=100m memory=128Mi, limits memory=1Gi",
        "total requests: cpu +1900m, memory +17.9Gi; requests on each node: memory +10Mi",
    ]

    [finding] = upgrade(before, after, "--select=QOS00")

    assert (finding["rule"], finding["at"]["line"]) == ("QOS005", 3)
    assert "Memory limit lowered from 1Gi to 512Mi" in finding["message"]
    assert history.changes("HEAD~1")["upgrades"][0]["summary"] == expected
    for output in (history.run("check", "--since=HEAD~1").stdout, history.diff("HEAD~1")):
        assert [line.split("- ", 1)[1] for line in output.split("\n") if "  - " in line] == expected


@slow
def test_authors_of_a_chart_are_not_told_to_override_it(upgrade):
    before = chart("1.0.0", release_workload("server", {"db": SIZED}))
    after = chart("2.0.0", release_workload("server", {"db": {"limits": {"memory": "2Gi"}}}))

    [finding] = upgrade(before, after, "--select=QOS005")

    assert finding["help"] == "Check that the new requests and limits suit your workloads."


@slow
def test_memory_limits_are_never_cut_off(history, upgrade):
    def build(version, resources):
        return chart(version, *(release_workload(f"w{n}", {"app": resources}) for n in range(25)))

    request = {"requests": {"memory": "128Mi"}}
    others = release("b") | release("c", replicas=2)
    extra = release_workload("extra", {"app": request}, replicas="<.Values.replicas>")
    after = build("2.0.0", request | {"limits": {"memory": "192Mi"}})
    after["vendor/db/templates/extra.yaml"] = extra

    findings = upgrade(build("1.0.0", request) | others, after, "--select=QOS005")

    shared, single = sorted((item["objects"] for item in findings), key=len, reverse=True)
    assert (shared, single) == (
        ["HelmRelease shop/a", "HelmRelease shop/b"],
        ["HelmRelease shop/c"],
    )
    for output in ("text", "markdown"):
        text = history.run("check", "--since=HEAD~1", f"--format={output}").stdout
        assert text.count("new memory limit 192Mi") == 50
        assert text.count("and 14 more") == 2
    assert len(history.changes("HEAD~1")["upgrades"]) == 2


@slow
def test_a_moved_key_gives_the_summary_and_the_key(history, upgrade):
    def build(version, key):
        templates = (
            release_workload(name, {"app": f"<.Values.{key}>"}) for name in ("web", "worker")
        )
        return chart(version, *templates, values="resources: {}\napp: {resources: {}}\n")

    before = build("1.0.0", "resources") | release(resources=SIZED)

    findings = upgrade(before, build("2.0.0", "app.resources"))

    messages = {item["rule"]: item["message"] for item in findings}
    assert sorted(item["rule"] for item in findings) == ["QOS005", "QOS711"]
    assert "Burstable → BestEffort" in messages["QOS005"]
    assert "`app.resources`" in messages["QOS711"]
    without_summary = history.run("check", "--since=HEAD~1", "--ignore=QOS005").stdout
    assert "changes from Burstable to BestEffort" in " ".join(without_summary.split())
    assert "QOS103" not in without_summary
    assert "QOS103" in history.run("check", "--since=HEAD~1", "--ignore=QOS711").stdout


@slow
def test_a_misplaced_value_explains_only_the_new_pod_that_it_is_meant_for(upgrade):
    templates = (
        release_workload(name, {name: f"<.Values.{name}.resources>"}) for name in ("web", "cron")
    )
    before = chart("1.0.0", *templates, values="web: {resources: {}}\ncron: {resources: {}}\n")

    findings = upgrade(before, release("b", web={"pod": {"resources": SIZED}}))

    objects = {item["rule"]: item["objects"] for item in findings}
    assert sorted(item["rule"] for item in findings) == ["QOS103", "QOS711"]
    assert objects["QOS103"] == ["Deployment shop/b-cron"]


@slow
def test_an_upgrade_in_a_build_has_only_the_workloads_of_its_chart(history):
    def build(version, memory):
        files = chart(version, release_workload("web", {"app": {"limits": {"memory": memory}}}))
        charts = "helmGlobals: {chartHome: vendor}\nhelmCharts: [{name: db, releaseName: a}]\n"
        files["kustomization.yaml"] = f"resources: [own.yaml]\n{charts}"
        files["own.yaml"] = builders.json_deployment("own", memory)
        return {f"prod/{name}": text for name, text in files.items()}

    history.commit(build("1.0.0", "1Gi")).commit(build("2.0.0", "512Mi"))

    [entry] = history.changes("HEAD~1")["upgrades"]

    assert [item["pod"] for item in entry["workloads"]] == ["default/Deployment/a-web"]
    assert "Deployment shop/own" in history.diff("HEAD~1")


@slow
def test_a_new_subchart_is_part_of_the_upgrade_of_its_parent(upgrade):
    template = release_workload("web", {"app": SIZED})
    subchart = {
        "vendor/db/charts/cache/Chart.yaml": "apiVersion: v2\nname: cache\nversion: 7.0.0\n",
        "vendor/db/charts/cache/templates/all.yaml": release_workload("cache", {"cache": SIZED}),
    }

    [finding] = upgrade(
        chart("1.0.0", template), chart("2.0.0", template) | subchart, "--select=QOS005"
    )

    assert "2.0.0" in finding["message"]
    assert "7.0.0" not in finding["message"]


@slow
def test_a_release_that_an_upgrade_repairs_is_searched_for_ineffective_values(history, upgrade):
    template = '{{ $_ := required "no user" .Values.user }}\n' + release_workload(
        "web", {"app": SIZED}
    )
    before = chart("1.0.0", template) | release(worker={"resources": SIZED})

    upgrade(before, chart("2.0.0", template, values="user: app"))

    result = history.run("check", "--since=HEAD~1", "--select=QOS711")
    assert "uncovers 1 older finding" in result.stdout


@slow
def test_an_ineffective_value_does_not_hide_a_lost_setting_of_another_release(upgrade):
    def build(patched, **values):
        path = "/spec/template/spec/containers/0/resources/limits/memory"
        patch = {"target": {"name": patched}, "patch": f"- {{op: add, path: {path}, value: 1Gi}}"}
        other = builders.helm_release(
            "b", "2Gi", postRenderers=[{"kustomize": {"patches": [patch]}}]
        )
        return {"apps/a.yaml": release(**values)["apps/a.yaml"] + "---\n" + other}

    charts = chart("1.0.0", release_workload("web", {"app": SIZED})) | builders.chart("charts/web")

    findings = upgrade(charts | build("nothing"), build("b", worker={"resources": SIZED}))

    assert {"QOS011", "QOS711"} <= {item["rule"] for item in findings}


@slow
def test_a_required_value_that_is_empty_must_be_set(upgrade):
    template = release_workload("web", {"app": SIZED})
    check = '{{ $_ := required "auth.user is required" .Values.auth.user }}\n'
    before = chart("1.0.0", template) | release(auth={"user": ""})

    [finding] = upgrade(before, chart("2.0.0", check + template))

    assert finding["help"] == "Set the value `auth.user`."


@slow
def test_a_failure_points_at_the_key_and_removes_nothing(history, upgrade):
    template = release_workload("web", {"app": SIZED})
    check = '{{ if .Values.auth.legacy }}{{ fail "auth.legacy is gone" }}{{ end }}\n'
    before = chart("1.0.0", template) | release(auth={"user": "a", "legacy": True})

    [finding] = upgrade(before, chart("2.0.0", check + template))

    lines = (history.root / finding["at"]["file"]).read_text().split("\n")
    assert '"legacy"' in lines[finding["at"]["line"] - 1]
    assert (finding["severity"], finding["help"]) == (
        "error",
        "Change or remove the value `auth.legacy`.",
    )
    for revisions in (["HEAD~1", "HEAD"], ["HEAD", "HEAD~1", "--exact"]):
        document = history.changes(*revisions)
        assert (document["workloads"], document["notCompared"]) == ([], ["HelmRelease shop/a"])


@slow
@pytest.mark.parametrize("file", ["apps/a.yaml", "apps/kustomization.yaml"])
def test_a_release_behind_a_broken_file_is_not_removed(history, upgrade, file):
    before = chart("1.0.0", release_workload("web", {"app": SIZED}))
    upgrade(before | {"apps/kustomization.yaml": "resources: [a.yaml]"}, {file: "kind: [\n"})

    changes = history.changes("HEAD~1")["workloads"]

    assert [item["name"] for item in changes if item["changeType"] == "removed"] == []


@slow
@pytest.mark.parametrize(
    ("values", "rules"),
    [
        pytest.param({"tag": "2"}, [], id="another value"),
        pytest.param({"worker": {"resources": SIZED}}, ["QOS711"], id="a new setting"),
        pytest.param({"heap": "-Xmx4g"}, ["QOS504"], id="a new finding"),
    ],
)
def test_an_upgrade_that_changes_no_pod_needs_no_trial(history, upgrade, values, rules):
    def build(version):
        java = '"command": ["java", "{{ .Values.heap }}"], "image"'
        templates = (
            release_workload("web", {"app": "<.Values.resources>"}),
            release_workload("api", {"app": SIZED}),
        )
        text = templates[1].replace('"image"', java) + f"# {version}\n"
        return chart(version, templates[0], text, values="resources: {}\nheap: -Xmx256m")

    # Each release has two old findings: a pod is BestEffort, and a setting has no effect.
    unread = {"cache": {"resources": SIZED}}
    upgrade(build("1.0.0") | release(**unread) | release("b", **unread), {})
    assert history.run("check").stdout.count("QOS") >= 2
    history.commit(build("2.0.0") | release(**unread, **values))

    with (
        mock.patch.object(
            rendering, "build_helm_request", wraps=rendering.build_helm_request
        ) as renders,
        mock.patch.object(trials, "build_helm_request", wraps=trials.build_helm_request) as tried,
    ):
        report = json.loads(history.run("check", "--since=HEAD~1", "--format=json").stdout)

    assert [item["rule"] for item in report["findings"]] == rules
    if not rules:
        assert (renders.call_count, tried.call_count) == (2, 0)
    for finding in report["findings"]:
        assert finding["at"]["exact"]


@pytest.mark.parametrize(
    ("message", "key"),
    [
        ("db: - at '/auth': additional properties 'legacy' not allowed", ("auth", "legacy")),
        ("db: - at '': additional properties 'image' not allowed", ("image",)),
        ("db: - at '/hosts/0': got string, want object", ("hosts", 0)),
        ("db: - (root): Additional property image is not allowed", ("image",)),
        ("db: - auth.legacy: Invalid type. Expected: string", ("auth", "legacy")),
        ("cache: - at '/size': got number, want string", ("cache", "size")),
        ("can't evaluate field tag in type string|.Values.image.tag", ("image",)),
        ("replicaCount has been removed, set `auth.legacy`", ("replicaCount",)),
        ("auth.password is required", ()),
        ("the image cannot be pulled", ()),
    ],
)
def test_key_named_by_an_error(message, key):
    text = "{auth: {legacy: true}, image: db, hosts: [a], cache: {size: 1}, replicaCount: 1}"
    cause = HelmCause(*f"the schema of: {message}".split("|"))
    assert find_named_key(cause, [ValuesLayer("values.yaml", text)]) == key


@slow
def test_equal_containers_share_an_entry(upgrade):
    lower = SIZED | {"limits": {"memory": "512Mi"}}
    before = chart("1.0.0", release_workload("server", {"a": SIZED, "b": SIZED}))
    after = chart(
        "2.0.0", release_workload("server", {"a": lower, "b": lower, "c": SIZED, "d": SIZED})
    )
    [message] = [item["message"] for item in upgrade(before, after) if item["rule"] == "QOS005"]
    assert "from 1Gi to 512Mi for container 'a' and container 'b' of" in message
    assert "container 'a' and container 'b': limits.memory 1Gi → 512Mi" in message
    assert "container 'c' and container 'd', each with requests" in message


def configurable_chart(version, init=None):
    """Return a chart that names its containers after the keys of the value `containers`."""
    template = """\
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers:
    {{- range $name, $container := .Values.containers }}
    - name: {{ $name }}
      image: web:1
      resources: {{ toJson ($container.resources | default dict) }}
    {{- end }}
"""
    if init:
        template += f"    - {json.dumps(build_container('init', image='init:1', resources=init))}\n"
    return chart(version, template)


def configure(name="main", **resources):
    return release(containers={name: {"resources": resources} if resources else {"tag": 1}})


@slow
@pytest.mark.parametrize("resources", [{}, SIZED])
def test_a_container_that_the_author_renames_is_not_reported(upgrade, resources):
    before = configurable_chart("1.0.0") | configure("main", **resources)
    assert upgrade(before, configurable_chart("2.0.0") | configure("app", **resources)) == []


@slow
def test_a_container_that_the_chart_renames_is_reported(upgrade):
    before = chart("1.0.0", release_workload("web", {"main": {}}))
    [finding] = upgrade(before, chart("2.0.0", release_workload("web", {"app": {}})))
    assert "container 'main' is now container 'app'" in finding["message"]


@slow
@pytest.mark.parametrize(
    ("resources", "rules"),
    [({"limits": {"memory": "512Mi"}}, []), ({"requests": {"cpu": "1"}}, []), ({}, ["QOS001"])],
)
def test_amounts_that_the_author_edits_are_left_to_the_other_rules(upgrade, resources, rules):
    before = configurable_chart("1.0.0") | configure(limits={"memory": "1Gi"})
    after = configurable_chart("2.0.0") | configure(**resources)
    findings = upgrade(before, after, "--select=QOS001,QOS005")
    assert [item["rule"] for item in findings] == rules


@slow
def test_the_summary_keeps_what_the_chart_changes_beside_the_author(history, upgrade):
    def limit(memory):
        return {"limits": {"cpu": "1", "memory": memory}}

    before = configurable_chart("1.0.0", limit("64Mi")) | configure(**limit("1Gi"))
    lowered = limit("512Mi") | {"requests": {"memory": "100Mi"}}
    after = configurable_chart("2.0.0", limit("32Mi")) | configure("app", **lowered)

    findings = upgrade(before, after, "--select=QOS001,QOS005")

    assert sorted(item["rule"] for item in findings) == ["QOS001", "QOS005"]
    assert history.changes("HEAD~1")["upgrades"][0]["summary"] == [
        "memory limit lowered from 64Mi to 32Mi for container 'init' of Pod shop/web",
        "Pod shop/web: container 'init': requests.memory 64Mi → 32Mi, limits.memory 64Mi → 32Mi",
        "total requests: memory -32Mi",
    ]
    assert "512Mi" in history.diff("HEAD~1")


@pytest.mark.parametrize(("image", "rules"), [("web:1", []), ("other:1", ["QOS103"])])
def test_a_renamed_container_keeps_its_old_warnings(history, image, rules):
    """Another image under another name is another container."""

    def manifest(name, image):
        containers = build_container(name, image=image), build_container("log", image="log:1")
        return {"web.yaml": json.dumps(build_workload("web", *containers), indent=1)}

    history.commit(manifest("main", "web:1")).commit(manifest("app", image))
    result = history.run("check", "--since=HEAD~1", "--format=json")
    assert [item["rule"] for item in json.loads(result.stdout)["findings"]] == rules


DEPENDENCY_TEMPLATE = release_workload("server", {"db": "<.Values.resources>"})
SMALL = {"resources": {"limits": {"memory": "192Mi"}}}
LARGE = {"resources": {"limits": {"memory": "1Gi"}}}


def wrapper(version, values, *other_dependencies, server_version="7.0.0", **fields):
    """Return a chart without templates, which passes values to its dependency `server`."""
    dependencies = [{"name": "server", "version": server_version, **fields}, *other_dependencies]
    metadata = {"apiVersion": "v2", "name": "db", "version": version, "dependencies": dependencies}
    server = f"apiVersion: v2\nname: server\nversion: {server_version}\n"
    return {
        "vendor/db/Chart.yaml": json.dumps(metadata, indent=1),
        "vendor/db/values.yaml": json.dumps({"server": values}, indent=1),
        "vendor/db/charts/server/Chart.yaml": server,
        "vendor/db/charts/server/templates/all.yaml": DEPENDENCY_TEMPLATE,
    }


@slow
def test_new_values_and_version_of_a_wrapper_are_no_upgrade(history, upgrade):
    findings = upgrade(wrapper("1.0.0", {}), wrapper("1.0.1", LARGE), "--select=QOS00")

    assert [(item["rule"], item["severity"]) for item in findings] == [("QOS001", "note")]
    assert history.changes("HEAD~1")["upgrades"] == []


@slow
@pytest.mark.parametrize(
    ("before", "after"),
    [
        pytest.param(
            chart("1.0.0", DEPENDENCY_TEMPLATE, values=json.dumps(LARGE)),
            chart("2.0.0", DEPENDENCY_TEMPLATE, values=json.dumps(SMALL)),
            id="defaults of a chart with templates",
        ),
        pytest.param(
            wrapper("1.0.0", LARGE),
            wrapper("1.0.1", SMALL, server_version="8.0.0"),
            id="version of the dependency",
        ),
        pytest.param(
            wrapper("1.0.0", LARGE),
            wrapper("1.0.1", SMALL) | {"vendor/db/charts/server/values.yaml": "replicas: 1"},
            id="file of the dependency",
        ),
        pytest.param(
            wrapper("1.0.0", LARGE),
            wrapper("1.0.1", SMALL, condition="server.enabled"),
            id="condition of the dependency",
        ),
    ],
)
def test_new_version_with_other_content_is_an_upgrade(upgrade, before, after):
    [finding] = upgrade(before, after, "--select=QOS005")

    assert "lowered from 1Gi to 192Mi" in finding["message"]


@slow
def test_wrapper_that_gains_a_dependency_is_upgraded(upgrade):
    cache = {
        "vendor/cache/Chart.yaml": "apiVersion: v2\nname: cache\nversion: 3.0.0\n",
        "vendor/cache/templates/all.yaml": release_workload("cache", {"cache": SIZED}),
    }
    dependency = {"name": "cache", "version": "3.0.0", "repository": "file://../cache"}

    [finding] = upgrade(
        wrapper("1.0.0", LARGE) | cache, wrapper("1.1.0", LARGE, dependency), "--select=QOS005"
    )

    assert "Added Deployment shop/a-cache" in finding["message"]


LABEL_PATCH = {
    "target": {"kind": "Deployment"},
    "patch": "- {op: add, path: /metadata/labels, value: {a: b}}",
}
POST_RENDERING = [
    pytest.param({"postRenderers": [{"kustomize": {"patches": [LABEL_PATCH]}}]}, id="patch"),
    pytest.param({"commonMetadata": {"labels": {"team": "shop"}}}, id="metadata"),
]


def post_rendered_release(fields):
    spec = {"chart": {"spec": {"chart": "vendor/db", "sourceRef": builders.FLUX_SOURCE}}} | fields
    text = builders.dump_object("helm.toolkit.fluxcd.io/v2", "HelmRelease", "a", "shop", spec=spec)
    return {"apps/a.yaml": text}


@slow
@pytest.mark.parametrize("fields", POST_RENDERING)
@pytest.mark.parametrize("template", ["all.yaml", "all.tpl"])
def test_post_rendered_chart_with_templates_is_upgraded(upgrade, fields, template):
    def files(version, values):
        result = chart(version, values=json.dumps(values))
        del result["vendor/db/templates/all.yaml"]
        return result | {f"vendor/db/templates/{template}": DEPENDENCY_TEMPLATE}

    before = files("1.0.0", LARGE) | post_rendered_release(fields)

    [finding] = upgrade(before, files("2.0.0", SMALL), "--select=QOS005")

    assert "lowered from 1Gi to 192Mi" in finding["message"]


@slow
@pytest.mark.parametrize("fields", POST_RENDERING)
def test_post_rendered_wrapper_with_only_helpers_is_not_upgraded(upgrade, fields):
    helpers = {"vendor/db/templates/_helpers.tpl": "", "vendor/db/templates/NOTES.txt": "Done"}
    before = wrapper("1.0.0", LARGE) | helpers | post_rendered_release(fields)

    assert upgrade(before, wrapper("1.0.1", SMALL), "--select=QOS005") == []
