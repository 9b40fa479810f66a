"""A baseline suppresses existing findings and no others."""

import json

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from qoslint.core.errors import QoslintError
from qoslint.core.schema import validate_json

BASELINE = "baseline.json"


def tiny_deployment(name="web", containers=("app", "agent"), memory="400", gap=""):
    """Return a Deployment with one QOS701 finding per container."""
    items = "".join(
        f"        - name: {container}\n          image: x\n{gap}"
        f"          resources: {{requests: {{memory: {memory}}}}}\n"
        for container in containers
    )
    return (
        f"apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: {name}, namespace: shop}}\n"
        "spec:\n  selector: {matchLabels: {app: web}}\n  template:\n"
        f"    metadata: {{labels: {{app: web}}}}\n    spec:\n      containers:\n{items}"
    )


CONFIG = {".qoslint.yaml": "rules: {select: [QOS701, QOS903]}\n", ".git/config": ""}


@pytest.fixture
def run_check(repository, monkeypatch):
    """Return a function that runs `check` and gives (status, finding locations, notices)."""

    def invoke(files, *arguments, deleted=()):
        repository.write({**CONFIG, **files})
        for name in deleted:
            (repository.root / name).unlink()
        monkeypatch.chdir(repository.root)
        command = ["check", *arguments, "--output", "json:r.json"]
        result = CliRunner().invoke(cli, command, standalone_mode=False)
        if isinstance(result.exception, QoslintError):
            return 2, [], str(result.exception)
        assert result.exception is None
        report = json.loads((repository.root / "r.json").read_text("utf-8"))
        locations = [f"{entry['at']['file']}:{entry['at']['line']}" for entry in report["findings"]]
        return (
            result.return_value,
            locations,
            " ".join(
                entry["message"]
                for entry in report["notices"]
                if "baseline" in entry["message"].lower()
            ),
        )

    return invoke


@pytest.fixture
def read_baseline(repository):
    """Return a function that validates the baseline and gives its count by (object, field)."""

    def read():
        data = json.loads((repository.root / BASELINE).read_text("utf-8"))
        assert list(validate_json(data, "baseline")) == []
        return {
            (entry["object"], entry["field"]): entry.get("count", 1)
            * len(entry.get("clusters", [""]))
            for entry in data["findings"]
        }

    return read


def memory_field(container):
    return f"spec.template.spec.containers[{container}].resources.requests.memory"


WEB = "Deployment shop/web"


def test_written_baseline_applies_to_current_and_next_run(run_check, read_baseline):
    assert run_check({"a.yaml": tiny_deployment()})[:2] == (1, ["a.yaml:12", "a.yaml:15"])
    assert run_check({}, "--write-baseline", BASELINE)[:2] == (0, [])
    assert read_baseline() == {(WEB, memory_field("app")): 1, (WEB, memory_field("agent")): 1}
    assert run_check({}, "--baseline", BASELINE, "--require-current-baseline") == (0, [], "")


def test_entry_suppresses_only_its_recorded_count(run_check):
    run_check({"a.yaml": tiny_deployment(containers=["app"])}, "--write-baseline", BASELINE)
    twice = {"a.yaml": tiny_deployment(containers=["app", "app"])}
    assert run_check(twice, "--baseline", BASELINE)[:2] == (1, ["a.yaml:15"])


def test_baseline_is_sorted_with_one_line_per_entry(run_check, repository):
    files = {"b.yaml": tiny_deployment("b"), "a.yaml": tiny_deployment("z", ("v", "u"))}
    run_check(files, "--write-baseline", BASELINE)
    text = (repository.root / BASELINE).read_text("utf-8")
    run_check(
        {"0.yaml": tiny_deployment("z", ("v", "u")), "a.yaml": "\n"}, "--write-baseline", BASELINE
    )
    assert (repository.root / BASELINE).read_text("utf-8") == text
    assert text.splitlines()[4:] == [
        *(
            f'    {{"object": "Deployment shop/{name}", "rule": "QOS701", '
            f'"field": "{memory_field(entry)}", "clusters": ["default"]}}{comma}'
            for name, entry, comma in (
                ("b", "agent", ","),
                ("b", "app", ","),
                ("z", "u", ","),
                ("z", "v", ""),
            )
        ),
        "  ]",
        "}",
    ]


