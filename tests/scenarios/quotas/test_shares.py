"""Which objects and occasional pods a quota counts, and when a change is to blame for an excess."""

import pytest

from qoslint.cluster.manifests.objects import LOCAL_CONFIG
from tests.builders import build_object, build_workload
from tests.scenarios.diff.builders import check
from tests.scenarios.quotas.builders import (
    CLAIMS,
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
    read_output,
)

SERVICE_KEYS = ("services", "count/services", "services.loadbalancers", "services.nodeports")


def build_service(name, kind="ClusterIP", ports=({"port": 80},), namespace="shop", **spec):
    spec = {"type": kind, "ports": list(ports), **spec}
    return build_object("Service", name, namespace, spec=spec)


def annotate(obj, key, value):
    return obj | {"metadata": obj["metadata"] | {"annotations": {key: value}}}


def build_job(name, memory="1Gi", **fields):
    job = build_workload(name, kind="Job", requests={"memory": memory}, restartPolicy="Never")
    job["spec"] = {"template": job["spec"]["template"], **fields}
    return job


def build_cron_job(name, memory="1Gi", suspend=False, **fields):
    template = {"spec": build_job(name, memory, **fields)["spec"]}
    spec = {"schedule": "0 2 * * *", "suspend": suspend, "jobTemplate": template}
    return build_object("CronJob", name, api_version="batch/v1", spec=spec)


def write(*objects):
    return {f"part-{number}.yaml": dump(obj) for number, obj in enumerate(objects)}


def list_findings(history, *arguments):
    status, report = check(history, "--select=QOS803", *arguments)
    assert status == any(item["severity"] == "error" for item in report["findings"])
    return report["findings"]


def judge(history, before, after):
    """Return the severities of the findings for a change from some objects to others."""
    history.commit({"all.yaml": dump(*before)}).commit({"all.yaml": dump(*after)})
    return [item["severity"] for item in list_findings(history, "--since=HEAD~1")]


def read_needs(history):
    [quota] = explain_quotas(history)
    return list_needs(quota)


TWO_PORTS = ({"port": 80, "nodePort": 30080}, {"port": 443})


@pytest.mark.parametrize(
    ("service", "balancers", "ports"),
    [
        (build_service("b"), "0", "1"),
        (build_service("b", "NodePort", TWO_PORTS), "0", "3"),
        (build_service("b", "LoadBalancer", TWO_PORTS), "1", "3"),
        (
            build_service("b", "LoadBalancer", TWO_PORTS, allocateLoadBalancerNodePorts=False),
            *("1", "2"),
        ),
    ],
)
def test_services_count_by_their_type(history, service, balancers, ports):
    quota = build_quota(dict.fromkeys(SERVICE_KEYS, 9))
    history.commit(write(quota, build_service("a", "NodePort"), service))
    assert read_needs(history) == dict(zip(SERVICE_KEYS, ("2", "2", balancers, ports), strict=True))


@pytest.mark.parametrize(
    "other",
    [
        pytest.param(build_object("Secret", "a"), id="copy"),
        pytest.param(annotate(build_object("Secret", "b"), "helm.sh/hook", "test"), id="hook"),
        pytest.param(build_object("Secret", "b", "mail"), id="other namespace"),
        pytest.param(build_object("Secret", "${NAME}"), id="template of the same"),
        pytest.param(annotate(build_object("Secret", "b"), LOCAL_CONFIG, "true"), id="local"),
        pytest.param(build_object("Secret", "b", None), id="no namespace"),
        pytest.param(build_object("Secret", "b", api_version="example.org/v1"), id="other group"),
        pytest.param(
            build_object("Secret", "b") | {"metadata": {"generateName": "b", "namespace": "shop"}},
            id="generated name",
        ),
    ],
)
def test_only_a_written_and_lasting_object_counts(history, other):
    history.commit(write(build_quota({"secrets": 1}), build_object("Secret", "a"), other))
    assert (read_needs(history), list_findings(history)) == ({"secrets": "1"}, [])


def test_jobs_and_scoped_quotas_count_no_objects(history):
    jobs = build_quota({"count/jobs.batch": 0})
    scoped = build_quota({"count/deployments.apps": 0}, "scoped", scopes=["NotTerminating"])
    history.commit(write(jobs, scoped, build_job("once"), build_app("web")))
    assert list_findings(history) == []


