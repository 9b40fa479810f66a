"""Conversion of field edits to exact text replacements."""

import pytest

from qoslint.source.document import Source, parse_documents
from qoslint.source.edit.changes import DELETE, NewValue
from qoslint.source.edit.replacements import compute_replacements
from qoslint.source.syntax import loader
from tests.source.builders import parse_last_document

MANIFEST = """\
# a comment
---
apiVersion: v1
kind: Pod
metadata: {name: a, labels: {app: 'x'}}  # flow
spec:
  containers:
  - name: app
    image: "x:1"  # the image
    resources:
      limits:
        cpu: 100m   # enough

        memory: 500m # too little
      # between
      requests: {cpu: 1}
    args:
    - -a
    - "b c"
  - name: side
    resources:   # none yet
  - name: last
    resources: {}   # nothing
    stdin: ~
"""
APP = ("spec", "containers", 0)


def diff_lines(before, after):
    """Return the removed and added lines between the common prefix and suffix."""
    old, new = before.splitlines(keepends=True), after.splitlines(keepends=True)
    while old and new and old[0] == new[0]:
        del old[0], new[0]
    while old and new and old[-1] == new[-1]:
        del old[-1], new[-1]
    return "".join(f"-{line}" for line in old) + "".join(f"+{line}" for line in new)


@pytest.mark.parametrize(
    ("path", "value", "expected"),
    [
        (
            (*APP, "resources", "limits", "memory"),
            "500Mi",
            "-        memory: 500m # too little\n+        memory: 500Mi # too little\n",
        ),
        ((*APP, "image"), "y", '-    image: "x:1"  # the image\n+    image: "y"  # the image\n'),
        (
            ("metadata", "labels", "app"),
            "it's",
            "-metadata: {name: a, labels: {app: 'x'}}  # flow\n"
            "+metadata: {name: a, labels: {app: 'it''s'}}  # flow\n",
        ),
        ((*APP, "args", 0), "-b", '-    - -a\n+    - "-b"\n'),
        (("spec", "containers", 2, "stdin"), True, "-    stdin: ~\n+    stdin: true\n"),
        # A string that looks like a number is quoted.
        (
            (*APP, "resources", "limits", "cpu"),
            "1",
            '-        cpu: 100m   # enough\n+        cpu: "1"   # enough\n',
        ),
        (
            (*APP, "resources", "limits", "cpu"),
            1,
            "-        cpu: 100m   # enough\n+        cpu: 1   # enough\n",
        ),
        # New keys are added after the last entry.
        (
            (*APP, "resources", "limits", "ephemeral-storage"),
            "1Gi",
            "+        ephemeral-storage: 1Gi\n",
        ),
        (
            (*APP, "resources", "requests", "memory"),
            "1Gi",
            "-      requests: {cpu: 1}\n+      requests: {cpu: 1, memory: 1Gi}\n",
        ),
        (
            (*APP, "resources", "claims"),
            {"a": {"b": 1}, "c": {}},
            "+      claims:\n+        a:\n+          b: 1\n+        c: {}\n",
        ),
        (
            ("metadata", "annotations", "x/y"),
            "yes",
            "-metadata: {name: a, labels: {app: 'x'}}  # flow\n"
            "+metadata: {name: a, labels: {app: 'x'}, annotations: {x/y: \"yes\"}}  # flow\n",
        ),
        (
            ("spec", "containers", 1, "resources", "limits", "memory"),
            "1Gi",
            "+      limits:\n+        memory: 1Gi\n",
        ),
        (
            ("spec", "containers", 2, "resources", "limits", "memory"),
            "1Gi",
            "-    resources: {}   # nothing\n"
            "+    resources:   # nothing\n+      limits:\n+        memory: 1Gi\n",
        ),
        (("spec", "containers", 1, "resources"), "x", "-    resources:   # none yet\n"
         "+    resources: x   # none yet\n"),
        (("spec", "priorityClassName"), "high", "+  priorityClassName: high\n"),
        (("status", "phase"), "Running", "+status:\n+  phase: Running\n"),
    ],
)  # fmt: skip
def test_sets_field(apply_edits, path, value, expected):
    assert diff_lines(MANIFEST, apply_edits(MANIFEST, (path, NewValue(value)))) == expected


@pytest.mark.parametrize(
    ("path", "expected"),
    [
        ((*APP, "resources", "limits", "cpu"), "-        cpu: 100m   # enough\n"),
        ((*APP, "args", 0), "-    - -a\n"),
        ((*APP, "name"),
         '-  - name: app\n-    image: "x:1"  # the image\n+  - image: "x:1"  # the image\n'),
        ((*APP, "args"), '-    args:\n-    - -a\n-    - "b c"\n'),
        (("metadata", "name"), "-metadata: {name: a, labels: {app: 'x'}}  # flow\n"
         "+metadata: {labels: {app: 'x'}}  # flow\n"),
        (("metadata", "labels"), "-metadata: {name: a, labels: {app: 'x'}}  # flow\n"
         "+metadata: {name: a}  # flow\n"),
    ],
)  # fmt: skip
def test_removes_field(apply_edits, path, expected):
    assert diff_lines(MANIFEST, apply_edits(MANIFEST, (path, DELETE))) == expected