@pytest.mark.parametrize(
    ("files", "deleted"),
    [
        ({"a.yaml": "# one\n# two\n" + tiny_deployment(gap="\n\n")}, ()),
        ({"other/b.yaml": tiny_deployment()}, ("a.yaml",)),
        ({"a.yaml": tiny_deployment(containers=("agent", "app"))}, ()),
        ({"a.yaml": tiny_deployment(memory="300")}, ()),
    ],
    ids=["lines moved", "file renamed", "containers swapped", "other number"],
)
def test_baseline_survives_unrelated_edits(run_check, files, deleted):
    run_check({"a.yaml": tiny_deployment()}, "--write-baseline", BASELINE)
    assert run_check(files, "--baseline", BASELINE, deleted=deleted) == (0, [], "")


BAD, GOOD = (tiny_deployment(containers=("app",), memory=value) for value in ("400", "4Gi"))


def declare_clusters(**paths):
    clusters = [{"name": name, "paths": [path]} for name, path in paths.items()]
    return {".qoslint.yaml": f"{CONFIG['.qoslint.yaml']}clusters: {json.dumps(clusters)}\n"}


@pytest.mark.parametrize("prod", [BAD, GOOD], ids=["unchanged", "fixed"])
@pytest.mark.parametrize("name", ["prod", "renamed"])
def test_entry_applies_only_to_its_cluster(run_check, name, prod):
    files = {"a/x.yaml": GOOD, "b/x.yaml": BAD}
    run_check(files | declare_clusters(dev="a", prod="b"), "--write-baseline", BASELINE)
    files = {"a/x.yaml": BAD, "b/x.yaml": prod} | declare_clusters(dev="a", **{name: "b"})
    status, locations, notices = run_check(files, "--baseline", BASELINE)
    assert (status, locations) == (1, ["a/x.yaml:12"])
    assert (f"{memory_field('app')} in prod." in notices) is (prod == GOOD)
    for job, expected in (("dev", ["a/x.yaml:12"]), (name, []), ("not-deployed", [])):
        assert run_check(files, "--baseline", BASELINE, "--cluster", job)[1] == expected


@pytest.mark.slow
def test_partial_run_uses_the_entries_of_its_own_cluster(run_check):
    run_check({"dev/x.yaml": GOOD, "prod/x.yaml": BAD}, "--write-baseline", BASELINE)
    for path in ("dev", "prod"):
        assert run_check({}, path, "--baseline", BASELINE, "--require-current-baseline")[0] == 0
    assert run_check({"dev/x.yaml": BAD}, "dev", "--baseline", BASELINE)[1] == ["dev/x.yaml:12"]


def test_added_cluster_uses_only_entries_without_clusters(run_check, repository):
    run_check({"a/x.yaml": BAD} | declare_clusters(dev="a"), "--write-baseline", BASELINE)
    files = {"b/x.yaml": BAD} | declare_clusters(dev="a", prod="b")
    assert run_check(files, "--baseline", BASELINE)[1] == ["b/x.yaml:12"]
    text = (repository.root / BASELINE).read_text("utf-8").replace(', "clusters": ["dev"]', "")
    assert run_check(files | {BASELINE: text}, "--baseline", BASELINE) == (0, [], "")


def test_renamed_workload_is_new(run_check):
    run_check({"a.yaml": tiny_deployment()}, "--write-baseline", BASELINE)
    status, locations, notices = run_check(
        {"a.yaml": tiny_deployment("shop")}, "--baseline", BASELINE
    )
    assert (status, locations) == (1, ["a.yaml:12", "a.yaml:15"])
    assert "2 baseline findings no longer occur, such as QOS701 on" in notices


