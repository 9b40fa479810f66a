"""A workload that several files define has one place in the order, and each edit is judged."""

import json
import random
from unittest import mock

import pytest

import qoslint
from qoslint.core.schema import validate_json
from qoslint.diff import moves
from tests.builders import format_workload
from tests.scenarios.diff.builders import check
from tests.scenarios.diff.test_eviction_order import (
    CLASS,
    CONFIG,
    HIGH,
    MOVE,
    NODE,
    POOL,
    SHOP,
    ledger,
    list_findings,
    list_summary_lines,
    run_words,
    stateless,
    under,
)

COPIES = SHOP | under("a", ledger()) | under("release", ledger())
"""The order is mailer, web, ledger."""
FILES = ["a/ledger.yaml", "ledger.yaml", "release/ledger.yaml"]
(SMALL,) = ledger().values()
(LARGE,) = ledger(limit="4Gi").values()
ONLY_NODE = f"nodes: [{NODE.replace('name:', 'count: 1, name:')}]\n"
CHART = "apiVersion: v2\nname: ledger\nversion: 1.0.0\n"
RELEASES = """
charts:
  - {path: a, environments: {prod: {release: one}}}
  - {path: b, environments: {prod: {release: two}}}
"""


def list_rows(history, *arguments):
    """Return the name and the source of each row of `rank`."""
    document = json.loads(history.run("rank", *arguments, "-o", "json").stdout)
    assert list(validate_json(document, "ranking")) == []
    (ranking,) = document["rankings"]
    return [(row["pod"].rpartition("/")[2], row.get("source")) for row in ranking["rows"]]


def with_image(text, image):
    return text.replace("image: x", f"image: '{image}'")


def without_namespace(text):
    return text.replace(", namespace: shop", "")


