"""Tests for `qoslint explain` and `qoslint rules`."""

import json
import re
from collections import Counter

import pytest

from qoslint.api import Project
from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.config.rule_pages import read_page
from qoslint.config.rules import load_pages
from qoslint.core.schema import validate_json
from qoslint.core.style import PLAIN_STYLE, Style
from qoslint.project.plugin_loader import load_builtin_plugins
from qoslint.project.run_spec import RunSpec
from qoslint.project.selection.types import Selection
from qoslint.reports.rules.text import build_rule_page_document, render_rule_page

POD = """
    apiVersion: v1
    kind: {kind}
    metadata: {{name: {name}, namespace: {namespace}}}
    spec:
      containers: [{{name: app, image: x, resources: {{requests: {{memory: 64Mi}}}}}}]
    ---
"""
CONFIG = "nodes: [{name: big, capacity: {memory: 8Gi}}]\n"


@pytest.fixture
def shop(repository):
    """Create three pods, two of which share a name."""
    pods = [("Pod", "api", "shop"), ("Pod", "api", "other"), ("Pod", "web", "shop")]
    text = "".join(POD.format(kind=kind, name=name, namespace=ns) for kind, name, ns in pods)
    return repository.write({"app.yaml": text, ".qoslint.yaml": CONFIG})


@pytest.mark.parametrize(
    "name",
    ["web", "shop/web", "Pod/web", "pod/web", "Pod/shop/web", "POD/shop/web", "shop/Pod/web",
     "Pod shop/web"],
)  # fmt: skip
def test_accepts_every_workload_name_form(shop, name):
    project = find_project([str(shop.root)])
    document = (
        Project(RunSpec(load_config(project, load_builtin_plugins()), Selection(project.paths)))
        .explain(name)
        .document
    )
    assert [(pod["namespace"], pod["name"]) for pod in document["pods"]] == [("shop", "web")]


def test_shows_oom_score_formula(qoslint, shop):
    formula = "1000 - trunc(1000 * request 64Mi / capacity 8Gi) = 993"
    summary = qoslint("explain", "web").stdout
    assert summary.startswith("Pod shop/web\n\nQoS class:  Burstable, because ")
    assert formula not in summary
    assert formula in qoslint("explain", "web", "-v").stdout


def test_accepts_name_from_pods_table(qoslint, shop):
    assert "pod/web" in qoslint("pods").stdout
    expected = qoslint("explain", "Pod/shop/web").stdout
    assert qoslint("explain", "pod/web").stdout == expected
    assert qoslint("explain", "shop/Pod/web").stdout == expected


@pytest.mark.parametrize("name", ["shop/w…b", "pod/…eb", "shop/P…/web"])
def test_accepts_a_name_that_a_table_has_shortened(qoslint, shop, name):
    assert qoslint("explain", name).stdout.startswith("Pod shop/web")


def test_lists_the_names_that_contain_an_unknown_one(repository, qoslint):
    pod = "{apiVersion: v1, kind: Pod, metadata: {name: shop-payments-gateway-worker}, spec: "
    repository.write({"worker.yaml": pod + "{containers: [{name: a, image: a}]}}"})
    message = "names that contain it: Pod/default/shop-payments-gateway-worker"
    assert message in qoslint("explain", "worker").stderr
    assert "run `qoslint pods` for the list" in qoslint("explain", "zzz").stderr


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["api"], "'api' matches 2 workloads: Pod/other/api, Pod/shop/api"),
        (["wbe"], "unknown workload 'wbe', did you mean 'Pod/shop/web'?"),
        (["shop/wbe"], "unknown workload 'shop/wbe', did you mean 'Pod/shop/web'?"),
        (["Deployment/web"], "unknown workload 'Deployment/web'"),
        (["QOS199"], "unknown rule 'QOS199', did you mean 'QOS1"),
        (["qos1033"], "unknown rule 'qos1033', did you mean 'QOS103'"),
        (["QOS103", "app.yaml"], "QOS103 is a rule; PATH, --what-if and --node do not apply"),
        (["web", "missing.yaml"], "'missing.yaml' does not exist"),
        (["web", "--what-if", "limits.cpu"], "'limits.cpu' is not [CONTAINER:]FIELD=VALUE"),
        (["web", "--what-if", ":limits.cpu=1"], "':limits.cpu=1' is not [CONTAINER:]FIELD=VALUE"),
        (["web", "--what-if", "limits.cup=1"], "field 'limits.cup', did you mean 'limits.cpu'?"),
        (["web", "--what-if", "priorityClasName=x"], "did you mean 'priorityClassName'?"),
        (["web", "--what-if", "app:priorityClassName=x"], 'unknown --what-if field'),
        (["web", "--what-if", "limits.cpu=1x"], "limits.cpu='1x' is not a quantity: "),
        (["web", "--what-if", "resources={}"], "use 'resources=' to remove it"),
        (["web", "--what-if", "ap:limits.cpu=1"], "has no container 'ap', did you mean 'app'?"),
    ],
)  # fmt: skip
def test_invalid_argument_is_one_line_with_status_2(qoslint, shop, arguments, message):
    result = qoslint("explain", *arguments)
    assert (result.returncode, result.stdout) == (2, "")
    assert message in result.stderr
    assert result.stderr.startswith("qoslint: ")
    assert result.stderr.count("\n") == 1


