"""Usage, --context and versions reach workloads whose installation is not in Git."""

import json
import re
import textwrap

import pytest

from tests.builders import format_container, format_pod

DEPLOYMENT = """
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: %s, namespace: {{ .Release.Namespace }}}
    spec:
      selector: {matchLabels: {app: x}}
      template:
        metadata: {labels: {app: x}}
        spec:
          containers: [{name: main, image: main, resources: {{ toJson .Values.resources }}}]
    """
FULL_NAME = (
    "{{ if contains .Chart.Name .Release.Name }}{{ .Release.Name }}"
    "{{ else }}{{ .Release.Name }}-{{ .Chart.Name }}{{ end }}"
)
LIMIT_RANGE = """
    apiVersion: v1
    kind: LimitRange
    metadata: {name: defaults, namespace: %s}
    spec: {limits: [{type: Container, default: {cpu: 500m, memory: 512Mi}}]}
    ---
    """
LARGE = "{requests: {memory: 1Gi}}"


def build_chart(name=FULL_NAME, resources="{}", metadata=""):
    return {
        "chart/Chart.yaml": f"apiVersion: v2\nname: ledger\nversion: 1.0.0\n{metadata}",
        "chart/values.yaml": f"resources: {resources}\n",
        "chart/templates/web.yaml": DEPLOYMENT % name,
    }


def format_top(*deployments, container="main"):
    rows = ["NAMESPACE POD NAME CPU(cores) MEMORY(bytes)"]
    for deployment in deployments:
        rows.append(f"{deployment.replace('/', ' ')}-6d8f7c9b54-2xk7p {container} 20m 300Mi")
    return "\n".join(rows) + "\n"


def list_rules(result):
    return {finding["rule"] for finding in json.loads(result.stdout)["findings"]}


@pytest.mark.parametrize(
    ("name", "pod", "fields"),
    [
        (FULL_NAME, "finance/books-ledger", "release: books, namespace: finance"),
        (FULL_NAME, "finance/ledger-eu", "release: ledger-eu, namespace: finance"),
        (FULL_NAME, "finance/ledger", "namespace: finance"),
        (
            "{{ .Release.Name }}-api",
            "finance/old-books-api",
            "release: old-books, namespace: finance",
        ),
    ],
)
def test_printed_setting_matches_the_usage(qoslint, repository, name, pod, fields):
    repository.write({**build_chart(name), "top.txt": format_top(pod)}).commit()
    output = qoslint("check", "--usage", "top.txt").stdout
    (setting,) = re.findall(r"Add `(charts: .*)` to \.qoslint\.yaml", output)
    assert setting == f"charts: [{{path: chart, environments: {{default: {{{fields}}}}}}}]"
    repository.write({".qoslint.yaml": setting})
    assert "300Mi" in qoslint("pods", "--usage", "top.txt").stdout


@pytest.mark.parametrize(
    ("name", "top"),
    [
        ("ledger", format_top("finance/books-ledger")),
        ("{{ .Release.Name }}", format_top("kube-system/coredns", container="coredns")),
    ],
    ids=["fixed name", "other container"],
)
def test_no_release_is_proposed_for_the_pods_of_something_else(qoslint, repository, name, top):
    repository.write({**build_chart(name), "top.txt": top}).commit()
    output = qoslint("check", "--usage", "top.txt", "-v").stdout
    assert "match no workload" in output
    assert "release:" not in output
    assert " -v" not in output


def test_setting_keeps_a_configured_environment_and_prefers_its_namespace(qoslint, repository):
    config = "charts: [{path: chart, environments: {prod: {set: {a: 1}}, staging: {}}}]"
    top = format_top("shop-staging/books-ledger", "shop-production/books-ledger")
    repository.write({**build_chart(), ".qoslint.yaml": config, "top.txt": top})
    output = qoslint("check", "--usage", "prod=top.txt").stdout
    assert "`prod: {set: {a: 1}, release: books, namespace: shop-production}`" in output


@pytest.mark.parametrize(
    "files",
    [build_chart(resources=LARGE), {"web.yaml": format_pod("ledger", format_container(LARGE))}],
)
def test_context_applies_if_it_has_one_namespace(qoslint, repository, files):
    repository.write({f"app/{name}": text for name, text in files.items()})
    repository.write({"one.yaml": LIMIT_RANGE % "shop", "two.yaml": LIMIT_RANGE % "blog"})
    result = qoslint("check", "app", "--context", "one.yaml")
    assert result.returncode == 1
    assert "Assuming that workloads without a namespace run in shop" in result.stdout

    both = ("check", "app", "--context", "one.yaml", "--context", "two.yaml")
    result = qoslint(*both)
    assert result.returncode == 0
    assert "has the namespaces blog and shop" in " ".join(result.stdout.split())
    assert "pass its file with --context" not in result.stdout
    explained = qoslint("explain", "ledger", "-v", *both[1:]).stderr
    assert "has the namespaces blog and shop" in " ".join(explained.split())
    assert "pass its file with --context" not in explained
    (setting,) = re.findall(r"Add `(.*)` to \.qoslint\.yaml", result.stdout)
    repository.write({"app/.qoslint.yaml": setting})
    assert qoslint(*both).returncode == 1


