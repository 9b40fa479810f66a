"""Findings, remedies and notes lead somewhere: to the line that wins, or a command that works."""

import json

import pytest

from qoslint.renderers.helm.value_use.suggestions import list_destinations, suggest_keys
from tests.builders import build_object, deployment, format_pod
from tests.fixing.builders import PROD, REMOTES, URL, chart, overlays
from tests.remote.download.builders import application

SIZED = "{requests: {cpu: 100m, memory: 128Mi}}"
HELMFILE = {"helmfile.yaml.gotmpl": "releases:\n- {name: a, chart: 'x/{{ env \"A\" }}'}\n"}


@pytest.fixture
def findings(qoslint, repository):
    def run(files, *arguments, rule):
        repository.write(files)
        report = json.loads(qoslint("check", "-o", "json", *arguments).stdout)
        return [item for item in report["findings"] if item["rule"] == rule]

    return run


def get_line(repository, finding):
    at = finding["at"]
    return at["file"], (repository.root / at["file"]).read_text().splitlines()[
        at["line"] - 1
    ].strip()


def format_application(value):
    parameter = ("  - name: app.resources.limits.memory", f"    value: {value}")
    return application(URL, "HEAD", "path: web", "helm:", "  parameters:", *parameter)


@pytest.mark.slow
class TestHelmParameters:
    CHART = REMOTES | chart(values="app:\n  resources: {limits: {memory: 256Mi}}\n")

    def test_local_chart(self, repository, findings):
        [found] = findings(self.CHART | {"a.yaml": format_application("512MB")}, rule="QOS702")
        assert get_line(repository, found) == ("a.yaml", "value: 512MB")

    @pytest.mark.parametrize(
        ("value", "expected"),
        [
            ("{{ .Values.limit }}", ("apps/values.yaml", "limit: 512MB")),
            ("512MB", ("apps/templates/a.yaml", "value: 512MB")),
        ],
    )
    def test_application_of_a_parent_chart(self, repository, findings, value, expected):
        files = self.CHART | {
            "root.yaml": application(URL, "HEAD", "path: apps", name="root"),
            "apps/Chart.yaml": "apiVersion: v2\nname: apps\nversion: 1.0.0\n",
            "apps/values.yaml": "other: 1\nlimit: 512MB\n",
            "apps/templates/a.yaml": format_application(value),
        }
        [found] = findings(files, rule="QOS702")
        assert get_line(repository, found) == expected


def test_no_key_below_another_candidate_is_suggested():
    amount, right = ("limits", "memory"), ("main", "resources")
    effective = [(*right, *amount), (*right, "pullPolicy", *amount)]
    key = ("resources", *amount)
    assert list_destinations([key], key[:1], effective) == [right]
    misplaced = ("pullPolicy", *key)
    assert effective[1] not in suggest_keys(misplaced, misplaced, effective, is_declared=False)


def test_init_doubts_only_the_entry_with_the_unrelated_file(qoslint, repository):
    ingress = build_object("Ingress", "old", api_version="extensions/v1beta1", spec={})
    files = {f"envs/{name}/web.yaml": deployment("web", SIZED) for name in ("prod", "dev")}
    files |= {"extras/a/old.yaml": json.dumps(ingress), "extras/b/a.yaml": deployment("a", SIZED)}
    repository.write(files).commit()
    lines = [line.strip() for line in qoslint("init").stdout.splitlines()]
    assert {"- envs/prod", "- envs/dev", "#   - extras"} <= set(lines)


@pytest.mark.slow
def test_new_values_file_belongs_to_the_chart_of_its_neighbors(qoslint, repository):
    files = chart() | {f"deploy/{name}.yaml": f"app: {{resources: {SIZED}}}" for name in "ab"}
    files[".qoslint.yaml"] = "charts: [{path: web, environments: {a: {values: [/deploy/a.yaml]}}}]"
    repository.write(files)
    assert "`qoslint check web -f deploy/b.yaml`" in qoslint("check").stdout


class TestMissingClass:
    POD = format_pod("a", requests="memory: 1Gi", priorityClassName="front-line")
    CLASS = build_object("PriorityClass", "frontline", None, "scheduling.k8s.io/v1", value=1)
    RELEASE = application("https://charts.example", "1.0.0", "chart: classes")

    @pytest.mark.parametrize(
        ("others", "severity"),
        [
            ({}, "warning"),
            (HELMFILE, "note"),
            ({"release.yaml": RELEASE}, "note"),
            ({**HELMFILE, "class.yaml": json.dumps(CLASS)}, "warning"),
        ],
    )
    def test_full_run(self, findings, others, severity):
        [found] = findings({"pod.yaml": self.POD, **others}, rule="QOS301")
        assert found["severity"] == severity

    def test_change(self, repository, findings):
        repository.write(HELMFILE).commit()
        [found] = findings({"pod.yaml": self.POD}, "--since=HEAD", rule="QOS301")
        assert found["severity"] == "warning"


