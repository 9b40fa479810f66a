"""Chart dependencies that `remotes` maps to a directory of the repository.

Renderers get a Chart.yaml in which such a dependency has a `file://` repository. With
`remotes: {"https://charts.example.com": charts}`, the entry for `lib` in `charts/web` becomes:

    - {name: lib, version: 1.0.0, repository: "file://../lib"}
"""

from __future__ import annotations

import posixpath
from collections.abc import Mapping

from qoslint.core.fields import as_list, as_mapping, get_str
from qoslint.gitops.repository import (
    LocalRepository,
    ReadText,
    find_vendored_chart,
    resolve_source_roots,
)
from qoslint.remote.references import RemoteChart
from qoslint.renderers.helm.charts import FILE_SCHEME, MAX_CHARTS
from qoslint.source.document import parse_valid_documents
from qoslint.source.locations import find_field_line
from qoslint.source.syntax.json_text import dump_json

DEPENDENCY_FILES = ("Chart.yaml", "requirements.yaml")


def redirect_dependencies(file: str, remotes: Mapping[str, str], read: ReadText) -> str | None:
    """Return the new text of one of the `DEPENDENCY_FILES`, or None if no entry is mapped."""
    text = read(file) or ""
    documents = parse_valid_documents(file, text)
    metadata = as_mapping(documents[0].data) if documents else {}
    entries = list(as_list(metadata.get("dependencies")))
    repository = LocalRepository((), read, remotes)
    roots = resolve_source_roots(repository, ())

    lines = text.split("\n")
    is_mapped = False
    for index, entry in enumerate(entries[:MAX_CHARTS]):
        chart = RemoteChart(get_str(entry, "repository"), get_str(entry, "name"))
        directory = find_vendored_chart(chart, repository, roots)
        if directory is None:
            continue
        is_mapped = True
        url = FILE_SCHEME + posixpath.relpath(f"/{directory}", f"/{posixpath.dirname(file)}")
        entries[index] = {**as_mapping(entry), "repository": url}
        line = min(find_field_line(documents[0], ("dependencies", index, "repository")), len(lines))
        lines[line - 1] = lines[line - 1].replace(chart.url, url, 1)
    if not is_mapped:
        return None

    # Editing keeps the line numbers for findings, but does not work for YAML aliases.
    edited, expected = "\n".join(lines), {**metadata, "dependencies": entries}
    is_exact = [item.data for item in parse_valid_documents(file, edited)] == [expected]
    return edited if is_exact else dump_json(expected)
