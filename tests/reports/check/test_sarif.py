import dataclasses
import json
import re
import zlib
from collections import Counter
from dataclasses import replace

import pytest

from qoslint.config.rules import RuleSettings
from qoslint.core.results.findings import Finding, Location, Notice, RelatedLocation, Severity
from qoslint.core.schema import validate_json
from qoslint.core.span import Position, Span
from qoslint.engine.registry import select_rules
from qoslint.project.plugin_loader import load_builtin_plugins
from qoslint.reports.check import sarif
from qoslint.reports.check.findings import compute_line_hashes
from qoslint.reports.check.registry import render_report
from qoslint.reports.check.sarif import MAX_RESULTS


@pytest.fixture(scope="module")
def log(report, texts):
    return json.loads(render_report("sarif", report, texts))


@pytest.fixture(scope="module")
def results(log):
    return log["runs"][0]["results"]


def get_region(result):
    return result["locations"][0]["physicalLocation"]["region"]


def make_large_report(report, count, severity=Severity.NOTE):
    return replace(
        report,
        findings=tuple(
            Finding("QOS901", severity, "m", Location("a", Span(Position(n, 1), Position(n, 2))))
            for n in range(1, count + 1)
        ),
    )


def test_log_matches_sarif_profile(log):
    assert list(validate_json(log, "sarif-profile")) == []


def test_no_two_results_share_rule_uri_and_region(results):
    keys = Counter(
        (result["ruleId"], json.dumps(result["locations"][0]["physicalLocation"]))
        for result in results
    )
    assert keys.most_common(1)[0][1] == 1


def test_merged_findings_keep_both_sentences_and_the_worst_level(results):
    merged = results[0]
    assert merged["level"] == "warning"
    assert merged["message"]["text"] == (
        "The pod has no limits. A second sentence about the same line. "
        "This affects shop/Deployment/api and shop/Deployment/web."
    )


def test_a_region_ends_with_its_first_line(results):
    assert get_region(results[0]) == {
        "startLine": 8,
        "startColumn": 11,
        "endLine": 8,
        "endColumn": 20,
    }


def test_result_level_overrides_rule_level(report, texts):
    rule = replace(report.rules[0], severity=Severity.ERROR)
    changed = replace(report, rules=(rule, *report.rules[1:]))
    run = json.loads(render_report("sarif", changed, texts))["runs"][0]
    assert run["results"][0]["level"] == "warning"
    assert run["tool"]["driver"]["rules"][0]["defaultConfiguration"] == {"level": "error"}


def test_line_hash_uses_first_line(results, texts):
    expected = compute_line_hashes(texts("deploy/api.yaml"), {8})[8]
    assert results[0]["partialFingerprints"]["primaryLocationLineHash"] == expected


def test_a_file_without_text_has_only_our_fingerprint(results):
    [gone] = [item for item in results if "gone" in json.dumps(item["locations"])]
    assert list(gone["partialFingerprints"]) == ["qoslint/v1"]


def test_file_names_are_percent_encoded_bytes(results):
    uris = [item["locations"][0]["physicalLocation"]["artifactLocation"]["uri"] for item in results]
    assert "deploy/%E6%97%A5%E6%9C%AC%E8%AA%9E%20100%25.yaml" in uris
    assert "evil%1B%5B2J%80/%E2%80%AEgnp.yaml" in uris


def test_a_file_outside_the_repository_has_an_absolute_uri_and_no_base(report):
    location = Location("/srv/other team/a.yaml", Span(Position(1, 1), Position(1, 2)))
    outside = replace(report, findings=(Finding("QOS901", Severity.ERROR, "m", location),))
    log = json.loads(render_report("sarif", outside, lambda file: None))
    [result] = log["runs"][0]["results"]
    artifact = result["locations"][0]["physicalLocation"]["artifactLocation"]
    assert artifact == {"uri": "file:///srv/other%20team/a.yaml"}
    assert list(validate_json(log, "sarif-profile")) == []


def test_a_related_location_is_linked_from_the_message(results):
    [rejection] = [item for item in results if item["ruleId"] == "QOS203"]
    assert rejection["message"]["text"].endswith(
        r"See [LimitRange shop/defaults (limits\[0\]) allows at most 1Gi](1)."
    )
    assert [item["id"] for item in rejection["relatedLocations"]] == [1]


def test_link_in_name_is_escaped(results):
    [hostile] = [item for item in results if "example.com" in item["message"]["text"]]
    assert r"\[link](https://example.com)" in hostile["message"]["text"]


_LINK_CHARACTER = r"[^\\\[\]]|\\[\\\[\]]"
_EMBEDDED_LINK = re.compile(rf"\[((?:{_LINK_CHARACTER})*)\]\(([^)]*)\)")


