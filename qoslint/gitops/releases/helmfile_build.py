"""Evaluation of templated helmfiles by the `helmfile` program, which needs `--allow-exec`.

`helmfile build` prints a helmfile with its templates evaluated for one environment.
qoslint then renders each release itself, so that findings point into the values files.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from qoslint.core.fields import Fields, as_mapping, get_field
from qoslint.core.system.process import run_process
from qoslint.core.system.scratch import ScratchDirectory
from qoslint.core.text import truncate_start
from qoslint.renderers.helm.values import merge_maps
from qoslint.source.document import load_yaml, parse_valid_documents
from qoslint.source.syntax.json_text import dump_json
from qoslint.source.syntax.loader import YamlError

DEFAULT_ENVIRONMENT = "default"
_NO_RELEASES_STATUS = 3
_MAX_VARIABLES = 30
_MAX_ERROR_LENGTH = 300
_SOURCE_COMMENT = re.compile(r"^#  Source: (.*)$", re.MULTILINE)
_MISSING_VARIABLE = re.compile(r"required env var `(\w+)` is not set")
_FAILED_HOOK = re.compile(r"hook\[[^\]\n]{0,99}\]: command ")
_KEY_LINE = re.compile(r"( *+)(-(?= )|[\w./-]++(?=:))")
_HELM_WRAPPER = """\
#!/bin/sh
case " $* " in
*" registry login "*) ;;
*" pull "*)
  while [ $# -gt 0 ] && [ "$1" != --destination ]; do shift; done
  [ -n "$2" ] && mkdir -p "$2/chart" && echo "name: chart" > "$2/chart/Chart.yaml" ;;
*) PATH=${PATH#*:} exec helm "$@" ;;
esac
"""
"""A `helm` that only pretends to download. `helmfile build` pulls OCI charts, but reads none."""


class HelmfileError(Exception):
    """helmfile cannot run, or fails. The message has no final period."""


@dataclass(frozen=True)
class BuiltHelmfile:
    """A helmfile without templates. `file` is relative to the root."""

    file: str
    settings: Fields
    embedded: Fields
    """`settings` with the content of each values file in place of its name; empty on failure."""


class HelmfileProgram:
    """The `helmfile` on the PATH."""

    def __init__(self, root: Path) -> None:
        """Store the root of the repository."""
        self._root = root
        self.placeholders: dict[str, str] = {}
        """The environment variables that `requiredEnv` has asked for."""

    def build(self, file: str, environment: str) -> list[BuiltHelmfile]:
        """Evaluate a helmfile and its nested helmfiles, or raise HelmfileError."""
        with ScratchDirectory() as directory:
            (directory / "helm").write_text(_HELM_WRAPPER, "utf-8")
            (directory / "helm").chmod(0o700)
            path = f"{directory}{os.pathsep}{os.environ.get('PATH', '')}"
            states = self._parse_states(self._run(file, environment, path), file)
            try:
                output = self._run(file, environment, path, embed_values=True)
                embedded = dict(enumerate(data for _, data in self._parse_states(output, file)))
            except HelmfileError:  # Embedding also decrypts secrets, which needs private keys.
                embedded = {}
        return [
            BuiltHelmfile(source, settings, embedded.get(index, {}))
            for index, (source, settings) in enumerate(states)
        ]

    def _run(self, file: str, environment: str, path: str, *, embed_values: bool = False) -> str:
        directory, name = posixpath.split(file)
        command = ["helmfile", f"--file={name}", f"--environment={environment}", "build"]
        variables = {"PATH": path}
        if embed_values:
            command.append("--embed-values")
            # Like Helm, the older YAML library accepts duplicate keys in values.
            variables["HELMFILE_GO_YAML_V3"] = "false"
        for _attempt in range(_MAX_VARIABLES):
            try:
                process = run_process(
                    command, cwd=self._root / directory, environment=self.placeholders | variables
                )
            except (OSError, ValueError) as error:
                raise HelmfileError("cannot run helmfile; put it on the PATH") from error
            if process.exceeded:
                raise HelmfileError(f"helmfile {process.exceeded}")
            if process.status in (0, _NO_RELEASES_STATUS):
                return process.stdout.decode(errors="replace")
            stderr = process.stderr.decode(errors="replace").replace(f"{self._root}/", "")
            missing = _MISSING_VARIABLE.search(stderr)
            if missing is None:
                break
            self.placeholders[missing[1]] = f"${{{missing[1]}}}"
        cause = " ".join(stderr.split())
        cause = truncate_start(cause, _MAX_ERROR_LENGTH)  # The innermost cause comes last.
        if _FAILED_HOOK.search(stderr):
            cause += ". Move a hook that needs a cluster to the `presync` event of a release"
        raise HelmfileError(f"helmfile failed: {cause}")

    def _parse_states(self, output: str, file: str) -> list[tuple[str, Fields]]:
        states = []
        for document in parse_valid_documents(file, output):
            comment = _SOURCE_COMMENT.search(document.text)
            path = (
                self._root / posixpath.dirname(file) / comment[1] if comment else self._root / file
            )
            source = os.path.relpath(path, self._root)
            if source.startswith("../"):
                raise HelmfileError("it includes a helmfile from outside the repository")
            states.append((source, as_mapping(document.data)))
        return states


def list_environments(template: str) -> list[str]:
    """Return the names of the environments that a helmfile lists literally."""
    paths = _find_key_lines(template).values()
    return [path[-1] for path in paths if path[:-1] == ("environments",)]


def trace_values(template: str, values: Fields) -> str:
    """Write the `values` of a `.gotmpl` file as YAML, on the lines where the template has them.

    Keys that cannot be traced are left out.

        {{ if .Values.big }}
        limits:                           limits:
          memory: {{ .Values.size }}        memory: "2Gi"
        {{ end }}
    """
    paths = _find_key_lines(template)
    counts = Counter(paths.values())
    # A key that occurs twice is in two branches, and either may have been taken.
    traced = {}
    for index, path in paths.items():
        if get_field(values, *path) is None:
            continue
        if all(counts[path[: depth + 1]] == 1 for depth in range(len(path))):
            traced[index] = path
    parents = {path[:-1] for path in traced.values()}
    lines = []
    for index, line in enumerate(template.split("\n")):
        if index in traced:
            path = traced[index]
            value = "" if path in parents else dump_json(get_field(values, *path))
            lines.append(f"{line.partition(':')[0]}: {value}")
        else:
            lines.append("")
    text = "\n".join(lines)
    try:
        is_equivalent = merge_maps(values, as_mapping(load_yaml(text))) == values
    except YamlError:
        return ""
    return text if is_equivalent else ""


def _find_key_lines(template: str) -> Mapping[int, tuple[str, ...]]:
    """Map 0-based lines to the path of their key, judging by indentation. "-" is a list item."""
    paths = {}
    keys: dict[int, str] = {}
    for index, line in enumerate(template.split("\n")):
        if match := _KEY_LINE.match(line):
            indent = len(match[1])
            keys = {column: key for column, key in keys.items() if column < indent}
            keys[indent] = match[2]
            paths[index] = tuple(keys.values())
    return paths
