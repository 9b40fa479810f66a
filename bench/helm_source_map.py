"""Accuracy of Helm source mapping, verified by editing the reported lines.

`python bench/helm_source_map.py DIRECTORY` renders every chart with its default values and with
each additional values file. It locates each container's memory limit (or request), edits that line
in a copy and renders again: only the fields mapped to that line may change.

If the field is absent or comes from an archive, the reported values key is overridden instead. An
absent field without a key counts as correct. Exits with status 1 below 99% accuracy.
"""

from __future__ import annotations

import argparse
import re
import shutil
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from collections.abc import Sequence

from qoslint.core.span import FieldPath, get_at_path
from qoslint.render.helm.renderers import find_helm_renderer
from qoslint.render.helm.rendering import render_charts
from qoslint.render.helm.sourcemap.locations import HelmFieldOrigin, trace_charts
from qoslint.render.helm.sourcemap.probes import RenderedRelease
from qoslint.render.records import ChartSpec, HelmRenderer, RenderedChart, ValuesLayer
from qoslint.source.document import Document, LocationQuery, Source, parse_documents

_MIN_ACCURACY = 0.99
_QUANTITY = re.compile(r"\d+(?:\.\d+)?(?=[A-Za-z]*\b)")
_MARKER = "4321"


def find_containers(data: object, path: FieldPath = ()) -> Iterator[tuple[FieldPath, object]]:
    """Yield the path and data of every container anywhere in an object."""
    if isinstance(data, dict):
        for key, value in data.items():
            if key in ("containers", "initContainers") and isinstance(value, list):
                for index, item in enumerate(value):
                    if isinstance(item, dict) and "name" in item and "image" in item:
                        yield (*path, key, index), item
            else:
                yield from find_containers(value, (*path, key))
    elif isinstance(data, list):
        for index, item in enumerate(data):
            yield from find_containers(item, (*path, index))


def iter_memory_fields(rendered: RenderedChart) -> Iterator[LocationQuery]:
    """Yield a query for each container's memory limit, or request if it has only that."""
    for template in rendered.templates:
        source = Source(template.name, template.file, template.text, name=template.name)
        for document in parse_documents(source):
            if isinstance(document, Document):
                for path, container in find_containers(document.data):
                    limit = ("resources", "limits", "memory")
                    request = ("resources", "requests", "memory")
                    request_only = (
                        get_at_path(container, limit) is None
                        and get_at_path(container, request) is not None
                    )
                    yield LocationQuery(document, (*path, *(request if request_only else limit)))


def get_memory_values(rendered: RenderedChart) -> list[object]:
    """Return the memory of each container, in order."""
    return [get_at_path(query.data, query.path) for query in iter_memory_fields(rendered)]


def edit_source_line(root: Path, origin: HelmFieldOrigin) -> bool:
    """Replace the quantities on the source line; return whether there were any."""
    path = root / origin.location.file
    if path.suffix == ".tgz":
        return False
    lines = path.read_text("utf-8").split("\n")
    index = origin.location.span.start.line - 1
    new, count = _QUANTITY.subn(_MARKER, lines[index].split(" #")[0])
    lines[index] = new
    path.write_text("\n".join(lines), "utf-8")
    return count > 0


def verify_chart(root: Path, chart: ChartSpec, renderer: HelmRenderer) -> Iterator[tuple[str, str]]:
    """Yield `(result, label)` for each container; failures start with `WRONG`."""
    [rendered] = render_charts(root, [chart], renderer)
    if not isinstance(rendered, RenderedChart):
        return
    queries = list(iter_memory_fields(rendered))
    if not queries:
        return
    [traced] = trace_charts(root, {RenderedRelease(chart, rendered): queries}, renderer)
    for index, (item, origin) in enumerate(zip(queries, traced, strict=True)):
        layers = " ".join(item.file for item in chart.layers)
        label = f"{chart.directory} {layers} {item.document.source.name} {item.path}"
        value = get_at_path(item.data, item.path)
        key = ".".join(map(str, origin.key or ()))
        line = f"{origin.location.file}:{origin.location.span.start.line}"
        if value is None or (origin.key is not None and not origin.location.exact):
            yield (
                _verify_by_override(root, chart, renderer, rendered, item, origin),
                f"{label} {key} {line}",
            )
        else:
            yield (
                _verify_by_edit(root, chart, renderer, rendered, traced, index),
                f"{label} {key} {line}",
            )


