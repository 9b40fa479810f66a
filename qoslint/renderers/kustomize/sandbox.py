"""Isolation of a build: a private copy of its inputs, and checks for unsafe files.

Kustomizations and plugin configurations name the files and URLs that Kustomize reads. They are not
copied but written as JSON, from the data that `inputs.py` verified. A path that only Kustomize's
YAML parser would see, for example behind a duplicate key, therefore never reaches it.
"""

from __future__ import annotations

import posixpath
import re
import shutil
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path, PurePosixPath
from types import MappingProxyType, TracebackType
from uuid import uuid4

from qoslint.core.errors import raise_if_exhausted
from qoslint.core.fields import as_mapping
from qoslint.core.span import FieldPath
from qoslint.core.system.scratch import ScratchDirectory
from qoslint.renderers.errors import RenderError
from qoslint.renderers.kustomize.documents import (
    read_checkout_file,
)
from qoslint.renderers.kustomize.inputs import BuildInputs, FetchedInput, Omission
from qoslint.renderers.kustomize.kustomization import InputRole, merge_additions
from qoslint.renderers.kustomize.omissions import build_placeholders, remove_entries
from qoslint.renderers.kustomize.patching.markers import Marker, insert_configs, insert_markers
from qoslint.renderers.kustomize.plugin_configs import normalize_configs, normalize_inline_configs
from qoslint.renderers.kustomize.spelling import normalize_fields
from qoslint.renderers.kustomize.unknown_fields import drop_unknown_fields
from qoslint.renderers.records import Overlay
from qoslint.source.document import InvalidDocument, parse_all_documents, parse_valid_documents
from qoslint.source.files.worktree import KUSTOMIZATION_FILE_NAMES
from qoslint.source.syntax.json_text import dump_json

_PLACEHOLDERS_FILE = f"placeholders-{uuid4().hex}.yaml"
"""Random, so that no repository file can have this name."""
_NO_TEXTS: Mapping[str, str] = MappingProxyType({})


class BuildSandbox:
    """A context manager for a temporary copy of an overlay's inputs."""

    def __init__(self, checkout: Path, overlay: Overlay, inputs: BuildInputs) -> None:
        """Copy the regular input files and apply the overlay's additions."""
        with ExitStack() as stack:
            self.root = stack.enter_context(ScratchDirectory())
            self._populate(checkout, overlay, inputs)
            self._cleanup = stack.pop_all()

    def _populate(self, checkout: Path, overlay: Overlay, inputs: BuildInputs) -> None:
        self.checkout = checkout
        document = inputs.kustomizations.get(overlay.directory)
        default = posixpath.join(overlay.directory, "kustomization.yaml")
        self._kustomization = document.source.path if document is not None else default
        self._drops_unknown_fields = overlay.drops_unknown_fields
        self._directories: set[Path] = set()
        self._changed: set[str] = set()
        self.inputs = inputs
        self._omissions: defaultdict[str, list[Omission]] = defaultdict(list)
        for omission in inputs.omissions:
            self._omissions[omission.file].append(omission)
        self._placeholders = (
            build_placeholders(inputs, partial(read_checkout_file, checkout))
            if inputs.omissions
            else []
        )
        for file, role in inputs.files.items():
            if role is not InputRole.KUSTOMIZATION and file not in overlay.empty_files:
                self._copy_file(file)
        for directory in inputs.charts:
            for path in sorted((checkout / directory).rglob("*")):
                self._copy_file(path.relative_to(checkout).as_posix())
        for file in overlay.empty_files:
            with _ignore_invalid_path():
                self._prepare_path(file).touch()
        self.write(_NO_TEXTS, overlay.additions)

    def __enter__(self) -> BuildSandbox:
        """Return the sandbox."""
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        """Remove all files."""
        self._cleanup.__exit__(kind, error, traceback)

    def write(
        self,
        texts: Mapping[str, str],
        additions: Mapping[str, object],
        markers: Sequence[Marker] = (),
    ) -> None:
        """Undo earlier writes, then write `texts` by path and apply `additions` and `markers`."""
        for file in self._changed:
            self._copy_file(file)
        self._changed = set(texts)
        for file, content in texts.items():
            self._write_text(file, content)
        for item in self.inputs.fetched:
            self._copy_fetched(item)
        # These come last, because a fetched chart can put any file below its directory.
        self._remove_unverified_kustomizations()
        self._write_plugin_configs(texts, markers)
        for file, kustomization in self._edit_kustomizations(texts, additions, markers).items():
            self._write_text(file, dump_json(normalize_inline_configs(kustomization)))

    def _copy_fetched(self, item: FetchedInput) -> None:
        if item.build_path == item.path:
            return
        with _ignore_invalid_path():
            original, copy = self.root / item.path, self._prepare_path(item.build_path)
            if original.is_dir():
                source = self.checkout / item.path
                for file in filter(Path.is_file, source.rglob("*")):
                    self._link(file, f"{item.build_path}/{file.relative_to(source)}")
            else:
                shutil.copyfile(original, copy)

    def _remove_unverified_kustomizations(self) -> None:
        """Keep Kustomize from building a file that was only copied as data, or with a chart."""
        for path in (posixpath.dirname(self._kustomization), *self.inputs.files):
            if (self.root / path).is_dir():
                for name in KUSTOMIZATION_FILE_NAMES:
                    self._remove_file(posixpath.join(path, name))

    def _write_plugin_configs(self, texts: Mapping[str, str], markers: Sequence[Marker]) -> None:
        for file in self.inputs.plugin_files:
            text = texts.get(file) or read_checkout_file(self.checkout, file)
            if text and (own := [marker for marker in markers if marker.file == file]):
                text = insert_configs(text, own)
            copies = [item.build_path for item in self.inputs.fetched if item.path == file]
            for path in (file, *copies):
                if text is None:
                    self._remove_file(path)
                else:
                    self._write_text(path, normalize_configs(text))

    def _edit_kustomizations(
        self, texts: Mapping[str, str], additions: Mapping[str, object], markers: Sequence[Marker]
    ) -> dict[str, Mapping[str, object]]:
        """Return each kustomization by file, without URLs and omissions and with `additions`."""
        contents: dict[str, Mapping[str, object]] = {}
        for document in self.inputs.kustomizations.values():
            file = document.source.path
            edited = parse_valid_documents(file, texts.get(file, ""))
            contents[file] = as_mapping(
                normalize_fields(edited[0].data) if edited else document.data
            )
        for item in self.inputs.fetched:
            if item.reference:
                url, _, field = item.reference
                path = posixpath.relpath(f"/{item.build_path}", f"/{posixpath.dirname(item.file)}")
                replaced = _replace_in_field(contents[item.file], field, url, path)
                contents[item.file] = as_mapping(replaced)
        for file, omissions in self._omissions.items():
            contents[file] = remove_entries(contents[file], omissions)
        if self._placeholders:
            file = next(iter(self._omissions))
            path = posixpath.join(posixpath.dirname(file), _PLACEHOLDERS_FILE)
            self._write_text(path, "\n---\n".join(map(dump_json, self._placeholders)))
            contents[file] = merge_additions(contents[file], {"resources": [_PLACEHOLDERS_FILE]})
        for file in {marker.file for marker in markers} & contents.keys():
            contents[file] = insert_markers(contents[file], file, markers)
        top = self._kustomization
        if additions:
            additions = insert_markers(as_mapping(normalize_fields(dict(additions))), "", markers)
            contents[top] = merge_additions(contents.get(top, {}), additions)
        if self._drops_unknown_fields and top in contents:  # A marker copies its patch's target.
            contents[top] = as_mapping(drop_unknown_fields(contents[top]))
        return contents

    def _write_text(self, file: str, text: str) -> None:
        with _ignore_invalid_path():
            self._prepare_path(file).write_text(text, "utf-8", newline="")

    def _remove_file(self, file: str) -> None:
        if (self.root / file).is_file():
            (self.root / file).unlink()

    def _prepare_path(self, file: str) -> Path:
        target = self.root / file
        if target.parent not in self._directories:
            target.parent.mkdir(parents=True, exist_ok=True)
            self._directories.add(target.parent)
        if target.is_file():
            target.unlink()  # Writing to a hard link would change the checkout.
        return target

    def _link(self, source: Path, file: str) -> None:
        target = self._prepare_path(file)
        try:
            target.hardlink_to(source)
        except OSError:
            shutil.copyfile(source, target)

    def _copy_file(self, file: str) -> None:
        source = self.checkout / file
        if source.is_file() and not source.is_symlink():
            self._link(source, file)
        else:
            self._remove_file(file)


