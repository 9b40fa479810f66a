"""Splitting, skipping and parsing of the documents in a source."""

import sys

import pytest

from qoslint.core.span import Position, Span
from qoslint.core.system.parallel import limit_jobs
from qoslint.source import document
from qoslint.source.document import (
    MAX_DOCUMENT_MARKERS,
    Document,
    InvalidDocument,
    SkippedDocument,
    Source,
    load_yaml,
    parse_documents,
)
from qoslint.source.files.worktree import SkipReason
from qoslint.source.syntax.loader import ALIAS_NODES_PER_DOCUMENT, ALIAS_NODES_PER_RUN, AliasBudget


def parse(text):
    return list(parse_documents(Source("a.yaml", "a.yaml", text)))


def summarize_documents(text):
    """Return the number, first line and data of each document."""
    return [(item.number, item.line, item.data) for item in parse(text)]


class TestSplitting:
    @pytest.mark.parametrize(
        ("text", "expected"),
        [
            ("a: 1\n---\nb: 2\n", [(0, 1, {"a": 1}), (1, 2, {"b": 2})]),
            ("---\na: 1\n---\n---\n# c\n---\nb: 2\n", [(0, 1, {"a": 1}), (1, 6, {"b": 2})]),
            ("a: 1\n...\nb: 2\n", [(0, 1, {"a": 1}), (1, 3, {"b": 2})]),
            ("# c\n%YAML 1.1\n---\na: 1\n", [(0, 1, {"a": 1})]),
            ("a: 1\n...\n%YAML 1.1\n---\nb: 2\n", [(0, 1, {"a": 1}), (1, 3, {"b": 2})]),
            ("a: 1\r\n---\r\nb: 2\r\n", [(0, 1, {"a": 1}), (1, 2, {"b": 2})]),
            ("a: 1\r---\rb: 2\r", [(0, 1, {"a": 1}), (1, 2, {"b": 2})]),
            ("--- {a: 1}\n--- # c\nb: 2\n", [(0, 1, {"a": 1}), (1, 2, {"b": 2})]),
            ("a: |\n  x\n  ---\n  y\n", [(0, 1, {"a": "x\n---\ny\n"})]),
            ("a: |\n  x\n---\nb: 2\n", [(0, 1, {"a": "x\n"}), (1, 3, {"b": 2})]),
            ("a: 1\n----\n", None),
            ("\ufeffa: 1\n", [(0, 1, {"a": 1})]),
            ("", []),
            ("# only\n---\n...\n---\n", []),
        ],
    )
    def test_splits_at_document_markers(self, text, expected):
        if expected is None:
            assert [type(item) for item in parse(text)] == [InvalidDocument]
        else:
            assert summarize_documents(text) == expected

    def test_invalid_document_does_not_affect_others(self):
        before, invalid, after = parse("a: 1\n---\nb: c: d\n---\ne: 2\n")
        assert (before.data, after.data) == ({"a": 1}, {"e": 2})
        assert invalid.span == Span(Position(3, 5), Position(3, 6))
        assert invalid.message == "mapping values are not allowed in this context"

    def test_anchors_are_scoped_to_one_document(self):
        _, invalid = parse("a: &x 1\n---\nb: *x\n")
        assert invalid.message == "unknown anchor 'x' referenced"

    def test_a_file_with_too_many_markers_is_not_read(self):
        (invalid,) = parse("---\n" * (MAX_DOCUMENT_MARKERS + 2))
        assert invalid.message == "more than 250,000 document markers in one file"


class TestSkipping:
    def test_only_crds_are_skipped(self):
        documents = parse("kind: ConfigMap\n---\nkind: CustomResourceDefinition\nspec: {a: [}\n")
        assert [type(item) for item in documents] == [Document, SkippedDocument]

    @pytest.mark.parametrize(
        "text",
        [
            'note: "\nkind: CustomResourceDefinition"\n"kind": Pod\n',
            "--- {a: b,\nkind: CustomResourceDefinition\n}\n",
            "kind: CustomResourceDefinition\nkind: Pod\n",
            "kind: CustomResourceDefinition\n? kind\n: Pod\n",
            "kind: &a CustomResourceDefinition\n",
            'kind: CustomResourceDefinition\n"k\\x69nd": Pod\n',
        ],
    )
    def test_ambiguous_kind_is_parsed(self, text):
        assert SkippedDocument not in [type(item) for item in parse(text)]


