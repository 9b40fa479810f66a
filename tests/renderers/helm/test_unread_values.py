"""QOS711 for each source of values, each reason to stay silent, selections and the cache."""

import json
import re
import shutil
import textwrap
from unittest import mock

import pytest
from click.testing import CliRunner

from qoslint import load
from qoslint.cli.main import cli
from qoslint.core.system import process
from qoslint.renderers.helm.sourcemap import trials
from qoslint.renderers.helm.value_use.suggestions import list_destinations, suggest_keys
from tests.renderers.conftest import package_chart
from tests.renderers.helm.builders import DEFAULTS, POD, REMOTE, chart

pytestmark = pytest.mark.slow

MISPLACED = "resources: # here\n  limits: {memory: 2Gi}\n"
MESSAGE = "`resources` has no effect on release web; did you mean `server.resources`?"
FLUX_SOURCE = """\
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: repo, namespace: shop}
spec: {url: "https://example.com/repo.git"}
"""


def nest(key, text):
    return f"{key}\n{textwrap.indent(text, '  ')}"


def helm_release(spec, name="web", directory="web"):
    return (
        "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\n"
        f"metadata: {{name: {name}, namespace: shop}}\n"
    ) + nest(
        "spec:",
        f"chart: {{spec: {{chart: {directory}, sourceRef: {{kind: GitRepository, name: repo}}}}}}\n"
        + spec,
    )


def application(helm, name="web", source="repoURL: https://example.com/repo.git\npath: web\n"):
    return (
        f"apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {{name: {name}}}\n"
    ) + nest(
        "spec:",
        "destination: {name: in-cluster, namespace: shop}\n"
        + nest("source:", source + nest("helm:", helm)),
    )


@pytest.fixture
def check(repository, monkeypatch):
    monkeypatch.chdir(repository.root)

    def run(*arguments):
        command = ["check", "--select=QOS711,QOS901", "-o", "json", *arguments]
        result = CliRunner().invoke(cli, command, catch_exceptions=False)
        return json.loads(result.stdout)

    return run


def list_messages(report):
    return [finding["message"] for finding in report["findings"]]


def list_lines(repository, report):
    places = [finding["at"] for finding in report["findings"]]
    return [
        (repository.root / place["file"]).read_text().splitlines()[place["line"] - 1]
        for place in places
    ]


APPLICATION_SET = """\
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {name: apps}
spec:
  generators: [{list: {elements: [{name: web}]}}]
""" + textwrap.indent(
    nest("template:", application(nest("values: |", MISPLACED), "'{{name}}'").split("\n", 2)[2]),
    "  ",
)
FROM_CONFIG_MAP = helm_release("valuesFrom: [{kind: ConfigMap, name: values}]\n")
SOURCES = {
    "values file": {"web/values-prod.yaml": MISPLACED},
    "chart defaults": {"web/values.yaml": DEFAULTS + MISPLACED},
    "HelmRelease": {"a.yaml": FLUX_SOURCE, "b.yaml": helm_release(nest("values:", MISPLACED))},
    "valuesFrom": {
        "a.yaml": f"{FLUX_SOURCE}---\n{FROM_CONFIG_MAP}",
        "b.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: values, namespace: shop}\n"
        + nest("data:", nest("values.yaml: |", MISPLACED)),
    },
    "generated ConfigMap": {
        "app/a.yaml": f"{FLUX_SOURCE}---\n{FROM_CONFIG_MAP}",
        "app/values.yaml": MISPLACED,
        "app/kustomization.yaml": "resources: [a.yaml]\nnamespace: shop\nconfigMapGenerator: "
        "[{name: values, files: [values.yaml], options: {disableNameSuffixHash: true}}]",
    },
    "patched HelmRelease": {
        "app/a.yaml": f"{FLUX_SOURCE}---\n{helm_release('')}",
        "app/patch.yaml": helm_release(nest("values:", MISPLACED)),
        "app/kustomization.yaml": "{resources: [a.yaml], patches: [{path: patch.yaml}]}",
    },
    "values": {"a.yaml": application(nest("values: |", MISPLACED))},
    "valuesObject": {"a.yaml": application(nest("valuesObject:", MISPLACED))},
    "valueFiles": {"a.yaml": application("valueFiles: [../b.yaml]\n"), "b.yaml": MISPLACED},
    "parameters": {
        "a.yaml": application(
            "parameters:\n- {name: a}\n- {name: resources.limits.cpu, value: '2'} # here\n"
        )
    },
    "ApplicationSet": {"a.yaml": APPLICATION_SET},
    "app of apps": chart(
        "apps",
        application("values: |\n  {{- toYaml .Values.web | nindent 8 }}\n"),
        nest("web:", MISPLACED),
    ),
    "helmfile": {
        "helmfile.yaml": "releases:\n- name: web\n  chart: ./web\n  values:\n"
        "  - resources: # here\n      limits: {memory: 2Gi}\n"
    },
    "helmfile set": {
        "helmfile.yaml": "releases:\n- name: web\n  chart: ./web\n  set:\n"
        "  - {name: resources.limits.memory, value: 2Gi} # here\n"
    },
    "helmCharts": {
        "kustomization.yaml": "helmGlobals: {chartHome: .}\nhelmCharts:\n- name: web\n"
        + textwrap.indent("releaseName: web\n" + nest("valuesInline:", MISPLACED), "  ")
    },
}