def test_standalone_comment_is_never_removed(apply_edits):
    assert apply_edits(MANIFEST, ((*APP, "resources"), DELETE)) is None


def test_grouped_edits_are_applied_together(apply_edits):
    limits = ("spec", "containers", 1, "resources", "limits")
    after = apply_edits(
        MANIFEST, ((*limits, "memory"), NewValue("1Gi")), ((*limits, "cpu"), NewValue("1"))
    )
    assert diff_lines(MANIFEST, after) == (
        '+      limits:\n+        memory: 1Gi\n+        cpu: "1"\n'
    )


def test_conflicting_edits_are_rejected(apply_edits):
    assert apply_edits("a: 1\n", (("a",), NewValue(2)), (("a",), NewValue(3))) is None
    assert apply_edits("a: {b: 1}\n", (("a", "b"), NewValue(2)), (("a",), NewValue(3))) is None


def test_insertions_at_same_offset_keep_nesting_order(apply_edits):
    after = apply_edits(
        "a:\n  b:\n    c: 1\n", (("a", "b", "d"), NewValue(2)), (("a", "e"), NewValue(3))
    )
    assert after == "a:\n  b:\n    c: 1\n    d: 2\n  e: 3\n"


@pytest.mark.parametrize(
    ("before", "path", "value", "after"),
    [
        ("a: 1", ("b",), 2, "a: 1\nb: 2"),
        ("a: |+\n  x\n\n", ("b",), 2, "a: |+\n  x\n\nb: 2\n"),
        ("a:\r\n  b: 1\r\nc: 2\r\n", ("a", "d"), 3, "a:\r\n  b: 1\r\n  d: 3\r\nc: 2\r\n"),
        ("a: 1\r", ("b",), 2, "a: 1\rb: 2\r"),
        ("a:\n    b:\n        c: 1\n", ("a", "d", "e"), 1,
         "a:\n    b:\n        c: 1\n    d:\n        e: 1\n"),
        ("x: 1\n---\na: 1 # c\n...\n---\n", ("a",), 2, "x: 1\n---\na: 2 # c\n...\n---\n"),
        ("a: {b: 1,}\n", ("a", "c"), 2, "a: {b: 1, c: 2,}\n"),
        ("a: { }\n", ("a", "b"), 2, "a:\n  b: 2\n"),
        ("a: null # c\n", ("a", "b"), 2, "a: # c\n  b: 2\n"),
        ("a: {b: {}, c: , d: ~}\n", ("a", "b", "x"), 1, "a: {b: {x: 1}, c: , d: ~}\n"),
        ("a: {b: {}, c: , d: ~}\n", ("a", "c", "x"), 1, "a: {b: {}, c: {x: 1} , d: ~}\n"),
        ("a: {b: {}, c: , d: ~}\n", ("a", "d", "x"), 1, "a: {b: {}, c: , d: {x: 1}}\n"),
        ("a: [{b: 1}, 2]\n", ("a", 0, "c"), "x", "a: [{b: 1, c: x}, 2]\n"),
        ('a: {\n  "b": 1,\n  "c": "x"\n}\n', ("a", "d"), "y",
         'a: {\n  "b": 1,\n  "c": "x",\n  "d": "y"\n}\n'),
        ('{"a": {"b": "500m"}}', ("a", "b"), "500Mi", '{"a": {"b": "500Mi"}}'),
        ('{"a": {"b": 1}}', ("a", "b"), "x", '{"a": {"b": "x"}}'),
        ('{\n  "a": {}\n}\n', ("a", "b", "c"), "x", '{\n  "a": {"b": {"c": "x"}}\n}\n'),
        ('{\n\t"a": 1\n}', ("b",), None, '{\n\t"a": 1,\n\t"b": null\n}'),
        ("a:\n  - b: 1\n", ("a", 0, "c"), 2, "a:\n  - b: 1\n    c: 2\n"),
        ("a:\n-   b: 1\n", ("a", 0, "c"), 2, "a:\n-   b: 1\n    c: 2\n"),
        ("- a\n- b\n", (1,), "c", "- a\n- c\n"),
        ("a: |\n  x\n  y\n\nb: 1\n", ("c",), 2, "a: |\n  x\n  y\n\nb: 1\nc: 2\n"),
        ("b: 1\na: |\n  x\n", ("c",), 2, "b: 1\na: |\n  x\nc: 2\n"),
        # Replacing an alias leaves its anchor unchanged.
        ("a: &x 1\nb: *x\n", ("b",), 2, "a: &x 1\nb: 2\n"),
        ("a: &x 1\nb: 3\n", ("a",), 2, "a: &x 2\nb: 3\n"),
        ("a: &x {b: 1}\nc:\n  <<: *x\n  d: 1\n", ("c", "e"), 2,
         "a: &x {b: 1}\nc:\n  <<: *x\n  d: 1\n  e: 2\n"),
        ("é: '😀'\nb: {c: é}\n", ("b", "c"), "😀", "é: '😀'\nb: {c: \"😀\"}\n"),
    ],
)  # fmt: skip
def test_preserves_style(apply_edits, before, path, value, after):
    assert apply_edits(before, (path, NewValue(value))) == after