@pytest.mark.parametrize(
    ("nodes", "severity"), [("eks/m6i.large", "note"), ("gke/n2-standard-4", "warning")]
)
def test_system_class_is_a_warning_only_on_gke(findings, nodes, severity):
    pod = format_pod("a", namespace="shop", priorityClassName="system-node-critical")
    [found] = findings({"a.yaml": pod, ".qoslint.yaml": f"nodes: [{nodes}]"}, rule="QOS306")
    assert found["severity"] == severity


@pytest.mark.slow
@pytest.mark.parametrize(
    ("field", "value", "severity"),
    [("resources", "{requests: {cpu: 1}}", "note"), ("resources/requests", "{cpu: 1}", "warning")],
)
def test_replacing_exactly_resources_is_a_note(findings, field, value, severity):
    patch = f"- {{op: replace, path: /spec/template/spec/containers/0/{field}, value: {value}}}\n"
    [found] = findings(overlays(SIZED, patch), rule="QOS713")
    assert (found["at"]["file"], found["severity"]) == (PROD, severity)


@pytest.mark.parametrize(("others", "severity"), [({}, "error"), (HELMFILE, "warning")])
def test_leftover_beside_another_deployer_is_not_the_only_input(findings, others, severity):
    leftover = deployment("a", SIZED).replace("image: app:1", "image: ''")
    [found] = findings({"tasks/a.yaml": leftover, **others}, rule="QOS213")
    assert found["severity"] == severity


def test_each_file_gets_an_entry_before_any_gets_a_second(qoslint, repository):
    many = "".join(deployment(f"a{number}") for number in range(9))
    repository.write({"a.yaml": many, "z.yaml": deployment("z")})
    assert "z.yaml:" in qoslint("check").stdout


@pytest.mark.parametrize(
    ("places", "is_shown"),
    [
        ({"envs/prod": "shop", "envs/dev": "lab"}, True),
        ({"a": "shop", "b": "shop-staging"}, True),
        ({"a": "shop", "b": "bank"}, False),
    ],
)
def test_explain_shows_each_environment(qoslint, repository, places, is_shown):
    repository.write({f"{path}/a.yaml": deployment("web", SIZED, places[path]) for path in places})
    result = qoslint("explain", "web")
    assert result.returncode == (0 if is_shown else 2)
    assert all(f"{name}/web" in result.stdout for name in places.values()) == is_shown


class TestOutsideGit:
    @pytest.fixture(autouse=True)
    def manifests(self, repository):
        web = deployment("web", "{requests: {memory: 128m}, limits: {memory: 1Gi}}")
        template = "kind: Pod\napiVersion: v1\n{% if a %}\nspec: {containers: []}\n{% endif %}\n"
        repository.write({"manifests/web.yaml": web, "manifests/other.yaml": template})

    def test_check(self, qoslint):
        output = qoslint("check", "manifests").stdout
        assert "--> manifests/web.yaml:" in output
        assert "| " in output, "the excerpt is still found"
        assert "manifests/other.yaml" in output

    def test_root_outside_the_current_directory(self, qoslint, repository):
        (repository.root / "else").mkdir()
        output = qoslint(
            "check", "../manifests", "-o", "concise", cwd=repository.root / "else"
        ).stdout
        assert f"{repository.root.resolve()}/manifests/web.yaml:" in output

    def test_fix(self, qoslint):
        assert (
            "+++ b/manifests/web.yaml" in qoslint("check", "manifests", "--fix", "--dry-run").stdout
        )
        assert "fixed manifests/web.yaml:" in qoslint("check", "manifests", "--fix").stderr

    def test_explain(self, qoslint):
        assert "manifests/web.yaml:" in qoslint("explain", "web", "manifests").stdout


def test_change_repeats_no_note_that_it_did_not_cause(qoslint, repository):
    web = deployment("web", SIZED)
    repository.write({"b.yaml": web, ".qoslint.yaml": "clusters: [{name: a, paths: [.]}]"}).commit()
    repository.write({"a.yaml": web.replace("128Mi", "256Mi")})
    assert "defined 2 times" in qoslint("check", "--since=HEAD").stdout
    repository.commit().write({"a.yaml": web.replace("128Mi", "200Mi")})
    assert "defined 2 times" not in qoslint("check", "--since=HEAD").stdout
    assert "defined 2 times" in qoslint("check", "--since=HEAD", "-v").stdout