@pytest.mark.parametrize("source", SOURCES)
def test_source(repository, check, source):
    repository.write(chart() | SOURCES[source]).commit()
    report = check()
    assert list_messages(report) == [MESSAGE]
    assert list_lines(repository, report)[0].endswith("# here")
    with mock.patch.object(trials, "build_helm_request") as renders:
        assert check() == report
    assert not renders.called
    file = report["findings"][0]["at"]["file"]
    assert check(file, "--no-cache")["findings"] == report["findings"]


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ("priorityClassName: high", "did you mean `server.priorityClassName`?"),
        ("server: {priorityClass: high}", "did you mean `server.priorityClassName`?"),
        ("server: {cpuLimit: 1}", "did you mean `server.resources.limits.cpu`?"),
        ("db: {server: {resources: {limits: {cpu: 1}}}}", "did you mean `cache.server.resources`"),
        ("cache: {resources: {limits: {cpu: 1}}}", "did you mean `cache.server.resources`?"),
        ("global: {priorityClassName: high}", "`global.priorityClassName` has no effect"),
        ("persistence: {size: 1Gi}", "because no template reads it."),
    ],
)
def test_message(repository, check, values, message):
    dependency = {"name": "db", "alias": "cache", "version": "1.0.0"}
    files = chart(dependencies=[dependency]) | chart("web/charts/db")
    repository.write(files | {"web/values-prod.yaml": values})
    [found] = list_messages(check())
    assert message in found


def test_alias_is_suggested_even_if_the_defaults_set_it(repository, check):
    dependency = {"name": "db", "alias": "cache", "version": "1.0.0"}
    files = chart(values=DEFAULTS + nest("cache:", DEFAULTS), dependencies=[dependency])
    override = nest("db:", DEFAULTS.replace("1Gi", "2Gi"))
    repository.write(files | chart("web/charts/db") | {"web/values-prod.yaml": override})
    [found] = list_messages(check())
    assert found.endswith("did you mean `cache.server.resources`?")


def test_suggestion_in_a_loop_and_one_finding_for_a_part(repository, check):
    template = POD.replace("toJson .Values.server.resources", "toJson .Values.resources.web")
    template += "{{ range .Values.jobs }}# {{ toJson .resources }}{{ end }}"
    block = "{requests: {cpu: 1, memory: 1Gi}}"
    values = f"server: {{}}\nresources: {{web: {block}, db: {block}}}\n"
    values += f"jobs: {{backup: {{resource: {block}}}}}"
    repository.write(chart(template=template, values=values))
    assert list_messages(check()) == [
        "`resources.db` has no effect on release web, because no template reads it.",
        "`jobs.backup.resource` has no effect on release web; "
        "did you mean `jobs.backup.resources`?",
    ]


READS_TOP_LEVEL = chart("api", POD.replace(".server", ""), "")
SILENT = {
    "disabled": chart(values=DEFAULTS + nest("worker:", "enabled: false\n" + MISPLACED)),
    "disabled subchart": chart(
        values=DEFAULTS + "withDb: false\n" + nest("db:", MISPLACED),
        dependencies=[{"name": "db", "version": "1.0.0", "condition": "withDb"}],
    )
    | chart("web/charts/db"),
    "unavailable subchart": chart(
        values=DEFAULTS + nest("db:", MISPLACED) + nest("global:", MISPLACED),
        dependencies=[REMOTE],
    ),
    "third party's defaults": chart(dependencies=[REMOTE])
    | chart("web/charts/db", values=DEFAULTS + MISPLACED),
    "removed": chart(values=DEFAULTS + MISPLACED)
    | {"a.yaml": application("valuesObject: {resources: null}\n")},
    "read in a way that only rendering shows": chart(
        template=POD + "# {{ toJson .Values | b64enc }}\n# {{ randAlphaNum 9 }}\n",
        values=DEFAULTS + MISPLACED,
    ),
    "alias": chart(values="small: &a {requests: {memory: 1Gi}}\nserver: {resources: *a}"),
    "scalar alias": chart(
        template=POD + "# {{ .Values.heap }}", values=DEFAULTS + "memory: &a 1Gi\nheap: *a"
    ),
    "shared with a remote chart": chart()
    | {
        "a.yaml": application("valueFiles: [../shared.yaml]\n"),
        "shared.yaml": MISPLACED,
        "helmfile.yaml": "releases: [{name: db, chart: oci://a.io/db, values: [shared.yaml]}]",
    },
    "shared patch": chart()
    | READS_TOP_LEVEL
    | {
        "app/a.yaml": "---\n".join((FLUX_SOURCE, helm_release(""), helm_release("", "api", "api"))),
        "app/patch.yaml": helm_release(nest("values:", MISPLACED)).replace("chart: {", "x: {"),
        "app/kustomization.yaml": "resources: [a.yaml]\n"
        "patches: [{path: patch.yaml, target: {kind: HelmRelease}}]",
    },
}


