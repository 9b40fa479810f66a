"""A chart that a script installs several times in one environment."""

import json
import re
from itertools import combinations

import pytest

from qoslint import load
from qoslint.source.document import load_yaml
from tests.builders import deployment
from tests.usage.snapshot.builders import PEAK, memory, snapshot

CONFIG = ".qoslint.yaml"
SERVICES = ("api", "api-gateway", "mail")
FIX = ("check", "--fix", "--unsafe-fixes")
REQUIRES_TAG = '{{ $_ := required "Pass the tag" .Values.image.tag }}\n'


def build_chart(name="{{ .Release.Name }}", head=""):
    template = deployment(name, "{{ toJson .Values.resources }}", "{{ .Release.Namespace }}")
    return {
        "chart/Chart.yaml": "apiVersion: v2\nname: service\nversion: 1.0.0\n",
        "chart/values.yaml": "resources: {}\ntier: a\n",
        "chart/templates/web.yaml": head + template,
    }


def format_values(request, limit=1000):
    return f"resources: {memory(request, limit)}\n"


def build_values(directories):
    """Return values for prod and staging, whose requests tell the files apart."""
    files = {}
    for directory in directories:
        for environment in ("prod", "staging"):
            files[f"deploy/{directory}/values-{environment}.yaml"] = format_values(100 + len(files))
    return files


def format_config(*releases):
    entries = []
    for name in releases:
        values = [f"/deploy/{name}/values-prod.yaml"]
        environment = {"release": name, "namespace": "shop", "values": values}
        entries.append({"path": "chart", "environments": {"prod": environment}})
    return json.dumps({"charts": entries})


def build_snapshot(*workloads, cluster="prod"):
    text = snapshot(dict.fromkeys(workloads, PEAK), cluster=cluster)
    return {f"qoslint-snapshot-{cluster}.yaml": text}


@pytest.fixture
def list_pods(qoslint):
    """Return a function that gives the environment, name and memory request of each pod."""

    def run():
        return sorted(
            (cluster["name"], pod["name"], int(pod["requests"]["memory"].removesuffix("Mi")))
            for cluster in json.loads(qoslint("facts").stdout)["clusters"]
            for pod in cluster["pods"]
        )

    return run


@pytest.fixture
def paste(qoslint, repository):
    """Return a function that writes the only configuration of a report, and gives the report."""

    def run(*arguments):
        result = qoslint("check", *arguments)
        output = " ".join((result.stdout + result.stderr).split())
        [setting] = set(re.findall(r"`(charts: .*?)`", output))
        repository.write({CONFIG: setting})
        assert "qoslint guessed the values files" in output
        return output

    return run


def test_pasted_entries_keep_each_service_and_size_only_the_measured(
    qoslint, repository, paste, list_pods
):
    usage = build_snapshot("shop/api", "shop/shop-mail")
    repository.write(build_chart() | build_values(SERVICES) | usage).commit()
    paste()
    qoslint(*FIX)
    assert list_pods() == [
        *(("prod", "api", 464), ("prod", "api-gateway", 102), ("prod", "shop-mail", 464)),
        *(("staging", "api", 101), ("staging", "api-gateway", 103), ("staging", "mail", 105)),
    ]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["web", "{{ .Release.Name }}"])
@pytest.mark.parametrize(("namespace", "request_of_us"), [("shop", 102), ("shop-us", 464)])
def test_region_is_sized_only_if_the_usage_names_it(
    qoslint, repository, paste, list_pods, name, namespace, request_of_us
):
    usage = build_snapshot(f"{namespace}/web")
    repository.write(build_chart(name) | build_values(["eu", "us"]) | usage).commit()
    output = paste()
    qoslint(*FIX)
    assert {request for _, _, request in list_pods()} == {100, 101, request_of_us, 103}
    assert ("set `release: web`" in output) == (name != "web" and namespace == "shop")