def test_what_if_shows_values_before_and_after(qoslint, shop):
    result = qoslint(
        "explain", "web", "--what-if", "requests.memory=1Gi", "--what-if", "app:limits.cpu=1",
        "--what-if", "priorityClassName=system-cluster-critical",
    )  # fmt: skip
    lines = [line.split() for line in result.stdout.splitlines()]
    for row in (
        "Priority: 0 -> 2000000000 (PriorityClass system-cluster-critical)",
        "memory request per pod 64Mi 1Gi",
        "cpu request per pod - 1",
        "oom_score_adj of app 993 875",
    ):
        assert row.split() in lines


def test_what_if_removes_field_without_changing_file(qoslint, shop):
    before = (shop.root / "app.yaml").read_text("utf-8")
    result = qoslint("explain", "web", "--what-if", "requests.memory=")
    assert "Burstable -> BestEffort" in result.stdout
    assert (shop.root / "app.yaml").read_text("utf-8") == before


def test_what_if_supports_init_containers_and_pod_resources(qoslint, repository):
    repository.write(
        {
            "app.yaml": """
            apiVersion: v1
            kind: Pod
            metadata: {name: p}
            spec:
              initContainers: [{name: setup, image: x}]
              containers: [{name: app, image: x}]
            """
        }
    )
    all_result = qoslint(
        "explain", "p", "--what-if", "limits.cpu=1", "--what-if", "limits.memory=1Gi"
    )
    assert "BestEffort -> Guaranteed" in all_result.stdout
    assert "setup (init): limits.cpu unset -> 1 (app.yaml:5)" in all_result.stdout
    pod_level = qoslint("explain", "p", "--what-if", "resources.limits.cpu=1")
    assert "(pod): resources.limits.cpu unset -> 1 (app.yaml:4)" in pod_level.stdout
    assert "BestEffort -> Burstable" in pod_level.stdout
    sidecar = qoslint("explain", "p", "--what-if", "setup:restartPolicy=Always")
    assert "setup (init): restartPolicy unset -> Always" in sidecar.stdout
    assert "QoS class:  BestEffort\n" in sidecar.stdout


def test_what_if_rejects_non_mapping_parent(qoslint, repository):
    text = POD.format(kind="Pod", name="p", namespace="ns").replace(
        "{requests: {memory: 64Mi}}", "7"
    )
    repository.write({"app.yaml": text})
    result = qoslint("explain", "p", "--what-if", "limits.cpu=1")
    assert result.returncode == 2
    assert result.stderr.splitlines()[-1] == (
        "qoslint: spec.containers[0].resources is not a mapping, so its fields cannot be set"
    )


@pytest.mark.parametrize("extra_arguments", [[], ["--what-if", "limits.memory=1Gi"]])
def test_json_matches_schema_and_is_reproducible(qoslint, shop, extra_arguments):
    result = qoslint("explain", "web", "--format", "json", *extra_arguments)
    assert list(validate_json(json.loads(result.stdout), "explain")) == []
    assert result.stdout == qoslint("explain", "web", "--format", "json", *extra_arguments).stdout


def test_explains_workload_in_each_cluster(qoslint, repository):
    repository.write(
        {
            "app.yaml": POD.format(kind="Pod", name="p", namespace="ns"),
            ".qoslint.yaml": """
            clusters:
              - {name: one, paths: [.], kubernetes: "1.35"}
              - {name: two, paths: [.]}
            """,
        }
    )
    assert qoslint("explain", "p").stdout.startswith("Pod ns/p in clusters one and two\n")
    one, two = qoslint("explain", "p", "-v").stdout.split("ns/p in cluster two")
    assert "Kubernetes 1.35" in one
    assert "Kubernetes 1.36" in two


def test_kind_prefix_selects_workload_named_like_rule(qoslint, repository):
    repository.write({"app.yaml": POD.format(kind="Pod", name="qos103", namespace="ns")})
    assert qoslint("explain", "qos103").stdout.startswith("QOS103 best-effort-pod: ")
    assert qoslint("explain", "Pod/qos103").stdout.startswith("Pod ns/qos103\n")


@pytest.mark.parametrize("name", ["QOS103", "qos103", "best-effort-pod"])
def test_a_rule_page_is_readable_text(qoslint, tmp_path, name):
    result = qoslint("explain", name)
    assert (result.returncode, result.stderr) == (0, "")
    assert result.stdout.startswith("QOS103 best-effort-pod: warning, preset default")
    assert "\nWhat it does\n" in result.stdout
    assert "\n    apiVersion: v1\n" in result.stdout
    legend = "\nExample\n\n# ~ QOS103 marks the reported line.\n\n"
    assert result.stdout.count(legend) == 1
    assert "```" not in result.stdout
    assert "\x1b[" not in result.stdout
    assert max(map(len, result.stdout.splitlines())) <= 100
    assert "\x1b[1m" in qoslint("explain", name, "--color", "always").stdout


