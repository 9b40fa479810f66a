"""Go templates with Sprig, as Argo CD and Flux use them, evaluated by Helm's template engine.

Helm's delimiters, functions and handling of missing keys are fixed, so each template is translated
token by token and written to a temporary chart. For example, `{{ .app.replicas }}` becomes
`{{ (.app).replicas }}`, so that a missing `app` is not an error.

Values can only give Helm a `map[string]any`, but Argo CD's labels are a `map[string]string`:
`index` gives "" for a missing label, and `hasKey` fails. Such a map is passed as the annotations of
a subchart, which have that type.

A template that only prints string fields needs no Helm, and is evaluated here.
"""

from __future__ import annotations

import base64
import contextlib
import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import chain, pairwise
from pathlib import Path
from typing import NamedTuple, TypeAlias, TypeVar

from qoslint.core.fields import Fields, as_string_map, get_field
from qoslint.core.grouping import group_by
from qoslint.core.serialization import decode_record, encode_record, register_types
from qoslint.core.system.cache import NO_CACHE, Cache
from qoslint.core.system.process import DEFAULT_LIMITS
from qoslint.core.system.scratch import ScratchDirectory
from qoslint.gitops.tpl_function import build_tpl_helper, find_new_text
from qoslint.renderers.errors import RendererUnavailableError, TemplateError
from qoslint.renderers.helm.renderers import HelmRequest, HelmResponse
from qoslint.renderers.helm.rendering import get_runner
from qoslint.renderers.records import HelmRenderer
from qoslint.renderers.secrets import iter_scalars
from qoslint.source.files.urls import iter_credentials
from qoslint.source.syntax.json_text import dump_json

_Item = TypeVar("_Item")
_Result = TypeVar("_Result")

MAX_OUTPUT_LENGTH = 1_000_000
_MAX_TOTAL_LENGTH = 200_000_000
_MAX_TOTAL_SECONDS = 60
_BATCH_SIZE = 50
_MAX_NEW_TEXTS = 30
"""Each text of `tpl` that is not a parameter costs another render."""


class _Failure(NamedTuple):
    """The arguments of a TemplateError."""

    message: str
    is_certain: bool = False
    is_syntax_error: bool = False


class _NewText(NamedTuple):
    """A text that `tpl` got at run time. The job must be repeated with a translation of it."""

    text: str


register_types(_Failure, _NewText)
_Outcome: TypeAlias = list[str] | _Failure | _NewText


class _PendingError(Exception):
    """A template is queued for the next batch."""


class Dialect(NamedTuple):
    """The options of a controller's template engine."""

    strict: bool = False
    """`missingkey=error`."""
    delimiters: tuple[str, str] = ("{{", "}}")
    functions: tuple[tuple[str, str], ...] = ()
    """The controller's own functions, each with its replacement.

    In a replacement such as `f | g`, the arguments of the function go to `f`.
    """
    function_names: tuple[str, ...] = ()
    """The controller's functions, except Go's built-ins. If empty, Helm's are accepted."""
    is_cacheable: bool = False
    """Whether output may be written to disk, because the controller never templates Secrets."""


class _Program(NamedTuple):
    """The templates of one call, which become one chart."""

    templates: tuple[str, ...]
    dialect: Dialect


class _Job(NamedTuple):
    program: _Program
    data: str
    """The value of `.`, as JSON."""
    string_maps: tuple[tuple[tuple[str, ...], str], ...]
    """The path and JSON of each `map[string]string` in `data`."""
    texts: tuple[str, ...]
    """The texts that `tpl` may evaluate. They call only the controller's functions."""


def _reject_helm() -> HelmRenderer:
    raise RendererUnavailableError("Go templates need Helm")


