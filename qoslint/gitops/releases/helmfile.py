"""The releases of helmfiles (helmfile pkg/state).

A helmfile is resolved in one of three ways:

- A plain helmfile is read directly, so findings point at its fields.
- With --allow-exec, `helmfile_build` evaluates a templated helmfile, once per environment.
- Otherwise a templated helmfile is unchecked. Its local charts are recorded, so that no such
  chart is checked with its default values, as if standalone.
"""

from __future__ import annotations

import json
import posixpath
import re
from collections import defaultdict
from collections.abc import Container, Iterator, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase

from qoslint.core.fields import (
    Fields,
    as_list,
    as_mapping,
    get_field,
    get_str,
    is_true,
    iter_strings,
)
from qoslint.core.results.doubts import Doubts
from qoslint.core.results.findings import Notice
from qoslint.core.span import get_at_path
from qoslint.core.text import join_truncated
from qoslint.gitops.doubts import UNKNOWN_INPUT
from qoslint.gitops.known_fields import check_fields
from qoslint.gitops.objects import (
    GitOpsObject,
    TargetResolution,
    UnresolvedTargetError,
    collect_layers,
)
from qoslint.gitops.releases.file_names import is_helmfile_name
from qoslint.gitops.releases.helmfile_build import (
    DEFAULT_ENVIRONMENT,
    BuiltHelmfile,
    HelmfileError,
    HelmfileProgram,
    list_environments,
    trace_values,
)
from qoslint.gitops.releases.helmfile_inheritance import (
    iter_items,
    list_inherited_parts,
    merge_parts,
)
from qoslint.gitops.releases.release import (
    COMMAND_ADVICE,
    Release,
    build_parameter,
    describe_syntax_error,
    format_scalar,
    get_child,
    label_targets,
    parse_remote_chart,
    read_values_file,
    resolve_path,
    resolve_release,
)
from qoslint.gitops.repository import LimitError, LocalRepository, ScanBudget
from qoslint.remote.references import RemoteChart
from qoslint.renderers.records import HelmParameter, ValuesLayer
from qoslint.renderers.secrets import UNKNOWN_VALUE
from qoslint.renderers.target import UnresolvedTarget
from qoslint.source.document import Document, InvalidDocument, Source, parse_documents
from qoslint.source.files.paths import join_path

_TEMPLATE = re.compile(r"^[ \t]*+(?!#).*\{\{", re.MULTILINE)
_CHART_LINE = re.compile(r"^[ -]*+chart: *+[\"']?([\w./-]+)", re.MULTILINE)
_SECRET_REFERENCE = re.compile(r"\bref\+\w+://[^\s\"']+")
_FILE_REFERENCE = re.compile(r"(?<![\w./*-])[\w./*-]+\.(?:ya?ml|gotmpl)\b")
_NEEDS_PROGRAM = re.compile(r"\.gotmpl|(?:condition|Template|helmfiles):")
_MAX_PARTS = 100
_PARAMETER_FIELDS = ("set", "setString")
_EVALUATED_FIELDS = (
    *("condition", "conditionTemplate", "installedTemplate", "setTemplate", "valuesTemplate"),
)
"""The fields of a release that need the helmfile program."""
_OUTPUT_FIELDS = ("chartPath", "filepath", "helmfiles", "renderedvalues")
"""The fields that the program has already followed, or adds to its output."""
_REWRITING_FIELDS = (
    *("dependencies", "forceNamespace", "jsonPatches", "postRenderer"),
    *("strategicMergePatches", "transformers"),
)
"""The unsupported fields that always change the output, so that the release is not rendered."""


