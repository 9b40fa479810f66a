"""`qoslint check --since` reports only the findings that a change causes or touches."""

import json

import pytest

from qoslint.core.errors import UsageError

API = """
    apiVersion: v1
    kind: Pod
    metadata:
      name: api
      namespace: shop
    spec:
      containers:
        - name: app
          image: registry.example/app:1
          resources:
            requests: {cpu: "1", memory: 1Gi}
            limits: {cpu: "1", memory: 1Gi}
"""
BARE = """
    apiVersion: v1
    kind: Pod
    metadata:
      name: NAME
      namespace: shop
    spec:
      containers:
        - name: app
          image: registry.example/app:1
"""
OLD = BARE.replace("NAME", "old")
CAPS = """
    apiVersion: v1
    kind: LimitRange
    metadata: {name: caps, namespace: shop}
    spec:
      limits:
        - type: Container
          max: {memory: 512Mi}
"""


def check_since(history, *arguments):
    result = history.run("check", "--since", *arguments, "--format", "json")
    assert result.exit_code in (0, 1), result.output
    report = json.loads(result.stdout)
    findings = [
        (entry["rule"], entry["at"]["file"], entry["at"]["line"], entry["objects"])
        for entry in report["findings"]
    ]
    return findings, report


def test_omits_existing_findings_and_counts_those_of_edited_objects(history):
    history.commit({"old.yaml": OLD, "other.yaml": BARE.replace("NAME", "other")})
    edited = OLD.replace("app:1", "app:2")
    history.commit({"old.yaml": edited, "new.yaml": BARE.replace("NAME", "new")})
    findings, report = check_since(history, "HEAD~1")
    assert findings == [("QOS103", "new.yaml", 8, ["Pod shop/new"])]
    assert "1 existing finding hidden (unchanged since HEAD~1)." in {
        entry["message"] for entry in report["notices"]
    }


def test_reports_finding_caused_by_other_file(history):
    history.commit({"api.yaml": API, "old.yaml": OLD})
    history.commit({"caps.yaml": CAPS})
    findings, _ = check_since(history, "HEAD~1")
    assert ("QOS203", "api.yaml", 12, ["Pod shop/api"]) in findings
    assert ("QOS003", "caps.yaml", 3, ["LimitRange shop/caps"]) in findings


def test_tracks_findings_across_moved_lines_and_files(history):
    history.commit({"old.yaml": OLD})
    history.commit({"apps/older.yaml": f"\n    # Moved, and longer.{OLD}"}, "old.yaml")
    findings, _ = check_since(history, "HEAD~1")
    assert findings == []


def test_reports_existing_finding_on_edited_line(history):
    history.commit({"old.yaml": OLD})
    history.commit({"old.yaml": OLD.replace("name: app", "name: app # one")})
    findings, _ = check_since(history, "HEAD~1")
    assert findings == [("QOS103", "old.yaml", 8, ["Pod shop/old"])]


def test_inserted_container_does_not_make_findings_new(history):
    two_containers = OLD.replace(
        "        - name: app\n",
        "        - name: first\n          image: registry.example/first:1\n        - name: app\n",
    )
    history.commit({"old.yaml": OLD.replace("- name: app", "- name: last")})
    history.commit({"old.yaml": two_containers.replace("- name: app", "- name: last")})
    findings, _ = check_since(history, "HEAD~1")
    assert {rule for rule, *_ in findings} <= {"QOS103"}


def test_demotion_that_violates_expectation_is_an_error(history):
    annotated = API.replace(
        "      namespace: shop\n",
        "      namespace: shop\n      annotations: {qoslint.dev/expect-qos: Guaranteed}\n",
    )
    history.commit({"api.yaml": annotated})
    history.commit({"api.yaml": annotated.replace('limits: {cpu: "1", ', "limits: {")})
    result = history.run("check", "--since", "HEAD~1", "--format", "json", "--select", "QOS001")
    (finding,) = json.loads(result.stdout)["findings"]
    assert finding["severity"] == "error"
    assert finding["message"] == (
        "Pod shop/api changes from Guaranteed to Burstable, violating its expected QoS class. "
        "This is because container 'app' lost its CPU limit of 1 (api.yaml:13 in HEAD~1)."
    )


