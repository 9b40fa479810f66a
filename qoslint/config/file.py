"""Reading of config and node profile files, and location of their fields."""

from __future__ import annotations

import posixpath
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from qoslint.config.paths import (
    ConfigPathError,
    MissingPathError,
    escapes_repository,
    resolve_in_root,
)
from qoslint.core import schema
from qoslint.core.errors import ConfigError
from qoslint.core.results.findings import FieldPart, FieldRef, Location, ObjectId
from qoslint.core.schema import Json
from qoslint.core.span import FieldPath, Position, Span, format_field_path
from qoslint.core.text import truncate
from qoslint.source.document import Document, InvalidDocument, parse_all_documents
from qoslint.source.files.encoding import NotTextError, decode_text
from qoslint.source.files.worktree import UnreadableFileError, WorkTree
from qoslint.source.locations import DocumentIndex, locate_field, locate_refs

_MAX_BYTES = 5 * 1024 * 1024
"""A limit for untrusted input; 10,000 clusters take 4 MiB."""
_MAX_VALUES = 250_000
"""YAML aliases can expand a few bytes into many values, which are slow to validate."""

_MAX_MESSAGE_LENGTH = 2000


class ConfigFile(NamedTuple):
    """A parsed config file. `data` follows its schema once `validate` has passed."""

    root: Path
    """The project root, which must contain every path that the file refers to."""
    name: str
    """The name for messages: relative to the root, or as passed on the command line."""
    directory: str
    """The base directory of the paths in the file, relative to the root."""
    text: str
    data: Json
    document: Document | None = None
    """The YAML document; None for an empty file."""
    origin: Path | None = None
    """The checkout that the file comes from, if it is applied to another revision at `root`."""

    def at_origin(self) -> ConfigFile:
        """Return the file with paths that resolve in its own revision."""
        return self._replace(root=self.origin or self.root, origin=None)

    def field_ref(self, path: FieldPath) -> FieldRef:
        """Return a reference to a field of this file."""
        return FieldRef(ObjectId(self.name, 0, ()), path)

    def get_value(self, path: FieldPath) -> Json:
        """Return the value of an existing field."""
        value = self.data
        for step in path:
            value = value[step]
        return value

    def resolve_path(self, path: FieldPath) -> str:
        """Resolve the file path in a field to a path relative to the root.

        The path may be missing if the file comes from another revision.

        Raises:
            ConfigError: The path is missing, is outside the root or contains a symlink.
        """
        try:
            return resolve_in_root(self.root, self.directory, self.get_value(path))
        except ConfigPathError as error:
            if self.origin and isinstance(error, MissingPathError):
                return posixpath.normpath(posixpath.join(self.directory, self.get_value(path)))
            raise self.field_error(path, str(error)) from error

    def find_line(self, path: FieldPath) -> int:
        """Return the line of a field, or of its nearest existing parent."""
        return self.locate(path).span.start.line

    def locate(self, path: FieldPath) -> Location:
        """Return the location of a field, or of its nearest existing parent."""
        if self.document is None:
            start = Position(1, 1)
            return Location(self.name, Span(start, start))
        return Location(self.name, *locate_field(self.document, path, FieldPart.ENTRY))

    def error(self, path: FieldPath, message: str) -> ConfigError:
        """Build the error `file:line: message` for a field."""
        truncated = truncate(message, _MAX_MESSAGE_LENGTH)
        return ConfigError(f"{self.name}:{self.find_line(path)}: {truncated}")

    def field_error(self, path: FieldPath, message: str) -> ConfigError:
        """Build the error `file:line: field.path message`."""
        return self.error(path, f"{format_field_path(path)} {message}")

    @contextmanager
    def blame(self, path: FieldPath, error_type: type[ValueError] = ValueError) -> Iterator[None]:
        """Convert an exception, whose message is a clause, to the `field_error` of a field."""
        try:
            yield
        except error_type as error:
            raise self.field_error(path, str(error)) from error

    def validate(self, schema_name: str) -> None:
        """Raise ConfigError for the first violation of the named schema."""
        for problem in schema.validate_json(self.data, schema_name):
            raise self.error(problem.path, problem.message)


def read_config_file(path: Path, root: Path, name: str, directory: str) -> ConfigFile:
    """Read a config or node profile.

    Raises:
        ConfigError: The file is unreadable, malformed or too large.
    """
    text = read_input_text(path, name)
    check_size_limit(name, text)
    file = parse_config_text(text, root, name, directory)
    check_value_limit(file.name, file.data)
    return file