def test_context_does_not_replace_a_stated_namespace(qoslint, repository):
    repository.write(
        {
            "app/web.yaml": format_pod("web", format_container(LARGE)),
            "app/.qoslint.yaml": "clusters: [{name: default, namespace: default}]",
            "one.yaml": LIMIT_RANGE % "shop",
        }
    )
    assert qoslint("check", "app", "--context", "one.yaml").returncode == 0


@pytest.mark.parametrize(
    ("constraint", "config", "status"),
    [("< 1.36.0-0", "", 0), ("< 1.36.0-0", 'kubernetes: "1.36"', 1), ("< 1.10.0", "", 1)],
)
def test_assumed_version_fails_no_chart_that_another_supports(
    qoslint, repository, constraint, config, status
):
    config += "\ncharts: [{path: chart, environments: {prod: {}}}]"
    chart = build_chart(metadata=f'kubeVersion: "{constraint}"')
    repository.write({**chart, ".qoslint.yaml": config})
    for _ in ("cold", "warm"):
        result = qoslint("check")
        assert result.returncode == status
        assert "Set `kubernetes` in .qoslint.yaml" in result.stdout


@pytest.mark.parametrize(
    ("fields", "options", "status"),
    [
        ("featureGates: {InPlacePodVerticalScaling: false}", (), 0),
        ("featureGates: {InPlacePodVerticalScaling: false}", ("--kube-version", "1.36"), 1),
        ("evictionHard: {memory.available: lots}", (), 1),
    ],
)
def test_assumed_version_fails_no_kubelet_that_another_starts(
    qoslint, repository, fields, options, status
):
    header = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
    repository.write({"kubelet.yaml": header + fields})
    result = qoslint("check", "--select", "QOS603", "-o", "json", *options)
    assert (result.returncode, list_rules(result)) == (status, {"QOS603"})


def test_stating_the_namespace_moves_no_workload(qoslint, repository):
    repository.write({"web.yaml": format_pod("web", format_container())}).commit()
    config = "clusters: [{name: default, namespace: shop}]"
    repository.write(
        {"web.yaml": format_pod("web", format_container(LARGE)), ".qoslint.yaml": config}
    )
    rules = list_rules(qoslint("check", "--since", "HEAD", "-o", "json"))
    assert rules & {"QOS001", "QOS004"} == {"QOS001"}


def test_refused_resize_names_the_template_that_breaks(qoslint, repository):
    files = build_chart("ledger")
    head = textwrap.dedent(files["chart/templates/web.yaml"]).partition("containers:")[0]
    # The spaces before the action shift only the first line of its output.
    files["chart/templates/web.yaml"] = (
        f"{head}containers:\n      - name: main\n        image: main\n        resources:\n"
        "  {{ toYaml .Values.resources | indent 10 }}\n"
    )
    config = "charts: [{path: chart, environments: {prod: {namespace: finance}}}]"
    repository.write({**files, ".qoslint.yaml": config, "top.txt": format_top("finance/ledger")})
    result = qoslint("check", "--usage", "top.txt", "--fix", "--unsafe-fixes")
    assert "templates/web.yaml would no longer render" in result.stderr


CONTEXT = {
    "quota": "kind: ResourceQuota\nspec: {hard: {requests.memory: 512Mi}}",
    "required limit": "kind: ResourceQuota\nspec: {hard: {limits.cpu: 8}}",
    "range": "kind: LimitRange\nspec: {limits: [{type: Container, default: {memory: 512Mi}}]}",
}
BARE = DEPLOYMENT.replace(", namespace: {{ .Release.Namespace }}", "") % "web"
PLAIN = BARE.replace("{{ toJson .Values.resources }}", LARGE)
IN_CHART = "charts: [{path: chart, environments: {%s: {namespace: media, values: [%s]}}}]"
IN_CLUSTER = "clusters: [{name: %s, namespace: media}]"
LAYOUTS = {
    "chart": (build_chart(resources=LARGE), IN_CHART % ("default", "")),
    "chart without a namespace": (
        build_chart(resources=LARGE) | {"chart/templates/web.yaml": BARE},
        IN_CHART % ("default", ""),
    ),
    "values file": (
        build_chart() | {"chart/values-prod.yaml": f"resources: {LARGE}"},
        IN_CHART % ("prod", "values-prod.yaml"),
    ),
    "manifest": ({"web.yaml": PLAIN}, IN_CLUSTER % "default"),
    "overlay": (
        {
            "overlays/prod/web.yaml": PLAIN,
            "overlays/prod/kustomization.yaml": "resources: [web.yaml]",
        },
        IN_CLUSTER % "prod",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("context", CONTEXT)
@pytest.mark.parametrize("layout", LAYOUTS)
def test_assumed_namespace_gives_the_result_of_a_stated_one(qoslint, repository, layout, context):
    files, setting = LAYOUTS[layout]
    policy = f"apiVersion: v1\nmetadata: {{name: a, namespace: media}}\n{CONTEXT[context]}\n"
    repository.write({f"repo/{name}": text for name, text in files.items()} | {"a.yaml": policy})

    def check():
        result = qoslint("check", "--context=../a.yaml", "-o", "json", cwd=repository.root / "repo")
        report = json.loads(result.stdout)
        findings = [(item["rule"], item["severity"], item["at"]) for item in report["findings"]]
        return findings, report["pods"]

    assumed = check()
    repository.write({"repo/.qoslint.yaml": setting})
    assert assumed == check()
    assert assumed[0], "each of these policies has a finding"
