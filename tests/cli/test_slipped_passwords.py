"""A password in the wrong place is in no report, and a server's login is not cached."""

import json

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from tests.builders import format_container, format_pod
from tests.places.layouts import format_object

PASSWORD = "Kp4fake8Tw"
VARIABLE = f"DB_PASSWORD={PASSWORD}"
SERVER = f"https://admin:{PASSWORD}@k8s.example:6443"
CLUSTER_LABELS = {"argocd.argoproj.io/secret-type": "cluster"}
CHART = {"web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n"}
POD = format_object("v1", "Pod", "spec:\n  containers: [{name: web, image: web}]\n")
QUOTA = format_object("v1", "ResourceQuota", "spec:\n  hard:\n    pods: 5\n")
LIMIT_RANGE = format_object(
    "v1", "LimitRange", "spec:\n  limits:\n  - type: Container\n    default:\n      cpu: 1\n"
)


@pytest.mark.parametrize(
    ("text", "slip"),
    [
        (POD, f"  volumes:\n  - {VARIABLE}\n"),
        (POD, f"  tolerations: ['{VARIABLE}']\n"),
        (POD, f"  priorityClassName: high\n    {VARIABLE}\n"),
        (POD, f"  overhead: {{cpu: {VARIABLE}}}\n"),
        (POD, f"  overhead:\n    dsn: {PASSWORD}\n"),
        (POD, f"  overhead:\n    cpu: 1GB # was {PASSWORD}\n"),
        (QUOTA, f"    dsn: {PASSWORD}\n"),
        (QUOTA, f"  scopes: [{VARIABLE}]\n"),
        (LIMIT_RANGE, f"      dsn: {PASSWORD}\n"),
        (LIMIT_RANGE, f"  - type: {VARIABLE}\n"),
    ],
)
def test_no_report_has_a_slipped_password(repository, qoslint, text, slip):
    repository.write({"pod.yaml": POD})
    file = "pod.yaml" if text == POD else "context.yaml"
    repository.write({file: text})
    repository.commit()
    repository.write({file: text + slip})
    check = qoslint("check", "-v")
    summary = qoslint("check", "--since", "HEAD", "-o", "markdown")
    diff = qoslint("diff", "HEAD", "-o", "json")
    assert (check.returncode, summary.returncode, diff.returncode) == (1, 1, 0)
    assert PASSWORD not in check.stdout + summary.stdout + diff.stdout


def test_suppression_comment_is_shown(repository, qoslint):
    comment = "# qoslint: ignore[QOS999] the reason"
    repository.write({"pod.yaml": POD.replace("kind: Pod", f"kind: Pod  {comment}")})
    assert comment in qoslint("check", "-v").stdout


def read_cache(repository):
    files = [file for file in repository.cache.rglob("*") if file.is_file()]
    assert files
    return b"".join(file.read_bytes() for file in files).decode(errors="replace")


@pytest.mark.slow
@pytest.mark.usefixtures("cached")
@pytest.mark.parametrize("value", [f"a&{PASSWORD}", f"k<{PASSWORD}>1", f'a"&{PASSWORD}'])
def test_password_that_json_escapes_is_hidden(repository, value):
    failure = '{{ fail (printf "no host in %s" (toJson .Values.db)) }}'
    values = f"db:\n  pw: '{value}'\n"
    repository.write({**CHART, "web/templates/a.yaml": failure, "web/values.yaml": values})
    report = str(repository.check("web"))
    assert "no host in" in report
    assert PASSWORD not in report + read_cache(repository)


def build_spec(server):
    source = {"repoURL": "https://github.com/acme/fleet", "path": "live"}
    return {"source": source, "destination": {"server": server}}


def build_application(server):
    spec = json.dumps(build_spec(server))
    return format_object("argoproj.io/v1alpha1", "Application", f"spec: {spec}\n")


def build_set(generator):
    template = {"metadata": {"name": "web"}, "spec": build_spec("{{ trim .server }}")}
    spec = json.dumps({"goTemplate": True, "generators": [generator], "template": template})
    return format_object("argoproj.io/v1alpha1", "ApplicationSet", f"spec: {spec}\n")


def build_secret(server):
    metadata = {"name": "prod", "labels": CLUSTER_LABELS}
    entries = {"name": "prod", "server": server}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": entries}
    return json.dumps(secret)


ADDRESS = "https://k8s.example:6443"
REGISTERED = {"clusters": {"selector": {"matchLabels": CLUSTER_LABELS}}}
SLOW = pytest.mark.slow


@pytest.mark.usefixtures("cached")
@pytest.mark.parametrize(
    ("files", "cluster"),
    [
        ({"a.yaml": build_application(SERVER)}, "k8s.example:6443"),
        ({"a.yaml": build_application(f"{PASSWORD}@k8s.example")}, "k8s.example"),
        ({"a.yaml": build_application(f"https://a:1/{PASSWORD}@k8s.example")}, "k8s.example"),
        ({"a.yaml": build_application(SERVER), "b.yaml": build_secret(SERVER)}, "prod"),
        ({"a.yaml": build_application(ADDRESS), "b.yaml": build_secret(SERVER)}, "prod"),
        *(
            (
                {
                    "a.yaml": build_application(server),
                    ".qoslint.yaml": f"clusters: [{{name: prod, destination: '{destination}'}}]",
                },
                "prod",
            )
            for server, destination in [(SERVER, SERVER), (SERVER, ADDRESS), (ADDRESS, SERVER)]
        ),
        pytest.param(
            {"a.yaml": build_set({"list": {"elements": [{"server": SERVER}]}})},
            "k8s.example:6443",
            marks=SLOW,
        ),
        pytest.param(
            {"a.yaml": build_set(REGISTERED), "b.yaml": build_secret(SERVER)},
            "prod",
            marks=SLOW,
        ),
        pytest.param(
            {**CHART, "web/templates/a.yaml": build_application(SERVER)},
            "k8s.example:6443",
            marks=SLOW,
        ),
    ],
)
def test_login_of_a_server_is_neither_printed_nor_cached(repository, files, cluster):
    repository.write({**files, "live/pod.yaml": POD})
    cold, warm = repository.check(), repository.check()
    assert cold == warm
    assert [pod.cluster for pod in cold.pods] == [cluster]
    assert PASSWORD not in str(cold) + read_cache(repository)


def test_name_of_a_cluster_keeps_its_at_sign(repository):
    application = build_application("admin@prod").replace('"server"', '"name"')
    repository.write({"a.yaml": application, "live/pod.yaml": POD})
    assert [pod.cluster for pod in repository.check().pods] == ["admin@prod"]


@pytest.mark.slow
def test_variable_among_the_resources_of_a_kustomization_is_hidden(repository, qoslint):
    kustomization = f"resources:\n- pod.yaml\n- {VARIABLE}\n"
    repository.write({"web/pod.yaml": POD, "web/kustomization.yaml": kustomization})
    output = qoslint("check", "-v").stdout + qoslint("check", "-o", "json").stdout
    assert "DB_PASSWORD=***" in output
    assert PASSWORD not in output


@pytest.mark.parametrize("output", ["json", "sarif"])
def test_field_of_a_finding_hides_an_assignment_in_a_key(repository, output):
    pod = format_pod("web", format_container(), nodeSelector="{DB_PASS=Hunter12pw: x}")
    root = repository.write({"pod.yaml": pod}).root
    result = CliRunner().invoke(cli, ["check", str(root), "--format", output])
    assert "nodeSelector[DB_PASS=***]" in result.stdout
    assert "Hunter12pw" not in result.stdout