class TestTemplates:
    @pytest.mark.parametrize(
        "text",
        [
            "kind: Pod\nspec: {{ .Values.spec }}\n",
            "{{- if .Values.x }}\nkind: Pod\n{{- end }}\n",
            "{% if x %}\nkind: Pod\n{% endif %}\n",
            "<#if x>\nkind: Pod\n</#if>\n",
        ],
    )
    def test_template_is_detected(self, text):
        (invalid,) = parse(text)
        assert invalid.reason is SkipReason.TEMPLATE
        assert invalid.message.startswith("a template, not plain YAML: ")

    def test_quoted_braces_are_valid_yaml(self):
        (document,) = parse("kind: Pod\nname: '{{ .Values.name }}'\nargs: [$(X)]\nenv: ${Y}\n")
        assert (document.data["args"], document.data["env"]) == (["$(X)"], "${Y}")

    def test_syntax_error_is_not_a_template(self):
        (invalid,) = parse("kind: Pod\na: b: c\n")
        assert (invalid.reason, invalid.kind) == (None, "Pod")


def test_warnings_use_file_line_numbers():
    _, document = parse("a: 1\n---\nb: 1\nc: 2\nb: 3\n")
    assert document.data == {"b": 3, "c": 2}
    assert [(notice.span.start, notice.message) for notice in document.notices] == [
        (Position(5, 1), 'key "b" already set in map')
    ]


def test_load_yaml_returns_first_document():
    assert load_yaml("a: 1\n---\nb: 2\n") == {"a": 1}


class TestAliases:
    """Each alias to `x` adds 501 nodes."""

    TEXT = f"x: &x [{', '.join(['y'] * 500)}]\n"

    def build_text(self, count, suffix=""):
        return f"{self.TEXT}z: [{', '.join(['*x'] * count)}]\n{suffix}"

    def test_limit_grows_with_document_length(self):
        count = (ALIAS_NODES_PER_DOCUMENT + len(self.build_text(20))) // 501
        (valid,) = parse(self.build_text(count))
        assert len(valid.data["z"]) == count
        (invalid,) = parse(self.build_text(count + 1))
        assert invalid.message.startswith("aliases expand to more than 11,")
        assert invalid.message.endswith(" values")
        (longer,) = parse(self.build_text(count + 1, "#" * 501))
        assert isinstance(longer, Document)

    def test_aliases_in_one_line_are_counted_too(self):
        flow = f"a: [&x [{', '.join(['y'] * 500)}], {', '.join(['*x'] * 100)}]\n"
        (invalid,) = parse(flow)
        assert invalid.message.startswith("aliases expand to more than ")

    def test_merged_mappings_are_counted(self):
        keys = ", ".join(f"k{number}: 1" for number in range(200))
        (invalid,) = parse(
            f"a: &a {{{keys}}}\n" + "".join(f"b{n}:\n  <<: *a\n" for n in range(200))
        )
        assert invalid.message.startswith("aliases expand to more than ")

    def test_budget_is_shared_across_documents(self):
        text = self.build_text(20)
        budget = AliasBudget()
        source = Source("a.yaml", "a.yaml", text)
        results = [next(parse_documents(source, budget)) for _ in range(30)]
        assert [type(item) for item in results[:10]] == [Document] * 10
        assert InvalidDocument in {type(item) for item in results}
        added = sum(20 * 501 for item in results if isinstance(item, Document))
        assert ALIAS_NODES_PER_RUN < added <= ALIAS_NODES_PER_RUN + 30 * len(text)

    def test_typical_aliases_never_exhaust_budget(self):
        budget = AliasBudget()
        text = "a: &a {x: 1, y: 2}\n" + "".join(f"b{n}:\n  <<: *a\n" for n in range(50))
        source = Source("a.yaml", "a.yaml", text)
        results = [next(parse_documents(source, budget)) for _ in range(1000)]
        assert {type(item) for item in results} == {Document}


