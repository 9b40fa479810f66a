"""Reading and writing of baseline files (`schemas/baseline.schema.json`)."""

from __future__ import annotations

import json
import os
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path

from qoslint.config.file import (
    ConfigFile,
    check_size_limit,
    check_value_limit,
    parse_config_text,
    read_input_text,
)
from qoslint.core.errors import UsageError
from qoslint.core.results.findings import Baseline, FindingKey
from qoslint.gitops.destinations import clean_cluster_name

_SCHEMA_VERSION = 1


def read_baseline(name: str, path: Path | None = None) -> Baseline:
    """Read a baseline from `path`, which defaults to `name`.

    Raises:
        UsageError: The file does not exist.
        ConfigError: The file is not a valid baseline.
    """
    path = path or Path(name)
    if not os.path.lexists(path):
        raise UsageError(f"baseline {name!r} does not exist; create it with --write-baseline")
    text = read_input_text(path, name)
    check_size_limit(name, text)
    file = parse_config_text(text, Path(), name, "")
    check_value_limit(name, file.data)
    file.validate("baseline")
    counts: Counter[FindingKey] = Counter()
    for key, count in _parse_entries(file):
        counts[replace(key, cluster=clean_cluster_name(key.cluster))] += count
    clusters = frozenset(map(clean_cluster_name, file.data.get("clusters", ())))
    return Baseline(dict(counts), clusters)


def _parse_entries(file: ConfigFile) -> Iterator[tuple[FindingKey, int]]:
    seen: set[FindingKey] = set()
    for index, entry in enumerate(file.data["findings"]):
        for cluster in entry.get("clusters", [""]):
            key = FindingKey(entry["rule"], entry["object"], entry["field"], cluster)
            if key in seen:
                raise file.error(
                    ("findings", index), "duplicate entry; merge the entries and add their counts"
                )
            seen.add(key)
            yield key, int(entry.get("count", 1))


def format_baseline(baseline: Baseline) -> str:
    """Serialize a baseline as sorted JSON, one entry per line for readable diffs."""
    clusters = defaultdict(list)
    for key, count in sorted(baseline.counts.items(), key=lambda item: (item[0].object, item[0])):
        clusters[replace(key, cluster=""), count].append(key.cluster)
    entries = (_build_entry(*entry, names) for entry, names in clusters.items())
    lines = ",\n".join(f"    {json.dumps(entry)}" for entry in entries)
    findings = f"[\n{lines}\n  ]" if lines else "[]"
    return (
        f'{{\n  "schemaVersion": {_SCHEMA_VERSION},\n'
        f'  "clusters": {json.dumps(sorted(baseline.clusters))},\n  "findings": {findings}\n}}\n'
    )


def _build_entry(key: FindingKey, count: int, clusters: list[str]) -> Mapping[str, object]:
    entry: dict[str, object] = {"object": key.object, "rule": key.rule, "field": key.field}
    if any(clusters):
        entry["clusters"] = clusters
    return {**entry, "count": count} if count > 1 else entry