def find_link_targets(text):
    """Return the link targets in a message, following SARIF 2.1.0, 3.11.6."""
    position, targets = 0, []
    while position < len(text):
        if text[position] == "\\":
            position += 2
        elif link := _EMBEDDED_LINK.match(text, position):
            targets.append(link[2])
            position = link.end()
        else:
            position += 1
    return targets


@pytest.mark.parametrize(
    "hostile",
    [
        "[a](https://x)",
        "[0m [a](https://x)",
        r"\[a](https://x)",
        r"\\[a](https://x)",
        r"[a\]b](https://x)",
        r"[a\[b](https://x)",
        r"[a\\](https://x) [",
    ],
)
def test_untrusted_text_never_becomes_link(report, texts, hostile):
    assert find_link_targets(hostile) or find_link_targets(hostile[1:]), "the case is one"
    finding = report.findings[0]
    hostile_finding = dataclasses.replace(
        finding,
        message=hostile,
        objects=(hostile, "two"),
        clusters=(hostile,),
        related=(RelatedLocation(finding.location, hostile),),
    )
    notice = Notice(hostile)
    log = json.loads(
        render_report(
            "sarif", replace(report, findings=(hostile_finding,), notices=(notice,)), texts
        )
    )
    run = log["runs"][0]
    [result] = run["results"]
    assert find_link_targets(result["message"]["text"]) == ["1"]
    assert find_link_targets(result["relatedLocations"][0]["message"]["text"]) == []
    for notification in run["invocations"][0]["toolExecutionNotifications"]:
        assert find_link_targets(notification["message"]["text"]) == []


def test_link_spanning_two_messages_is_escaped(report, texts):
    first = dataclasses.replace(
        report.findings[0], message="[a", objects=(), related=(), clusters=()
    )
    second = dataclasses.replace(first, message="b](https://x)")
    log = json.loads(render_report("sarif", replace(report, findings=(first, second)), texts))
    [result] = log["runs"][0]["results"]
    assert result["message"]["text"] == r"\[a. b](https://x)"


def test_precision_comes_from_confidence(log):
    rules = log["runs"][0]["tool"]["driver"]["rules"]
    assert [rule["properties"]["precision"] for rule in rules] == ["high", "very-high", "medium"]


def test_a_failed_check_is_a_notification_of_a_successful_run(log):
    [invocation] = log["runs"][0]["invocations"]
    assert invocation["executionSuccessful"] is True
    assert invocation["toolExecutionNotifications"][0]["level"] == "error"


def test_a_rule_that_found_nothing_is_listed(report, texts):
    silent = replace(report, findings=())
    run = json.loads(render_report("sarif", silent, texts))["runs"][0]
    assert run["results"] == []
    assert len(run["tool"]["driver"]["rules"]) == 3


def test_long_description_is_truncated(report, texts):
    rule = replace(report.rules[0], summary="x" * 2000)
    changed = replace(report, findings=(), rules=(rule,))
    [descriptor] = json.loads(render_report("sarif", changed, texts))["runs"][0]["tool"]["driver"][
        "rules"
    ]
    assert descriptor["shortDescription"]["text"] == "x" * 1023 + "…"


def test_at_most_a_hundred_related_locations_are_written(report, texts):
    related = tuple(
        RelatedLocation(Location("b", Span(Position(n, 1), Position(n, 2))), f"place {n}")
        for n in range(1, 151)
    )
    finding = dataclasses.replace(report.findings[0], related=related)
    changed = replace(report, findings=(finding,))
    [result] = json.loads(render_report("sarif", changed, texts))["runs"][0]["results"]
    assert len(result["relatedLocations"]) == 100
    assert result["message"]["text"].endswith("[place 4](4) and 96 more.")


@pytest.mark.slow
def test_result_limit_keeps_most_severe(report):
    notes = make_large_report(report, MAX_RESULTS + 1)
    last = dataclasses.replace(notes.findings[-1], severity=Severity.ERROR)
    changed = replace(notes, findings=(*notes.findings[:-1], last))
    run = json.loads(render_report("sarif", changed, lambda file: None))["runs"][0]
    notifications = run["invocations"][0]["toolExecutionNotifications"]
    assert len(run["results"]) == MAX_RESULTS
    assert run["results"][-1]["level"] == "error"
    assert notifications[0]["message"]["text"].startswith("1 less severe results were omitted")