class GoTemplateEngine:
    """An evaluator that batches templates, because starting Helm costs more than rendering.

    `render` must be called inside `run`. If the output is not known yet, `render` queues the
    templates and raises. `run` evaluates the queue, and then calls the interrupted function again.
    """

    def __init__(
        self,
        find_helm: Callable[[], HelmRenderer] = _reject_helm,
        cache: Cache = NO_CACHE,
        identify: Callable[[], str] = str,
        record_use: Callable[[], None] = lambda: None,
    ) -> None:
        """Store a function that returns Helm or raises RendererUnavailableError.

        `identify` returns the identity of Helm and of this code, for cache keys. `record_use` is
        called whenever a result depends on Helm.
        """
        self._find_helm = find_helm
        self._cache = cache
        self._identify = identify
        self._record_use = record_use
        self._queue: dict[_Job, None] = {}
        self._outputs: dict[_Job, _Outcome] = {}
        self._seconds = 0.0
        self._length = 0
        self.is_reliable = True
        """Whether every error so far would recur in another run."""

    def run(self, function: Callable[[_Item], _Result], items: Sequence[_Item]) -> list[_Result]:
        """Apply a repeatable function that calls `render` to each item."""
        results: dict[int, _Result] = {}
        while len(results) < len(items):
            if self._queue:
                self._evaluate_queue()
            for index, item in enumerate(items):
                if index not in results:
                    with contextlib.suppress(_PendingError):
                        results[index] = function(item)
        return [results[index] for index in range(len(items))]

    def render(
        self,
        templates: Sequence[str],
        data: Fields,
        dialect: Dialect,
        string_maps: Sequence[tuple[str, ...]] = (),
    ) -> list[str]:
        """Return the output of each template, or raise TemplateError.

        `string_maps` are the paths in `data` whose type is `map[string]string`.
        """
        with contextlib.suppress(LookupError):
            return [_substitute_fields(template, data, dialect) for template in templates]
        for template in templates:
            _check_functions(template, dialect, is_syntax_error=True)
        self._record_use()
        program = _Program(tuple(templates), dialect)
        encoded, texts = json.dumps(data, default=dict), _list_likely_texts(program, data)
        for _ in range(_MAX_NEW_TEXTS + 1):
            maps = tuple(_encode_string_maps(data, string_maps, "".join((*templates, *texts))))
            output = self._get_output(_Job(program, encoded, maps, texts))
            if isinstance(output, list):
                return output
            if isinstance(output, _Failure):
                raise TemplateError(**output._asdict())
            # Other parameters may give another text, so the template itself is not at fault.
            _check_functions(output.text, dialect, is_syntax_error=False)
            texts += (output.text,)
        raise TemplateError(f"a Go template builds more than {_MAX_NEW_TEXTS} texts for tpl")

    def _get_output(self, job: _Job) -> _Outcome:
        """Return the result of a job, or queue the job and interrupt the caller."""
        if job not in self._outputs:
            self._length += len(job.data) + sum(map(len, job.texts))
            if self._is_over_budget:
                self.is_reliable = False
                raise TemplateError("the Go templates of this repository exceed 60 s or 200 MB")
            cached = None if job in self._queue else self._cache.get(self._build_key(job))
            if cached is None:
                self._queue[job] = None
                raise _PendingError
            self._record(job, decode_record(cached))
        return self._outputs[job]

    @property
    def _is_over_budget(self) -> bool:
        return self._seconds > _MAX_TOTAL_SECONDS or self._length > _MAX_TOTAL_LENGTH

    def _evaluate_queue(self) -> None:
        batches, self._queue = _split_into_batches([*self._queue]), {}
        try:
            while batches and not self._is_over_budget:
                failed = self._evaluate_batches(batches, self._find_helm())
                batches = [[job] for job in failed]
        except RendererUnavailableError as error:
            self.is_reliable = False
            for job in chain.from_iterable(batches):
                self._outputs[job] = _Failure(str(error))

    def _evaluate_batches(
        self, batches: Sequence[Sequence[_Job]], helm: HelmRenderer
    ) -> list[_Job]:
        """Render each batch at once. Return the jobs that failed together, to be retried alone."""
        failed: list[_Job] = []
        with ScratchDirectory() as directory:
            requests = [
                _build_request(directory / str(number), jobs) for number, jobs in enumerate(batches)
            ]
            responses = get_runner(helm)(helm.command, directory, requests, DEFAULT_LIMITS)
            for jobs, response in zip(batches, responses, strict=True):
                self._seconds += response.seconds
                failed += self._record_response(jobs, response)
                if self._is_over_budget:
                    break
        return failed

    def _record_response(self, jobs: Sequence[_Job], response: HelmResponse) -> Sequence[_Job]:
        """Record the result of a batch. Return the jobs to retry if several failed as one."""
        program = jobs[0].program
        count = len(program.templates)
        output = _parse_response(response, count * len(jobs))
        if isinstance(output, list):
            for number, job in enumerate(jobs):
                self._record(job, output[number * count : (number + 1) * count])
                self._store(job)
            return ()
        if len(jobs) > 1:
            return jobs
        self._outputs[jobs[0]] = output
        self.is_reliable &= response.cacheable
        if response.cacheable:
            self._store(jobs[0])
        return ()

    def _store(self, job: _Job) -> None:
        """Cache the result of a job, unless it may repeat a credential of a URL."""
        if not job.program.dialect.is_cacheable:
            return
        record = encode_record(self._outputs[job])
        if not any(iter_credentials(record)):
            self._cache.put(self._build_key(job), record)

    def _record(self, job: _Job, output: _Outcome) -> None:
        self._outputs[job] = output
        if isinstance(output, list):
            self._length += sum(map(len, output))

    def _build_key(self, job: _Job) -> str:
        return json.dumps([self._identify(), job])