def test_change_cannot_disable_rule_with_base_config(history):
    history.commit({".qoslint.yaml": "rules: {preset: default}\n", "api.yaml": API})
    history.commit(
        {".qoslint.yaml": "rules: {ignore: [QOS103]}\n", "new.yaml": BARE.replace("NAME", "new")}
    )
    with_head_config, _ = check_since(history, "HEAD~1")
    with_base_config, _ = check_since(history, "HEAD~1", "--config-from", "HEAD~1")
    assert with_head_config == [("QOS007", ".qoslint.yaml", 1, [".qoslint.yaml"])]
    assert [entry[:2] for entry in with_base_config] == [
        ("QOS007", ".qoslint.yaml"),
        ("QOS103", "new.yaml"),
    ]


@pytest.mark.slow
def test_change_rules_require_since(history):
    history.commit({"api.yaml": API})
    result = history.run("check", "--format", "json")
    ran = {entry["code"] for entry in json.loads(result.stdout)["rules"]}
    assert not {code for code in ran if code.startswith("QOS0")}
    _, report = check_since(history, "HEAD")
    assert {"QOS001", "QOS006"} <= {entry["code"] for entry in report["rules"]}


def test_commit_id_is_labeled_as_base(history):
    history.commit({"api.yaml": API})
    base = history.git("rev-parse", "HEAD").strip()
    history.commit({"api.yaml": API.replace('limits: {cpu: "1", ', "limits: {")})
    result = history.run("check", "--since", base, "--format", "json", "--select", "QOS001")
    (finding,) = json.loads(result.stdout)["findings"]
    assert finding["message"].endswith(f"(api.yaml:12 in the base {base[:12]}).")
    assert f"Compared {base[:12]} with the working tree." in history.diff(base)


def test_rejects_incompatible_options(history):
    history.commit({"api.yaml": API})
    for arguments, expected in (
        (("--since", "HEAD", "--fix"), "--since cannot be used with --fix"),
        (("--config-from", "HEAD"), "requires --since"),
    ):
        result = history.run("check", *arguments)
        assert expected in str(result.exception)


def test_change_may_delete_requested_path(history):
    history.commit({"apps/old.yaml": OLD})
    history.commit({"other.yaml": "a: 1\n"}, "apps/old.yaml")
    findings, report = check_since(history, "HEAD~1", "apps")
    assert findings == []
    assert report["pods"] == []


def test_path_missing_from_both_revisions_is_an_error(history):
    history.commit({"apps/old.yaml": OLD})
    for command in (("check", "--since", "HEAD", "aps"), ("diff", "HEAD", "--path", "aps")):
        result = history.run(*command)
        assert isinstance(result.exception, UsageError)
        assert "'aps' does not exist in either revision" in str(result.exception)


def test_omits_previously_unused_suppression(history):
    unused = OLD.replace("name: app\n", "name: app # qoslint: ignore[QOS103] gone since\n", 1)
    unused = unused.replace("app:1\n", "app:1\n          resources: {requests: {memory: 1Gi}}\n")
    used = OLD.replace("- name: app\n", "- name: app # qoslint: ignore[QOS103] a toy\n").replace(
        "name: old", "name: toy"
    )
    assert "ignore" in unused
    history.commit({"unused.yaml": unused, "accepted.yaml": used})
    history.commit({"other.yaml": "a: 1\n"})
    assert "QOS903" in {entry["rule"] for entry in json.loads(check_all(history))["findings"]}
    findings, _ = check_since(history, "HEAD~1")
    assert findings == []


