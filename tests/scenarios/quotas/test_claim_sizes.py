"""Claims and claim templates whose size the API server or a LimitRange rejects."""

import io
import json

import pytest
from click.testing import CliRunner
from ruamel.yaml import YAML

from qoslint.cli.main import cli
from tests.builders import build_object
from tests.scenarios.quotas.builders import (
    build_app,
    build_application,
    build_autoscaler,
    build_claim,
    build_claim_spec,
    build_ephemeral_volume,
    build_quota,
    build_store,
    dump,
)

RULES = ("QOS203", "QOS213", "QOS702")
CHART = {"chart/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n"}


def dump_block(obj):
    """Return YAML with one field on each line, so that a finding's line shows its field."""
    writer, text = YAML(typ="safe", pure=True), io.StringIO()
    writer.default_flow_style = False
    writer.dump(obj, text)
    return text.getvalue()


def build_prometheus(size, key="volumeClaimTemplate"):
    template = {"spec": build_claim_spec(size)}
    storage = {key: template if key != "ephemeral" else {"volumeClaimTemplate": template}}
    spec = {"storage": storage}
    return build_object("Prometheus", "db", "shop", "monitoring.coreos.com/v1", spec=spec)


def build_postgres(size, key="storage", instances=1):
    spec = {"instances": instances, "storage": {"size": "10Gi"}, key: {"size": size}}
    return build_object("Cluster", "db", "shop", "postgresql.cnpg.io/v1", spec=spec)


def build_limit_range(**bounds):
    item = {"type": "PersistentVolumeClaim", **{key: {"storage": bounds[key]} for key in bounds}}
    return build_object("LimitRange", "volumes", spec={"limits": [item]})


BUILT_IN = {
    "claim": lambda size: build_claim("db", size),
    "template": lambda size: build_store("db", 1, size),
    "ephemeral": lambda size: build_app("db", volumes=[build_ephemeral_volume(size)]),
}
OPERATORS = {
    "prometheus": build_prometheus,
    "prometheus-ephemeral": lambda size: build_prometheus(size, "ephemeral"),
    "postgres": build_postgres,
    "postgres-wal": lambda size: build_postgres(size, "walStorage"),
}
OWNERS = BUILT_IN | OPERATORS


def check(history, *arguments):
    """Return the rule, the severity, the file and the line's text of each finding about a size."""
    result = CliRunner().invoke(cli, ["check", *arguments, "--format=json"], standalone_mode=False)
    report = json.loads(result.stdout)
    found = []
    for finding in report["findings"]:
        if finding["rule"] in RULES:
            file, line = finding["at"]["file"], finding["at"]["line"]
            text = (history.root / file).read_text().splitlines()[line - 1]
            found.append((finding["rule"], finding["severity"], file, text.strip()))
    assert result.return_value == any(severity == "error" for _, severity, _, _ in found), report
    return found


def judge(history, *arguments):
    return [f"{rule} {severity}" for rule, severity, _, _ in check(history, *arguments)]


def judge_change(history, before, after, *deleted):
    """Return the verdicts of the hook."""
    history.commit({"web.yaml": dump(build_app("web")), **before})
    history.repository.write(after)
    for name in deleted:
        (history.root / name).unlink()
    history.git("add", "--all")
    return judge(history, "--staged")


def without_requests(obj):
    return json.loads(json.dumps(obj).replace('"requests": {"storage"', '"limits": {"storage"'))


@pytest.mark.parametrize("owner", OWNERS)
@pytest.mark.parametrize(("size", "rule"), [("25GB", "QOS702"), (0, "QOS213"), ("-1Gi", "QOS213")])
def test_rejected_size_is_an_error_at_its_line(history, owner, size, rule):
    history.commit({"db.yaml": dump_block(OWNERS[owner](size))})
    [(found, severity, _, line)] = check(history)
    assert (found, severity, line.partition(": ")[2]) == (rule, "error", str(size))