@pytest.mark.parametrize("reason", SILENT)
def test_silent(repository, check, reason):
    repository.write(SILENT[reason])
    report = check()
    assert report["pods"]
    assert list_messages(report) == []


def test_random_output_and_checksums_hide_nothing(repository, check):
    template = POD + "# {{ toJson .Values | sha256sum }}\n# {{ randAlphaNum 9 }}\n"
    repository.write(chart(template=template, values=DEFAULTS + MISPLACED))
    assert list_messages(check()) == [MESSAGE]


def test_only_the_last_layer_is_reported(repository, check):
    overridden = MISPLACED.replace("# here", "")
    helm = "valueFiles: [../b.yaml]\n" + nest("valuesObject:", MISPLACED)
    repository.write(chart() | {"a.yaml": application(helm), "b.yaml": overridden})
    assert list_lines(repository, check()) == ["        resources: # here"]


def test_shared_file_is_judged_by_unselected_releases_too(repository, check):
    helm = "valueFiles: [../shared.yaml]\n"
    source = "repoURL: https://example.com/repo.git\npath: api\n"
    files = {"a.yaml": application(helm), "b.yaml": application(helm, "api", source)}
    repository.write(chart() | READS_TOP_LEVEL | files | {"shared.yaml": MISPLACED}).commit()
    assert list_messages(check("a.yaml")) == []
    repository.write(chart("api"))
    assert list_messages(check("a.yaml")) == [MESSAGE]
    [finding] = check()["findings"]
    assert finding["objects"] == ["release web", "release api"]


@pytest.mark.parametrize("source", ["values file", "patched HelmRelease", "app of apps"])
def test_raising_an_unread_limit_is_reported_as_a_change(repository, check, source):
    files = chart() | SOURCES[source]
    repository.write(files).commit()
    repository.write({"web/values.yaml": DEFAULTS + "a: b"})
    assert list_messages(check("--since=HEAD")) == []
    repository.write({name: text.replace("2Gi", "4Gi") for name, text in files.items()})
    [message] = list_messages(check("--since=HEAD"))
    assert message.startswith(MESSAGE)
    assert message.endswith("has no memory limit.")


@pytest.mark.parametrize("source", ["values file", "patched HelmRelease", "generated ConfigMap"])
def test_comment_suppresses(repository, check, source):
    comment = "# qoslint: ignore[QOS711] for the next version"
    files = {name: text.replace("# here", comment) for name, text in SOURCES[source].items()}
    repository.write(chart() | files)
    assert list_messages(check()) == []


def test_command_line_values(repository, check, tmp_path_factory):
    repository.write(chart()).commit()
    file = tmp_path_factory.mktemp("outside") / "values.yaml"
    file.write_text(MISPLACED)
    parameters = ("--set=priorityClassName=high", "--set=server.resources.limits.cpu=1")
    report = check("web", f"--values={file}", *parameters)
    lines = {item["field"]: item["at"]["line"] for item in report["findings"]}
    assert lines == {"resources": 2, "priorityClassName": 1}


@pytest.mark.parametrize(("names", "count"), [("web/values.yaml, prod.yaml", 0), ("prod.yaml", 1)])
def test_defaults_that_flux_drops_disable_no_subchart(repository, check, names, count):
    release = helm_release("", directory=f"web, valuesFiles: [{names}]")
    dependency = {"name": "db", "version": "1.0.0", "condition": "db.enabled"}
    files = {
        **chart(values="db: {enabled: false}\n", dependencies=[dependency]),
        **chart("web/charts/db"),
        "source.yaml": FLUX_SOURCE,
        "release.yaml": release,
        "prod.yaml": DEFAULTS + nest("db:", MISPLACED),
    }
    repository.write(files)
    assert [finding["rule"] for finding in check()["findings"]] == ["QOS711"] * count