def _list_likely_texts(program: _Program, data: Fields) -> tuple[str, ...]:
    """Return the parameters that `tpl` may evaluate. Knowing them beforehand saves renders."""
    templates, dialect = program
    if "tpl" not in dialect.function_names or not any("tpl" in item for item in templates):
        return ()
    texts = dict.fromkeys(text for text in iter_scalars(data) if "{{" in text)
    return tuple(text for text in texts if not _find_unknown_function(text, dialect))


def _encode_string_maps(
    data: Fields, paths: Iterable[tuple[str, ...]], templates: str
) -> Iterator[tuple[tuple[str, ...], str]]:
    for path in paths:
        value = get_field(data, *path)
        # Each map costs a subchart, so a map that no template names is left out.
        if path[-1] in templates and value == as_string_map(value):
            yield path, dump_json(value)


def _split_into_batches(jobs: Iterable[_Job]) -> list[list[_Job]]:
    """Group the jobs that differ only in their data, at most `_BATCH_SIZE` at a time."""
    batches = []
    for group in group_by(jobs, lambda job: job.program).values():
        for start in range(0, len(group), _BATCH_SIZE):
            batches.append(group[start : start + _BATCH_SIZE])
    return batches


def gather(function: Callable[[_Item], _Result], items: Iterable[_Item]) -> list[_Result]:
    """Apply a function to each item, so that the templates of all items share one batch."""
    results, is_pending = [], False
    for item in items:
        try:
            results.append(function(item))
        except _PendingError:
            is_pending = True
    if is_pending:
        raise _PendingError
    return results


def _substitute_fields(template: str, data: Fields, dialect: Dialect) -> str:
    """Evaluate a template that only prints string fields. Otherwise raise LookupError."""
    left, right = dialect.delimiters
    first, *chunks = template.split(left)
    parts = [first]
    for chunk in chunks:
        action, closed, text = chunk.partition(right)
        root, *names = action.strip().split(".")
        value = get_field(data, *names)
        is_field_chain = not root and all(map(str.isidentifier, names))
        if not (closed and is_field_chain and isinstance(value, str)):
            raise LookupError(action)
        parts += [value, text]
    return join_output(parts)


def join_output(parts: Sequence[str]) -> str:
    """Concatenate the output of a template, or raise TemplateError above the length limit."""
    if sum(map(len, parts)) > MAX_OUTPUT_LENGTH:
        raise TemplateError(f"the output of a template exceeds {MAX_OUTPUT_LENGTH:,} characters")
    return "".join(parts)


_TOKEN = re.compile(
    r"""/\*.*?(?:\*/|\Z)|"(?>(?:[^"\\]|\\.)*)"?|`[^`]*+`?|'(?>(?:[^'\\]|\\.)*)'?
    |\)[.\w]*|\d[.\w]*
    |slugify\s++(?P<length>\d{1,4})(?:\s++(?P<smart>true|false))?
    |(?=[$\w]|\.\w)(?P<root>\$?\w*)(?P<fields>(?:\.\w+)*)
    |.""",
    re.VERBOSE | re.DOTALL,
)
_STRING_MAP_NAMES = ("labels", "annotations", "values")
_GO_WORDS = """
    and block break call continue define else end eq false ge gt html if index js le len lt ne nil
    not or print printf println range slice template true urlquery with
"""
"""The keywords and functions of text/template."""
_SLUG_CALL = re.compile(r'include "(slug (\d{1,4}) (true|false))"')