@pytest.mark.parametrize("owner", OWNERS)
def test_missing_size_counts_only_in_a_built_in_object(history, owner):
    objects = [OWNERS[owner](None), without_requests(OWNERS[owner]("10Gi"))]
    history.commit({f"{index}/db.yaml": dump(obj) for index, obj in enumerate(objects)})
    assert judge(history) == (["QOS213 error"] * 2 if owner in BUILT_IN else [])


@pytest.mark.parametrize("owner", OWNERS)
def test_placeholder_is_no_size(history, owner):
    objects = [OWNERS[owner]("${SIZE}"), build_limit_range(min="1Gi")]
    history.commit({"db.yaml": dump(*objects)})
    assert judge(history) == []


@pytest.mark.parametrize(
    ("resources", "expected"),
    [
        ("resources: ${RESOURCES}", []),
        ("resources: {requests: {'${KEY}': 1Gi}}", []),
        ("resources:\n    requests:\n      storage: {{ size }}", []),
        ("resources:\n    {{- toYaml .resources | nindent 4 }}", []),
        ("resources: {requests: {storage: $SIZE}}", []),
        ("resources: {requests: {storage: REPLACE_ME}}", ["QOS702 warning"]),
        ("resources: {requests: {storage: large}}", ["QOS702 error"]),
        ("storageClassName: ${CLASS}", ["QOS213 error"]),
        ("storageClassName: $CLASS", ["QOS213 error"]),
        ("resources: #@ data.values.resources", []),
    ],
)
def test_only_what_may_supply_the_size_excuses_it(history, resources, expected):
    head = "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: db}\nspec:\n"
    claim = f"{head}  accessModes: [ReadWriteOnce]\n  {resources}\n"
    assert judge_change(history, {}, {"db.yaml": claim}) == expected


def test_patches_and_samples_are_no_errors(history):
    def build_patch(**spec):
        return dump(build_object("PersistentVolumeClaim", "db", spec=spec))

    files = {
        "class.yaml": build_patch(storageClassName="fast"),
        "size.yaml": build_patch(resources={"requests": {"storage": "1GB"}}),
        "examples/db.yaml": dump(build_claim("sample", 0), build_store("sample", 1, "1GB")),
    }
    assert sorted(judge_change(history, {}, files)) == ["QOS213 warning", *["QOS702 warning"] * 2]


@pytest.mark.parametrize("owner", BUILT_IN)
def test_old_error_blocks_no_change(history, owner):
    text = dump(OWNERS[owner]("25GB"))
    assert judge_change(history, {"db.yaml": text}, {"new.yaml": f"# db\n{text}"}, "db.yaml") == []


def test_pod_with_a_rejected_claim_is_still_checked(history):
    history.commit({"db.yaml": dump(build_store("db", 1, "25GB"))})
    result = history.run("check", "--format=json")
    assert [pod["status"] for pod in json.loads(result.stdout)["pods"]] == ["Burstable"]


def test_suggested_size_is_accepted(history):
    history.commit({"db.yaml": dump_block(build_claim("db", "25GB"))})
    assert "Did you mean 25Gi or 25G?" in history.run("check").output
    history.commit({"db.yaml": dump_block(build_claim("db", "25 Gi"))})
    history.run("check", "--fix")
    assert YAML(typ="safe").load((history.root / "db.yaml").read_text()) == build_claim(
        "db", "25Gi"
    )


def write_chart(size, values, owner="claim"):
    """Return a chart whose image comes from a pipeline, so that qoslint makes up a value."""
    web = dump(build_app("web")).replace('"image": "', '"image": "{{ .Values.image.registry }}/')
    return {
        **CHART,
        "chart/values.yaml": values,
        "chart/templates/web.yaml": web,
        "chart/templates/db.yaml": dump_block(OWNERS[owner]("SIZE")).replace("SIZE", size),
        "limits.yaml": dump(build_limit_range(min="10Gi", max="20Gi")),
    }


@pytest.mark.parametrize(
    ("owner", "size", "rule"),
    [("claim", "25GB", "QOS702"), ("template", "0", "QOS213"), ("template", "25Gi", "QOS203")],
)
def test_finding_is_in_the_helm_values(history, owner, size, rule):
    history.commit(write_chart("{{ .Values.size }}", "replicas: 1\nsize: 15Gi\n", owner))
    history.repository.write({"chart/values.yaml": f"replicas: 1\nsize: {size}\n"})
    expected = rule, "error", "chart/values.yaml", f"size: {size}"
    assert check(history, "--since=HEAD") == [expected]