def test_too_many_unread_settings_are_a_notice(repository, check, monkeypatch):
    monkeypatch.setattr("qoslint.renderers.helm.value_use.search.MAX_CANDIDATES", 0)
    repository.write({**chart(), "web/values-prod.yaml": MISPLACED})
    report = check()
    assert not report["findings"]
    assert "assumed to read resources.limits.memory" in json.dumps(report["notices"])


def test_failed_render_is_a_notice(repository, check):
    guard = '{{ if not (contains "2Gi" (toJson .Values)) }}{{ fail "no" }}{{ end }}'
    repository.write(chart(template=POD + guard, values=DEFAULTS + MISPLACED))
    for report in (check(), check()):
        assert list_messages(report) == []
        assert "assumed to read resources.limits.memory" in json.dumps(report["notices"])


@pytest.mark.parametrize(("values", "count"), [(DEFAULTS, 0), (DEFAULTS + MISPLACED, 2)])
def test_cost(repository, check, values, count):
    repository.write(chart(values=values))
    with mock.patch.object(trials, "build_helm_request", wraps=trials.build_helm_request) as cold:
        check()
    with mock.patch.object(process, "run_process") as warm:
        check()
    assert (cold.call_count, warm.call_count) == (count, 0)


@pytest.mark.parametrize(
    ("other_values", "ending"),
    [
        ("", "; did you mean `resources`?"),
        ("resources: {limits: {memory: 3Gi}}\n", ", because no template reads it."),
    ],
)
def test_key_that_is_set_for_another_component_is_not_suggested(
    repository, check, other_values, ending
):
    template = POD.replace("server.resources", "resources").replace("server.", "worker.")
    defaults = "worker: {priorityClassName: ''}\nresources: {limits: {memory: 1Gi}}\n"
    values = nest("worker:", MISPLACED) + other_values
    repository.write({**chart(template=template, values=defaults), "web/values-prod.yaml": values})
    assert list_messages(check()) == [f"`worker.resources` has no effect on release web{ending}"]


def wrapper(values, template=POD, defaults=DEFAULTS):
    files = chart(values=values, dependencies=[REMOTE]) | chart("web/charts/db", template, defaults)
    del files["web/templates/pod.yaml"]
    return files


PRESET_POD = POD.replace(
    "{{ toJson .Values.server.resources }}",
    '{{ $sizes := dict "nano" "1Gi" "large" "2Gi" }}{limits: {memory: '
    '{{ get $sizes .Values.server.resourcesPreset | required "unknown preset" }} }}',
)


@pytest.mark.parametrize(
    ("values", "template", "key"),
    [
        (nest("db:", MISPLACED), POD, "db.server.resources"),
        (MISPLACED, POD, "db.server.resources"),
        (nest("db:", nest("deployment:", MISPLACED)), POD, "db.server.resources"),
        ("db: {resourcesPreset: large}", PRESET_POD, "db.server.resourcesPreset"),
    ],
)
def test_moving_a_wrappers_value_as_suggested_sets_the_limit(
    repository, check, values, template, key
):
    defaults = "server: {resources: {}, resourcesPreset: nano}"
    repository.write(wrapper(values, template, defaults))
    [message] = list_messages(check())
    assert message.endswith(f"did you mean `{key}`?")

    moved = "large" if "Preset" in key else {"limits": {"memory": "2Gi"}}
    for step in reversed(key.split(".")):
        moved = {step: moved}
    repository.write({"web/values.yaml": json.dumps(moved)})
    assert list_messages(check()) == []
    [pod] = load(repository.root).pods().document["pods"]
    assert pod["memoryLimit"] == "2Gi"


def test_sections_that_belong_beside_the_key_are_not_named_by_their_parent(repository, check):
    template = POD.replace(
        "toJson .Values.server.resources", 'dict "limits" .Values.limits | toJson'
    )
    files = chart(template=template, values="{server: {}, limits: {memory: 1Gi}}")
    repository.write(files | {"web/values-prod.yaml": MISPLACED})
    [message] = list_messages(check())
    assert message.endswith("the chart reads its content one level higher.")


SET = "server:\n  resources: {limits: {memory: 3Gi}}\n"
SIDECAR = SET + textwrap.indent(nest("proxy:", MISPLACED), "  ")
LAST_RESORT = "Remove it only if you do not need it."
READ_IT = f"To apply it, edit a template so that the container gets this value. {LAST_RESORT}"
IS_SET = "which is already set, is for the same container, move what you need there."
MOVE_OR_READ = (
    f"If `server.resources`, {IS_SET} If the container has no key yet, make a template read this "
    f"one. {LAST_RESORT}"
)