@pytest.mark.parametrize("line", ["%TAG !a! x\n", "%TAG !a! x\r", "%TAG !a! x\r\n"])
def test_rejects_more_than_100_directives(line):
    head = "".join(line.replace("a", f"a{number}") for number in range(100))
    (document,) = parse(f"{head}--- {{a: '{'%' * 200}'}}\n")
    assert document.data == {"a": "%" * 200}
    (invalid,) = parse(f"%TAG !b! x\n{head}--- a\n")
    assert invalid.message == "more than 100 directives in one document"


def test_long_names_are_truncated_in_messages():
    name = "n" * 900
    (invalid,) = parse(f"a: *{name}\n")
    assert len(invalid.message) < 200
    (document,) = parse(f"{{{name}: 1, {name}: 2}}")
    assert len(document.notices[0].message) < 200


@pytest.mark.skipif(sys.platform != "linux", reason="workers are forked only on Linux")
def test_preloading_does_not_change_the_documents(monkeypatch):
    bodies = (
        "a: [{b: 1}, {b: 1}, {b: true}, {b: 1.0}, {b: '1'}, [b, 1], [0.0], [-0.0], [], {}]",
        "a: [{b: 1, c: 2}, {c: 2, b: 1}, {b: 2, c: 1}]",
        "a: 1\na: 2",
        "a: &x [1]\nb: *x",
        "a: [",
        "a: " + "[" * 199 + "]" * 199,
    )
    text = "".join(f"---\nkind: Pod\n{body}\n" for body in bodies * 2) + "---\nkind: Service\n"
    expected = repr(parse(text))
    document._index_chunks.cache_clear()
    monkeypatch.setattr(document, "MIN_PARALLEL_CHARACTERS", 0)
    with limit_jobs(2):
        document.preload_documents([text])
    assert repr(parse(text)) == expected
    first, second, *_ = parse(text)[0].data["a"]
    assert first is second


def test_crd_with_escaped_json_in_a_description_is_skipped():
    text = 'kind: CustomResourceDefinition\nspec:\n  description: "as {\\"namespace\\": 1}"\n'
    assert [type(item) for item in parse(text)] == [SkippedDocument]


def test_crd_that_describes_pods_is_skipped():
    body = "spec:\n  schema: {template: {containers: {resources: {}}}}\n"
    documents = parse(f"kind: CustomResourceDefinition\n{body}---\nkind: Database\n{body}")
    assert [type(item) for item in documents] == [SkippedDocument, Document]


@pytest.mark.parametrize(
    "template",
    [
        *(f"kind: KIND\na: b{end}kind: Pod\n" for end in "\r\x85\u2028\u2029"),
        ' kind: Pod\n a: "\nkind: KIND\n "\n',
        '%YAML 1.1\n--- # c\n\n kind: Pod\n a: "\nkind: KIND\n "\n',
        " {kind: Pod, a: {\nkind: KIND\n }}\n",
    ],
)
def test_decoy_kind_does_not_hide_a_pod(template):
    (parsed,) = parse(template.replace("KIND", "CustomResourceDefinition"))
    assert parsed.data["kind"] == "Pod"


@pytest.mark.parametrize("header", ["", "---\n", "  # é\n--- # b\n\n", "---\r\n"])
def test_header_does_not_prevent_skipping(header):
    assert [type(item) for item in parse(f"{header}kind: CustomResourceDefinition\n")] == [
        SkippedDocument
    ]


@pytest.mark.parametrize(
    "anchor", ["%s", "[%s]", "{a: %s}", "{? %s : a}", "%s\nc: &c [*a]\nd: &a [*c]"]
)
@pytest.mark.parametrize(("copies", "expected"), [(100, Document), (300, InvalidDocument)])
def test_aliases_of_a_long_string_are_limited(anchor, copies, expected):
    text = f"a: &a {anchor % ('x' * 20_000)}\nb: [{'*a, ' * copies}]\n"
    assert [type(item) for item in parse(text)] == [expected]