@pytest.mark.slow
@pytest.mark.parametrize(
    "size",
    [
        "{{ .Values.disk.size }}",
        "{{ mul .Values.disk.size 2 }}Gi",
        "{{ add .Values.disk.size 2 }}Gi",
        "{{ .Values.disk.size | trunc 4 }}",
        '{{ if eq .Values.disk.tier "large" }}15Gi{{ end }}',
    ],
)
def test_size_from_a_made_up_value_is_no_error(history, size):
    files = write_chart(size, "replicas: 1\n")
    history.commit({"limits.yaml": files["limits.yaml"]}).repository.write(files)
    history.git("add", "--all")
    for arguments in (["chart"], ["--staged"]):
        assert not [item for item in judge(history, *arguments) if item.endswith("error")]


@pytest.mark.slow
@pytest.mark.parametrize("size", ["{{ .Values.size }}", "{{ .Values.size }}Gi"])
def test_size_that_a_chart_leaves_to_its_installer_is_a_warning(history, size):
    files = write_chart(size, "size: null\n")
    history.commit({"limits.yaml": files["limits.yaml"]}).repository.write(files)
    history.git("add", "--all")
    for arguments in (["chart"], ["--staged"]):
        assert [item.split()[1] for item in judge(history, *arguments)] == ["warning"]


@pytest.mark.slow
def test_change_that_blanks_the_size_of_a_chart_is_blocked(history):
    values = (f"image: {{registry: example.org}}\nsize: {size}\n" for size in ("15Gi", "''"))
    before, after = (write_chart("{{ .Values.size }}", text) for text in values)
    assert judge_change(history, before, after) == ["QOS213 error"]


@pytest.mark.slow
def test_patch_that_replaces_the_templates_gets_the_finding(history):
    def write_patch(spec):
        templates = [{"metadata": {"name": "data"}, "spec": spec}]
        patch = build_object("StatefulSet", "db", "shop", "apps/v1")
        return {
            "prod/class.yaml": dump_block(patch | {"spec": {"volumeClaimTemplates": templates}})
        }

    files = {
        "base/kustomization.yaml": "resources: [db.yaml]\n",
        "base/db.yaml": dump_block(build_store("db", 1, "5Gi")),
        "prod/kustomization.yaml": "resources: [../base]\npatches: [path: class.yaml]\n",
    }
    history.commit(files | write_patch({"storageClassName": "fast"}))
    assert [item[:3] for item in check(history)] == [("QOS213", "error", "prod/class.yaml")]
    assert "must repeat each field" in " ".join(history.run("check").output.split())
    history.commit(write_patch(build_claim_spec("5Gi", storageClassName="fast")))
    assert check(history) == []


@pytest.mark.slow
@pytest.mark.parametrize(("size", "rule"), [("25GB", "QOS702"), (0, "QOS213"), ("25Gi", "QOS203")])
def test_finding_is_in_the_kustomize_patch(history, size, rule):
    def write_patch(size):
        spec = {"resources": {"requests": {"storage": size}}}
        patch = build_object("PersistentVolumeClaim", "db", spec=spec)
        return {"overlays/prod/size.yaml": dump_block(patch)}

    files = {
        "base/kustomization.yaml": "resources: [all.yaml]\n",
        "base/all.yaml": dump(
            build_app("web"), without_requests(build_claim("db", 1)), build_limit_range(max="20Gi")
        ),
        "overlays/prod/kustomization.yaml": "resources: [../../base]\npatches: [path: size.yaml]\n",
    }
    history.commit(files | write_patch("10Gi"))
    assert check(history) == []
    history.repository.write(write_patch(size))
    expected = rule, "error", "overlays/prod/size.yaml", f"storage: {size}"
    assert check(history, "--since=HEAD") == [expected]


LIMITS = {"limits/volumes.yaml": dump(build_limit_range(min="2Gi", max="20Gi"))}
BLOCKED, WARNED = ["QOS203 error"], ["QOS203 warning"]


