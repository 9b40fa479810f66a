"""Accuracy of Kustomize source mapping, verified by editing the reported locations.

`python bench/kustomize_source_map.py DIRECTORY` builds every root kustomization of the repositories
in DIRECTORY and locates each request and limit. It writes a unique marker at each location in a
copy and builds again: every field must take its marker, and nothing else may change.
"""

from __future__ import annotations

import argparse
import os
import shutil
import sys
import tempfile
import time
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from qoslint.core.findings import FieldPart, Location
from qoslint.core.span import LineIndex, get_at_path
from qoslint.render.errors import RenderError
from qoslint.render.kustomize.build import build_overlay, collect_overlay_inputs
from qoslint.render.kustomize.documents import parse_valid_documents, read_checkout_file
from qoslint.render.kustomize.references import find_root_kustomizations, is_kustomization
from qoslint.render.kustomize.renderers import KustomizeRenderer, find_kustomize_renderer
from qoslint.render.kustomize.sourcemap.leaves import iter_leaf_values
from qoslint.render.kustomize.sourcemap.locations import locate_overlay_fields
from qoslint.render.parsing import get_kind
from qoslint.render.records import Overlay
from qoslint.source.document import LocationQuery
from qoslint.source.worktree import KUSTOMIZATION_FILE_NAMES

FIELDS = frozenset({"cpu", "memory", "ephemeral-storage"})


class OverlayResult(NamedTuple):
    """The measurements for one overlay."""

    directory: str
    objects: int = 0
    numbered: int = 0
    fields: int = 0
    verified: int = 0
    inexact: int = 0
    seconds: float = 0
    failure: str = ""
    wrong: tuple[str, ...] = ()


def find_kustomizations(root: Path) -> dict[str, Mapping[str, object]]:
    """Return the parsed kustomizations by directory."""
    by_directory = {}
    for directory, _, files in os.walk(root):
        for name in set(KUSTOMIZATION_FILE_NAMES).intersection(files):
            path = Path(directory, name).relative_to(root).as_posix()
            for document in parse_valid_documents(path, read_checkout_file(root, path) or "")[:1]:
                if is_kustomization(document.data):
                    by_directory[path.rpartition("/")[0]] = document.data
    return by_directory


def parse_stream(stream: str) -> list[object]:
    """Return the documents of a stream."""
    return [document.data for document in parse_valid_documents("stream", stream)]


def iter_field_queries(text: str, keys: Collection[str]) -> Iterator[LocationQuery]:
    """Yield a query for each field with one of `keys`, by default for requests and limits."""
    for document in parse_valid_documents("", text):
        if get_kind(document.data) == "CustomResourceDefinition":
            continue
        for path, _ in iter_leaf_values((), document.data):
            is_resource = path[-1] in FIELDS and path[-2:-1] in (("requests",), ("limits",))
            if path[-1] in keys if keys else is_resource:
                yield LocationQuery(document, path, FieldPart.VALUE)


def measure_overlay(
    root: Path, directory: str, kubectl: KustomizeRenderer, keys: Collection[str]
) -> OverlayResult:
    """Build an overlay, locate its fields and verify the locations."""
    overlay = Overlay(directory)
    try:
        built = build_overlay(root, overlay, kubectl)
    except RenderError as error:
        return OverlayResult(directory, failure=f"{error.file}:{error.line} {error.message}")
    documents = parse_stream(built.text)
    queries = list(iter_field_queries(built.text, keys))
    numbered = sum(origin.number is not None for origin in built.origins)
    if not queries:
        return OverlayResult(directory, len(built.origins), numbered)
    start = time.perf_counter()
    locations = locate_overlay_fields(root, overlay, built, queries, kubectl)
    seconds = time.perf_counter() - start
    wrong = tuple(
        find_wrong_locations(
            root, overlay, documents, queries, locations, kubectl, allow_substring=bool(keys)
        )
    )
    return OverlayResult(
        directory,
        len(built.origins),
        numbered,
        len(queries),
        len(queries) - len(wrong),
        sum(not location.exact for location in locations),
        seconds,
        wrong=wrong,
    )