@pytest.mark.parametrize(
    ("text", "path", "value"),
    [
        ("a: &x {b: 1}\nc: *x\n", ("a", "b"), 2),
        ("a: &x {b: 1}\nc: *x\n", ("c", "b"), 2),
        ("a: &x {b: 1}\nc:\n  <<: *x\n", ("c", "b"), 2),
        ("a: !!str 5\n", ("a",), "6"),
        ("a: |\n  x\n", ("a",), "y"),
        ("a: x\n  y\n", ("a",), "z"),
        ("a: &z\n", ("a",), 1),
        ("a: {b: 1}\n", ("a",), 2),
        ("a: 1\n", ("a", "b"), 2),
        ("a: [1]\n", ("a", 1), 2),
        ("a: [1]\n", ("a", "b"), 2),
        ("a: {b: 1}\n", ("a", 0), 2),
        ("a: [b: 1]\n", ("a", 0, "c"), 2),
        ("a: {\n b: 1 # c\n}\n", ("a", "c"), 2),
        ("a: {b}\n", ("a", "b"), 2),
        ("? a\n: b\n", ("c",), 2),
        ("a: 1\na: 2\nb: |\n  x", ("c",), 2),
        # JSON with comments, which some parsers reject.
        ('{"a": 1} # c\n', ("a",), 2),
        ('{"a": 1, # c\n "b": 2}\n', ("a",), 2),
        ("a: 'x\u2028y'\nc: 1\n", ("c",), 2),
        ("a: 1\n", (), 2),
        # Unprintable or non-finite values.
        ("a: 1\n", ("a",), "x\u202ey"),
        ("a: 1\n", ("b\n",), 1),
        ("a: 1\n", ("a",), float("nan")),
    ],
)  # fmt: skip
def test_unsafe_edits_are_rejected(apply_edits, text, path, value):
    assert apply_edits(text, (path, NewValue(value))) is None


def test_same_edit_of_anchor_and_alias_is_applied_once(apply_edits):
    text = "a: &x {b: 1}\nc: *x\n"
    assert apply_edits(text, (("a", "b"), NewValue(2)), (("c", "b"), NewValue(2))) == (
        "a: &x {b: 2}\nc: *x\n"
    )


def test_rendered_text_is_not_edited():
    *_, document = parse_documents(Source("chart#1", "a.yaml", "a: 1\n"))
    assert compute_replacements(document, [[(("a",), NewValue(2))]]) == [()]


def test_unsafe_edit_does_not_block_others():
    text = "a: &x {b: 1}\nc: *x\n" + "".join(f"k{n}: {n}\n" for n in range(50))
    groups = [[((f"k{n}",), NewValue("x"))] for n in range(50)]
    groups.insert(20, [(("a", "b"), NewValue(2))])
    results = compute_replacements(parse_last_document(text), groups)
    assert [n for n, result in enumerate(results) if not result] == [20]


@pytest.mark.slow
def test_thousands_of_edits_are_verified_in_one_batch():
    text = "".join(f"k{n}: {n}\n" for n in range(20_000))
    groups = [[((f"k{n}",), NewValue("x"))] for n in range(20_000)]
    assert all(compute_replacements(parse_last_document(text), groups))


def test_reparsing_is_limited_when_all_edits_fail(monkeypatch):
    """Every edit fails because it would also change the aliased value."""
    text = "a: &x {b: [" + ", ".join(["1"] * 5_000) + "]}\nc: *x\n"
    document = parse_last_document(text)
    reads, load_text = [], loader.load_document
    monkeypatch.setattr(loader, "load_document", lambda text: reads.append(text) or load_text(text))
    assert not any(
        compute_replacements(document, [[(("a", "b", n), NewValue(2))] for n in range(5_000)])
    )
    assert len(reads) > 1
    assert sum(map(len, reads)) < 6 * len(text) + 20_000