def test_size_limit_keeps_most_severe(report, monkeypatch):
    notes = make_large_report(report, 800)
    last = dataclasses.replace(notes.findings[-1], severity=Severity.ERROR)
    changed = replace(notes, findings=(*notes.findings[:-1], last))
    monkeypatch.setattr(sarif, "MAX_COMPRESSED_BYTES", 8_000)
    text = render_report("sarif", changed, lambda file: None)
    run = json.loads(text)["runs"][0]
    assert len(zlib.compress(text.encode())) <= 8_000
    assert 100 < len(run["results"]) < 800
    assert run["results"][-1]["level"] == "error"
    [notification] = [
        item
        for item in run["invocations"][0]["toolExecutionNotifications"]
        if "omitted" in item["message"]["text"]
    ]
    assert notification["message"]["text"].startswith(
        f"{800 - len(run['results'])} less severe results were omitted"
    )


def test_oversized_empty_log_is_still_written(report, monkeypatch):
    monkeypatch.setattr(sarif, "MAX_COMPRESSED_BYTES", 10)
    assert json.loads(render_report("sarif", report, lambda file: None))["runs"][0]["results"] == []


def test_notifications_are_truncated(report, texts):
    noisy = replace(report, notices=tuple(Notice(f"Notice {n}.") for n in range(1500)))
    log = json.loads(render_report("sarif", noisy, texts))
    notifications = log["runs"][0]["invocations"][0]["toolExecutionNotifications"]
    assert notifications[-1]["message"]["text"] == "There are 503 more notifications."
    assert list(validate_json(log, "sarif-profile")) == []


@pytest.mark.parametrize("category", ["prod/eu", "prod/eu/"])
def test_category_ends_with_one_slash(report, texts, category):
    log = json.loads(render_report("sarif", replace(report, category=category), texts))
    assert log["runs"][0]["automationDetails"] == {"id": "prod/eu/"}
    assert list(validate_json(log, "sarif-profile")) == []


def test_no_automation_details_without_category(log):
    assert "automationDetails" not in log["runs"][0]


def test_help_contains_rule_page(log):
    rule = log["runs"][0]["tool"]["driver"]["rules"][0]
    assert rule["help"]["text"] == "Do what best-effort asks for."
    assert rule["help"]["markdown"] == (
        "## What it does\n\nWhat `best-effort` says\\x07.\n\n## How to fix\n\nWhat it asks for."
    )
    assert rule["name"] == "BestEffort"


def test_help_has_the_short_page_with_absolute_links(report, texts):
    rules = select_rules(RuleSettings(), load_builtin_plugins().rule_packs)
    (rule,) = (rule.describe() for rule in rules if rule.page.code == "QOS815")
    log = json.loads(render_report("sarif", replace(report, rules=(rule,), findings=()), texts))
    markdown = log["runs"][0]["tool"]["driver"]["rules"][0]["help"]["markdown"]
    assert "## How to fix" in markdown
    assert "## Details" not in markdown
    assert "/docs/guides/nodes.md#" in markdown
    assert "](../" not in markdown


def test_long_rule_page_is_truncated_at_line_end(report, texts):
    rule = replace(report.rules[0], guide="line of text\n" * 5000)
    log = json.loads(render_report("sarif", replace(report, rules=(rule,), findings=()), texts))
    [descriptor] = log["runs"][0]["tool"]["driver"]["rules"]
    assert descriptor["help"]["markdown"].endswith("line of text\n…")
    assert list(validate_json(log, "sarif-profile")) == []


def test_a_large_log_is_compact(report):
    assert (
        render_report("sarif", make_large_report(report, 1001), lambda file: None).count("\n") == 1
    )


def test_fix_contains_all_replacements(results):
    [rejection] = [item for item in results if item["ruleId"] == "QOS203"]
    [fix] = rejection["fixes"]
    [change] = fix["artifactChanges"]
    assert change["artifactLocation"]["uri"] == "deploy/api.yaml"
    first, second = change["replacements"]
    assert first["insertedContent"] == {"text": "1Gi"}
    assert first["deletedRegion"] == {
        "startLine": 11, "startColumn": 23, "endLine": 11, "endColumn": 26,
    }  # fmt: skip
    assert second["insertedContent"]["text"].startswith("\r\n")
    assert second["deletedRegion"]["startColumn"] == second["deletedRegion"]["endColumn"]


def test_a_removal_inserts_nothing(report, texts):
    gone = dataclasses.replace(
        report.findings[0], fixes=(replace(report.findings[0].fixes[0], text=""),)
    )
    run = json.loads(render_report("sarif", replace(report, findings=(gone,)), texts))["runs"][0]
    [change] = run["results"][0]["fixes"][0]["artifactChanges"]
    assert list(change["replacements"][0]) == ["deletedRegion"]


def test_findings_that_are_merged_keep_a_fix_only_if_they_agree(report, texts):
    first = report.findings[0]
    other = dataclasses.replace(first, message="Another sentence.", fixes=())
    run = json.loads(render_report("sarif", replace(report, findings=(first, other)), texts))[
        "runs"
    ][0]
    assert "fixes" not in run["results"][0]
