"""Which volume claims a quota counts, and which changes fail because of them."""

import pytest

from qoslint.analysis.budgets.amounts import format_total
from qoslint.k8s.api.quantity import parse_quantity
from tests.builders import build_object
from tests.scenarios.diff.builders import check, follow_way_out
from tests.scenarios.quotas.builders import (
    CLAIMS,
    FAST_STORAGE,
    MEMORY,
    STORAGE,
    URL,
    build_app,
    build_application,
    build_autoscaler,
    build_claim,
    build_claim_spec,
    build_ephemeral_volume,
    build_quota,
    build_store,
    dump,
    explain_quotas,
    list_needs,
)

HOOK = {"helm.sh/hook": "pre-install"}
OLD_CLASS = "volume.beta.kubernetes.io/storage-class"
KEPT = build_claim("kept", "1Gi")
EXPORT = build_claim("old", "9Gi") | {"status": {"phase": "Bound"}}
EXPORT["metadata"] |= {"uid": "6f1c", "resourceVersion": "7", "creationTimestamp": "2020-01-01"}
PATCH = build_claim("patched", "9Gi", accessModes=None)
BROKEN_STORE = build_store("db", 1, "9Gi")
[BROKEN_STORE["spec"]["volumeClaimTemplates"]] = BROKEN_STORE["spec"]["volumeClaimTemplates"]


def build_prometheus(shards=1, **storage):
    storage["volumeClaimTemplate"] = {"spec": build_claim_spec("10Gi")}
    spec = {"replicas": 2, "shards": shards, "storage": storage}
    return build_object("Prometheus", "main", api_version="monitoring.coreos.com/v1", spec=spec)


def build_user(claim):
    volume = {"name": "data", "persistentVolumeClaim": {"claimName": claim}}
    return build_app("api", volumes=[volume])


def list_findings(history, *arguments):
    status, report = check(history, *arguments)
    findings = [item for item in report["findings"] if item["rule"] == "QOS803"]
    assert status == any(item["severity"] == "error" for item in findings)
    return findings


@pytest.mark.parametrize(
    ("objects", "storage", "claims"),
    [
        pytest.param([build_store("db", 3, "10Gi")], "31Gi", "4", id="template"),
        pytest.param([build_store("db", 0, "10Gi")], "1Gi", "1", id="no replicas"),
        pytest.param(
            [build_store("db", 3, "10Gi"), build_claim("data-db-0", "25Gi")],
            *("46Gi", "4"),
            id="written claim of a template",
        ),
        pytest.param(
            [build_store("db", 2, "10Gi"), build_claim("data-db-0", "2Gi", annotations=HOOK)],
            *("11Gi", "2"),
            id="hook that a template names",
        ),
        pytest.param(
            [build_app("web", 4, volumes=[build_ephemeral_volume("2Gi")])],
            *("9Gi", "5"),
            id="ephemeral",
        ),
        pytest.param(
            [
                build_app("web", 4, volumes=[build_ephemeral_volume("2Gi")]),
                build_autoscaler("web", 1, 9),
            ],
            *("3Gi", "2"),
            id="autoscaled",
        ),
        pytest.param([build_prometheus()], "21Gi", "3", id="Prometheus"),
        pytest.param([build_prometheus(emptyDir={})], "1Gi", "1", id="Prometheus with emptyDir"),
        pytest.param(
            [build_prometheus(), build_claim("prometheus-main-db-prometheus-main-0", "3Gi")],
            *("14Gi", "3"),
            id="written claim of Prometheus",
        ),
        pytest.param([build_claim("a", "9Gi"), build_claim("a", "4Gi")], "5Gi", "2", id="copies"),
        pytest.param(
            [build_user("a"), build_claim("a", "9Gi"), build_user("b"), build_claim("b", "9Gi")],
            *("1Gi", "1"),
            id="alternatives",
        ),
        pytest.param(
            [build_store("db", 1, "9Gi"), build_app("db", kind="StatefulSet")],
            *("1Gi", "1"),
            id="template of one definition",
        ),
        pytest.param([build_claim("a", "9Gi", annotations=HOOK)], "1Gi", "1", id="hook"),
        pytest.param([EXPORT], "1Gi", "1", id="export"),
        pytest.param([PATCH], "1Gi", "1", id="patch"),
        pytest.param([build_claim("a", "${SIZE}")], "1Gi", "2", id="unknown size"),
        pytest.param([build_claim("a", "-5Gi")], "1Gi", "2", id="negative size"),
        pytest.param([build_claim("a", "1500m")], str(2**30 + 2), "2", id="whole bytes"),
        pytest.param([build_store("db", "${COUNT}", "9Gi")], "1Gi", "1", id="unknown replicas"),
        pytest.param([build_claim("a", "9Gi", namespace=None)], "1Gi", "1", id="no namespace"),
        pytest.param([build_claim("a", "9Gi", namespace="mail")], "1Gi", "1", id="other namespace"),
        pytest.param(
            [KEPT | {"metadata": {"name": "a", "namespace": "shop", "annotations": 1}, "spec": []}],
            *("1Gi", "1"),
            id="malformed",
        ),
    ],
)
def test_the_view_and_the_rule_count_the_same_claims(history, objects, storage, claims):
    files = {f"part-{number}.yaml": dump(obj) for number, obj in enumerate(objects)}
    history.commit(files | {"quota.yaml": dump(build_quota({STORAGE: 0, CLAIMS: 0}), KEPT)})

    [quota] = explain_quotas(history)
    [finding] = list_findings(history, "--select=QOS803")

    assert list_needs(quota) == {STORAGE: storage, CLAIMS: claims}
    shown = format_total(parse_quantity(storage).nanos, STORAGE)
    count = f"{claims} {CLAIMS} (0 allowed)"
    if str(claims) == "1":
        count = f"1 PersistentVolumeClaim (the limit for {CLAIMS} is 0)"
    assert f"need {count} and {shown} {STORAGE}" in finding["message"]