@pytest.mark.slow
def test_init_keeps_each_service_and_layers_only_its_own_files(qoslint, repository, list_pods):
    files = build_values(["api", "mail"]) | {"deploy/api/values-prod-eu.yaml": "tier: b\n"}
    repository.write(build_chart(head=REQUIRES_TAG) | files).commit()
    qoslint("init", "--write")
    assert list_pods() == [
        *(("prod", "api", 100), ("prod", "mail", 102), ("prod-eu", "service", 100)),
        *(("staging", "api", 101), ("staging", "mail", 103)),
    ]


@pytest.mark.slow
def test_pasted_entry_keeps_an_unselected_release_that_needs_a_tag(repository, paste, list_pods):
    files = {
        "chart/values-dev.yaml": format_values(100) + "image: {tag: latest}\n",
        "chart/values-prod.yaml": format_values(101),
    }
    usage = build_snapshot("shop/web", cluster="dev")
    repository.write(build_chart(head=REQUIRES_TAG) | files | usage).commit()
    paste("--cluster=dev")
    assert list_pods() == [("dev", "web", 100), ("prod", "service", 101)]


@pytest.mark.slow
def test_report_has_one_configuration_for_a_chart(repository, paste):
    chart = build_chart(head='{{ if eq .Values.tier "b" }}{{ fail "no" }}{{ end }}\n')
    files = build_values(["web"]) | {"chart/values-branch.yaml": "tier: b\n"}
    usage = build_snapshot("shop/web") | build_snapshot("test/web", cluster="staging")
    repository.write(chart | files | usage).commit()
    assert "Replace OTHER_FILE with" in paste("-v")
    [entry] = load_yaml((repository.root / CONFIG).read_text())["charts"]
    namespaces = {name: item.get("namespace") for name, item in entry["environments"].items()}
    assert namespaces == {"branch": None, "prod": "shop", "staging": "test"}


TERRAFORM = {
    "main.tf": 'resource "helm_release" "web" {\n  chart = "./chart"\n'
    '  values = [file("deploy/web/values-prod.yaml")]\n  set {}\n}\n'
}
LIMIT_RANGE = "apiVersion: v1\nkind: LimitRange\nmetadata: {name: a, namespace: %s}\n---\n"
NEEDS_LAYER = {
    "chart/templates/guard.yaml": '{{ if eq .Values.tier "c" }}{{ fail "no" }}{{ end }}\n',
    "chart/values-branch.yaml": "tier: c\n",
}
NEEDS_FOR_CONFIGURATION = {
    "usage": build_snapshot("shop/other", cluster="staging"),
    "context": {"context.yaml": LIMIT_RANGE % "blog" + LIMIT_RANGE % "shop"},
    "tool": TERRAFORM,
    "layer": NEEDS_LAYER,
    "edit": build_snapshot("default/service", cluster="eu")
    | {"chart/values-eu.yaml": "tier: b\n", "deploy/web/values-prod.yaml": format_values(900)},
}


@pytest.mark.slow
@pytest.mark.parametrize(("first", "second"), list(combinations(NEEDS_FOR_CONFIGURATION, 2)))
def test_only_one_of_two_remedies_prints_entries(qoslint, repository, first, second):
    files = NEEDS_FOR_CONFIGURATION[first] | NEEDS_FOR_CONFIGURATION[second]
    repository.write(build_chart() | build_values(["web"]) | files).commit()
    options = ["--context=context.yaml"] if "context.yaml" in files else []
    command = FIX if any("snapshot" in name for name in files) else ["check"]
    result = qoslint(*command, "-v", *options)
    output = " ".join((result.stdout + result.stderr).split())
    assert len(set(re.findall(r"`charts: .*?`|charts: - path", output))) == 1, output


@pytest.mark.slow
def test_setting_for_another_tool_keeps_the_files_that_it_does_not_name(repository, list_pods):
    repository.write(build_chart() | build_values(["web"]) | TERRAFORM).commit()
    [group] = repository.check().coverage.unchecked
    assert "qoslint guessed" in group.remedy
    repository.write({CONFIG: json.dumps(group.setting).replace("ENV", "prod")})
    assert list_pods() == [("prod", "service", 100), ("staging", "service", 101)]