class TestOrder:
    def test_equal_copies_count_once(self, history):
        lines = list_summary_lines(history, COPIES)
        assert lines[2:] == ["  - First stateful (rank 3 of 3): shop/ledger"]
        assert list_rows(history) == [("mailer", None), ("web", None), ("ledger", None)]
        assert "Not ranked: 2 repeated definitions." in run_words(history, "rank")
        reason = "its definition in a/ledger.yaml counts, not that in release/ledger.yaml"
        assert reason in run_words(history, "rank", "-v")

    @pytest.mark.parametrize("file", FILES)
    def test_copy_that_is_evicted_first_counts_and_is_named(self, history, file):
        lines = list_summary_lines(history, COPIES | {file: LARGE})
        assert "  - First stateful (rank 1 of 3): shop/ledger" in lines
        assert f"  - The definitions of shop/ledger differ. That in {file} counts." in lines
        assert f"as in {file}" in run_words(history, "rank")
        (order,) = check(history)[1]["evictionOrder"]
        assert [item.get("source") for item in order["workloads"]] == [file, None, None]
        (run,) = json.loads(history.run("check", "-o", "sarif").stdout)["runs"]
        assert run["properties"]["evictionOrder"][0]["workloads"][0]["source"] == file

    def test_copy_that_can_fill_the_node_goes_before_any_with_a_limit(self, history):
        files = SHOP | ledger("64Mi", "6Gi") | under("release", ledger("4Gi", None))
        assert list_rows(history.commit(files))[0] == ("ledger", "release/ledger.yaml")

    def test_example_comes_last(self, history):
        history.commit(SHOP | {"examples/ledger.yaml": LARGE})
        assert list_rows(history)[2] == ("ledger", "ledger.yaml")

    @pytest.mark.parametrize("scenario", ["peak", "leak:ledger"])
    def test_path_selects_the_copy(self, history, scenario):
        history.commit(COPIES | {"ledger.yaml": LARGE})
        assert list_rows(history, "release", "--scenario", scenario) == [("ledger", FILES[2])]

    def test_explain_ranks_each_definition_as_if_it_counted(self, history):
        text = run_words(history.commit(SHOP | {FILES[2]: LARGE}), "explain", "ledger")
        assert "3 of 3 on node profile general" in text
        assert "1 of 3 on node profile general" in text

    def test_node_that_runs_no_definition_does_not_make_the_workload_unranked(self, history):
        other = NODE.replace("name: general", "name: data, labels: {pool: data}")
        general = NODE.replace("name: general", "name: general, labels: {pool: general}")
        files = {CONFIG: f"nodes: [{general}, {other}]"} | ledger(**POOL)
        history.commit(files | under("release", ledger(**POOL)))
        assert "Not ranked: 1 repeated definition." in run_words(history, "rank")

    def test_simulation_runs_one_copy(self, history):
        history.commit(COPIES | {FILES[2]: LARGE})
        text = run_words(history, "simulate", "--scenario", "leak:ledger", "-v")
        assert "Simulated 3 pods" in text
        assert "Not simulated: 2 repeated definitions." in text
        assert f"The definitions of StatefulSet shop/ledger differ. That in {FILES[2]}" in text
        assert "has no pod on the node" not in text

    def test_overcommit_is_reported_whichever_copy_has_the_large_limit(self, history):
        files = {CONFIG: ONLY_NODE}
        history.commit(files | ledger("64Mi", None) | under("release", ledger("1Gi", "32Gi")))
        assert "QOS805" in run_words(history, "check", "--select", "QOS805", "-v")

    @pytest.mark.parametrize(("limit", "count"), [("7Gi", 0), ("20Gi", 1)])
    def test_overcommit_counts_the_workload_once(self, history, limit, count):
        history.commit({CONFIG: ONLY_NODE} | dict.fromkeys(FILES, *ledger("1Gi", limit).values()))
        findings = check(history, "--select", "QOS805")[1]["findings"]
        assert [limit in item["message"] for item in findings] == [True] * count

    @pytest.mark.parametrize(
        ("signal", "file"), [("memory.available", "a.yaml"), ("nodefs.available", "b.yaml")]
    )
    def test_ranked_signal_chooses_the_copy(self, history, signal, file):
        def define(limits):
            requests = "memory: 1Gi, ephemeral-storage: 1Gi"
            return format_workload("ledger", namespace="shop", requests=requests, limits=limits)

        files = {
            CONFIG: SHOP[CONFIG].replace("8Gi", "8Gi, ephemeral-storage: 100Gi"),
            "a.yaml": define("memory: 4Gi, ephemeral-storage: 1Gi"),
            "b.yaml": define("memory: 2Gi, ephemeral-storage: 40Gi"),
        }
        assert list_rows(history.commit(files), "--signal", signal) == [("ledger", file)]


class TestOutlives:
    def list_messages(self, history, files):
        expect = "expect: [{pods: {name: ledger}, outlives: {namespace: shop}}]"
        history.commit({CONFIG: ONLY_NODE + expect} | files)
        findings = check(history, "--select", "QOS401")[1]["findings"]
        return [item["message"] for item in findings]

    def test_workload_need_not_outlive_its_own_copy(self, history):
        protected = ledger("2Gi", "2Gi", priorityClassName="high")
        files = under("platform", HIGH) | stateless("web", "512Mi", "1Gi")
        files |= protected | under("release", protected)
        assert self.list_messages(history, files) == []

    def test_copy_that_does_not_count_has_the_example_that_it_has_alone(self, history):
        [alone] = self.list_messages(history, ledger() | stateless("web", "1Gi", "1Gi"))
        assert "is evicted before Deployment shop/web" in alone
        assert self.list_messages(history, {FILES[2]: LARGE}) == [alone, alone]