def test_reports_newly_unused_suppression(history):
    used = OLD.replace("- name: app\n", "- name: app # qoslint: ignore[QOS103] a toy\n")
    history.commit({"accepted.yaml": used})
    defaults = CAPS.replace("max:", "default:")
    history.commit({"caps.yaml": defaults})
    findings, _ = check_since(history, "HEAD~1")
    assert ("QOS903", "accepted.yaml") in {(rule, file) for rule, file, *_ in findings}


def check_all(history):
    return history.run("check", "--format", "json").stdout


def test_reports_finding_that_spreads_to_another_cluster(history):
    config = "clusters: [{name: one, paths: [apps]}, {name: two, paths: [other]}]\n"
    history.commit({".qoslint.yaml": config, "apps/old.yaml": OLD, "other/api.yaml": API})
    both = config.replace("[other]", "[other, apps]")
    history.commit({".qoslint.yaml": both})
    findings, report = check_since(history, "HEAD~1", "--select", "QOS103")
    assert findings == [("QOS103", "apps/old.yaml", 8, ["Pod shop/old"])]
    assert report["findings"][0]["clusters"] == ["one", "two"]


def test_renamed_cluster_does_not_make_findings_new(history):
    config = "clusters: [{name: one, paths: [apps]}]\n"
    history.commit({".qoslint.yaml": config, "apps/old.yaml": OLD})
    history.commit({".qoslint.yaml": config.replace("one", "two")})
    findings, _ = check_since(history, "HEAD~1", "--select", "QOS103")
    assert findings == []


def test_change_cannot_extend_baseline(history):
    history.commit({"api.yaml": API, "known.json": '{"schemaVersion": 1, "findings": []}\n'})
    history.commit({"new.yaml": BARE.replace("NAME", "new")})
    history.run("check", "--write-baseline", "known.json")
    history.commit({})
    with_head_config, _ = check_since(history, "HEAD~2", "--baseline", "known.json")
    with_base_config, _ = check_since(
        history, "HEAD~2", "--baseline", "known.json", "--config-from", "HEAD~2"
    )
    assert with_head_config == [("QOS007", "known.json", 1, ["known.json"])]
    assert [entry[:2] for entry in with_base_config] == [
        ("QOS007", "known.json"),
        ("QOS103", "new.yaml"),
    ]


def test_baseline_missing_from_base_suppresses_nothing(history):
    history.commit({"api.yaml": API})
    history.commit({"new.yaml": BARE.replace("NAME", "new")})
    history.run("check", "--write-baseline", "known.json")
    arguments = ("HEAD~1", "--config-from", "HEAD~1", "--baseline")
    with_base_config, report = check_since(history, *arguments, "known.json")
    assert [entry[:2] for entry in with_base_config] == [
        ("QOS007", "known.json"),
        ("QOS103", "new.yaml"),
    ]
    assert "'known.json' does not exist at HEAD~1; using no baseline." in list_notices(report)
    result = history.run("check", "--since", *arguments, "nkown.json")
    assert str(result.exception).startswith("baseline 'nkown.json' does not exist")


def list_notices(report):
    return [entry["message"] for entry in report["notices"]]


def test_config_missing_from_base_gives_notice(history):
    history.commit({"api.yaml": API})
    files = {"ci.yaml": "rules: {ignore: [QOS103]}\n", "new.yaml": BARE.replace("NAME", "new")}
    history.commit(files)
    arguments = ("--config-from", "HEAD~1", "--config")
    with_base_config, report = check_since(history, "HEAD~1", *arguments, "ci.yaml")
    expected = "'ci.yaml' does not exist at HEAD~1; using the default configuration."
    assert [entry[:2] for entry in with_base_config] == [
        ("QOS007", "ci.yaml"),
        ("QOS103", "new.yaml"),
    ]
    assert list_notices(report).count(expected) == 1
    assert expected in history.run("diff", "HEAD~1", *arguments, "ci.yaml").stderr
    _, report = check_since(history, "HEAD~1", "--config-from", "HEAD", "--config", "ci.yaml")
    assert expected not in list_notices(report)