@pytest.mark.parametrize("owner", OWNERS)
def test_new_claim_outside_a_bound_blocks_and_a_full_run_warns(history, owner):
    assert judge_change(history, LIMITS, {"db.yaml": dump(OWNERS[owner]("25Gi"))}) == BLOCKED
    assert judge(history) == WARNED


def test_limit_range_applies_whatever_is_selected_or_cached(history):
    before = {"db/claim.yaml": dump(build_claim("db", "10Gi")), **LIMITS}
    after = {"db/claim.yaml": dump(build_claim("db", "1Gi"))}
    assert judge_change(history, before, after) == BLOCKED
    for arguments in (["--staged"], ["--since=HEAD", "--no-cache"], ["--staged", "db"]):
        assert judge(history, *arguments) == BLOCKED
    assert judge(history, "db") == WARNED


def build_shifted_store(start):
    store = build_store("db", 2, "25Gi")
    store["spec"]["ordinals"] = {"start": start}
    return store


def build_scratch(replicas):
    return build_app("db", replicas, volumes=[build_ephemeral_volume("25Gi")])


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        (build_claim("db", "10Gi"), build_claim("db", "20Gi"), []),
        (build_claim("db", "10Gi"), build_claim("db", "25Gi"), BLOCKED),
        (build_claim("db", "25Gi"), build_claim("db", "30Gi"), BLOCKED),
        (build_claim("db", "25GB"), build_claim("db", "25Gi"), BLOCKED),
        (build_claim("db", "25Gi"), build_claim("other", "25Gi"), BLOCKED),
        (build_claim("db", "25Gi", "other"), build_claim("db", "25Gi"), BLOCKED),
        (build_claim("db", "25Gi", None), build_claim("db", "25Gi"), WARNED),
        (build_claim("db", "25Gi"), build_claim("db", "25600Mi"), WARNED),
        (build_claim("db", "${SIZE}"), build_claim("db", "25Gi"), WARNED),
        (build_claim("db", "25Gi"), build_claim("db", "25Gi", storageClassName="fast"), []),
        (build_store("db", 2, "25Gi"), build_store("db", 3, "25Gi"), BLOCKED),
        (build_store("db", 0, "25Gi"), build_store("db", 1, "25Gi"), BLOCKED),
        (build_store("db", 3, "25Gi"), build_store("db", 2, "25Gi"), []),
        (build_store("db", "${N}", "25Gi"), build_store("db", 3, "25Gi"), []),
        (build_app("db"), build_store("db", 0, "25Gi"), WARNED),
        (build_store("db", 2, "25Gi"), build_claim("data-db-1", "25Gi"), WARNED),
        (build_store("db", 2, "25Gi"), build_claim("data-db-2", "25Gi"), BLOCKED),
        (build_shifted_store(0), build_shifted_store(1), BLOCKED),
        (build_shifted_store("${START}"), build_shifted_store(5), []),
        (build_claim("db-${ENV}", "25Gi"), build_claim("db-prod", "25Gi"), WARNED),
        (build_claim("db-prod", "25Gi"), build_claim("db-${ENV}", "25Gi"), WARNED),
        (build_claim("db-${ENV}", "25Gi"), build_claim("web-prod", "25Gi"), BLOCKED),
        (build_app("db"), build_scratch(1), BLOCKED),
        (build_scratch(1), build_scratch(2), BLOCKED),
        (build_scratch(2), build_scratch(1), []),
        (build_postgres("25Gi"), build_postgres("25Gi", instances=2), BLOCKED),
    ],
)
def test_only_a_new_or_resized_claim_blocks(history, before, after, expected):
    files = LIMITS | {"db.yaml": dump(before)}
    assert judge_change(history, files, {"db.yaml": dump(after)}) == expected


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        (None, "20Gi", WARNED),
        ("30Gi", "20Gi", WARNED),
        ("22Gi", "20Gi", BLOCKED),
        ("9Gi", "30Gi", []),
    ],
)
def test_bound_must_reject_the_claim_at_both_revisions(history, old, new, expected):
    before = {"limits.yaml": dump(build_limit_range(max=old))} if old else {}
    after = {"limits.yaml": dump(build_limit_range(max=new), build_claim("db", "25Gi"))}
    assert judge_change(history, before, after) == expected