@pytest.mark.parametrize(
    ("files", "advice"),
    [
        (chart() | {"web/values-prod.yaml": SIDECAR}, MOVE_OR_READ),
        (chart(values=SIDECAR), MOVE_OR_READ),
        (
            chart(values=SIDECAR)
            | {
                "web/templates/a.yaml": POD.replace(".server.", ".other.").replace(
                    "{{ .Chart.Name }}", "a"
                )
            }
            | {"web/values.yaml": "other: {}\n" + SIDECAR},
            MOVE_OR_READ,
        ),
        (
            chart(values=DEFAULTS + "vpa: {minAllowed: {cpu: 1}}"),
            READ_IT,
        ),
        (
            wrapper(nest("db:", SIDECAR)),
            f"If `db.server.resources`, {IS_SET} {LAST_RESORT}",
        ),
        (
            wrapper(
                nest("db:", SIDECAR), defaults="server: {resources: {}, proxy: {resources: {}}}"
            ),
            "The chart documents it, but its templates do not "
            "read it. Upgrade the chart or patch its output. Remove it only if you do not need it.",
        ),
        (
            chart(
                template=POD.replace("server.resources", "metrics.resources"),
                values="{server: {}, metrics: {}}",
            )
            | {"web/values-prod.yaml": SET.replace("server", "metrics") + MISPLACED},
            f"If `metrics.resources`, {IS_SET} If the container has no key yet, make the template "
            f"web/templates/pod.yaml read this one. {LAST_RESORT}",
        ),
        (
            wrapper(nest("db:", SET + MISPLACED)),
            "The chart uses `db.server.resources` instead, which is set too. "
            "Move what you need there.",
        ),
    ],
)
def test_advice_names_set_keys_and_spares_third_party_templates(repository, check, files, advice):
    repository.write(files)
    [finding] = check()["findings"]
    assert finding["message"].endswith("because no template reads it.")
    assert finding["help"] == advice


def test_key_that_only_an_earlier_layer_sets_is_suggested(repository, check):
    repository.write(wrapper(nest("db:", SET)) | {"web/values-prod.yaml": nest("db:", MISPLACED)})
    [message] = list_messages(check())
    assert message.endswith("did you mean `db.server.resources`?")


@pytest.mark.parametrize("values", ["jobs: {resources: %s}", "  redis: %s"])
def test_no_template_is_named_for_a_component_that_the_chart_lacks(repository, check, values):
    files = chart(
        template=POD.replace("server.resources", "resources.app"),
        values="{server: {}, resources: {app: {limits: {cpu: 1}}}}",
    )
    size = "{limits: {cpu: 2, memory: 1Gi}, requests: {cpu: 1, memory: 1Gi}}"
    repository.write(
        files | {"web/values-prod.yaml": f"resources:\n  app: {size}\n{values % size}"}
    )
    [finding] = check()["findings"]
    assert finding["help"] == READ_IT


def pods(*keys):
    return "---\n".join(
        POD.replace("server.resources", key).replace("{{ .Chart.Name }}", f"p{number}")
        for number, key in enumerate(keys)
    )


def build_defaults(*keys):
    defaults = {"server": {}}
    for key in keys:
        parent = defaults
        for step in key.split("."):
            parent = parent.setdefault(step, {})
    return json.dumps(defaults)


@pytest.mark.parametrize(
    ("read", "values", "listed"),
    [
        (
            "store.resources tools.resources",
            nest("route:", MISPLACED),
            "`db.store.resources` or `db.tools.resources`",
        ),
        (
            "store.resources tools.resources",
            nest("route:", MISPLACED) + nest("tools:", MISPLACED),
            "`db.store.resources`",
        ),
        (
            "logsCanary.resources write.resources",
            nest("logs:", MISPLACED),
            "`db.logsCanary.resources` or `db.write.resources`",
        ),
        (
            "admission.container.resources cleanup.resources reports.resources",
            MISPLACED,
            "`db.cleanup.resources`, `db.reports.resources` or `db.admission.container.resources`",
        ),
        (
            "store.resources.mon store.resources.osd tools.resources",
            "route: {resources: {mon: {limits: {cpu: 1}}, osd: {limits: {memory: 1Gi}}}}",
            "`db.store.resources`",
        ),
        (
            " ".join(["store.resources", *(f"jobs.job{number}.resources" for number in range(21))]),
            nest("route:", MISPLACED),
            "`db.store.resources`, `db.jobs.job0.resources`, `db.jobs.job1.resources` "
            "or another key of that kind",
        ),
    ],
)
def test_without_a_certain_match_the_open_keys_are_listed(repository, check, read, values, listed):
    keys = read.split()
    repository.write(wrapper(nest("db:", values), pods(*keys), build_defaults(*keys)))
    for _ in ("cold", "warm"):
        [finding] = check()["findings"]
        assert f"If {listed} is for the same container, move it there." in finding["help"]