@pytest.mark.parametrize(
    ("obj", "name"),
    [
        (build_claim("a", "9Gi", annotations=HOOK), "PersistentVolumeClaim a"),
        (build_claim("a", "${SIZE}"), "PersistentVolumeClaim a"),
        (build_store("db", "${COUNT}", "9Gi"), "StatefulSet db"),
        (
            build_app("logs", None, kind="DaemonSet", volumes=[build_ephemeral_volume("9Gi")]),
            "DaemonSet logs",
        ),
        (BROKEN_STORE, "StatefulSet db"),
        (
            build_object("RabbitmqCluster", "mq", "shop", "rabbitmq.com/v1beta1", spec={}),
            "RabbitmqCluster mq",
        ),
    ],
)
def test_a_claim_that_may_need_more_is_named(history, obj, name):
    history.commit({"all.yaml": dump(build_quota({STORAGE: "50Gi"}), KEPT, obj)})

    [quota] = explain_quotas(history)

    assert list_needs(quota) == {STORAGE: "1Gi"}
    assert quota["notCounted"] == {"claims": [name]}


def test_a_claim_counts_toward_the_class_that_it_names(history):
    claims = (
        build_claim("a", "1Gi", storageClassName="fast"),
        build_claim("b", "2Gi", storageClassName="slow", annotations={OLD_CLASS: "fast"}),
        build_claim("c", "4Gi", storageClassName="fast", annotations={OLD_CLASS: "slow"}),
        build_claim("d", "8Gi"),
    )
    history.commit({"all.yaml": dump(build_quota({STORAGE: "1Ti", FAST_STORAGE: "1Ti"}), *claims)})

    [quota] = explain_quotas(history)

    assert list_needs(quota) == {STORAGE: "15Gi", FAST_STORAGE: "3Gi"}
    assert quota["notCounted"] == {"storageClasses": ["PersistentVolumeClaim d"]}


@pytest.mark.parametrize(
    ("scope", "version", "needed"),
    [
        ("VolumeAttributesClass", "1.34", "1"),
        ("VolumeAttributesClass", "1.33", None),
        ("PriorityClass", "1.34", None),
    ],
)
def test_only_the_scope_of_an_attributes_class_matches_claims(history, scope, version, needed):
    selector = {"matchExpressions": [{"scopeName": scope, "operator": "In", "values": ["gold"]}]}
    quota = build_quota({f"count/{CLAIMS}": 9}, scopeSelector=selector)
    claim = build_claim("a", "1Gi", volumeAttributesClassName="gold")
    history.commit({"all.yaml": dump(quota, claim, KEPT)})

    [explained] = explain_quotas(history, "quota", "--kube-version", version)

    assert list_needs(explained) == {f"count/{CLAIMS}": needed}


@pytest.mark.parametrize("resources", ["[kept.yaml]", "[kept.yaml, a.yaml]\npatches: 1"])
def test_a_file_that_a_kustomization_leaves_out_or_may_change_does_not_count(history, resources):
    files = {
        "quota.yaml": dump(build_quota({STORAGE: "5Gi"})),
        "app/kustomization.yaml": f"resources: {resources}",
        "app/kept.yaml": dump(KEPT),
        "app/a.yaml": dump(build_claim("a", "9Gi")),
    }
    assert list_findings(history.commit(files), "--select=QOS803") == []


@pytest.mark.slow
@pytest.mark.parametrize(("chart", "count"), [("one", 1), ("two", 0)])
def test_a_claim_without_a_namespace_counts_only_in_the_chart_of_the_quota(history, chart, count):
    files = {
        "one/Chart.yaml": "{apiVersion: v2, name: one, version: 1.0.0}",
        "two/Chart.yaml": "{apiVersion: v2, name: two, version: 1.0.0}",
        "one/templates/quota.yaml": dump(build_quota({STORAGE: "5Gi"}, namespace=None)),
        f"{chart}/templates/claim.yaml": dump(build_claim("a", "9Gi", namespace=None)),
    }
    assert len(list_findings(history.commit(files))) == count