def test_lower_bound_warns_about_an_unedited_claim(history):
    before = {"db.yaml": dump(build_claim("db", "10Gi")), **LIMITS}
    after = {"limits/volumes.yaml": dump(build_limit_range(max="5Gi"))}
    assert judge_change(history, before, after) == WARNED


def build_store_autoscaler():
    autoscaler = build_autoscaler("db", 1, 3)
    autoscaler["spec"]["scaleTargetRef"]["kind"] = "StatefulSet"
    return autoscaler


@pytest.mark.parametrize("other", [build_claim("data-db-1", "10Gi"), build_store_autoscaler()])
def test_replica_whose_claim_may_exist_does_not_block(history, other):
    before = {"db.yaml": dump(build_store("db", 1, "25Gi")), "other/it.yaml": dump(other), **LIMITS}
    assert judge_change(history, before, {"db.yaml": dump(build_store("db", 2, "25Gi"))}) == []


@pytest.mark.parametrize("moved", ["storage/db.yaml", "prod/db.yaml"])
def test_moved_claim_is_not_new(history, moved):
    claim = dump(build_claim("db", "25Gi"))
    before = {"db.yaml": claim, "prod/api.yaml": dump(build_app("api")), **LIMITS}
    assert "QOS203 error" not in judge_change(history, before, {moved: claim}, "db.yaml")


def test_sample_file_outside_a_bound_does_not_block(history):
    assert judge_change(history, LIMITS, {"db.example.yaml": dump(build_claim("db", "25Gi"))}) == []


@pytest.mark.parametrize(
    ("file", "expected"), [("prod/patches/db.yaml", []), ("dev/db.yaml", ["QOS213 error"])]
)
def test_claim_without_a_size_may_patch_one_of_its_environment(history, file, expected):
    before = {"prod/db.yaml": dump(build_claim("db", "1Gi"), build_app("db"))}
    after = {file: dump(build_claim("db", "1Gi", resources={}))}
    assert judge_change(history, before, after) == expected


def test_mapping_in_place_of_a_size_is_not_printed(history):
    history.commit({"db.yaml": dump(build_claim("db", {"password": "hunter2-secret"}))})
    output = history.run("check").output
    assert "is a mapping" in output
    assert "hunter2" not in output


def test_sample_outside_a_bound_does_not_block(history):
    after = {"examples/db.yaml": dump(build_claim("db", "25Gi"))}
    assert "QOS203 error" not in judge_change(history, LIMITS, after)


def test_limit_range_of_another_application_applies(history):
    before = {
        "argocd/apps.yaml": dump(build_application("limits"), build_application("db")),
        "apps/limits/volumes.yaml": dump(build_limit_range(max="20Gi")),
        "apps/db/claim.yaml": dump(build_claim("db", "10Gi", None)),
    }
    after = {"apps/db/claim.yaml": dump(build_claim("db", "25Gi", None))}
    assert judge_change(history, before, after) == BLOCKED


def test_limit_range_beside_an_alternative_claim_does_not_apply(history):
    before = {"small/all.yaml": dump(build_limit_range(max="20Gi"), build_claim("db", "10Gi"))}
    assert judge_change(history, before, {"large/db.yaml": dump(build_claim("db", "25Gi"))}) == []


@pytest.mark.slow
@pytest.mark.parametrize(("size", "expected"), [("", "QOS213 warning"), ("1GB", "QOS702 error")])
def test_values_outside_git_excuse_only_a_blank_size(history, size, expected):
    source = {"kind": "GitRepository", "name": "flux-system"}
    spec = {
        "chart": {"spec": {"chart": "./chart", "sourceRef": source}},
        "valuesFrom": [{"kind": "Secret", "name": "values"}],
    }
    release = build_object("HelmRelease", "db", "shop", "helm.toolkit.fluxcd.io/v2", spec=spec)
    files = write_chart("{{ .Values.size }}", "size: 15Gi\n") | {"release.yaml": dump(release)}
    history.commit(files).repository.write({"chart/values.yaml": f"size: {size}\n"})
    assert judge(history) == judge(history, "--since=HEAD") == [expected]