def _verify_by_override(
    root: Path,
    chart: ChartSpec,
    renderer: HelmRenderer,
    rendered: RenderedChart,
    query: LocationQuery,
    origin: HelmFieldOrigin,
) -> str:
    if origin.key is None:
        return "no limit and no key"
    text = _MARKER
    for step in reversed(origin.key):
        if isinstance(step, int):
            return "no limit, a list"
        text = f"{{{step!r}: {text}}}"
    layered = chart._replace(layers=(*chart.layers, ValuesLayer("added", text)), skip_schema=True)
    [rerendered] = render_charts(root, [layered], renderer)
    if not isinstance(rerendered, RenderedChart):
        return "WRONG: no render"
    after = {(w.document.source.name, w.path): w for w in iter_memory_fields(rerendered)}.get(
        (query.document.source.name, query.path)
    )
    correct = after is not None and _MARKER in str(get_at_path(after.data, query.path))
    return "unset, key verified" if correct else "WRONG: key without effect"


def _verify_by_edit(
    root: Path,
    chart: ChartSpec,
    renderer: HelmRenderer,
    rendered: RenderedChart,
    traced: Sequence[HelmFieldOrigin],
    index: int,
) -> str:
    origin = traced[index]
    with tempfile.TemporaryDirectory() as scratch:
        shutil.copytree(root / chart.directory, Path(scratch, chart.directory), symlinks=True)
        if not edit_source_line(Path(scratch), origin):
            return "WRONG: no quantity there"
        changed = load_values_files(Path(scratch), chart)._replace(skip_schema=True)
        [rerendered] = render_charts(Path(scratch), [changed], renderer)
    if not isinstance(rerendered, RenderedChart):
        return "WRONG: no render"
    before, after = get_memory_values(rendered), get_memory_values(rerendered)
    if len(before) != len(after):
        return "WRONG: other containers"
    different = {
        at for at, pair in enumerate(zip(before, after, strict=True)) if pair[0] != pair[1]
    }
    same = {at for at, item in enumerate(traced) if item.location == origin.location}
    if index not in different:
        return "WRONG: unchanged"
    kind = "hard-coded, verified" if origin.key is None else "key verified"
    return kind if different <= same else "WRONG: more changed"


def find_charts(root: Path) -> Iterator[ChartSpec]:
    """Yield each chart with its default values and with each additional values file."""
    for file in sorted(root.rglob("Chart.yaml")):
        directory = file.parent
        chart = ChartSpec(str(directory.relative_to(root)), "release", "default", "1.36")
        yield chart
        for values in sorted([*directory.glob("values?*.yaml"), *directory.glob("ci/*.yaml")]):
            yield chart._replace(layers=(ValuesLayer(str(values.relative_to(root)), ""),))


def load_values_files(root: Path, chart: ChartSpec) -> ChartSpec:
    """Return the chart with the current contents of its values files."""
    layers = (
        ValuesLayer(layer.file, (root / layer.file).read_text("utf-8")) for layer in chart.layers
    )
    return chart._replace(layers=tuple(layers))


def main() -> int:
    """Print the accuracy and each incorrectly mapped container."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    root = parser.parse_args().directory.resolve()
    renderer = find_helm_renderer("embedded", Path("/nowhere"))
    counts: Counter[str] = Counter()
    for chart in find_charts(root):
        for result, label in verify_chart(root, load_values_files(root, chart), renderer):
            counts[result] += 1
            if result.startswith("WRONG"):
                print(f"{result}: {label}")
    for result, count in sorted(counts.items()):
        print(f"{count:6} {result}")
    total = counts.total()
    correct = total - sum(count for result, count in counts.items() if result.startswith("WRONG"))
    print(f"{correct} of {total} containers right")
    return int(correct < _MIN_ACCURACY * total)


if __name__ == "__main__":
    sys.exit(main())
