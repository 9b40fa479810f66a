"""The inputs and helpers that the tests of this directory share."""

from qoslint.source.document import Document, Source, parse_documents


def parse_last_document(text):
    *_, document = parse_documents(Source("a.yaml", "a.yaml", text))
    assert isinstance(document, Document), document
    return document