def find_wrong_locations(
    root: Path,
    overlay: Overlay,
    before: Sequence[object],
    queries: Sequence[LocationQuery],
    locations: Sequence[Location],
    kubectl: KustomizeRenderer,
    allow_substring: bool,
) -> Iterator[str]:
    """Yield a message for each field that misses its marker or changes unexpectedly."""
    markers = {
        location: make_marker(index, get_at_path(before[query.document.number], query.path))
        for index, (location, query) in enumerate(zip(locations, queries, strict=True))
    }
    with tempfile.TemporaryDirectory(prefix="qoslint-") as scratch:
        copy = Path(scratch, "copy")
        for file in collect_overlay_inputs(root, overlay).files:
            if (root / file).is_file():
                (copy / file).parent.mkdir(parents=True, exist_ok=True)
                shutil.copyfile(root / file, copy / file)
        write_markers(copy, markers)
        try:
            after = parse_stream(build_overlay(copy, overlay, kubectl).text)
        except RenderError as error:
            yield from (f"{query}: {error.message}" for query in queries)
            return
    for query, location in zip(queries, locations, strict=True):
        actual = get_at_path(after[query.document.number], query.path)
        if str(actual) != markers[location] and not (
            allow_substring and markers[location] in str(actual)
        ):
            yield (
                f"{query.document.number} {query.path}: {location} made it {actual}, not "
                f"{markers[location]}"
            )
    queried = {(query.document.number, query.path) for query in queries}
    for index, data in enumerate(after):
        for path, value in iter_leaf_values((), data):
            if (index, path) not in queried and get_at_path(before[index], path) != value:
                yield f"{index} {path} changed too, to {value}"


def make_marker(index: int, value: object) -> str:
    """Return a unique replacement with the same YAML type as `value`."""
    return f"{index + 1}17" if isinstance(value, int) else f"{index + 1}17m"


def write_markers(copy: Path, markers: Mapping[Location, str]) -> None:
    """Write the markers in reverse order, so that earlier positions stay valid."""
    by_file = defaultdict(list)
    for location, marker in markers.items():
        by_file[location.file].append((location.span, marker))
    for file, edits in by_file.items():
        content = read_checkout_file(copy, file) or ""
        lines = LineIndex(content)
        for span, marker in sorted(edits, reverse=True):
            start, end = lines.index(span.start), lines.index(span.end)
            content = content[:start] + marker + content[end:]
        (copy / file).write_text(content, "utf-8", newline="")


def main() -> None:
    """Print each repository's accuracy and its incorrectly mapped fields."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--keys", nargs="*", default=(), help="other fields, such as replicas")
    parser.add_argument("--only", default="", help="repositories with this in their names")
    parser.add_argument("--verbose", action="store_true")
    arguments = parser.parse_args()
    kubectl = find_kustomize_renderer("auto", arguments.directory)
    total: Counter[str] = Counter()
    chosen = (path for path in arguments.directory.iterdir() if arguments.only in path.name)
    for root in sorted(path for path in chosen if path.is_dir()):
        directories = find_root_kustomizations(find_kustomizations(root))
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            measure = partial(measure_overlay, root, kubectl=kubectl, keys=arguments.keys)
            results = list(pool.map(measure, directories))
        count = Counter(
            overlays=len(results),
            built=sum(not result.failure for result in results),
            objects=sum(result.objects for result in results),
            numbered=sum(result.numbered for result in results),
            fields=sum(result.fields for result in results),
            verified=sum(result.verified for result in results),
            inexact=sum(result.inexact for result in results),
        )
        total += count
        if results:
            slowest = max(results, key=lambda result: result.seconds)
            print(root.name, dict(count), f"slowest {slowest.seconds:.1f} s: {slowest.directory}")
        for result in results:
            if result.failure and arguments.verbose:
                print(f"  not built: {result.directory}: {result.failure}")
            for line in result.wrong:
                print(f"  not verified: {result.directory}: {line}")
    print("all", dict(total))


if __name__ == "__main__":
    main()