@pytest.mark.slow
def test_fixing_some_findings_keeps_the_rest_suppressed(run_check, read_baseline):
    names = [f"c{number}" for number in range(10)]
    run_check({"a.yaml": tiny_deployment(containers=names)}, "--write-baseline", BASELINE)
    text = tiny_deployment(containers=names)
    for _ in range(5):
        text = text.replace("memory: 400}", "memory: 400Mi}", 1)
    status, locations, notices = run_check({"a.yaml": text}, "--baseline", BASELINE)
    assert (status, locations) == (0, [])
    assert notices.startswith(
        "5 baseline findings no longer occur, such as QOS701 on Deployment shop/web at "
        f"{memory_field('c0')}."
    )
    assert run_check({}, "--baseline", BASELINE, "--require-current-baseline")[0] == 1
    run_check({}, "--baseline", BASELINE, "--write-baseline", BASELINE)
    assert read_baseline() == {(WEB, memory_field(name)): 1 for name in names[5:]}
    assert run_check({}, "--baseline", BASELINE, "--require-current-baseline")[0] == 0
    # A fixed finding that returns is new.
    again = {"a.yaml": tiny_deployment(containers=names)}
    assert run_check(again, "--baseline", BASELINE)[:2] == (
        1,
        [f"a.yaml:{12 + 3 * n}" for n in range(5)],
    )


def test_updating_baseline_adds_no_new_findings(run_check, read_baseline):
    run_check({"a.yaml": tiny_deployment()}, "--write-baseline", BASELINE)
    before = read_baseline()
    added = {"b.yaml": tiny_deployment("new")}
    status, locations, _ = run_check(added, "--baseline", BASELINE, "--write-baseline", BASELINE)
    assert (status, locations) == (1, ["b.yaml:12", "b.yaml:15"])
    assert read_baseline() == before


@pytest.mark.slow
def test_second_identical_finding_is_new(run_check, read_baseline):
    """Two overlays define the same object, so the same finding key occurs twice."""
    files = {
        "a/kustomization.yaml": "resources: [x.yaml]\n",
        "b/kustomization.yaml": "resources: [x.yaml]\n",
        "a/x.yaml": tiny_deployment(containers=("app",)),
        "b/x.yaml": tiny_deployment(containers=("app",), memory="401Mi"),
    }
    run_check(files, "--write-baseline", BASELINE)
    assert read_baseline() == {(WEB, memory_field("app")): 1}
    tiny = {"b/x.yaml": tiny_deployment(containers=("app",), memory="401")}
    assert run_check(tiny, "--baseline", BASELINE)[:2] == (1, ["b/x.yaml:12"])
    run_check({}, "--write-baseline", BASELINE)
    assert read_baseline() == {(WEB, memory_field("app")): 2}
    assert run_check({}, "--baseline", BASELINE)[:2] == (0, [])
    run_check(files, "--baseline", BASELINE, "--write-baseline", BASELINE)
    assert read_baseline() == {(WEB, memory_field("app")): 1}


@pytest.mark.slow
def test_reports_only_new_object_of_shared_finding(run_check, repository):
    base = {
        "base/kustomization.yaml": "resources: [x.yaml]\n",
        "base/x.yaml": tiny_deployment(containers=("app",)),
        "prod/kustomization.yaml": "resources: [../base]\nnamespace: prod\n",
    }
    run_check(base, "--write-baseline", BASELINE)
    added = {"stage/kustomization.yaml": "resources: [../base]\nnamespace: stage\n"}
    assert run_check(added, "--baseline", BASELINE)[:2] == (1, ["base/x.yaml:12"])
    (finding,) = json.loads((repository.root / "r.json").read_text("utf-8"))["findings"]
    assert finding["objects"] == ["Deployment stage/web"]
    assert "Deployment stage/web" in finding["message"]