def build_pod(name, image, key):
    resources = f", resources: {{{{ toJson .Values.{key} }}}}" if key else ""
    return (
        f"---\napiVersion: v1\nkind: Pod\nmetadata: {{name: {name}}}\n"
        f"spec: {{containers: [{{name: {name}, image: '{image}'{resources} }}]}}\n"
    )


FRONTEND = build_pod("www", "{{ .Values.frontend.image }}", "")
CACHE = build_pod("cache", "cache", "cache.resources")
SIDECARS = build_pod("sync-alert", "sync", "sidecar.resources") + build_pod(
    "sync-plugin", "sync", "sidecar.resources"
)
OPERAND = "---\napiVersion: example.com/v1\nkind: Store\nmetadata: {name: a}\n"
OPERAND += "spec: {resources: {{ toJson .Values.store.resources }} }\n"


@pytest.mark.parametrize(
    ("template", "defaults", "key", "offered"),
    [
        (FRONTEND + CACHE, "frontend: {image: www}", "frontend", []),
        (FRONTEND + build_pod("api", "api", "resources"), "frontend: {image: www}", "frontend", []),
        (CACHE, "frontend: {args: [serve]}", "frontend", []),
        (OPERAND + build_pod("agent", "agent", ""), "store: {}", "agent", []),
        (CACHE, "route: {host: a}", "route", ["cache"]),
        (SIDECARS + CACHE, "sidecar: {}", "sidecar.alerts", ["sidecar"]),
        (SIDECARS + build_pod("image-cache", "a", ""), "sidecar: {}", "sidecar.image", ["sidecar"]),
        (
            SIDECARS + build_pod("download-alerts", "curl", "downloadAlerts.resources"),
            "sidecar: {image: sync}\ndownloadAlerts: {}",
            "sidecar.alerts",
            ["sidecar"],
        ),
        (
            build_pod("write", "example/logs:1", "write.resources")
            + build_pod("canary", "example/logs-canary:1", "logsCanary.resources")
            + CACHE,
            "logs: {image: {repository: example/logs}}\nwrite: {}\n"
            "logsCanary: {image: {repository: example/logs-canary}}",
            "logs",
            ["write"],
        ),
    ],
    ids=[
        "the only other key",
        "the top-level key",
        "a component without an image",
        "a custom resource",
        "no component",
        "a key for two containers",
        "a field with the name of a container",
        "a similar name",
        "the key of a container that runs the image",
    ],
)
def test_only_keys_of_the_component_are_offered(
    repository, check, template, defaults, key, offered
):
    values = MISPLACED
    for step in reversed(["db", *key.split(".")]):
        values = nest(f"{step}:", values)
    repository.write(wrapper(values, template, f"cache: {{}}\n{defaults}"))

    [finding] = check()["findings"]

    named = re.findall(r"`db\.(.*?)resources`", finding["message"] + finding["help"])
    assert named[1:] == [f"{name}." for name in offered]
    assert ("No other key was found" in finding["help"]) == (not offered)


def test_single_value_is_not_moved_to_another_component(repository, check):
    repository.write(wrapper("db: {settings: {guaranteedEngineCPU: 20}}", CACHE, "cache: {}"))
    [finding] = check()["findings"]
    assert "cache" not in finding["message"] + finding["help"]


@pytest.mark.parametrize(
    ("agent", "other"),
    [
        ("agent", "resources"),
        ("agent", "migration.resources"),
        ("server.agent", "server.resources"),
    ],
)
def test_sizing_a_component_that_is_switched_off_only_warns(repository, check, agent, other):
    optional = build_pod("agent", "agent", f"{agent}.resources")
    template = build_pod("main", "main", other) + "{{ if .Values.on }}" + optional + "{{ end }}"
    defaults = build_defaults(f"{agent}.resources", other)
    repository.write(wrapper("db: {}", template, defaults)).commit()
    values = MISPLACED
    for step in reversed(["db", *agent.split(".")]):
        values = nest(f"{step}:", values)
    repository.write({"web/values.yaml": values})

    [finding] = check("--since=HEAD")["findings"]

    assert finding["severity"] == "warning"
    assert f"`db.{other}`" not in finding["message"] + finding["help"]


OUTDENTED = "resources:\nlimits: {memory: 2Gi}\n"
INDENT = "Indent it under the `resources` key beside it."


