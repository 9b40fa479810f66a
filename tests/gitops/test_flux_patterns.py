"""The patterns of `.sourceignore` and `spec.ignore`."""

import csv
import io
import itertools
import random
import subprocess
import tarfile
from pathlib import Path

import pytest

from qoslint.gitops.flux.patterns import has_patterns, parse_patterns
from tests.programs import require_variable


def is_excluded(text, path, is_directory=False):
    for pattern in reversed(parse_patterns(text)):
        if pattern.matches(path.split("/"), is_directory=is_directory):
            return not pattern.is_negated
    return False


EXAMPLES = [
    ("/**", "apps/a.yaml", False),
    ("/*", "apps/a.yaml", True),
    ("**", "apps/a.yaml", True),
    ("apps/**", "apps/web/a.yaml", True),
    ("apps/**", "apps", True),
    ("apps/**.values.yaml", "apps/a.values.yaml", False),
    ("**.values.yaml", "apps/a.values.yaml", True),
    ("**/apps/base", "x/apps/base/a.yaml", True),
    ("**/apps/base", "apps/apps/base/a.yaml", False),
    ("**//base", "apps/base", False),
    ("apps//base", "apps/base", True),
    ("./apps", "apps/a.yaml", False),
    ("apps/", "apps", False),
    ("apps/", "x/apps/a.yaml", True),
    ("apps/*/", "apps/a.yaml", False),
    ("[!w]eb", "web", True),
    ("[!w]eb", "deb", False),
    ("[^w]eb", "web", False),
    ("[^w]eb", "deb", True),
    ("[a-z]eb", "web", True),
    ("[z-a]eb", "web", False),
    ("[^z-a]eb", "web", True),
    ("[w-]eb", "web", False),
    ("[[:alpha:]]eb", "web", False),
    (r"[\]w]eb", "web", True),
    ("[web", "[web", False),
    (r"\[web", "[web", True),
    ("web\\", "web", False),
    ("{web,db}", "web", False),
    ("?", "🚀", True),
    ("*a*b", "abab", True),
    ("web  ", "web", True),
    ("web\t", "web", False),
    (" web", "web", False),
    ("web\\ ", "web ", True),
    ("web\r\n", "web", True),
    ("#web", "#web", False),
    (r"\#web", "#web", True),
    ("apps\n!a.yaml", "apps/a.yaml", False),
]


@pytest.mark.parametrize(("text", "path", "expected"), EXAMPLES)
def test_pattern(text, path, expected):
    assert is_excluded(text, path) is expected


def test_reading_ends_at_an_overlong_line():
    text = f"a\n#{'x' * 65_535}\nb\n"
    assert (is_excluded(text, "a"), is_excluded(text, "b")) == (True, False)


@pytest.mark.parametrize(
    ("text", "expected"), [("# a\n \t\r\n", False), ("/", True), (" # a", True), ("/**", True)]
)
def test_line_that_matches_nothing_is_still_a_pattern(text, expected):
    assert has_patterns(text) is expected


@pytest.mark.parametrize(
    "text",
    ["*a" * 100 + "b", "**/a*/" * 1000 + "b", "[" * 60_000, "[a" * 30_000, "*?" * 30_000],
    ids=["stars", "directories", "brackets", "classes", "long"],
)
def test_pattern_does_not_backtrack_without_end(text):
    assert not is_excluded(text, "/".join(["a" * 255] * 16))


def test_huge_ignore_file_is_not_parsed(flux, kustomization):
    files = {"apps/a.yaml": "", ".sourceignore": "a*b\n" * 1_000_000, "sync.yaml": kustomization()}
    (unresolved,) = flux(files)
    assert "scan too many files" in unresolved.message
    assert not unresolved.is_mistake


def generate_patterns(rng):
    terms = ["a", "b", "w", "*", "*", "**", "?", "[ab]", "[!a]", "[^a]", "[a-w]", "[", "\\", "."]

    def generate_part():
        if rng.random() < 0.6:
            return rng.choice(["a", "b", "ab", "*", "**", "**", ""])
        return "".join(rng.choices(terms, k=rng.randint(1, 3)))

    def generate_pattern():
        return "/".join(generate_part() for _ in range(rng.randint(1, 4)))

    return f"{generate_pattern()}\n!{generate_pattern()}"


@pytest.mark.slow
def test_flux_packs_the_same_paths(tmp_path):
    flux = Path(require_variable("QOSLINT_TEST_FLUX"), "flux")
    root, archive = tmp_path / "source", tmp_path / "artifact.tgz"
    parents = [
        Path(*names) for depth in range(4) for names in itertools.product("ab", repeat=depth)
    ]
    files = [parent / name for parent in parents for name in ("ab", "w", "!", "a.b")]
    files += (Path(f"example{number}", item[1]) for number, item in enumerate(EXAMPLES))
    for file in files:
        (root / file).parent.mkdir(parents=True, exist_ok=True)
        (root / file).touch()
    paths = {path.relative_to(root).as_posix(): path.is_dir() for path in root.rglob("*")}

    rng = random.Random(1)
    for text in [*(item[0] for item in EXAMPLES), *(generate_patterns(rng) for _ in range(40))]:
        option = io.StringIO()
        csv.writer(option, quoting=csv.QUOTE_ALL, lineterminator="").writerow([text])
        arguments = ["--path", root, "--output", archive, f"--ignore-paths={option.getvalue()}"]
        subprocess.run([flux, "build", "artifact", *arguments], check=True, capture_output=True)
        with tarfile.open(archive) as packed:
            expected = set(packed.getnames()) - {"."}
        assert {path for path in paths if not is_excluded(text, path, paths[path])} == expected, (
            text
        )
