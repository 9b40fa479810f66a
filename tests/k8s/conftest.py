"""Recorded results of real Kubernetes code, for tests marked `@pytest.mark.vectors(KIND)`.

Vectors are read from $QOSLINT_VECTORS, else from the sample in `vectors/`. Directories are named by
version (`1.36`, `1.36-same-inputs`) and files by kind
(`admission.jsonl.gz`, `admission_plr_off.jsonl.gz`).
"""

from __future__ import annotations

import gzip
import json
import os
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from qoslint.k8s.api.features import Features, resolve_features

HERE = Path(__file__).parent
POD_LEVEL_RESOURCES_OFF = {
    "PodLevelResources": False,
    "InPlacePodLevelResourcesVerticalScaling": False,
}
MAX_SHOWN_ROWS = 20
ABSENT = "(absent)"


class VectorFile(NamedTuple):
    """A file of vectors recorded with one Kubernetes version and set of feature gates."""

    path: Path
    minor: str

    @property
    def features(self) -> Features:
        """The feature gates that the vectors were recorded with."""
        return resolve_features(
            self.minor, POD_LEVEL_RESOURCES_OFF if "_plr_off" in self.path.name else {}
        )

    def iter_rows(self) -> Iterator[dict[str, Any]]:
        """Yield each row, with its raw text as `line`."""
        with gzip.open(self.path, "rt", encoding="utf-8") as lines:
            for line in lines:
                yield json.loads(line) | {"line": line}

    def check(self, evaluate: Callable[[dict[str, Any]], dict[str, Any] | None]) -> None:
        """Assert that `evaluate(row)` equals each row's `out`.

        A result of None skips the row, but at least one row must be evaluated.
        """
        results = [
            (row, actual) for row in self.iter_rows() if (actual := evaluate(row)) is not None
        ]
        assert results, f"no row of {self.path} was asked"
        differing = [text for row, actual in results if (text := _format_difference(row, actual))]
        if differing:
            head = f"{len(differing)} of {len(results)} rows of {self.path} differ"
            pytest.fail("\n".join([head, *differing[:MAX_SHOWN_ROWS]]), pytrace=False)


def _format_difference(row: dict[str, Any], actual: dict[str, Any]) -> str:
    parts = list(_diff_leaves(row["out"], actual, ""))
    return "\n".join([row["id"], *parts]) if parts else ""


def _diff_leaves(expected: Any, actual: Any, path: str) -> Iterator[str]:
    if isinstance(expected, dict) and isinstance(actual, dict):
        for key in sorted(expected | actual):
            yield from _diff_leaves(
                expected.get(key, ABSENT), actual.get(key, ABSENT), f"{path}.{key}"
            )
    elif isinstance(expected, list) and isinstance(actual, list) and len(expected) == len(actual):
        for index, pair in enumerate(zip(expected, actual, strict=True)):
            yield from _diff_leaves(*pair, f"{path}[{index}]")
    elif expected != actual:
        yield f"  {path.lstrip('.')}: expected {expected!r}, got {actual!r}"


def find_vectors_directory() -> Path:
    return Path(os.environ.get("QOSLINT_VECTORS") or HERE / "vectors")


def find_vector_files(kind: str) -> list[VectorFile]:
    """Return the files of a kind for all versions; `admission` includes `admission_plr_off`."""
    files = []
    for path in sorted(find_vectors_directory().glob("*/*.jsonl.gz")):
        version = re.match(r"\d+\.\d+", path.parent.name)
        if version and re.fullmatch(rf"{kind}(_[a-z_]+)?\.jsonl\.gz", path.name):
            files.append(VectorFile(path, version[0]))
    return files


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "vectors(kind): run once per file of that kind of vectors")


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    marker = metafunc.definition.get_closest_marker("vectors")
    if marker is None:
        return
    (kind,) = marker.args
    parameters = [
        pytest.param(file, id=f"{file.path.parent.name}/{file.path.name.split('.')[0]}")
        for file in find_vector_files(kind)
    ]
    missing = f"no {kind} vectors under {find_vectors_directory()}"
    skipped = pytest.param(None, id="none", marks=pytest.mark.skip(reason=missing))
    metafunc.parametrize("vectors", parameters or [skipped])