@pytest.mark.slow
def test_files_that_an_expression_may_name_get_no_second_entry(repository):
    terraform = re.sub(r'"deploy.*?"', "var.values", TERRAFORM["main.tf"])
    repository.write(build_chart() | build_values(["web"]) | {"main.tf": terraform}).commit()
    [group] = repository.check().coverage.unchecked
    [entry] = group.setting["charts"]
    assert entry["environments"]["ENV"]["values"] == ["FILE"]


@pytest.mark.slow
def test_choice_of_a_remedy_does_not_need_the_usage_file(repository):
    repository.write(build_chart() | build_values(["web"]) | NEEDS_LAYER).commit()
    assert load(repository.root, usage=["missing.txt"]).clusters()


@pytest.mark.slow
def test_edits_that_are_held_back_share_one_configuration(repository, paste, list_pods):
    files = build_chart() | {
        "chart/templates/web.yaml": deployment("web", "{{ toJson .Values.resources }}"),
        "chart/values-prod.yaml": format_values(900),
    }
    for region in ("eu", "us"):
        files[f"chart/values-{region}.yaml"] = "tier: b\n"
        files |= build_snapshot("shop/web", cluster=region)
    repository.write(files).commit()
    paste("--fix", "--unsafe-fixes")
    assert list_pods() == [("eu", "web", 900), ("prod", "web", 900), ("us", "web", 900)]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["web", "{{ .Release.Name }}"])
@pytest.mark.parametrize("old", [("mail",), ("mail", "api-gateway")])
def test_adding_and_reordering_entries_makes_no_finding_new(qoslint, repository, gate, name, old):
    files = build_values(SERVICES) | {
        "deploy/mail/values-prod.yaml": format_values(1) + format_values(2000),
        "deploy/api-gateway/values-prod.yaml": f"web: {{resources: {memory(1)}}}\n",
    }
    repository.write(build_chart(name) | files | {CONFIG: format_config(*old)}).commit()
    assert qoslint("check").returncode == 1
    qoslint("check", "--write-baseline=baseline.json")
    status, output = gate({CONFIG: format_config("api", *reversed(old))}, "--fail-on=warning")
    assert status == 0, output
    assert qoslint("check", "--baseline=baseline.json", "--fail-on=warning").returncode == 0


@pytest.mark.slow
def test_renamed_values_file_stays_with_its_release(repository, gate):
    config, old = format_config("api", "mail"), "deploy/api/values-prod.yaml"
    repository.write(build_chart() | build_values(["api", "mail"]) | {CONFIG: config}).commit()
    relaxed = json.loads(config.replace(old, "api.yaml").replace("shop", "other")) | {
        "rules": {"ignore": ["QOS201"]}
    }
    status, output = gate({old: None, "api.yaml": format_values(2000), CONFIG: json.dumps(relaxed)})
    assert status == 1
    assert re.search(r"api\.yaml:1.*QOS201.*shop/api", output)


def test_shown_configuration_has_each_release(qoslint, repository):
    repository.write(build_chart() | build_values(SERVICES) | {CONFIG: format_config(*SERVICES)})
    shown = load_yaml(qoslint("check", "--show-config").stdout)
    assert shown["charts"] == json.loads(format_config(*SERVICES))["charts"]


@pytest.mark.parametrize("chart", ["path: chart", "url: https://charts.example/service"])
@pytest.mark.parametrize("fields", ["", "release: service", "namespace: default"])
def test_same_release_twice_is_an_error(qoslint, repository, chart, fields):
    entries = [f"- {chart}\n  environments: {{prod: {{{text}}}}}\n" for text in ("", fields)]
    repository.write(build_chart() | {CONFIG: "charts:\n" + "".join(entries)})
    result = qoslint("check")
    assert result.returncode == 2
    assert re.search(r"(?s)yaml:5: .* line 3 .* `release` or `namespace`", result.stderr)