@pytest.mark.parametrize(("directory", "count"), [("platform", 1), ("staging", 0)])
def test_a_claim_of_the_context_counts_only_beside_the_quota(history, directory, count):
    files = {
        ".qoslint.yaml": "clusters: [{name: prod, paths: [apps], context: [platform, staging]}]",
        "platform/quota.yaml": dump(build_quota({STORAGE: "9Gi"})),
        "staging/namespace.yaml": dump(build_object("Namespace", "staging", None)),
        f"{directory}/claim.yaml": dump(build_claim("a", "9Gi")),
        "apps/all.yaml": dump(KEPT, build_app("web")),
    }
    places = [item["at"]["file"] for item in list_findings(history.commit(files))]
    assert places == ["apps/all.yaml"] * count


def build_files(hard, size, replicas=1):
    quota = dump(build_quota(hard)) if hard else ""
    claim = build_claim("a", size, storageClassName="fast")
    app = build_app("db", replicas, kind="StatefulSet")
    return {"quota.yaml": quota, "claim.yaml": dump(claim), "db.yaml": dump(app)}


TEN = {STORAGE: "10Gi"}
BOTH = TEN | {MEMORY: "2Gi"}
CLOSED = TEN | {FAST_STORAGE: 0}


@pytest.mark.parametrize(
    ("before", "after", "severities"),
    [
        pytest.param((TEN, "9Gi"), (TEN, "10Gi"), [], id="fits exactly"),
        pytest.param((TEN, "10Gi"), (TEN, "11Gi"), ["error"], id="outgrown"),
        pytest.param((TEN, "9Gi"), ({STORAGE: "12Gi"}, "12Gi"), [], id="limit grows too"),
        pytest.param((TEN, "9Gi"), ({STORAGE: "11Gi"}, "12Gi"), ["error"], id="grows too little"),
        pytest.param((TEN, "9Gi"), ({STORAGE: "5Gi"}, "9Gi"), ["warning"], id="lower limit"),
        pytest.param((TEN, "4Gi"), ({STORAGE: "5Gi"}, "9Gi"), ["warning"], id="fits the old limit"),
        pytest.param((TEN, "4Gi"), ({STORAGE: "5Gi"}, "11Gi"), ["error"], id="fits neither limit"),
        pytest.param((None, "9Gi"), (TEN, "11Gi"), ["warning"], id="new quota"),
        pytest.param(({CLAIMS: 5}, "9Gi"), (TEN, "11Gi"), ["warning"], id="new key"),
        pytest.param((TEN, "11Gi"), (TEN, "12Gi"), ["warning"], id="larger excess"),
        pytest.param((TEN, "12Gi"), (TEN, "11Gi"), [], id="smaller excess"),
        pytest.param((CLOSED, "9Gi"), (CLOSED, "11Gi"), ["error"], id="old excess of another key"),
        pytest.param((BOTH, "9Gi", 3), (BOTH, "11Gi", 3), ["error"], id="old excess of pods"),
        pytest.param((BOTH, "11Gi", 2), (BOTH, "11Gi", 3), ["error"], id="old excess of claims"),
    ],
)
def test_a_change_fails_only_if_claims_outgrow_a_limit(history, before, after, severities):
    history.commit(build_files(*before)).commit(build_files(*after))

    assert [item["severity"] for item in list_findings(history, "--since=HEAD~1")] == severities
    assert history.status("check") == 0


@pytest.mark.parametrize(("size", "severity"), [("1Gi", "warning"), ("11Gi", "error")])
def test_a_repaired_file_does_not_show_that_its_claims_fit_before(history, size, severity):
    store = dump(build_store("db", 2, "9Gi"))
    history.commit(build_files(TEN, "1Gi") | {"db.yaml": store.replace('"spec": {', '"spec": [')})
    history.commit(build_files(TEN, size) | {"db.yaml": store})

    assert [item["severity"] for item in list_findings(history, "--since=HEAD~1")] == [severity]


def test_the_hook_loads_the_namespace_of_a_new_claim_and_offers_a_way_out(history):
    history.git("remote", "add", "origin", URL)
    files = {
        "argocd/apps.yaml": dump(*map(build_application, ("policy", "db", "web"))),
        "apps/policy/quota.yaml": dump(build_quota(TEN)),
        "apps/db/db.yaml": dump(build_store("db", 2, "5Gi")),
        "apps/web/web.yaml": dump(build_app("web")),
    }
    history.commit(files).repository.write({"apps/web/claim.yaml": dump(KEPT)})
    history.git("add", "--all")

    [finding] = list_findings(history, "--staged")

    assert (finding["severity"], finding["edit"]["file"]) == ("error", "apps/web/claim.yaml")
    assert "2 x 5Gi for StatefulSet shop/db and 1 x 1Gi for Persistent" in finding["help"]
    follow_way_out(history, history.run("check", "--staged", "--quiet").stdout)
    assert history.status("check", "--since=HEAD~1") == 0


def test_a_claim_of_a_sample_blocks_nothing(history):
    history.commit(build_files(TEN, "10Gi")).commit({"examples/claim.yaml": dump(KEPT)})
    assert history.status("check", "--since=HEAD~1") == 0