class HelmfileResolver:
    """A resolver for helmfiles, including nested helmfiles."""

    def __init__(self, repository: LocalRepository, program: HelmfileProgram | None) -> None:
        """Start with no files read. `program` is None without --allow-exec."""
        self._program = program
        self._repository = repository
        self._budget = ScanBudget()
        self._environments: dict[str, set[str]] = defaultdict(set)
        """The environments that each plain helmfile, or one that includes it, declares."""
        self.resolved_files: set[str] = set()
        """The helmfiles for which every release, or a syntax error, was yielded."""
        self.templated_charts: dict[str, str] = {}
        """For each chart directory, the helmfile that names it but could not be evaluated."""

    def resolve(self, files: Sequence[str], skipped: Container[str]) -> Iterator[TargetResolution]:
        """Yield a target for each installed release and environment, except in `skipped` files."""
        pending = [file for file in self._find_entry_points(files) if file not in skipped]
        seen = set()
        for file in pending:  # `_resolve_plain` appends to `pending`.
            if file in seen or file in self.resolved_files:
                continue
            seen.add(file)
            try:
                text, parts = self._repository.read(file) or "", self._read_parts(file)
                if self._program and (parts is None or _NEEDS_PROGRAM.search(text)):
                    yield from self._resolve_with_program(file, self._program)
                elif parts is None:
                    self._record_charts(file)
                else:
                    yield from self._resolve_plain(file, parts, pending)
            except LimitError as error:
                yield UnresolvedTarget(f"helmfile {file}", file, str(error))
            except UnresolvedTargetError as error:
                self._record_charts(file)
                self.resolved_files.add(file)
                yield replace(error.unresolved, name=f"helmfile {file}")
            # A helmfile with the usual name gets the notice about other tools instead.
            if file not in self.resolved_files and not is_helmfile_name(file):
                message = "it is templated, invalid or has selectors"
                yield UnresolvedTarget(f"helmfile {file}", file, message, needs_program=True)

    def _find_entry_points(self, files: Sequence[str]) -> list[str]:
        """Omit the fragments that other helmfiles include, and put parents before children."""
        included = {path for file in files for path in self._list_references(file)}
        roots = [file for file in files if file not in included]
        children = [file for file in files if file in included and is_helmfile_name(file)]
        return [*roots, *children] or list(files)

    def _list_references(self, file: str) -> list[str]:
        """Return the other files that a helmfile names, by searching its text."""
        names = []
        for line in (self._repository.read(file) or "").split("\n"):
            without_comment, _, _ = line.partition("#")
            names += _FILE_REFERENCE.findall(without_comment)
        try:
            return [path for name in names for path in self._glob(file, name) if path != file]
        except LimitError:
            return []

    def _record_charts(self, file: str) -> None:
        """Record the charts of a helmfile that cannot be evaluated, by searching its text."""
        for path in {file, *self._list_references(file)}:
            for chart in _CHART_LINE.findall(self._repository.read(path) or ""):
                self.templated_charts.setdefault(join_path(posixpath.dirname(path), chart), file)

    def _resolve_plain(
        self, file: str, parts: Sequence[GitOpsObject], pending: list[str]
    ) -> Iterator[TargetResolution]:
        """Yield the releases of a helmfile, and add its nested helmfiles to `pending`."""
        self.resolved_files.add(file)
        # For each top-level key, the last part that sets it wins.
        owners = {key: part for part in parts for key in part.data}
        settings = {key: part.data[key] for key, part in owners.items()}
        environments = self._environments[file]
        for part in parts:
            environments.update(as_mapping(part.data.get("environments")))
            yield from _check_settings(part)
        for item in as_list(settings.get("helmfiles")):
            included = self._glob(file, get_str(item) or get_str(item, "path"))
            for child in included:
                self._environments[child] |= environments
            if included and not get_field(item, "selectors"):
                pending += included
            else:
                self.resolved_files.discard(file)
        for index, _ in enumerate(as_list(settings.get("releases"))):
            entry = get_child(owners["releases"], "releases", index)
            try:
                inherited = list_inherited_parts(entry, owners)
            except UnresolvedTargetError as error:
                self._record_charts(file)
                yield replace(error.unresolved, name=f"helmfile {file}")
            else:
                yield from self._resolve_entry(_mark_shared(inherited, environments), settings)

    def _resolve_with_program(
        self, file: str, program: HelmfileProgram
    ) -> Iterator[TargetResolution]:
        self.resolved_files.add(file)
        names: list[str] = []
        for path in (file, *self._list_references(file)):
            names += list_environments(self._repository.read(path) or "")
        environments = list(dict.fromkeys(names)) or [DEFAULT_ENVIRONMENT]
        for environment in environments:
            variant = "" if environment == DEFAULT_ENVIRONMENT else environment
            try:
                helmfiles = program.build(file, environment)
            except HelmfileError as error:
                self._record_charts(file)
                name = f"helmfile {file} ({environment})"
                yield UnresolvedTarget(
                    name, file, str(error), variant=variant, is_likely_mistake=True
                )
                continue
            for built in helmfiles:
                self.resolved_files.add(built.file)
                # Templates can generate further environments.
                generated = as_mapping(built.settings.get("environments")).keys() - environments
                if len(environments) < _MAX_PARTS:
                    environments += sorted(generated)
                yield from self._resolve_built(built, variant)
        if program.placeholders:
            variables = join_truncated(sorted(program.placeholders))
            yield Notice(
                f"qoslint made up values for these environment variables: {variables}.", file
            )

    def _resolve_built(self, built: BuiltHelmfile, variant: str) -> Iterator[TargetResolution]:
        text = self._repository.read(built.file) or ""
        yield from _check_settings(_build_evaluated_entry(built.settings, built.file, text))
        for index, release in enumerate(map(as_mapping, as_list(built.settings.get("releases")))):
            condition = get_str(release, "condition")
            if condition and not is_true(built.settings, "renderedvalues", *condition.split(".")):
                continue
            entry = _build_evaluated_entry(release, built.file, text)
            embedded = as_list(get_at_path(built.embedded, ("releases", index, "values")))
            yield from self._resolve_entry([entry], built.settings, embedded, variant)

    def _read_parts(self, file: str, *, is_base: bool = False) -> list[GitOpsObject] | None:
        """Return the documents, each after its `bases`, or None if the program is needed.

        Raises:
            UnresolvedTargetError: A file has no template syntax, and does not parse.
        """
        text = self._repository.read(file)
        if text is None or _TEMPLATE.search(text):
            return None
        parts: list[GitOpsObject] = []
        for document in parse_documents(Source(file, file, text)):
            if isinstance(document, InvalidDocument):
                raise UnresolvedTargetError(describe_syntax_error(file, document))
            if not isinstance(document, Document):
                return None
            part = GitOpsObject(document, as_mapping(document.data), ())
            if is_base and part.data.keys() & {"bases", "releases", "helmfiles"}:
                return None
            for name in iter_strings(part.data.get("bases")):
                base = self._read_parts(resolve_path(part, name) or "", is_base=True)
                if base is None or len(parts) > _MAX_PARTS:
                    return None
                parts += base
            parts.append(part)
        # How several lists of releases combine depends on the version of helmfile.
        release_lists = [part for part in parts if "releases" in part.data]
        return parts if len(release_lists) <= 1 else None

    def _glob(self, helmfile: str, pattern: str) -> list[str]:
        path = join_path(posixpath.dirname(helmfile), pattern)
        prefix = re.split(r"[*?[]", path)[0]
        if prefix == path:
            return [path] if self._repository.is_file(path) else []
        files = self._repository.list_files(posixpath.dirname(prefix))
        self._budget.spend(len(files))
        # `fnmatchcase` lets `*` match a slash, so the depth is compared too.
        return [
            file for file in files if file.count("/") == path.count("/") and fnmatchcase(file, path)
        ]

    def _resolve_entry(
        self,
        parts: Sequence[GitOpsObject],
        settings: Fields,
        embedded: Sequence[object] | None = None,
        variant: str = "",
    ) -> Iterator[TargetResolution]:
        """Resolve a release. `parts` has the inherited templates, and then the release's entry."""
        entry = merge_parts(parts)
        if entry.data.get("installed") is False:
            return
        defaults = as_mapping(settings.get("helmDefaults"))
        namespace = get_str(settings, "namespace") or get_str(entry.data, "namespace") or "default"
        chart = self._find_chart(entry, settings)
        fields = {**settings, **defaults, **entry.data}
        yield from label_targets(
            self._resolve_release(parts, fields, namespace, chart, embedded),
            "helmfile",
            f"release {namespace}/{get_str(entry.data, 'name')}",
            variant or get_str(entry.data, "kubeContext"),
            chart,
        )

    def _find_chart(self, entry: GitOpsObject, settings: Fields) -> str | RemoteChart | None:
        """Return a local chart directory, a remote chart, or None if `chart` names neither."""
        name, version = get_str(entry.data, "chart"), entry.data.get("version")
        path = resolve_path(entry, name)
        if path is None:
            return None
        if name and self._repository.is_file(posixpath.join(path, "Chart.yaml")):
            return path
        if name.startswith(".") or "/" not in name or self._repository.exists(path):
            return None

        alias, _, chart = name.partition("/")
        for item in as_list(settings.get("repositories")):
            if get_str(item, "name") != alias:
                continue
            url = get_str(item, "url").rstrip("/")
            if is_true(item, "oci"):
                registry = url.removeprefix("oci://")
                return parse_remote_chart("", f"oci://{registry}/{chart}", version)
            return parse_remote_chart(url, chart, version)
        return parse_remote_chart("", name, version)

    def _resolve_release(
        self,
        parts: Sequence[GitOpsObject],
        fields: Fields,
        namespace: str,
        chart: str | RemoteChart | None,
        embedded: Sequence[object] | None,
    ) -> Iterator[TargetResolution]:
        entry = merge_parts(parts)
        for field in filter(fields.get, _EVALUATED_FIELDS):
            failure = entry.build_unresolved(f"only helmfile can evaluate {field}", field)
            raise UnresolvedTargetError(replace(failure, needs_program=True))
        for field in filter(fields.get, _REWRITING_FIELDS):
            entry.reject(f"{field} is not supported; {COMMAND_ADVICE}", field)
        if chart is None:
            name = get_str(fields, "chart")
            message = f"'{name}' is not a chart directory in the repository"
            if not name.startswith("."):  # It may name a chart repository of the user's.
                entry.reject(message, "chart")
            entry.fail(message, "chart", doubts=self._find_path_doubts(name, entry, fields))
        release = Release(
            get_str(fields, "name"),
            namespace,
            chart,
            tuple(
                layer._replace(text=_SECRET_REFERENCE.sub(UNKNOWN_VALUE, layer.text))
                for layer in collect_layers(self._iter_layers(parts, fields, embedded))
            ),
            tuple(self._iter_parameters(parts)),
            "secrets" if entry.data.get("secrets") else "",
            tuple(iter_strings(fields.get("apiVersions"))),
            skip_schema=is_true(fields, "skipSchemaValidation"),
            kubernetes=format_scalar(fields.get("kubeVersion")).removeprefix("v"),
            needs_program=embedded is not None,
        )
        title = f"helmfile release {namespace}/{release.name}"
        for part in parts:
            yield from check_fields(part, "helmfile release", part.data, title=title)
        for field in _PARAMETER_FIELDS:
            for part, index, item in iter_items(parts, field):
                if not get_str(item, "name"):  # Neither helmfile nor Helm objects.
                    message = f"{title}: this `{field}` entry has no name, so it has no effect."
                    yield Notice(message, *part.locate(field, index))
        yield from resolve_release(entry, ("chart",), release, self._repository)

    def _iter_layers(
        self, parts: Sequence[GitOpsObject], fields: Fields, embedded: Sequence[object] | None
    ) -> Iterator[ValuesLayer | UnresolvedTarget]:
        """Yield a release's values. `fields` includes the helmfile's defaults.

        If the program ran, `embedded` has the content of each existing item of `values`, in order.
        """
        entry, contents = merge_parts(parts), iter(embedded or ())
        for part, index, item in iter_items(parts, "values"):
            if not isinstance(item, str):
                next(contents, None)
                if embedded is None:
                    yield part.build_layer("values", index)
                else:
                    yield _build_evaluated_layer(entry, item)
                continue

            file = self._find_values_file(entry, item, index)
            if file is None:
                if get_str(fields, "missingFileHandler") in ("", "Error"):
                    name = get_str(entry.data, "valuesPathPrefix") + item
                    path = resolve_path(entry, name) or name
                    message = f"values file '{item}' is not in the repository"
                    doubts = self._find_path_doubts(name, entry, fields)
                    yield part.build_missing_path(path, message, "values", index, doubts=doubts)
                continue
            text, content = self._repository.read(file), next(contents, None)
            if text is not None and not (file.endswith(".gotmpl") and "{{" in text):
                yield ValuesLayer(file, text)
            elif text and embedded:
                yield _build_evaluated_layer(entry, content)
                # This layer changes nothing, but lets findings point into the template.
                yield ValuesLayer(file, trace_values(text, as_mapping(content)))
            else:
                advice = f"; {COMMAND_ADVICE}" if self._program else ""
                message = f"values file '{file}' is not plain YAML{advice}"
                failure = part.build_unresolved(message, "values", index)
                yield replace(failure, needs_program=self._program is None)

    def _find_path_doubts(self, name: str, entry: GitOpsObject, fields: Fields) -> Doubts:
        if fields.get("hooks"):  # A hook may create the path.
            return (UNKNOWN_INPUT,)
        return self._repository.find_path_doubts(resolve_path(entry, name) or "")

    def _find_values_file(self, entry: GitOpsObject, name: str, index: int) -> str | None:
        """Return the file that an item of `values` names, or None if no file matches."""
        files = self._glob(entry.file, get_str(entry.data, "valuesPathPrefix") + name)
        if len(files) > 1:
            message = f"'{name}' matches several files, which helmfile rejects"
            entry.fail(message, "values", index)
        return files[0] if files else None

    def _iter_parameters(self, parts: Sequence[GitOpsObject]) -> Iterator[HelmParameter]:
        entry = parts[-1]  # Paths are relative to the entry's file, even if inherited.
        for field in _PARAMETER_FIELDS:
            for part, index, item in iter_items(parts, field):
                value, file = format_scalar(get_field(item, "value")), get_str(item, "file")
                value = _SECRET_REFERENCE.sub(UNKNOWN_VALUE, value)
                if file:
                    content = read_values_file(entry, file, (field, index), self._repository)
                    value = collect_layers([content])[0].text
                elif values := as_list(get_field(item, "values")):
                    value = "{" + ",".join(map(format_scalar, values)) + "}"
                if value and get_str(item, "name"):
                    parameter = build_parameter(
                        part, get_str(item, "name"), value, field, index, "value"
                    )
                    yield parameter._replace(force_string=field == "setString", literal=bool(file))