@pytest.mark.parametrize(
    "page", list(load_pages(load_builtin_plugins().rule_packs)), ids=lambda page: page.code
)
class TestRulePage:
    def test_is_printed_in_full_if_verbose(self, page):
        printed = render_rule_page(build_rule_page_document(page), Style(verbosity=1))
        body = re.sub(r"\A# .*|```.*|\]\([^)]*\)", "", page.text)
        words = Counter(re.findall("[A-Za-z]+", printed))
        assert not Counter(re.findall("[A-Za-z]+", body)) - words
        assert not re.search(r"\.\./docs/|\(QOS\d+-", printed)

    def test_says_first_what_to_do(self, page):
        style = Style(width=80, is_terminal=True)
        lines = render_rule_page(build_rule_page_document(page), style).splitlines()
        assert "How to fix" in lines[:30]
        assert len(lines) <= 120
        assert "Details" not in lines
        assert lines[-1] == "Add -v for the details and more examples."


def test_links_of_a_rule_page_lead_to_the_published_manual(qoslint):
    printed = qoslint("explain", "QOS711").stdout
    assert "fails [1]" in " ".join(printed.split())
    assert re.search(r"\n\[1\] https://\S+/v[^/]+/docs/reference/verdicts.md#lost-s\w+\n", printed)


def test_page_with_a_section_of_examples_has_no_hidden_details(tmp_path):
    file = tmp_path / "ACME101-small.md"
    front = "summary: Small.\nseverity: note\nconfidence: likely\nin: default\n"
    example = "```yaml\nkind: Pod\n```\n"
    body = f"## Details\n\n### Aside\n\n{example}\n## Examples\n\n### One\n\n{example}"
    file.write_text(f"---\n{front}---\n# Small\n\n{body}")
    page = read_page(file, "")
    assert [example.title for example in page.parse_examples()] == ["One"]
    assert "\nAside\n" in render_rule_page(build_rule_page_document(page), PLAIN_STYLE)


def test_rules_table_lists_all_rules(qoslint, tmp_path):
    result = qoslint("rules")
    assert (result.returncode, result.stderr) == (0, "")
    header, *rows = result.stdout.split("\n\n")[0].splitlines()
    assert header.split() == ["CODE", "NAME", "SEVERITY", "PRESET", "SUMMARY"]
    assert [row.split()[:3] for row in rows] == [
        [page.code, page.name, str(page.severity)]
        for page in load_pages(load_builtin_plugins().rule_packs)
    ]
    columns = [header.index(word) for word in header.split()]
    assert all(row[column - 1] == " " != row[column] for row in rows for column in columns[1:])


def test_rules_json_matches_schema(qoslint, tmp_path):
    all_result = json.loads(qoslint("rules", "--format", "json").stdout)
    assert list(validate_json(all_result, "rules")) == []
    assert [rule["code"] for rule in all_result["rules"]] == [
        page.code for page in load_pages(load_builtin_plugins().rule_packs)
    ]
    single_result = json.loads(qoslint("explain", "QOS103", "--format", "json").stdout)
    assert list(validate_json(single_result, "rules")) == []
    assert single_result["rules"][0]["text"].startswith("# BestEffort pod\n")


TEMPLATE = {"chart/a.yaml": "kind: Pod\nspec:\n{{ if .more }}\n  a: b\n{{ end }}\n"}


def test_unparsed_file_is_reported_once(qoslint, shop):
    shop.write(TEMPLATE)
    lines = qoslint("explain", "web", "-v").stderr.splitlines()
    (line,) = (line for line in lines if " chart/a.yaml" in line)
    assert line.startswith("qoslint: not checked: ")
    assert not [line for line in lines if "not understood" in line]


def test_unparsed_file_without_notice_is_counted(qoslint, shop):
    shop.write({**TEMPLATE, "broken.yaml": "apiVersion: v1\nkind: Pod\nspec: [\n"})
    assert "qoslint: not checked: 2 files." in qoslint("explain", "web", "-q").stderr


def test_rule_page_lists_options_with_defaults(qoslint):
    text = " ".join(qoslint("explain", "QOS808").stdout.split())
    assert "memory-limits (required, equal, ratio): The policy to enforce." in text
    assert "for the ratio policy. Default: 2." in text
    assert "rules.options" not in qoslint("explain", "QOS103").stdout


@pytest.mark.slow
def test_unknown_workload_may_be_in_an_unchecked_target(qoslint, repository):
    repository.write({"db/kustomization.yaml": "resources: [https://example.com/db.yaml]"})
    result = qoslint("explain", "postgres")
    assert result.returncode == 2
    assert "not checked: db (remote source, not downloaded)" in result.stderr
