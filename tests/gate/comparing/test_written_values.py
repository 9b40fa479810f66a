"""What a change does to the keys above an amount."""

import pytest

from qoslint.diff.messages import describe_key_move
from qoslint.gate.comparing.written_values import compare_texts

OLD = "web: {resources: {limits: {memory: 2Gi}}}"


@pytest.mark.parametrize(
    ("new", "edit"),
    [
        ("web: {resorces: {limits: {memory: 2Gi}}}", "has `resorces` in place of `resources`"),
        ("web: {resources: {limits: {memroy: '2Gi'}}}", "has `memroy` in place of `memory`"),
        ("web: {a: {resources: {limits: {memory: 2Gi}}}}", "moves `resources` under `a`"),
        ("resources: {limits: {memory: 2Gi}}", "moves `resources` out of `web`"),
        ("web: {resources: {limits: {memory: {memory: 2Gi}}}}", "moves `memory` under `memory`"),
        ("a: {b: {limits: {memory: 2Gi}}}", None),
        ("web: {resorces: {limits: {memory: 1Gi}}}", None),
        ("web: {resources: [{limits: {memory: 2Gi}}]}", None),
        ("web: {<<: {resources: {limits: {memory: 2Gi}}}}", None),
        (f"{{{OLD}, job: {{resources: {{limits: {{memory: 2Gi}}}}}}}}", None),
    ],
)
def test_only_one_changed_key_is_a_move(new, edit):
    move = compare_texts(OLD, new).find_move_under(1)
    assert (move and describe_key_move(move)[0]) == edit


def test_values_in_a_string_keep_their_lines():
    values = compare_texts("", "a: 1\n---\nvalues: |\n  limits:\n    memory: 2Gi\n")
    assert values.head[-1] == (("values", "limits", "memory"), (3, 4, 5), "2Gi", 5)


def test_a_file_that_does_not_parse_is_not_compared():
    assert compare_texts(OLD, "web: [") is None
    assert compare_texts("web: [", OLD) is None


def test_a_bomb_of_aliases_is_not_expanded():
    levels = [f"a{n}: &a{n} [{', '.join([f'*a{n - 1}'] * 9)}]" for n in range(1, 12)]
    assert compare_texts(OLD, "\n".join(["a0: &a0 2Gi", *levels])) is None
    assert compare_texts(OLD, "a: &a [*a]") is None