class TestIdentity:
    @pytest.mark.parametrize(
        ("prepare", "image", "count"),
        [
            (str, "other", 1),
            (without_namespace, "other", 2),
            (without_namespace, "registry.example:5000/team/x:2", 1),
            (without_namespace, "x@sha256:0123", 1),
        ],
    )
    def test_image_must_agree_only_if_the_namespace_is_assumed(
        self, history, prepare, image, count
    ):
        text = prepare(SMALL)
        history.commit({"a.yaml": text, "b.yaml": with_image(text, image)})
        assert len(list_rows(history)) == count

    def test_assumed_namesake_does_not_separate_certain_copies(self, history):
        stated = SMALL.replace("namespace: shop", "namespace: default")
        files = {"a.yaml": stated, "b.yaml": with_image(stated, "other")}
        history.commit(files | {"c.yaml": with_image(without_namespace(SMALL), "third")})
        assert len(list_rows(history)) == 2

    def test_generated_names_are_never_copies(self, history):
        text = SMALL.replace("{name: ledger", "{generateName: ledger")
        assert len(list_rows(history.commit({"a.yaml": text, "b.yaml": text}))) == 2

    def test_rendered_file_is_a_copy_of_its_chart(self, history):
        text = without_namespace(SMALL)
        files = {"chart/Chart.yaml": CHART, "chart/templates/ledger.yaml": text, "all.yaml": text}
        assert len(list_rows(history.commit(files))) == 1

    @pytest.mark.parametrize("config", ["", RELEASES], ids=["assumed", "configured"])
    def test_two_charts_without_a_namespace_are_two_installations(self, history, config):
        chart = {"Chart.yaml": CHART, "templates/ledger.yaml": without_namespace(SMALL)}
        history.commit({CONFIG: config} | under("a", chart) | under("b", chart))
        assert len(list_rows(history)) == 2


class TestChange:
    @pytest.mark.parametrize("file", FILES)
    def test_edit_to_a_copy_that_does_not_count_is_judged(self, history, file):
        base = COPIES | under("stale", ledger(limit="6Gi"))
        (finding,) = list_findings(history, base, {file: LARGE})
        assert f"({file}:" in finding["message"]
        assert MOVE in finding["message"]

    def test_edits_to_all_copies_are_judged(self, history):
        findings = list_findings(history, COPIES, dict.fromkeys(FILES, LARGE))
        assert [MOVE in item["message"] for item in findings] == [True] * len(FILES)

    def test_edits_that_separate_two_copies_are_both_judged(self, history):
        small, large = without_namespace(SMALL), without_namespace(LARGE)
        base = SHOP | {"ledger.yaml": small, FILES[2]: small}
        head = {"ledger.yaml": large, FILES[2]: with_image(large, "other")}
        findings = list_findings(history, base, head)
        assert ["from rank 3 to 1 of 4" in item["message"] for item in findings] == [True, True]

    def test_edit_beside_a_new_image_is_judged_without_a_namespace(self, history):
        small, large = without_namespace(SMALL), without_namespace(LARGE)
        base = SHOP | {"ledger.yaml": large, FILES[2]: small}
        edited = with_image(small.replace("2304Mi", "2700Mi"), "other")
        (finding,) = list_findings(history, base, {FILES[2]: edited})
        assert "passes 1 workload, and has rank 3 of 4" in finding["message"]

    def test_ranked_definitions_grow_in_proportion_to_the_edited_ones(self, history):
        def count_ranked(number):
            files = [f"copy{index}/ledger.yaml" for index in range(number)]
            history.commit(SHOP | dict.fromkeys(files, SMALL)).commit(dict.fromkeys(files, LARGE))
            with mock.patch.object(moves, "rank_at_limits", wraps=moves.rank_at_limits) as rank:
                findings = check(history, "--since", "HEAD~1", "--select", "QOS002")[1]["findings"]
            assert [MOVE in item["message"] for item in findings] == [True] * number
            return sum(len(call.args[0].workloads) for call in rank.call_args_list)

        few, more, most = map(count_ranked, (4, 8, 12))
        assert most - more == more - few

    def test_deleting_a_copy_is_no_edit_of_another(self, history):
        assert not list_findings(history, COPIES | {FILES[0]: LARGE}, {}, FILES[0])

    def test_new_copy_of_a_neighbor_hides_no_move(self, history):
        head = ledger(limit="2700Mi") | under("a", stateless("web", "512Mi", "1Gi"))
        (finding,) = list_findings(history, SHOP, head)
        assert "moves from rank 3 to 2 of 3" in finding["message"]

    def test_deleted_copy_of_a_neighbor_changes_no_move(self, history):
        base = COPIES | under("stale", ledger(limit="6Gi"))
        base |= under("old", stateless("web", "64Mi", "1Gi", priorityClassName="high"))
        base |= {"classes.yaml": CLASS % ("high", -1)}
        (finding,) = list_findings(history, base, {FILES[2]: LARGE}, "old/web.yaml")
        assert MOVE in finding["message"]