_HELPERS = """
{{- define "require" }}{{ $value := first . }}{{ range rest . }}{{ if kindIs "map" $value }}
  {{- if typeIs "map[string]string" $value }}{{ $value = toJson $value | fromJson }}{{ end }}
  {{- if and (typeIs "map[string]interface {}" $value) (not (hasKey $value .)) }}
    {{- fail (printf "map has no entry for key %q" .) }}
  {{- end }}{{ $value = index $value . }}
{{- end }}{{ end }}{{ end }}
{{- define "normalize" }}
  {{- regexReplaceAll "[^-a-z0-9.]" (lower .) "-" | trunc 253 | trimAll "-." }}
{{- end }}
{{- define "checkYaml" }}{{ $error := get (fromYaml .) "Error" }}
  {{- if and $error (not (contains "Error" .)) }}{{ fail $error }}{{ end }}{{ . }}
{{- end }}
{{- define "checkYamlArray" }}{{ $error := fromYamlArray . | first | toString }}
  {{- if and (regexMatch "^error (converting|unmarshaling) " $error) (not (contains $error .)) }}
    {{- fail $error }}
  {{- end }}{{ . }}
{{- end }}
{{- define "jsonOrNull" }}{{ ternary . "null" (hasKey (fromJson (cat "{\\"v\\":" . "}")) "v") }}
{{- end }}
{{- define "slug" }}
  {{- $slug := regexReplaceAll "[^a-z0-9]+" (lower .text) "-" | trimAll "-" }}
  {{- if and .smart (gt (len $slug) .length) }}
    {{- $slug = regexReplaceAll "-[^-]*$" (trunc (int (add1 .length)) $slug) "" }}
  {{- end }}{{ trunc .length $slug | trimAll "-" }}
{{- end }}
"""
_LOAD_DATA = """
{{- $data := mustFromJson .json }}
{{- range .maps }}{{ $parent := $data }}
  {{- range initial .path }}{{ $parent = index $parent . }}{{ end }}
  {{- $_ := set $parent (last .path) (index $.Subcharts .chart).Chart.Annotations }}
{{- end }}"""


def _escape_text(text: str) -> str:
    """Protect literal braces, which Helm would take for its own delimiters."""
    return text.replace("{", '{{"{"}}')


def _split_actions(template: str, dialect: Dialect) -> Iterator[str | list[re.Match[str]]]:
    """Yield the literal texts, and the tokens of each action. An unclosed action comes last."""
    left, right = dialect.delimiters
    position = 0
    while (start := template.find(left, position)) >= 0:
        yield template[position:start]
        tokens: list[re.Match[str]] = []
        position = start + len(left)
        while not template.startswith(right, position):
            token = _TOKEN.match(template, position)
            if token is None:
                yield tokens
                return
            tokens.append(token)
            position = token.end()
        yield tokens
        position += len(right)
    yield template[position:]


def _check_functions(template: str, dialect: Dialect, *, is_syntax_error: bool) -> None:
    """Raise TemplateError for a function that the controller lacks, even in a dead branch."""
    if name := _find_unknown_function(template, dialect):
        message = f'a Go template failed: function "{name[:100]}" not defined'
        raise TemplateError(
            message, is_certain=True, is_syntax_error=is_syntax_error, template=template
        )


@lru_cache(maxsize=1024)  # A template is rendered for each parameter set.
def _find_unknown_function(template: str, dialect: Dialect) -> str | None:
    if not dialect.function_names:
        return None
    known = {*dialect.function_names, *_GO_WORDS.split()}
    for part in _split_actions(template, dialect):
        if isinstance(part, str):
            continue
        for token in part:
            name = token["root"] or ""
            if name.isidentifier() and name not in known:
                return name
    return None


def _translate(template: str, dialect: Dialect) -> str:
    parts: list[str] = []
    for part in _split_actions(template, dialect):
        if isinstance(part, str):
            # Only literal text closes the preceding action, so Helm reports an unclosed action.
            parts += ["}}" if parts else "", _escape_text(part)]
        else:
            parts += ["{{", *_translate_action(part, dialect)]
    return "".join(parts)


def _translate_action(tokens: Sequence[re.Match[str]], dialect: Dialect) -> Iterator[str]:
    functions = dict(dialect.functions)
    suffixes = [""]  # What follows the arguments of the command in each open parenthesis.
    for token in tokens:
        is_trim_marker = token[0] == "-" and token is tokens[-1]
        if token[0] == "|" or token[0].startswith(")") or is_trim_marker:
            yield suffixes[-1]
            suffixes[-1] = ""
        if token[0] == "(":
            suffixes.append("")
        elif token[0].startswith(")") and len(suffixes) > 1:
            suffixes.pop()
        text = _translate_token(token, functions, dialect.strict)
        if token[0] in functions and " | " in text:
            text, _, last = text.partition(" | ")
            suffixes[-1] = f" | {last} "
        yield text
    yield suffixes[-1]