@pytest.mark.parametrize(
    ("defaults", "values", "advice"),
    [
        (DEFAULTS, nest("server:", OUTDENTED), INDENT),
        (DEFAULTS, "server: {resources: {requests: {cpu: 1}}, limits: {cpu: 2}}", INDENT),
        (nest("server:", OUTDENTED), SET, INDENT),
        (nest("server:", nest("probe:", OUTDENTED)), SET, "Correct the indentation of both keys."),
        (DEFAULTS, SET + "  limits: {memory: 2Gi}", "Move what you need there."),
    ],
)
def test_limits_beside_resources(repository, check, defaults, values, advice):
    repository.write(chart(values=defaults) | {"web/values-prod.yaml": values})
    [finding] = check()["findings"]
    assert finding["help"].endswith(advice)


def test_advice_names_the_template_by_its_path(repository, check):
    files = chart("deploy/api", values=SET + MISPLACED.replace("resources", "appResources"))
    files["deploy/api/Chart.yaml"] = chart()["web/Chart.yaml"]
    repository.write(files)
    assert "the template deploy/api/templates/pod.yaml so" in check()["findings"][0]["help"]


def test_advice_names_no_template_in_an_archive(repository, check):
    defaults = "server: {resources: {}, app: {resources: {}}}"
    repository.write(wrapper(nest("db:", SIDECAR.replace("proxy", "app")), defaults=defaults))
    directory = repository.root / "web/charts/db"
    package_chart(directory, directory.with_name("db-1.0.0.tgz"))
    shutil.rmtree(directory)
    assert "but its templates do not read it." in check()["findings"][0]["help"]


@pytest.mark.parametrize(
    ("expression", "defaults"),
    [
        (".Values.resources.node", "{node: {}}"),
        (".Values.resources.node", "{node: null, other: {limits: {cpu: 1}}}"),
        ('(index .Values.resources "node")', "{}"),
        ('(dict "requests" .Values.resources.node.requests)', "{node: {requests: {}}}"),
        ("(ternary dict .Values.resources.node (not (empty .Values.resources.off)))", "{}"),
    ],
)
def test_missing_request_names_the_key_of_its_component(repository, expression, defaults):
    template = POD.replace(".Values.server.resources", expression)
    repository.write(chart(template=template, values=f"server: {{}}\nresources: {defaults}"))
    result = CliRunner().invoke(
        cli, ["check", "--select=QOS103", "-o", "json", str(repository.root)]
    )
    [finding] = json.loads(result.stdout)["findings"]
    assert finding["help"].endswith("The Helm value to set is `resources.node`.")


def test_a_third_partys_default_for_its_own_dependency_is_not_the_users(repository, check):
    files = wrapper(nest("db:", nest("cache:", MISPLACED)), "", nest("cache:", SET))
    repository.write(files | chart("web/charts/db/charts/cache"))
    [message] = list_messages(check())
    assert message.endswith("did you mean `db.cache.server.resources`?")


WITH_SIDECAR = """\
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers:
    - {name: api, image: api, resources: {{ toJson .Values.resources }}}
    - {name: proxy, image: proxy}
    {{ if (.Values.metrics).enabled }}- {name: metrics, image: exporter}{{ end }}
# {{ if .Values.autoscaling.enabled }}{{ end }}
"""
SIZED = "resources: {limits: {memory: 64Mi}}\n"


@pytest.mark.parametrize(
    ("values", "expected"),
    [
        (
            nest("api:", SIZED),
            [
                "; did you mean `resources`? If `api` is a separate container, "
                "first check that the new key sizes that container, and not the main one."
            ],
        ),
        (nest("proxy:", SIZED), [", because no template reads it."]),
        (nest("autoscaling:", SIZED), ["; did you mean `resources`?"]),
        (nest("autoscaling:", SIZED) + SIZED, []),
        (nest("metrics:", "enabled: false\n" + SIZED), []),
        (nest("redis:", "enabled: false\n" + SIZED), []),
    ],
)
def test_nested_block_moves_only_to_its_own_container(repository, check, values, expected):
    defaults = "resources: {limits: {memory: 2Gi}}\nautoscaling: {enabled: false}\n"
    files = chart(template=WITH_SIDECAR, values=defaults)
    repository.write(files | {"web/values-prod.yaml": values})
    assert [text.partition("release web")[2] for text in list_messages(check())] == expected


def test_path_of_a_config_map_selects_the_failure_at_its_value(repository):
    check = '{{ if .Values.auth.legacy }}{{ fail "auth.legacy is gone" }}{{ end }}\n'
    config_map = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a, namespace: shop}\n"
    files = {
        "apps/source.yaml": FLUX_SOURCE,
        "apps/web.yaml": helm_release("valuesFrom: [{kind: ConfigMap, name: a}]"),
        "apps/map.yaml": config_map + "data:\n  values.yaml: |\n    auth: {legacy: true}\n",
        "apps/kustomization.yaml": "resources: [source.yaml, web.yaml, map.yaml]",
    }
    repository.write(chart(template=check + POD) | files).commit()
    [finding] = repository.check("apps/map.yaml").findings
    assert (finding.rule, finding.location.file) == ("QOS901", "apps/map.yaml")