def test_reports_stale_entries_only_for_checked_objects(run_check, read_baseline):
    files = {"x/a.yaml": tiny_deployment("a"), "y/b.yaml": tiny_deployment("b")}
    run_check(files, "--write-baseline", BASELINE)
    fixed = {
        "x/a.yaml": tiny_deployment("a", memory="4Gi"),
        "y/b.yaml": tiny_deployment("b", memory="4Gi"),
    }
    assert run_check(fixed, "x", "--baseline", BASELINE)[2].count("2 baseline findings") == 1
    assert run_check({}, "x/a.yaml", "--baseline", BASELINE)[2].count("baseline finding") == 0
    assert (
        run_check({}, "--baseline", BASELINE, "--ignore", "QOS701")[2].count("baseline finding")
        == 0
    )
    broken = {"z.yaml": "kind: Pod\nspec: [\n"}
    run_check(broken, "x", "--baseline", BASELINE, "--write-baseline", BASELINE)
    assert {name for name, _ in read_baseline()} == {"Deployment shop/b"}


def test_entries_are_not_stale_while_a_file_is_unreadable(run_check):
    run_check({"a.yaml": tiny_deployment()}, "--write-baseline", BASELINE)
    files = {"z.yaml": "kind: Pod\nspec: [\n"}
    assert "baseline finding" not in run_check(files, "--baseline", BASELINE, deleted=["a.yaml"])[2]


def test_omits_findings_suppressed_by_comments(run_check, read_baseline):
    text = tiny_deployment().replace("- name: app", "- name: app # qoslint: ignore[QOS701] why")
    run_check({"a.yaml": text}, "--write-baseline", BASELINE)
    assert read_baseline() == {(WEB, memory_field("agent")): 1}


def test_baseline_does_not_cover_strict_rules(run_check, read_baseline):
    run_check({"a.yaml": tiny_deployment()}, "--write-baseline", BASELINE)
    strict = {".qoslint.yaml": "rules: {select: [QOS701], strict: [QOS7]}\n"}
    assert run_check(strict, "--baseline", BASELINE)[:2] == (1, ["a.yaml:12", "a.yaml:15"])
    assert run_check({**strict}, "--write-baseline", BASELINE)[:2] == (
        1,
        ["a.yaml:12", "a.yaml:15"],
    )


def test_baseline_can_cover_unused_suppression(run_check, read_baseline):
    text = tiny_deployment(memory="4Gi").replace(
        "- name: app", "- name: app # qoslint: ignore[QOS701] y"
    )
    assert run_check({"a.yaml": text})[:2] == (0, ["a.yaml:10"])
    run_check({}, "--write-baseline", BASELINE)
    assert read_baseline() == {("a.yaml", ""): 1}
    assert run_check({}, "--baseline", BASELINE)[:2] == (0, [])


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("{", f"{BASELINE}:1: "),
        ("[]", f"{BASELINE}:1: "),
        ('{"schemaVersion": 2, "findings": []}', f"{BASELINE}:1: "),
        ('{"schemaVersion": 1, "findings": [{"rule": "QOS103"}]}', f"{BASELINE}:1: "),
        (
            '{"schemaVersion": 1,\n "findings": [\n'
            '{"rule": "QOS103", "object": "Pod a/b", "field": ""},\n'
            '{"rule": "QOS103", "object": "Pod a/b", "field": ""}]}',
            f"{BASELINE}:4: duplicate entry",
        ),
    ],
)
def test_invalid_baseline_error_names_line(run_check, text, message):
    status, _, output = run_check(
        {"a.yaml": tiny_deployment(), BASELINE: text}, "--baseline", BASELINE
    )
    assert status == 2
    assert message in output


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--baseline", "none.json"], "baseline 'none.json' does not exist"),
        (["--require-current-baseline"], "requires a baseline"),
        (
            ["--fix", "--dry-run", "--write-baseline", BASELINE],
            "cannot be used with --write-baseline",
        ),
    ],
)
def test_rejects_invalid_options(run_check, arguments, message):
    status, _, output = run_check({"a.yaml": tiny_deployment()}, *arguments)
    assert status == 2
    assert message in output


def test_summary_counts_suppressions_by_kind(run_check, repository):
    text = tiny_deployment().replace("- name: app", "- name: app # qoslint: ignore[QOS701] why")
    run_check({"a.yaml": text}, "--write-baseline", BASELINE)
    result = CliRunner().invoke(cli, ["check", "--baseline", BASELINE, "-v"])
    assert "Suppressed: 1 by baseline; 1 by comment" in result.stdout