@pytest.mark.slow
def test_stating_namespaces_makes_no_old_failure_new(repository, gate):
    chart = build_chart(head='{{ if eq .Values.tier "b" }}{{ fail "no" }}{{ end }}\n')
    files = build_values(["api", "mail"]) | {"deploy/mail/values-prod.yaml": "tier: b\n"}
    config = format_config("api", "mail")
    repository.write(chart | files | {CONFIG: config.replace('"namespace": "shop", ', "")}).commit()
    status, output = gate({CONFIG: config})
    assert status == 0, output


@pytest.mark.slow
def test_shared_file_does_not_get_the_release_of_a_service(repository, paste):
    files = {f"chart/values-{name}.yaml": format_values(100) for name in ("prod", "prod-api")}
    repository.write(build_chart() | files | build_snapshot("shop/api")).commit()
    assert "set `release: api`" in paste()
    assert "release:" not in (repository.root / CONFIG).read_text()


@pytest.mark.slow
def test_edit_of_a_file_that_releases_share_is_printed_for_one_release(qoslint, repository):
    config = format_config("api", "mail").replace("deploy/mail", "deploy/api")
    files = build_values(["api"]) | {"deploy/api/values-prod.yaml": format_values(2000, 4000)}
    repository.write(build_chart() | files | build_snapshot("shop/mail") | {CONFIG: config})
    output = " ".join(qoslint(*FIX, "--downsize").stderr.split())
    assert "a values file that only chart (prod, release shop/mail) uses" in output


@pytest.mark.slow
def test_files_whose_chart_is_unclear_stay_apart(qoslint, repository, list_pods):
    files = build_chart()
    for name, request in {"api": 100, "mail": 101}.items():
        files[f"{name}/values/values.yaml"] = format_values(request) + "owner: a\nteam: b\n"
    repository.write(files).commit()
    [setting] = re.findall(r"\ncharts:\n(?: .*\n)+", qoslint("check", "-v").stdout)
    repository.write({CONFIG: setting})
    assert list_pods() == [("default", "api", 100), ("default", "mail", 101)]


def read_report(qoslint, *arguments):
    return " ".join(qoslint("check", *arguments).stdout.split())


@pytest.mark.slow
@pytest.mark.parametrize(
    "files",
    [
        {"chart/values-prod.yaml": format_values(100)},
        {CONFIG: "charts: [{path: chart, environments: {prod: {}}}]"},
    ],
)
def test_no_entry_is_printed_if_several_releases_fit_one_render(qoslint, repository, files):
    repository.write(build_chart() | files | build_snapshot("shop/api", "shop/mail")).commit()
    output = read_report(qoslint)
    assert "release:" not in output
    assert "The pods of shop/api and shop/mail fit the chart in chart/ equally well." in output
    assert "List each release" in output


def build_two_charts():
    """Return the chart, and one that reads the same keys and whose pods have other names."""
    other = build_chart("{{ .Release.Name }}-admin")
    files = {name.replace("chart/", "admin/"): text for name, text in other.items()}
    return files | build_chart("{{ .Release.Name }}-web")


@pytest.mark.slow
@pytest.mark.parametrize("file", ["releases/prod/api.yaml", "releases/api.yaml"])
def test_defaults_get_no_entry_while_an_unpaired_file_may_be_theirs(qoslint, repository, file):
    files = {file: format_values(100), "qoslint-snapshot.yaml": snapshot({"shop/api-web": PEAK})}
    repository.write(build_two_charts() | files).commit()
    output = read_report(qoslint, "-v")
    assert "charts:" not in output
    assert f"cannot tell whether the chart in chart/ uses {file}." in output


@pytest.mark.slow
def test_other_chart_keeps_its_entry_and_asks_for_a_comparison(qoslint, repository):
    usage = dict.fromkeys(["shop/api-web", "shop/mail-web", "shop/ops-admin"], PEAK)
    files = {
        "qoslint-snapshot.yaml": snapshot(usage),
        "ingress/values.yaml": f"controller:\n  {format_values(100)}",
    }
    repository.write(build_two_charts() | files).commit()
    output = read_report(qoslint)
    [setting] = re.findall(r"`(charts: .*?)`", output)
    assert [entry["path"] for entry in load_yaml(setting)["charts"]] == ["admin"]
    assert "no values file, so compare this setting with what you pass to Helm" in output