def _mark_shared(parts: Sequence[GitOpsObject], environments: set[str]) -> Sequence[GitOpsObject]:
    """Record that a release goes to several environments, unless it names its own cluster."""
    if len(environments) < 2 or get_str(merge_parts(parts).data, "kubeContext"):
        return parts
    *templates, entry = parts
    reason = (
        f"{entry.file} gives the same values to the environments "
        f"{join_truncated(sorted(environments))}, and the usage is from only one cluster"
    )
    return [*templates, replace(entry, sharing_reason=reason)]


def _check_settings(part: GitOpsObject) -> Iterator[TargetResolution]:
    """Report the unknown and malformed fields of a helmfile, outside `releases`."""
    yield from check_fields(part, "helmfile", part.data, title=f"helmfile {part.file}")
    defaults, title = part.data.get("helmDefaults"), f"helmDefaults of {part.file}"
    yield from check_fields(part, "helmfile release", defaults, "helmDefaults", title=title)


def _build_evaluated_entry(release: Fields, file: str, template: str) -> GitOpsObject:
    """Wrap a release or the settings that the program printed. `template` is the helmfile."""
    fields = {key: release[key] for key in release if key not in _EVALUATED_FIELDS + _OUTPUT_FIELDS}
    # As one line of JSON, all fields are located where the template names the release.
    name = re.search(rf"name: *\W?{re.escape(get_str(release, 'name'))}(?![\w-])", template)
    line = template.count("\n", 0, name.start()) + 1 if name else 1
    source = Source(file, file, json.dumps(fields))
    return GitOpsObject(Document(source, 0, line, fields), fields, ())


def _build_evaluated_layer(release: GitOpsObject, values: object) -> ValuesLayer:
    return ValuesLayer(
        release.file, json.dumps(values), line=release.document.line, is_generated=True
    )