def test_python_api_names_the_definition(history):
    history.commit(COPIES | {FILES[2]: LARGE})
    (ranking,) = qoslint.load(history.root).rank().document["rankings"]
    assert ranking["rows"][0]["source"] == FILES[2]


DIRECTORIES = ["a", "examples", "manifests", "release", "z"]
SIZES = [("2Gi", "2Gi"), ("2Gi", "2304Mi"), ("2Gi", "4Gi"), ("1Gi", "6Gi"), ("512Mi", None)]
PRIORITIES = {"classes.yaml": f"{CLASS % ('low', -1)}---\n{CLASS % ('high', 1000)}"}
SEEDS = [seed if seed < 8 else pytest.param(seed, marks=pytest.mark.slow) for seed in range(60)]


def draw_spec(rng):
    return rng.choice([{}, {}, {"priorityClassName": "low"}, {"priorityClassName": "high"}])


def draw_ledger(rng):
    (text,) = ledger(*rng.choice(SIZES), **draw_spec(rng)).values()
    return text


def draw_project(rng):
    """Return the files of some neighbors, and several definitions of the ledger."""
    neighbors = {CONFIG: SHOP[CONFIG]} | PRIORITIES
    for number in range(rng.randint(2, 5)):
        limit = rng.choice(["256Mi", "1Gi", "3Gi"])
        neighbors |= stateless(f"web{number}", "256Mi", limit, **draw_spec(rng))
    directories = rng.sample(DIRECTORIES, rng.randint(2, 4))
    return neighbors, {f"{name}/ledger.yaml": draw_ledger(rng) for name in directories}


def list_rank_findings(history, base, head):
    """Return the QOS002 findings for a change from the files `base` to the files `head`."""
    for files in (base, head):
        history.commit(files, *set(history.git("ls-files").split()) - files.keys())
    findings = check(history, "--since", "HEAD~1")[1]["findings"]
    return [
        (item["severity"], item["message"], item["at"])
        for item in findings
        if item["rule"] == "QOS002"
    ]


@pytest.mark.parametrize("seed", SEEDS)
def test_edit_to_any_copy_has_the_findings_of_that_definition_alone(history, seed):
    rng = random.Random(seed)
    neighbors, copies = draw_project(rng)
    for file, text in copies.items():
        edit = {file: draw_ledger(rng)}
        alone = list_rank_findings(history, neighbors | {file: text}, neighbors | edit)
        assert list_rank_findings(history, neighbors | copies, neighbors | copies | edit) == alone


@pytest.mark.parametrize("seed", SEEDS)
def test_adding_deleting_or_moving_an_equal_copy_has_no_finding(history, seed):
    rng = random.Random(seed)
    neighbors, copies = draw_project(rng)
    text = rng.choice(list(copies.values()))
    first, second = rng.sample(["0", "b", "n", "zz"], 2)
    without = neighbors | copies
    added = without | {f"{first}/ledger.yaml": text}
    moved = without | {f"{second}/ledger.yaml": text}
    assert list_rank_findings(history, without, added) == []
    assert list_rank_findings(history, added, moved) == []
    assert list_rank_findings(history, moved, without) == []