FALLBACK = POD.replace(
    ".Values.server.resources", "(.Values.server.resources | default .Values.resources)"
)


@pytest.mark.parametrize("amounts", ["limits: {memory: 2Gi}", "requests: {memory: 900Mi}"])
def test_fallback_that_the_defaults_hide(repository, check, amounts):
    repository.write(
        {**chart(template=FALLBACK), "web/values-prod.yaml": f"resources: {{{amounts}}}"}
    )
    assert list_messages(check()) == [MESSAGE]


@pytest.mark.parametrize(
    "files",
    [
        {"web/values-prod.yaml": MISPLACED + "server: {resources: null}"},
        {"web/values.yaml": DEFAULTS + MISPLACED},
        {
            "web/templates/pod.yaml": POD,
            "web/templates/replica.yaml": "{{ if .Values.replicas }}" + FALLBACK + "{{ end }}",
            "web/values-prod.yaml": MISPLACED,
        },
    ],
    ids=["the branch runs", "the chart's own default", "a component without output"],
)
def test_fallback_that_is_not_a_mistake(repository, check, files):
    repository.write({**chart(template=FALLBACK), **files})
    assert list_messages(check()) == []


def test_only_amount_is_for_a_component_without_output(repository, check):
    replica = "{{ if .Values.replicas }}" + POD.replace("server.res", "replica.res") + "{{ end }}"
    files = wrapper(nest("db:", nest("replica:", MISPLACED)), POD, DEFAULTS + "replica: {}")
    repository.write({**files, "web/charts/db/templates/replica.yaml": replica})

    [message] = list_messages(check())

    assert message.startswith("`db.replica.resources` has no effect")


def test_setting_in_a_later_document(repository, check):
    repository.write({**chart(), "web/values-prod.yaml": f"a: b\n---\n{MISPLACED}"})

    report = check("--renderer=embedded")

    assert list_messages(report) == [MESSAGE]
    assert list_lines(repository, report) == ["resources: # here"]


def test_no_key_below_another_candidate_is_suggested():
    amount, right = ("limits", "memory"), ("main", "resources")
    effective = [(*right, *amount), (*right, "pullPolicy", *amount)]
    key = ("resources", *amount)
    assert list_destinations([key], key[:1], effective) == [right]
    misplaced = ("pullPolicy", *key)
    assert effective[1] not in suggest_keys(misplaced, misplaced, effective, is_declared=False)


def test_entries_of_a_list_name_their_releases(repository):
    repository.write(chart() | {"a.yaml": FLUX_SOURCE})
    names = "mail", "queue", "search"
    for name in names:
        repository.write({f"{name}.yaml": helm_release(nest("values:", MISPLACED), name)})
    output = CliRunner().invoke(cli, ["check", str(repository.root), "--select=QOS711"]).stdout
    entries = re.findall(r"`resources` for (.*?); did you mean", " ".join(output.split()))
    assert entries == [f"release {name}" for name in names]


def test_single_finding_names_its_release_once(repository):
    release = helm_release(nest("values:", MISPLACED), "mail")
    repository.write(chart() | {"a.yaml": FLUX_SOURCE, "b.yaml": release})
    output = CliRunner().invoke(cli, ["check", str(repository.root), "--select=QOS711"]).stdout
    assert "`resources` has no effect on release mail;" in output
    assert output.count("release mail") == 1


@pytest.mark.parametrize(("field", "count"), [("", 1), ("{{ $spec.priorityClassName }}", 0)])
def test_priority_that_a_helper_gets_in_a_list(repository, check, field, count):
    helper = POD.replace("{{ .Values.server.priorityClassName }}", field)
    helper = helper.replace(".Values.server", "$spec").replace(".Release.Name", "$name")
    template = (
        '{{ define "pod" }}{{ $name := first . }}{{ $spec := index . 1 }}\n---\n'
        + helper.replace("-{{ .Chart.Name }}", "")
        + "{{ end }}{{ range $name, $spec := .Values.proxies }}"
        + '{{ include "pod" (list $name $spec) }}{{ end }}'
    )
    repository.write(chart(template=template, values=f"proxies: {{{DEFAULTS}}}"))
    repository.write({"web/values-prod.yaml": "proxies: {server: {priorityClassName: high}}"})
    messages = list_messages(check())
    assert len(messages) == count
    assert all(text.startswith("`proxies.server.priorityClassName` has no") for text in messages)
