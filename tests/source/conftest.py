"""Fixtures for parsing and editing documents, and for Kubernetes test vectors."""

from __future__ import annotations

import gzip
import os
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from qoslint.core.span import FieldPath, LineIndex
from qoslint.source.document import Document, Source, parse_documents
from qoslint.source.edit.changes import NewValue
from qoslint.source.edit.replacements import apply_splices, compute_replacements
from qoslint.source.edit.splices import Splice

TESTS_DIR = Path(__file__).parents[1]


@pytest.fixture
def parse_document() -> Callable[..., Document]:
    """Return a function that parses a single-document text."""

    def parse(text: str, path: str = "a.yaml") -> Document:
        (document,) = parse_documents(Source(path, path, text))
        assert isinstance(document, Document), document
        return document

    return parse


@pytest.fixture(scope="session")
def vector_lines() -> Callable[[str], Iterator[str]]:
    """Return a reader of JSON rows from QOSLINT_VECTORS or the bundled subset."""
    directory = Path(os.environ.get("QOSLINT_VECTORS") or TESTS_DIR / "k8s" / "vectors")

    def read_lines(kind: str) -> Iterator[str]:
        files = sorted(directory.glob(f"[0-9]*/{kind}.jsonl.gz"))
        if not files:
            pytest.skip(f"no {kind} vectors under {directory}")
        for file in files:
            with gzip.open(file, "rt", encoding="utf-8") as rows:
                yield from rows

    return read_lines


@pytest.fixture(scope="session")
def apply_edits() -> Callable[..., str | None]:
    """Return a function that edits the last document of a text, or gives None if unsafe."""

    def edit(text: str, *edits: tuple[FieldPath, NewValue]) -> str | None:
        *_, document = parse_documents(Source("a.yaml", "a.yaml", text))
        assert isinstance(document, Document), document
        (replacements,) = compute_replacements(document, [edits])
        lines = LineIndex(text)
        splices = [
            Splice(*map(lines.index, replacement.span), replacement.text)
            for replacement in replacements
        ]
        return apply_splices(text, splices) if splices else None

    return edit