def _translate_token(token: re.Match[str], functions: Mapping[str, str], strict: bool) -> str:
    if token["length"]:
        return f'include "slug {token["length"]} {token["smart"] or "true"}"'
    if not token["fields"]:
        return functions.get(token[0], token[0])
    root = functions.get(token["root"], token["root"])
    names = token["fields"].removeprefix(".").split(".")
    if strict:
        keys = " ".join(map(json.dumps, names))
        return f'(or (include "require" (list {root or "."} {keys})) {root}{token["fields"]})'
    expression = f"{root}.{names[0]}"
    for parent, name in pairwise(names):
        # Helm gives "" for a missing field of a `map[string]string`, where Argo CD gives no value.
        conversion = " | toJson | fromJson" if parent in _STRING_MAP_NAMES else ""
        # Without parentheses, Helm rejects a field of a missing map.
        expression = f"({expression}{conversion}).{name}"
    return expression


def _write_chart(directory: Path, program: _Program, texts: Iterable[str]) -> None:
    """Write a chart that prints `output: x,A,B,...`: each template, for each item of `data`."""
    templates, dialect = program
    translations = {text: _translate(text, dialect) for text in texts}
    files = {f"_{number}": _translate(text, dialect) for number, text in enumerate(templates)}
    # Base64 protects the output from Helm, which parses YAML and removes "<no value>".
    outputs = "".join(f',{{{{ include "t/templates/{name}" $data | b64enc }}}}' for name in files)
    slug_calls = set(_SLUG_CALL.findall("".join((*files.values(), *translations.values()))))
    files["_helpers"] = _HELPERS + "".join(
        f'{{{{ define "{name}" }}}}'
        f'{{{{ include "slug" (dict "text" . "length" {length} "smart" {smart}) }}}}{{{{ end }}}}'
        for name, length, smart in slug_calls
    )
    files["_tpl"] = build_tpl_helper(translations)
    files["output.yaml"] = "output: x{{ range .Values.data }}" + _LOAD_DATA + outputs + "{{ end }}"
    (directory / "templates").mkdir(parents=True)
    (directory / "Chart.yaml").write_text("apiVersion: v2\nname: t\nversion: 1.0.0\n", "utf-8")
    for name, text in files.items():
        (directory / "templates" / name).write_text(text, "utf-8", "replace")


def _build_request(chart: Path, jobs: Sequence[_Job]) -> HelmRequest:
    """Write the chart of a batch, with a subchart for each distinct `map[string]string`."""
    _write_chart(chart, jobs[0].program, {text for job in jobs for text in job.texts})
    subcharts: dict[str, str] = {}
    data = []
    for job in jobs:
        maps = []
        for path, content in job.string_maps:
            name = subcharts.setdefault(content, f"m{len(subcharts)}")
            maps.append({"path": path, "chart": name})
        data.append({"json": job.data, "maps": maps})
    for content, name in subcharts.items():
        (chart / "charts" / name).mkdir(parents=True)
        metadata = f"apiVersion: v2\nname: {name}\nversion: 1.0.0\nannotations: {content}\n"
        (chart / "charts" / name / "Chart.yaml").write_text(metadata, "utf-8", "replace")
    return HelmRequest(str(chart), json.dumps({"data": data}), "t", "default", "1.30.0", (), False)


_ERROR_CONTEXT = re.compile(r".*(?:error at \([^()\s]+\)|>|template: gotpl:\d+):\s+", re.DOTALL)
_HELM_FUNCTION = re.compile(r"\b(?:for|calling) (?:include|tpl)\b")
"""Matches an error in a Helm function that stands in for a function of the controller."""


def _parse_response(response: HelmResponse, count: int) -> _Outcome:
    """Return the output of each template, or the failure."""
    if text := find_new_text(response.error):
        return _NewText(text)
    if response.error:
        error = response.error.split("\n\nUse --debug flag")[0][-2000:]
        context = _ERROR_CONTEXT.match(error)
        if context:
            error = error[context.end() :]
        cause = " ".join(error.split())
        is_certain = bool(context) and response.cacheable and not _HELM_FUNCTION.search(cause)
        is_syntax_error = is_certain and "parse error at (" in response.error
        return _Failure(f"a Go template failed: {cause[:300]}", is_certain, is_syntax_error)
    _prefix, *encoded = "".join(response.templates.values()).strip().split(",")
    with contextlib.suppress(ValueError, TemplateError):
        if len(encoded) == count:
            return [join_output([base64.b64decode(text).decode()]) for text in encoded]
    limit = f"{MAX_OUTPUT_LENGTH:,} characters"
    return _Failure(f"the output of a template is not text or exceeds {limit}")
