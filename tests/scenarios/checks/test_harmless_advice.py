"""Advice that would shrink a quota, miss a peak or overfill the nodes is not given."""

import re

import pytest

from tests.scenarios.checks.builders import app, container, web_deployment

QUOTA = "{requests: {cpu: 400, memory: 256Gi}, limits: {cpu: 400, memory: 256Gi}}"
TYPO = "{requests: {cpu: 400, memory: 256Mi}, limits: {cpu: 400, memory: 256Mi}}"


@pytest.mark.parametrize(
    ("values", "is_reported"),
    [
        (f"resourceQuota: {QUOTA}", False),
        (f"shop: {{resourcequota: {{compute: {QUOTA}}}}}", False),
        (f"quotas: [{QUOTA}]", False),
        (f"quotaSpec: {QUOTA}", False),
        (f"quota: {{resources: {QUOTA}}}", False),
        ("resourceQuota: {resources: {limits: {cpu: 400}}}", False),
        (f"quota: {{resources: {TYPO}}}", True),
        ("quota: {resources: {limits: {cpu: 400}}}", False),
        (f"quotaDefaults: {QUOTA}", False),
        (f"quotaPerNamespace: {{shop: {QUOTA}}}", False),
        ("quota: {resources: {limits: {cpu: 400}, requests: {memory: 64Mi}}}", True),
        (f"quota: {{image: quota, resources: {QUOTA}}}", True),
        (f"quotas: {{limitRange: {TYPO}}}", True),
        (f"quotaExporter: {{resources: {TYPO}}}", True),
        ("quotaConfig: {resources: {limits: {cpu: 400}}}", False),
        ("quotaExporter: {resources: {limits: {cpu: 400}}}", True),
    ],
)
def test_a_quota_in_values_lacks_no_suffix(repository, values, is_reported):
    report = repository.write({"tenants/values.yaml": values}).check()
    assert any(finding.rule == "QOS705" for finding in report.findings) is is_reported


@pytest.mark.parametrize(
    ("version", "policy"),
    [("1.36", ""), ("1.33", "restartPolicy: Always,")],
    ids=["init container", "sidecar of an old kubelet"],
)
def test_the_request_for_a_peak_covers_it(history, version, policy):
    setup = container("setup", "{limits: {memory: 1Gi}}", policy)
    manifest = web_deployment(
        container("app", "{requests: {memory: 256Mi}, limits: {memory: 2Gi}}"),
        spec=f"initContainers: [{setup}]",
    )
    usage = "NAMESPACE POD NAME CPU(cores) MEMORY(bytes)\n"
    for name, memory in (("app", "1500Mi"), ("setup", "0Mi")):
        usage += f"shop web-7d9f8c6b5d-x2x9z {name} 50m {memory}\n"
    config = f"kubernetes: '{version}'"
    history.commit({"web.yaml": manifest, "top.txt": usage, ".qoslint.yaml": config})

    text = history.run("explain", "web", "--usage=top.txt").stdout

    [amount] = re.findall(r"is enough:\s.*requests\.memory: (\w+)", text)
    assert 1725 <= int(amount.removesuffix("Mi")) < 1730  # The peak, and 15% of headroom.
    history.commit({"web.yaml": manifest.replace("256Mi", amount)})
    assert "measured over" not in " ".join(
        history.run("explain", "web", "--usage=top.txt").stdout.split()
    )


SMALL = "requests: {cpu: 100m, memory: 64Mi}"
CRITICAL = "priorityClassName: system-cluster-critical"


def critical_pods(*names, cpu=1, spec=""):
    resources = f"{{{SMALL}, limits: {{cpu: {cpu}, memory: 1Gi}}}}"
    manifests = {
        name: app(resources, spec=f"{CRITICAL}\n      {spec}", name=name) for name in names
    }
    return {f"{name}.yaml": text.replace("shop", "kube-system") for name, text in manifests.items()}


def declare_nodes(*profiles):
    return {".qoslint.yaml": f"nodes: [{', '.join(profiles)}]"}


def profile(cpu, fields="maxCount: 1,", name="small"):
    return f"{{name: {name}, {fields} capacity: {{cpu: {cpu}, memory: 16Gi}}}}"


def list_advice(repository, *paths):
    report = repository.check(*paths)
    assert not report.failed_checks
    return [finding.help for finding in report.findings if finding.rule == "QOS307"]


