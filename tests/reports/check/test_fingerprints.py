import dataclasses
import functools
import tracemalloc

import pytest
from hypothesis import given
from hypothesis import strategies as st

from qoslint.core.results.findings import Finding, Location, Severity
from qoslint.core.span import LineIndex, Position, Span
from qoslint.reports.check.findings import compute_fingerprints, compute_line_hashes

SPAN = Span(Position(3, 1), Position(3, 5))
FINDING = Finding(
    "QOS103", Severity.WARNING, "x", Location("a.yaml", SPAN), ("shop/Deployment/api",), field="f"
)


def hash_all_lines(text):
    lines = range(1, LineIndex(text).position(len(text)).line + 1)
    hashes = compute_line_hashes(text, lines)
    assert list(hashes) == list(lines)
    return list(hashes.values())


CODEQL_VECTORS = {
    "": "c129715d7a2bc9a3:1",
    " a\nb\n  \t\tc\n d": (
        "271789c17abda88f:1 54703d4cd895b18:1 180aee12dab6264:1 a23a3dc5e078b07b:1"
    ),
    " hello; \t\nworld!!!\n\n\n  \t\tGreetings\n End": (
        "8b7cf3e952e7aeb2:1 b1ae1287ec4718d9:1 bff680108adb0fcc:1 c6805c5e1288b612:1 "
        "b86d3392aea1be30:1 e6ceba753e1a442:1"
    ),
    **dict.fromkeys(
        [
            " hello; \t\nworld!!!\n\n\n  \t\tGreetings\n End\n",
            " hello; \t\nworld!!!\r\r\r  \t\tGreetings\r End\r",
            " hello; \t\r\nworld!!!\r\n\r\n\r\n  \t\tGreetings\r\n End\r\n",
            " hello; \t\nworld!!!\r\n\n\r  \t\tGreetings\r End\r\n",
        ],
        "e9496ae3ebfced30:1 fb7c023a8b9ccb3f:1 ce8ba1a563dcdaca:1 e20e36e16fcb0cc8:1 "
        "b3edc88f2938467e:1 c8e28b0b4002a3a0:1 c129715d7a2bc9a3:1",
    ),
    "Lorem ipsum dolor sit amet.\n" * 10: (
        "a7f2ff13bc495cf2:1 a7f2ff13bc495cf2:2 a7f2ff13bc495cf2:3 a7f2ff13bc495cf2:4 "
        "a7f2ff13bc495cf2:5 a7f2ff13bc495cf2:6 a7f2ff1481e87703:1 a9cf91f7bbf1862b:1 "
        "55ec222b86bcae53:1 cc97dc7b1d7d8f7b:1 c129715d7a2bc9a3:1"
    ),
    "x = 2\nx = 1\nprint(x)\nx = 3\nprint(x)\nx = 4\nprint(x)\n": (
        "e54938cc54b302f1:1 bb609acbe9138d60:1 1131fd5871777f34:1 5c482a0f8b35ea28:1 "
        "54517377da7028d2:1 2c644846cb18d53e:1 f1b89f20de0d133:1 c129715d7a2bc9a3:1"
    ),
}
"""Line hashes by input text, as computed by GitHub's upload action."""


@pytest.mark.parametrize("text", CODEQL_VECTORS)
def test_line_hashes_match_codeql_action(text):
    assert hash_all_lines(text) == CODEQL_VECTORS[text].split()


def test_equal_line_hashes_are_numbered():
    hashes = hash_all_lines("a: " + "b" * 200 + "\n" + "a: " + "b" * 200)
    assert hashes[0] == f"{hashes[1][:-2]}:1"
    assert hashes[1].endswith(":2")


@pytest.mark.parametrize("end", ["\r\n", "\r"])
def test_line_hashes_ignore_line_ending_style(end):
    text = "one\ntwo\n\n  three\n"
    assert hash_all_lines(text.replace("\n", end)) == hash_all_lines(text)


def test_line_hashes_ignore_spaces_and_tabs():
    assert hash_all_lines("a:\n  - b c\n") == hash_all_lines("a:\n\t-bc\n")


def test_a_character_beyond_the_basic_plane_counts_as_two_units():
    assert hash_all_lines("\U0001f600") == hash_all_lines("\ud83d\ude00")


def test_line_past_end_has_no_hash():
    text = "a\r\n\rb\n\nc"
    assert list(compute_line_hashes(text, {2, 5, 6})) == [2, 5]


def test_unrequested_lines_count_as_occurrences():
    text = "a\n" * 300
    assert compute_line_hashes(text, {120}) == {120: hash_all_lines(text)[119]}
    assert compute_line_hashes(text, {120})[120].endswith(":120")


@pytest.mark.slow
@given(st.text(st.sampled_from("a b\t\n\r\U0001f600\ud83d\0"), max_size=300))
def test_line_hashes_match_reference_implementation(text):
    normalized = "".join(
        text.replace("\r\n", "\n").replace("\r", "\n").replace("\t", " ").split(" ")
    )
    units = [*memoryview(normalized.encode("utf-16", "surrogatepass")[2:]).cast("H"), 0xFFFF]
    starts = [0, *(index + 1 for index, unit in enumerate(units) if unit == 10)]
    seen = []
    for start in starts:
        window = [*units[start : start + 100], *[0] * 100][:100]
        seen.append(functools.reduce(lambda value, unit: (37 * value + unit) % 2**64, window))
    expected = [f"{value:x}:{seen[: index + 1].count(value)}" for index, value in enumerate(seen)]
    assert hash_all_lines(text) == expected


@pytest.mark.slow
def test_hashing_large_file_uses_little_memory():
    text = "".join(f"k{number}: a b\n" for number in range(200_000))
    tracemalloc.start()
    try:
        compute_line_hashes(text, {1, 100_000, 200_000})
        assert tracemalloc.get_traced_memory()[1] < 6 * len(text)
    finally:
        tracemalloc.stop()


def test_a_fingerprint_survives_a_new_wording_line_and_file():
    moved = dataclasses.replace(
        FINDING,
        message="y",
        severity=Severity.ERROR,
        location=Location("b.yaml", Span(Position(9, 1), Position(9, 2))),
    )
    assert compute_fingerprints([moved]) == compute_fingerprints([FINDING])


@pytest.mark.parametrize(
    "change", [{"rule": "QOS104"}, {"objects": ("shop/Deployment/web",)}, {"field": "g"}]
)
def test_a_fingerprint_differs_by_rule_object_and_field(change):
    assert compute_fingerprints([dataclasses.replace(FINDING, **change)]) != compute_fingerprints(
        [FINDING]
    )


def test_finding_without_objects_is_identified_by_file():
    first = dataclasses.replace(FINDING, objects=())
    other = dataclasses.replace(first, location=Location("b.yaml", SPAN))
    assert compute_fingerprints([first]) != compute_fingerprints([other])


def test_equal_fingerprints_are_numbered():
    first, second = compute_fingerprints([FINDING, FINDING])
    assert (first[-2:], second[-2:]) == (":1", ":2")
    assert first[:-2] == second[:-2]


def test_shared_source_replaces_objects_in_fingerprint():
    original = dataclasses.replace(FINDING, group_key="charts.example/web")
    extended = dataclasses.replace(original, objects=("shop/Deployment/a", "shop/Deployment/b"))
    assert compute_fingerprints([original]) == compute_fingerprints([extended])
    assert compute_fingerprints([original]) != compute_fingerprints([FINDING])