@pytest.mark.parametrize("path", ["{}/all.yaml", "web/{}.yaml"])
def test_objects_of_two_copies_of_an_application_are_not_added_up(history, path):
    files = {"quota.yaml": dump(build_quota({"configmaps": 1}))}
    for name in ("blue", "green"):
        files[path.format(name)] = dump(build_app("web"), build_object("ConfigMap", f"web-{name}"))
    assert list_findings(history.commit(files)) == []


@pytest.mark.parametrize(
    ("file", "name", "needed"),
    [("b.example.yaml", "b", "1"), ("b.yaml", "b-${ENV}", "2"), ("b.yaml", "a-${ENV}", "1")],
)
def test_a_sample_or_a_template_of_a_written_object_does_not_count(history, file, name, needed):
    files = write(build_quota({"secrets": 5}), build_object("Secret", "a-prod"))
    history.commit(files | {file: dump(build_object("Secret", name))})
    assert read_needs(history) == {"secrets": needed}


GENERATOR = {
    "web/kustomization.yaml": "namespace: shop\nconfigMapGenerator: [{name: web, literals: [a=b]}]"
}
CHART = {
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "web/templates/a.yaml": dump(build_object("ConfigMap", "NAME-settings")).replace(
        "NAME", "{{ .Release.Name }}"
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("source", "written", "needed"),
    [
        (GENERATOR, "web-6gtghh96k8", "1"),
        (GENERATOR, "web-settings", "2"),
        (CHART, "prod-settings", "1"),
        (CHART, "web-6gtghh96k8", "2"),
    ],
)
def test_a_rendered_copy_under_another_name_counts_once(history, source, written, needed):
    files = write(build_quota({"configmaps": 5}), build_object("ConfigMap", written))
    assert read_needs(history.commit(files | source)) == {"configmaps": needed}


A, B, C = (build_service(name) for name in "abc")


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        pytest.param((2, A, B), (2, A, B, C), ["error"], id="one more"),
        pytest.param((2, A, B), (2, A, C), [], id="renamed"),
        pytest.param((2, A, B), (1, A, B), ["warning"], id="lower limit"),
        pytest.param((1, A, B), (1, A, B, C), ["warning"], id="exceeded before"),
        pytest.param((1, A), (2, A, B, C), ["error"], id="raised too little"),
    ],
)
def test_objects_block_only_if_they_fit_before(history, before, after, expected):
    sides = ([build_quota({"services": limit}), *services] for limit, *services in (before, after))
    assert judge(history, *sides) == expected


def test_a_staged_service_in_a_file_of_its_own_is_blocked(history):
    others = {f"b/{number}.yaml": dump(build_service(f"s{number}")) for number in range(24)}
    history.commit({"base/all.yaml": dump(build_quota({"services": 25}), A), **others})
    history.repository.write({"c/c.yaml": dump(C)})
    history.git("add", "--all")

    [finding] = list_findings(history, "--staged")

    assert (finding["severity"], finding["edit"]["file"]) == ("error", "c/c.yaml")
    assert "no room for its Service objects: they need 26 services (25 " in finding["message"]


def test_built_in_kinds_are_counted(history):
    quota = build_quota({"count/deployments.apps": 1})
    before = [quota, build_app("web")]
    assert judge(history, before, [*before, build_app("api")]) == ["error"]


FULL = [build_quota({MEMORY: "2Gi"}), build_store("db", 2, "1Gi")]
HELM_HOOK, ARGO_HOOK = "helm.sh/hook", "argocd.argoproj.io/hook"


@pytest.mark.parametrize(
    ("job", "is_reported"),
    [
        pytest.param(build_cron_job("once"), True, id="CronJob"),
        pytest.param(build_cron_job("once", suspend=True), False, id="suspended"),
        pytest.param(annotate(build_job("once"), ARGO_HOOK, "PreSync"), True, id="PreSync"),
        pytest.param(annotate(build_job("once"), ARGO_HOOK, "PostDelete"), False, id="PostDelete"),
        pytest.param(annotate(build_job("once"), HELM_HOOK, "pre-install"), False, id="install"),
        pytest.param(
            annotate(build_job("once"), HELM_HOOK, "pre-install, pre-upgrade"), True, id="upgrade"
        ),
        pytest.param(annotate(build_job("once"), HELM_HOOK, "test"), False, id="test"),
    ],
)
def test_cron_job_or_hook_without_room_gets_a_warning(history, job, is_reported):
    findings = list_findings(history.commit(write(*FULL, job)))
    assert [item["severity"] for item in findings] == ["warning"] * is_reported
    for finding in findings:
        assert "shop/once has no room beside the replicas" in finding["message"]
        assert f"would need 3Gi {MEMORY} (2Gi allowed)" in finding["message"]
    assert read_needs(history) == {MEMORY: "2Gi"}