def test_old_error_does_not_block_the_removal_of_its_application(history):
    before = {
        "argocd/web.yaml": dump(build_application("web")),
        "argocd/db.yaml": dump(build_application("db")),
        "apps/web/web.yaml": dump(build_app("api")),
        "apps/db/claim.yaml": dump(build_claim("db", "25GB", None)),
    }
    assert judge_change(history, before, {}, "argocd/db.yaml") == []


def test_printed_suppression_accepts_a_claim_that_exists(history):
    claim = dump_block(build_claim("db", "25Gi"))
    assert judge_change(history, LIMITS, {"db.yaml": claim}) == BLOCKED
    comment = "# qoslint: ignore[QOS203] REASON"
    assert comment in history.run("check", "--staged").output
    accepted = claim.replace("25Gi", f"25Gi {comment.replace('REASON', 'It exists already.')}")
    history.repository.write({"db.yaml": accepted})
    assert judge(history, "--since=HEAD") == []


def write_baseline(history, files):
    history.commit(files).run("check", "--write-baseline=baseline.json")
    return history.commit({".qoslint.yaml": "baseline: baseline.json\n"})


def insert_template(store, size):
    template = {"metadata": {"name": "logs"}, "spec": build_claim_spec(size)}
    store["spec"]["volumeClaimTemplates"].insert(0, template)
    return store


@pytest.mark.parametrize("has_baseline", [False, True])
@pytest.mark.parametrize(("size", "expected"), [("1Gi", []), ("1GB", ["QOS702 error"])])
def test_inserted_template_leaves_an_old_error_old(history, has_baseline, size, expected):
    files = {"db.yaml": dump(build_store("db", 1, "25GB"))}
    if has_baseline:
        write_baseline(history, files)
    history.commit(files).commit(
        {"db.yaml": dump(insert_template(build_store("db", 1, "25GB"), size))}
    )
    assert judge(history, "--since=HEAD~1") == expected


def test_other_findings_in_a_template_keep_the_index_that_baselines_have(history):
    quota = dump(build_quota({"requests.storage": "1Gi"}))
    history.commit({"apps/db.yaml": dump(build_store("db", 1, "5Gi")), "quota.yaml": quota})
    history.commit({".qoslint.yaml": "context: [quota.yaml]\n"})
    history.run("check", "--write-baseline=baseline.json")
    [entry] = json.loads((history.root / "baseline.json").read_text())["findings"]
    assert entry["field"] == "spec.volumeClaimTemplates[0].spec.resources.requests.storage"


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ({"db.yaml": dump(build_store("db", 3, "25Gi"))}, ["QOS203 error"]),
        ({"db.yaml": dump(build_store("db", 2, "30Gi"))}, ["QOS203 error"]),
        ({"db.yaml": dump(build_store("db", 1, "25Gi"))}, []),
        ({"db.yaml": dump(build_store("db", 2, "25Gi", memory="2Gi"))}, []),
        ({"limits.yaml": dump(build_limit_range(max="22Gi"))}, []),
    ],
    ids=["scaled up", "resized", "scaled down", "other edit", "higher bound"],
)
def test_baseline_accepts_no_further_rejected_claim(history, change, expected):
    store, limits = build_store("db", 2, "25Gi"), build_limit_range(max="20Gi")
    write_baseline(history, {"db.yaml": dump(store), "limits.yaml": dump(limits)}).commit(change)
    assert judge(history) == []
    assert judge(history, "--since=HEAD~1") == expected


def test_entry_that_the_change_adds_accepts_further_claims(history):
    limits = dump(build_limit_range(max="20Gi"))
    history.commit({"db.yaml": dump(build_store("db", 2, "25Gi")), "limits.yaml": limits})
    write_baseline(history, {"db.yaml": dump(build_store("db", 3, "25Gi"))})
    assert judge(history, "--since=HEAD~2") == []