@contextmanager
def _ignore_invalid_path() -> Iterator[None]:
    """Leave it to Kustomize to report a path that cannot exist."""
    try:
        yield
    except (OSError, ValueError) as error:
        raise_if_exhausted(error)


def _replace_in_field(value: object, field: FieldPath, old: str, new: str) -> object:
    """Return a copy of `value` with text replaced in one field, if that exists."""
    if not field:
        return value.replace(old, new) if isinstance(value, str) else value

    def visit(step: object, item: object) -> object:
        return _replace_in_field(item, field[1:], old, new) if step == field[0] else item

    if isinstance(value, dict):
        return {key: visit(key, item) for key, item in value.items()}
    if isinstance(value, list):
        return [visit(index, item) for index, item in enumerate(value)]
    return value


_ANCHOR = re.compile(r"&([\w-]+|\S)", re.ASCII)
_ALIAS = re.compile(r"\*([\w-]+|\S)", re.ASCII)


UNPARSED_ROLES = (InputRole.DATA, InputRole.VALUES)


def reject_symlinks(checkout: Path, inputs: BuildInputs) -> None:
    """Raise RenderError if an input or one of its parent directories is a symlink.

    Checkouts contain no symlinks. This check also confines builds in other directories.
    """
    seen: set[PurePosixPath] = set()
    chart_paths = [
        path for directory in inputs.charts for path in (checkout / directory).rglob("*")
    ]
    chart_links = [
        path.relative_to(checkout).as_posix() for path in chart_paths if path.is_symlink()
    ]
    for file in (*inputs.files, *inputs.charts, *chart_links):
        path = PurePosixPath(file)
        for prefix in (path, *path.parents):
            if prefix in seen:
                break
            seen.add(prefix)
            if (checkout / prefix).is_symlink():
                raise RenderError(f"'{prefix}' is a symbolic link, which is not followed", file)


def reject_alias_bombs(checkout: Path, inputs: BuildInputs) -> None:
    """Raise RenderError if the YAML aliases of an input expand excessively.

    Kustomize expands them without a limit (measured: 2.6 GB in five seconds).
    """
    for file, role in inputs.files.items():
        content = read_checkout_file(checkout, file) if role not in UNPARSED_ROLES else None
        if content is None or not _has_alias_to_anchor(content):
            continue
        for document in parse_all_documents(file, content):
            # Kustomize may accept documents that fail here for other reasons.
            if isinstance(document, InvalidDocument) and document.exceeds_alias_limit:
                raise RenderError(document.message, file, document.span.start.line)


def _has_alias_to_anchor(content: str) -> bool:
    return not set(_ANCHOR.findall(content)).isdisjoint(_ALIAS.findall(content))