def test_argo_cd_runs_a_hook_for_the_installation_at_each_sync(history):
    hook = annotate(build_job("once"), HELM_HOOK, "pre-install")
    files = {"app.yaml": dump(build_application("db")), "apps/db/all.yaml": dump(*FULL, hook)}
    history.commit(files | {".qoslint.yaml": f"remotes: {{'{URL}': .}}"})
    assert len(list_findings(history)) == 1


def test_each_cron_job_is_tried_alone_with_the_pods_that_it_needs(history):
    jobs = build_cron_job("a"), build_cron_job("b"), build_cron_job("c", parallelism=2)
    short = build_cron_job("d", parallelism=2, completions=1)
    history.commit(write(build_quota({MEMORY: "3Gi"}), FULL[1], *jobs, short))
    assert [item["objects"] for item in list_findings(history)] == [["CronJob shop/c"]]


def test_a_change_that_takes_the_room_of_a_cron_job_gets_a_warning(history):
    files = {"quota/a.yaml": dump(FULL[0]), "jobs/a.yaml": dump(build_cron_job("backup"))}
    history.commit(files | {"db/a.yaml": dump(build_store("db", 1, "1Gi"))})
    history.commit({"db/a.yaml": dump(FULL[1])})

    [finding] = list_findings(history, "--since=HEAD~1")

    assert (finding["severity"], finding["objects"]) == ("warning", ["CronJob shop/backup"])


def test_jobs_are_not_part_of_the_need(history):
    [finding] = list_findings(history.commit(write(*FULL, build_job("once"))))
    assert f"its pods while the Jobs run: they need 3Gi {MEMORY}" in finding["message"]
    history.commit(write(FULL[0], build_store("db", 3, "1Gi"), build_job("once")))

    [finding] = list_findings(history, "--since=HEAD~1")

    assert finding["severity"] == "error"
    assert f"its pods: they need {read_needs(history)[MEMORY]} {MEMORY}" in finding["message"]


def test_all_volumes_of_a_surge_pod_need_room(history):
    volumes = [build_ephemeral_volume("20Gi") | {"name": name} for name in ("a", "b")]
    history.commit(write(build_quota({STORAGE: "100Gi"}), build_app("web", 2, volumes=volumes)))

    [finding] = list_findings(history)

    assert finding["severity"] == "warning"
    assert "with 1 surge pod, ResourceQuota shop/budget would need 120Gi" in finding["message"]


def test_explain_has_one_number_of_pods(history):
    objects = build_quota({MEMORY: "20Gi"}), build_app("web", 5), build_autoscaler("web", 2, 8)
    text = read_output(history.commit(write(*objects)), "explain", "web", "-v")
    assert "2Gi for 2 pods" in text.replace("memory ", "").replace(" memory", "")
    assert "for 5 pods" not in text