def test_config_missing_from_both_revisions_is_an_error(history):
    history.commit({"api.yaml": API, "ci.yaml": "rules: {}\n"})
    for config_args in ((), ("--config-from", "HEAD")):
        for command in (("check", "--since", "HEAD"), ("diff", "HEAD")):
            result = history.run(*command, *config_args, "--config", "cy.yaml")
            assert isinstance(result.exception, UsageError)
            assert "cy.yaml' does not exist" in str(result.exception)


def test_change_can_fix_invalid_config_and_baseline(history):
    history.commit({"api.yaml": API, "ci.yaml": "rules: 1\n", "known.json": "[]\n"})
    history.commit({"ci.yaml": "rules: {}\n", "known.json": '{"schemaVersion": 1, "findings": []}'})
    findings, _ = check_since(history, "HEAD~1", "--config", "ci.yaml", "--baseline", "known.json")
    assert findings == []


def test_invalid_baseline_error_names_revision(history):
    history.commit({"api.yaml": API, "known.json": "[]\n"})
    result = history.run(
        *("check", "--since", "HEAD", "--config-from", "HEAD", "--baseline", "known.json")
    )
    assert str(result.exception).startswith("at HEAD: known.json")


def test_unrelated_histories_are_an_error(history):
    history.commit({"api.yaml": API})
    history.git("switch", "--quiet", "--orphan", "other")
    history.commit({"other.yaml": OLD})
    result = history.run("check", "--since", "main")
    assert str(result.exception) == (
        "main and HEAD have no commit in common: choose a revision that shares history with HEAD"
    )


@pytest.mark.parametrize("change", ["--staged", "--since=HEAD"])
def test_untracked_context_applies_to_both_revisions(history, change):
    pod = (
        "apiVersion: v1\nkind: Pod\nmetadata: {name: %s, namespace: shop}\n"
        "spec: {containers: [{name: a, image: a, resources: {limits: {memory: 2Gi}}}]}\n"
    )
    limits = (
        "apiVersion: v1\nkind: LimitRange\nmetadata: {name: limits, namespace: shop}\n"
        "spec: {limits: [{type: Container, max: {memory: 1Gi}}]}\n"
    )
    history.commit({"apps/old.yaml": pod % "old"})
    history.repository.write({"apps/new.yaml": pod % "new", "live.yaml": limits})
    history.git("add", "apps")
    result = history.run("check", "apps", change, "--context=live.yaml", "--format=json")
    findings = json.loads(result.stdout)["findings"]
    errors = [item for item in findings if item["severity"] == "error"]
    assert [item["objects"] for item in errors] == [["Pod shop/new"]]


def test_unchanged_application_set_finds_a_new_directory(history):
    pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {containers: [{name: a}]}\n"
    application_set = """
        apiVersion: argoproj.io/v1alpha1
        kind: ApplicationSet
        metadata: {name: apps}
        spec:
          generators: [{git: {repoURL: "https://git.test/a", directories: [{path: "apps/*"}]}}]
          template:
            metadata: {name: "{{path.basename}}"}
            spec:
              source: {repoURL: "https://git.test/a", path: "{{path}}"}
              destination: {name: east, namespace: "{{path.basename}}"}
        """
    history.commit({"set.yaml": application_set, "apps/old/pod.yaml": pod})
    history.commit({"apps/new/pod.yaml": pod})
    assert "Pod new/a" in history.run("check", "--since=HEAD~1").stdout


def test_context_can_be_a_git_url(history):
    history.commit({"a.yaml": "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n"})
    context = "--context=https://git.test/platform//limits?ref=main"
    result = history.run("check", "--since=HEAD", context)
    assert (result.exit_code, "is not fetched" in result.stdout) == (0, True)
