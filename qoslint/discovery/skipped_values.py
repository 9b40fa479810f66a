"""Values files that no target reads, such as those of a script or a templated helmfile."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from qoslint.core.fields import as_mapping, get_field
from qoslint.discovery.result import RenderBatch
from qoslint.render.parsing import ParsedFile, UnreadReason
from qoslint.source.document import Document, Source, parse_documents
from qoslint.source.encoding import read_text
from qoslint.source.loader import AliasBudget
from qoslint.source.worktree import WorkTree

_SKIPPED_REASONS = (UnreadReason.VALUES, UnreadReason.NO_KIND, UnreadReason.NO_CHART)
_RESOURCE_LIST = re.compile(r"""(?:requests|limits)["']?:""")


def read_skipped_values(
    tree: WorkTree, files: Mapping[str, ParsedFile], batch: RenderBatch
) -> Iterator[Document]:
    """Yield the documents of the skipped YAML files that have requests or limits."""
    # These are checked after they are merged.
    layers = {layer.file for target in batch.unresolved for layer in target.layers}
    inputs = {file for result in batch.results for file in result.inputs}
    alias_budget = AliasBudget()
    for file, parsed in files.items():
        if parsed.reason not in _SKIPPED_REASONS or file in layers or file.endswith(".json"):
            continue
        real_file = tree.resolve(file)
        if real_file != file and real_file in inputs:
            continue  # It only links to values that are rendered.
        text = read_text(tree, file) or ""
        if _RESOURCE_LIST.search(text):
            for document in parse_documents(Source(file, file, text), (), alias_budget):
                if isinstance(document, Document) and not _has_other_units(document.data):
                    yield document


def _has_other_units(data: object) -> bool:
    """Return whether the document is for a tool whose `resources.limits` are not quantities.

    In Docker Compose, `512m` means megabytes. In a Drone pipeline, `cpu: 1000` means one core.
    """
    if get_field(data, "kind") == "pipeline":
        return True
    services = as_mapping(get_field(data, "services")).values()
    return any(get_field(service, "deploy", "resources") for service in services)