DISK = build_quota({STORAGE: "10Gi"})
KEPT = build_claim("kept", "4Gi")
UNKNOWN_CLAIM, SMALL_CLAIM, LARGE_CLAIM = (build_claim("a", i) for i in ("${SIZE}", "1Gi", "9Gi"))
ROOM = build_quota({MEMORY: "4Gi"})
RUNNING = build_store("db", 2, "1Gi")
UNKNOWN_PODS, SMALL_PODS, LARGE_PODS = (
    build_store("web", 1, "1Gi", memory=size) for size in ("${SIZE}", "1Gi", "3Gi")
)


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        pytest.param([UNKNOWN_CLAIM], [LARGE_CLAIM], "warning", id="size written out"),
        pytest.param([SMALL_CLAIM, LARGE_CLAIM], [LARGE_CLAIM], "warning", id="copy removed"),
        pytest.param([SMALL_CLAIM], [LARGE_CLAIM], "error", id="enlarged"),
        pytest.param(
            [UNKNOWN_CLAIM], [UNKNOWN_CLAIM, build_claim("b", "7Gi")], "error", id="beside unknown"
        ),
        pytest.param(
            [UNKNOWN_CLAIM],
            [SMALL_CLAIM, build_claim("b", "7Gi")],
            "error",
            id="beside written out",
        ),
        pytest.param(
            [build_store("db", "${COUNT}", "4Gi")],
            [build_store("db", 2, "4Gi")],
            "warning",
            id="count written out",
        ),
        pytest.param(
            [build_store("db", "${COUNT}", "${SIZE}")],
            [build_store("db", 2, "4Gi")],
            "warning",
            id="count and size written out",
        ),
        pytest.param(
            [SMALL_CLAIM, build_claim("a", "2Gi")], [LARGE_CLAIM], "error", id="above every copy"
        ),
    ],
)
def test_a_claim_that_only_became_known_blocks_nothing(history, before, after, expected):
    assert judge(history, [DISK, KEPT, *before], [DISK, KEPT, *after]) == [expected]


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        pytest.param([UNKNOWN_PODS], [LARGE_PODS], "warning", id="size written out"),
        pytest.param([SMALL_PODS, LARGE_PODS], [LARGE_PODS], "warning", id="copy removed"),
        pytest.param([SMALL_PODS], [LARGE_PODS], "error", id="enlarged"),
        pytest.param(
            [SMALL_PODS, build_store("web", 2, "1Gi")],
            [build_store("web", 6, "1Gi")],
            "error",
            id="above every copy",
        ),
        pytest.param(
            [build_app("web"), build_autoscaler("web", 1, "${MAX}")],
            [build_app("web"), build_autoscaler("web", 8, 9)],
            "error",
            id="minimum raised and maximum written out",
        ),
        pytest.param(
            [UNKNOWN_PODS],
            [UNKNOWN_PODS, build_store("new", 3, "1Gi")],
            "error",
            id="beside unknown",
        ),
        pytest.param(
            [build_app("logs", None, kind="DaemonSet")],
            [build_app("logs", None, "3Gi", kind="DaemonSet")],
            "error",
            id="DaemonSet enlarged",
        ),
        pytest.param(
            [SMALL_PODS, build_store("web", 2, "1Gi")],
            [LARGE_PODS, build_store("web", 4, "1Gi")],
            "error",
            id="both copies enlarged",
        ),
    ],
)
def test_pods_that_only_became_known_block_nothing(history, before, after, expected):
    assert judge(history, [ROOM, RUNNING, *before], [ROOM, RUNNING, *after]) == [expected]


def build_namespace(**labels):
    return build_object("Namespace", "shop", None) | {
        "metadata": {"name": "shop", "labels": labels}
    }


MESH = build_namespace(**{"istio-injection": "enabled"})


@pytest.mark.parametrize("namespace", [MESH, build_namespace()])
@pytest.mark.parametrize("request_", ["2500m", "3"])
def test_an_unknown_sidecar_excuses_no_larger_request(history, namespace, request_):
    def build_web(cpu):
        limits = {"cpu": "3", "memory": "1Gi"}
        return build_workload("web", replicas=2, requests=limits | {"cpu": cpu}, limits=limits)

    quota = build_quota({"requests.cpu": 4})
    before, after = [quota, MESH, build_web("1")], [quota, namespace, build_web(request_)]
    assert judge(history, before, after) == ["error"]
    [shown] = explain_quotas(history)
    assert bool(shown["notCounted"]) == (namespace is MESH)


def test_writing_out_a_size_does_not_excuse_more_claims(history):
    quota = build_quota({CLAIMS: 3})
    before, after = build_store("db", 2, "${SIZE}"), build_store("db", 9, "1Gi")
    assert judge(history, [quota, before], [quota, after]) == ["error"]


@pytest.mark.parametrize(("size", "expected"), [("10Gi", "warning"), ("30Gi", "error")])
def test_naming_a_class_excuses_only_the_keys_of_that_class(history, size, expected):
    quota = build_quota({STORAGE: "20Gi", f"fast.storageclass.storage.k8s.io/{STORAGE}": "5Gi"})
    before, after = build_claim("a", "10Gi"), build_claim("a", size, storageClassName="fast")
    assert judge(history, [quota, before], [quota, after]) == [expected]


@pytest.mark.parametrize(("resizes", "expected"), [(True, ["error"]), (False, [])])
def test_postgres_blocks_only_if_it_resizes_its_claims(history, resizes, expected):
    before, after = (
        build_postgres(storage={"size": size, "resizeInUseVolumes": resizes})
        for size in ("3Gi", "4Gi")
    )
    assert judge(history, [DISK, before], [DISK, after]) == expected