def parse_config_text(text: str, root: Path, name: str, directory: str) -> ConfigFile:
    """Parse a single YAML or JSON document; raise ConfigError if it is malformed."""
    document = _parse_single_document(name, text)
    if document is None or document.data is None:
        return ConfigFile(root, name, directory, text, {})
    return ConfigFile(root, name, directory, text, document.data, document)


def read_config_documents(path: Path, name: str) -> Iterator[Document]:
    """Yield the documents of a YAML file; raise ConfigError if it is invalid or too large."""
    text = read_input_text(path, name)
    check_size_limit(name, text)
    for document in _parse_strictly(name, text):
        check_value_limit(name, document.data)
        yield document


def check_size_limit(name: str, text: str) -> None:
    """Raise ConfigError if the text exceeds 5 MiB."""
    if len(text) > _MAX_BYTES or len(text.encode()) > _MAX_BYTES:
        raise ConfigError(f"{name}: the file is larger than {_MAX_BYTES >> 20} MiB")


def check_value_limit(name: str, data: Json) -> None:
    """Raise ConfigError if the data has too many values to validate quickly."""
    if _has_too_many_values(data, _MAX_VALUES):
        raise ConfigError(f"{name}: the file has more than {_MAX_VALUES:,} values")


def _has_too_many_values(value: Json, limit: int) -> bool:
    """Return whether the data exceeds `limit` values with aliases expanded."""
    pending = [value]
    for _ in range(limit):
        if not pending:
            return False
        value = pending.pop()
        if isinstance(value, dict | list):
            pending.extend(value.values() if isinstance(value, dict) else value)
    return True


def read_input_text(path: Path, name: str) -> str:
    """Read a text file of at most 20 MiB.

    Raises:
        ConfigError: It is unreadable, is a symlink or leaves its repository through one.
    """
    if path.is_symlink():
        raise ConfigError(f"{name}: the file is a symbolic link")
    if escapes_repository(path):
        raise ConfigError(f"{name}: a symbolic link in the path points outside the repository")
    try:
        return decode_text(WorkTree(path.parent).read(path.name))
    except (UnreadableFileError, NotTextError) as error:
        raise ConfigError(f"{name}: the file is {error.reason}") from error


def _parse_single_document(name: str, text: str) -> Document | None:
    only: Document | None = None
    for document in _parse_strictly(name, text):
        if only is not None:
            raise ConfigError(f"{name}:{document.line}: expected a single YAML document")
        only = document
    return only


def _parse_strictly(name: str, text: str) -> Iterator[Document]:
    for document in parse_all_documents(name, text):
        if isinstance(document, InvalidDocument):
            raise ConfigError(f"{name}:{document.span.start.line}: {document.message}")
        for notice in document.notices:
            raise ConfigError(f"{name}:{notice.span.start.line}: {notice.message}")
        yield document


def locate_config_refs(refs: Iterable[FieldRef], file: ConfigFile) -> dict[FieldRef, Location]:
    """Locate fields in the config file and the files that it refers to.

    Raises:
        ConfigError: A file can no longer be read.
    """
    locations: dict[FieldRef, Location] = {}
    others: list[FieldRef] = []
    for ref in dict.fromkeys(refs):
        if ref.object.source == file.name and file.document is None:  # The file is empty.
            locations[ref] = file.locate(ref.path)
        else:
            others.append(ref)
    sources = sorted({ref.object.source for ref in others})
    documents = {
        (source, number): document
        for source in sources
        for number, document in enumerate(_read_source_documents(source, file))
    }
    return {**locate_refs(others, documents), **locations}


def locate_project_refs(
    refs: Iterable[FieldRef], documents: DocumentIndex, file: ConfigFile | None
) -> Mapping[FieldRef, Location]:
    """Locate fields that may be in either the config file or `documents`."""
    config_refs: list[FieldRef] = []
    others: list[FieldRef] = []
    for ref in refs:
        in_config = file is not None and ref.object.source == file.name
        (config_refs if in_config else others).append(ref)
    locations = locate_refs(others, documents)
    return {**locations, **locate_config_refs(config_refs, file)} if file is not None else locations


def _read_source_documents(source: str, file: ConfigFile) -> Iterator[Document]:
    if source == file.name:
        assert file.document is not None, "an empty file has no profiles"
        yield file.document
    else:
        yield from read_config_documents(file.at_origin().root / source, source)
