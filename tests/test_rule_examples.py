"""Structure and examples of the built-in rule pages."""

import importlib
import importlib.resources
import inspect
import re
from collections.abc import Iterator

import pytest

from qoslint.cli.rule_examples import check_example, fix_example, run_example
from qoslint.config.rule_pages import RulePage, apply_diff, list_builtin_checks
from qoslint.core.package_data import find_data_dir
from qoslint.core.results.findings import Problem, Severity
from qoslint.core.schema import validate_json
from qoslint.engine.kinds import CHECK_KINDS
from qoslint.engine.registry import extract_first_sentence
from qoslint.project.plugin_loader import load_builtin_plugins
from qoslint.source.document import load_yaml
from tests.rule_pages import MORE_EXAMPLES, PAGES, list_examples

BUILTIN_PLUGINS = load_builtin_plugins()
EXAMPLES = [
    pytest.param(example, id=f"{page.code} {example.title}")
    for page in PAGES
    for example in list_examples(page)
]
SECTIONS = ("What it does", "Why it matters", "How to fix", "Example", "When to suppress")
# These rules are warnings, but can give an error. QOS103 is the finding that most users see first.
ALSO_CORRECTED = {
    *("QOS001", "QOS004", "QOS008", "QOS011", "QOS103", "QOS210", "QOS211"),
    *("QOS710", "QOS711", "QOS713", "QOS803", "QOS806", "QOS815"),
}
CORRECTED_EXAMPLES = [
    pytest.param(page, example, id=f"{page.code} {example.title}")
    for page in PAGES
    for index, example in enumerate(page.parse_examples())
    if example.corrections
    or (index == 0 and (page.severity is Severity.ERROR or page.code in ALSO_CORRECTED))
]
PITFALL_NOTE = re.compile(r"^### .+\n\nCommon mistake: [^\n]+\n", re.MULTILINE)


@pytest.mark.parametrize("example", EXAMPLES)
def test_example_produces_exactly_its_marked_findings(example):
    result = run_example(example, BUILTIN_PLUGINS)
    assert result.failed_checks == ()
    assert result.actual == result.expected


@pytest.mark.parametrize("example", EXAMPLES)
@pytest.mark.slow
def test_fix_removes_its_finding_and_adds_none(example):
    result = fix_example(example, BUILTIN_PLUGINS)
    assert result.remaining == result.initial - result.fixed
    assert result.files == example.apply_diffs()


@pytest.mark.parametrize(("page", "example"), CORRECTED_EXAMPLES)
def test_example_shows_a_correction_that_works(page, example):
    diffs = example.corrections or example.diffs
    assert diffs
    assert diffs.keys() <= example.files.keys()
    files = {
        name: apply_diff(text, diffs.get(name, ""))
        for name, text in example.strip_markers().items()
    }
    report = check_example(example._replace(files=files), BUILTIN_PLUGINS)
    assert report.failed_checks == ()
    assert [
        finding.message
        for finding in report.findings
        if finding.rule == page.code or finding.severity is Severity.ERROR
    ] == []


def test_further_examples_belong_to_a_rule():
    assert MORE_EXAMPLES.keys() <= {page.code for page in PAGES}


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.code)
class TestPage:
    def test_front_matter_follows_its_schema(self, page: RulePage):
        (file,) = (f for f in find_data_dir("rules").iterdir() if f.name.startswith(page.code))
        front = re.match(r"---\n(.*?\n)---\n", file.read_text("utf-8"), re.DOTALL)
        assert front
        assert list(validate_json(load_yaml(front[1]), "rule")) == []

    def test_has_all_sections_in_order(self, page: RulePage):
        assert re.findall(r"(?m)^## (.*)\n\n[^#\n]*(?:###|\w)", page.text) == [*SECTIONS, "Details"]
        assert page.parse_sections()["Example"].count("### ") == 1

    def test_has_positive_and_negative_examples(self, page: RulePage):
        fires = [
            page.code in {code for *_, code in e.parse_markers()} for e in page.parse_examples()
        ]
        assert fires[0]
        assert not all(fires)

    def test_documents_a_pitfall(self, page: RulePage):
        assert PITFALL_NOTE.search(page.text)

    def test_the_advice_is_one_sentence_on_one_line(self, page: RulePage):
        advice = extract_first_sentence(page.parse_sections()["How to fix"])
        assert advice.endswith(".")
        assert "\n" not in advice

    def test_its_check_has_exactly_one_subject(self, page: RulePage):
        module = importlib.import_module(page.check)
        (kind,) = [kind for kind in CHECK_KINDS if hasattr(module, kind.name)]
        check = getattr(module, kind.name)
        assert inspect.isgeneratorfunction(check)
        (_, subject), *more = inspect.get_annotations(check, eval_str=True).items()
        assert subject == eval(kind.subject, vars(module))
        assert [name for name, _ in more] == [*["options"][: len(page.options)], "return"]
        assert dict(more)["return"] == Iterator[Problem]


def test_pages_and_check_modules_match_one_to_one():
    assert set(list_builtin_checks().values()) == {page.check for page in PAGES}


def test_codes_are_unique():
    codes = [page.code for page in PAGES]
    assert len(codes) == len(set(codes))