@pytest.mark.parametrize(
    ("node", "cpu", "advice", "rules_after_edit"),
    [
        (profile(2), 1, "no room", {"QOS815"}),
        (profile(2, "count: 1,"), 1, "no room", {"QOS815"}),
        (profile(2, ""), 3, "would not fit on node small", {"QOS801"}),
        (profile(3.5), 1, "would stall", {"QOS815"}),
        (profile(2, ""), 1, "", set()),
        (profile(8), 1, "", set()),
    ],
)
def test_critical_pods_are_advised_what_the_nodes_hold(
    repository, node, cpu, advice, rules_after_edit
):
    pods = critical_pods("a", "b", "c", cpu=cpu)
    repository.write(pods | declare_nodes(node))

    texts = list_advice(repository)

    assert len(texts) == 3
    assert all(advice in text and "lower" not in text for text in texts)
    assert any(texts) is bool(advice)  # Without a help of its own, it has that of the page.
    assert list_advice(repository, "b.yaml") == [texts[1]]
    repository.write({name: text.replace(f"{SMALL}, ", "") for name, text in pods.items()})
    rules = {finding.rule for finding in repository.check().findings}
    assert rules & {"QOS307", "QOS801", "QOS815"} == rules_after_edit


def test_a_critical_pod_on_other_nodes_keeps_its_advice(repository):
    profiles = (
        profile(cpu, f"maxCount: 1, labels: {{pool: {name}}},", name)
        for name, cpu in (("small", 2), ("large", 8))
    )
    repository.write(
        critical_pods("a", "b", "c", spec="nodeSelector: {pool: small}")
        | critical_pods("d", spec="nodeSelector: {pool: large}")
        | declare_nodes(*profiles)
    )
    assert ["no room" in text for text in list_advice(repository)] == [True, True, True, False]


def test_missing_room_in_one_cluster_wins_on_a_shared_line(repository):
    def declare_clusters(edge_cpu):
        sizes = {"prod": 8, "edge": edge_cpu}
        entries = (
            f"{{name: {name}, paths: [.], nodes: [{profile(cpu)}]}}" for name, cpu in sizes.items()
        )
        return {".qoslint.yaml": f"clusters: [{', '.join(entries)}]"}

    pods = critical_pods("a", "b", "c")
    repository.write(pods | declare_clusters(2))
    assert ["no room" in text for text in list_advice(repository)] == [True] * 3

    repository.write(declare_clusters(8))
    assert list_advice(repository) == [""] * 3
    repository.write({name: text.replace(f"{SMALL}, ", "") for name, text in pods.items()})
    assert not {"QOS307", "QOS815"} & {finding.rule for finding in repository.check().findings}


@pytest.mark.parametrize(
    ("selection", "dev_base", "dev_nodes", "advice"),
    [
        ("--cluster=prod", "base", profile(2), "were not checked"),
        ("overlays/prod", "base", profile(2), "were not checked"),
        ("base", "base", profile(2), "no room"),
        ("base", "base", profile(8), "Make the pod Guaranteed"),
        ("--cluster=prod", "copy", profile(2), "Make the pod Guaranteed"),
        ("--cluster=prod", "base", "", "Make the pod Guaranteed"),
    ],
    ids=["cluster", "path", "both", "both with room", "other file", "no nodes"],
)
def test_a_selection_advises_no_requests_for_unchecked_nodes(
    history, selection, dev_base, dev_nodes, advice
):
    files, entries = {}, []
    for name, base, nodes in (("prod", "base", profile(8)), ("dev", dev_base, dev_nodes)):
        files[f"{base}/dns.yaml"] = critical_pods("dns", cpu=3)["dns.yaml"]
        files[f"{base}/kustomization.yaml"] = "resources: [dns.yaml]"
        files[f"overlays/{name}/kustomization.yaml"] = f"resources: [../../{base}]"
        entries.append(f"{{name: {name}, paths: [overlays/{name}], nodes: [{nodes}]}}")
    history.commit(files | {".qoslint.yaml": f"clusters: [{', '.join(entries)}]"})

    assert advice in " ".join(history.run("check", "-v", selection).stdout.split())


def test_one_cluster_of_a_plain_manifest_gets_no_advice_for_the_others(history):
    entries = (f"{{name: {name}, paths: [.], nodes: [{profile(8)}]}}" for name in ("prod", "edge"))
    history.commit(critical_pods("a") | {".qoslint.yaml": f"clusters: [{', '.join(entries)}]"})
    text = history.run("check", "-v", "--cluster=prod").stdout
    assert "were not checked use the same files" in " ".join(text.split())
