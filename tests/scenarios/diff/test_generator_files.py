"""Changes to a file from which an ApplicationSet's generator takes its parameters."""

import json

import pytest

from tests.scenarios.diff.builders import POD, check, list_errors

REPOSITORY = "https://git.example/fleet.git"
FILES = {"git": {"repoURL": REPOSITORY, "revision": "HEAD", "files": [{"path": "services/*.yaml"}]}}
TEAMS = {"list": {"elements": [{"team": "shop"}]}}
NAMES = {"list": {"elements": [{"name": "cart"}, {"name": "mail"}]}}
GENERATORS = {
    "git": FILES,
    "with values": {"git": {**FILES["git"], "values": {"team": "shop"}}},
    "first in a matrix": {"matrix": {"generators": [FILES, TEAMS]}},
    "second in a matrix": {"matrix": {"generators": [TEAMS, FILES]}},
    "base of a merge": {"merge": {"mergeKeys": ["name"], "generators": [FILES, NAMES]}},
    "override of a merge": {"merge": {"mergeKeys": ["name"], "generators": [NAMES, FILES]}},
}
SERVICE = "name: %s\nresources:\n  requests: {memory: 256Mi}\n  limits: {memory: 512Mi}\n"
TEMPLATE = POD.partition("      resources:")[0].replace("api,", "{{ .Release.Name }},")
TEMPLATE += "      resources: {{ toJson .Values.resources }}\n"


def make_project(generator, is_go_template=True):
    values = "resources: {{ toJson .resources }}"
    if not is_go_template:
        values = (
            "resources: {requests: {memory: 256Mi}, limits: {memory: {{resources.limits.memory}} }}"
        )
    source = {"repoURL": REPOSITORY, "path": "chart", "helm": {"values": values}}
    template = {
        "metadata": {"name": "{{ .name }}" if is_go_template else "{{name}}"},
        "spec": {"source": source, "destination": {"name": "prod", "namespace": "shop"}},
    }
    application_set = {
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "ApplicationSet",
        "metadata": {"name": "services", "namespace": "argocd"},
        "spec": {"goTemplate": is_go_template, "generators": [generator], "template": template},
    }
    return {
        ".qoslint.yaml": f"remotes: {{'{REPOSITORY}': .}}\n",
        "set.json": json.dumps(application_set),
        "chart/Chart.yaml": "apiVersion: v2\nname: app\nversion: 1.0.0\n",
        "chart/templates/pod.yaml": TEMPLATE,
        "services/cart.yaml": SERVICE % "cart",
        "services/mail.yaml": SERVICE % "mail",
    }


@pytest.mark.parametrize("is_go_template", [True, False])
@pytest.mark.parametrize("generator", GENERATORS.values(), ids=GENERATORS)
def test_error_is_annotated_on_the_edited_line(history, generator, is_go_template):
    history.commit(make_project(generator, is_go_template))
    history.commit(
        {
            "services/cart.yaml": (SERVICE % "cart").replace("512Mi", "1Gi"),
            "services/mail.yaml": (SERVICE % "mail").replace("512Mi", "128Mi"),
        }
    )
    [error] = list_errors(history, "--since=HEAD~1")
    assert (error["edit"]["file"], error["edit"]["line"]) == ("services/mail.yaml", 4)


def test_misspelled_key_fails_only_the_change_that_writes_it(history):
    misspelled = (SERVICE % "mail").replace("limits", "limts")
    history.commit(make_project(FILES)).commit({"services/mail.yaml": misspelled})
    [error] = list_errors(history, "--since=HEAD~1")
    assert (error["rule"], error["edit"]["file"]) == ("QOS710", "services/mail.yaml")

    history.commit({"services/mail.yaml": misspelled.replace("256Mi", "300Mi")})
    assert check(history, "--since=HEAD~1")[0] == 0


def test_directory_of_the_files_selects_their_pods(history):
    history.commit(make_project(FILES))
    history.commit({"services/mail.yaml": (SERVICE % "mail").replace("512Mi", "128Mi")})
    [error] = list_errors(history, "services", "--since=HEAD~1")
    assert error["rule"] == "QOS201"
    assert [pod["name"] for pod in check(history, "services/cart.yaml")[1]["pods"]] == ["cart"]


BROKEN_FILES = {"not YAML": ("name: mail\nresources: a: b\n", 2), "no mapping": ("mail\n", 1)}


@pytest.mark.parametrize(("text", "line"), BROKEN_FILES.values(), ids=BROKEN_FILES)
def test_broken_file_is_the_only_finding_and_has_its_own_line(history, text, line):
    files = {**make_project(FILES), "chart/values.yaml": SERVICE % "defaults"}
    history.commit(files).commit({"services/mail.yaml": text})
    status, report = check(history, "--since=HEAD~1")
    found = [(item["rule"], item["at"]["file"], item["at"]["line"]) for item in report["findings"]]
    assert (status, found) == (1, [("QOS901", "services/mail.yaml", line)])


def test_file_is_listed_only_for_a_setting_that_no_tag_names(history):
    history.commit(make_project(FILES))
    assert check(history, "--require-complete")[0] == 0

    unread = "worker:\n  resources: {limits: {memory: 1Gi}}\n"
    history.commit({"services/mail.yaml": SERVICE % "mail" + unread})
    [gap] = check(history)[1]["coverage"]["unchecked"]
    assert gap["names"] == ["services/mail.yaml"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("tag", "expected"),
    [
        ("{{ .web.resources.limits.memory }}", []),
        ("{{ with .web.resources }}{{ .limits.memory }}{{ end }}", []),
        ("{{ with .web }}1Gi{{ end }}", ["QOS711"]),
    ],
    ids=["the key", "its block", "a higher parent"],
)
def test_tag_that_names_a_key_of_a_values_file_gives_it_an_effect(history, tag, expected):
    files = make_project(FILES)
    application_set = json.loads(files["set.json"])
    application_set["spec"]["template"]["spec"]["source"]["helm"] = {
        "valueFiles": ["/services/{{ .name }}.yaml"],
        "parameters": [{"name": "resources.limits.memory", "value": tag}],
    }
    files["set.json"] = json.dumps(application_set)
    service = "name: %s\nweb:\n  resources: {limits: {memory: %s}}\n"
    for name in ("cart", "mail"):
        files[f"services/{name}.yaml"] = service % (name, "1Gi")
    history.commit(files).commit({"services/mail.yaml": service % ("mail", "2Gi")})
    assert [error["rule"] for error in list_errors(history, "--since=HEAD~1")] == expected