@pytest.mark.parametrize(
    ("start", "written", "claims"),
    [
        (None, "data-db-1", "2"),
        (None, "data-db-2", "3"),
        (None, "data-db-01", "3"),
        (5, "data-db-1", "3"),
        (5, "data-db-6", "2"),
        ("${START}", "data-db-9", "2"),
    ],
)
def test_a_written_claim_replaces_only_one_of_its_ordinal(history, start, written, claims):
    store = build_store("db", 2, "1Gi")
    store["spec"]["ordinals"] = {"start": start}
    history.commit(write(build_quota({CLAIMS: 9}), store, build_claim(written, "1Gi")))
    assert read_needs(history) == {CLAIMS: claims}


def build_prometheus(shards=1, **storage):
    spec = {"replicas": 2, "shards": shards, "storage": storage}
    return build_object("Prometheus", "main", api_version="monitoring.coreos.com/v1", spec=spec)


def build_postgres(**spec):
    return build_object(
        "Cluster", "db", "shop", "postgresql.cnpg.io/v1", spec={"instances": 3, **spec}
    )


TEMPLATE = {"volumeClaimTemplate": {"spec": build_claim_spec("10Gi")}}
SHARD_CLAIM = "prometheus-main-db-prometheus-main-shard-%d-1"


@pytest.mark.parametrize(
    ("objects", "storage"),
    [
        pytest.param([build_prometheus(3, **TEMPLATE)], "64Gi", id="shards"),
        pytest.param(
            [build_prometheus(2, **TEMPLATE), build_claim(SHARD_CLAIM % 1, "1Gi")],
            "35Gi",
            id="claim of a shard",
        ),
        pytest.param(
            [build_prometheus(2, **TEMPLATE), build_claim(SHARD_CLAIM % 2, "1Gi")],
            "45Gi",
            id="claim of no shard",
        ),
        pytest.param([build_prometheus(2, ephemeral=TEMPLATE)], "44Gi", id="ephemeral"),
        pytest.param([build_prometheus(emptyDir={}, ephemeral=TEMPLATE)], "4Gi", id="emptyDir"),
        pytest.param(
            [build_postgres(storage={"size": "9Gi"}, walStorage={"size": "1Gi"})], "34Gi", id="WAL"
        ),
        pytest.param(
            [build_postgres(storage={"pvcTemplate": build_claim_spec("2Gi")})],
            "10Gi",
            id="template",
        ),
        pytest.param(
            [build_postgres(storage={"size": "9Gi"}), build_claim("db-4", "1Gi")],
            "23Gi",
            id="claim of an instance",
        ),
    ],
)
def test_claims_of_operators_count(history, objects, storage):
    history.commit(write(build_quota({STORAGE: "1Ti"}), KEPT, *objects))
    [quota] = explain_quotas(history)
    assert (list_needs(quota), quota["notCounted"]) == ({STORAGE: storage}, {})


@pytest.mark.parametrize(("storage_class", "is_certain"), [("", True), ("${CLASS}", False)])
def test_a_claim_is_uncertain_only_if_its_class_is(history, storage_class, is_certain):
    quota = build_quota({STORAGE: "9Gi", f"fast.storageclass.storage.k8s.io/{STORAGE}": "1Gi"})
    history.commit(write(quota, build_claim("a", "1Gi", storageClassName=storage_class)))
    assert (not explain_quotas(history)[0]["notCounted"]) == is_certain


def test_sizes_keep_their_unit(history):
    history.commit(write(build_quota({STORAGE: "100G"}), build_store("db", 3, "50G")))
    [finding] = list_findings(history)
    assert f"they need 150G {STORAGE} (100G allowed)" in finding["message"]
    assert "3 x 50G for StatefulSet shop/db" in finding["help"]


def test_a_shared_quota_counts_the_pods_of_targets_with_their_own(history):
    def build_files(replicas):
        files = {"platform/quota.yaml": dump(build_quota({MEMORY: "3Gi"}, "shared"))}
        for name, limit in (("east", "8Gi"), ("west", "9Gi")):
            own = build_quota({MEMORY: limit}, "own")
            files[f"{name}/all.yaml"] = dump(own, build_store(name, replicas, "1Gi"))
        return files

    history.commit(build_files(1)).commit(build_files(2))
    [finding] = list_findings(history, "--since=HEAD~1")

    assert finding["severity"] == "error"
    assert "shop/shared has no room for its pods: they need 4Gi" in finding["message"]
