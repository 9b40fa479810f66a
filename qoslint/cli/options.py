"""Options, shell completion and console output shared by the commands."""

from __future__ import annotations

import json
import os
import shutil
import sys
import tempfile
from collections.abc import Callable, Iterable
from functools import wraps
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, TypeVar

import click

from qoslint.api.plugin_loader import load_plugins
from qoslint.api.project import SIGNALS, Result, load
from qoslint.cli.progress import show_progress
from qoslint.cli.streams import print_stderr
from qoslint.config.overrides import PRESETS, Options
from qoslint.config.paths import escapes_repository
from qoslint.core.errors import UsageError
from qoslint.core.findings import Coverage, Notice
from qoslint.engine.registry import load_pages
from qoslint.model.nodes.presets import load_node_profiles
from qoslint.output.escaping import escape_ci_commands
from qoslint.output.formats.summary import (
    describe_coverage_gaps,
    describe_unread_files,
    format_notice,
)
from qoslint.output.style import ANSI_PALETTE, PLAIN_PALETTE, Style

if TYPE_CHECKING:
    import click
    from click.shell_completion import CompletionItem

COMPLETION_ENV_VAR = "_QOSLINT_COMPLETE"
"""The variable through which a shell requests completions; see `click.shell_completion`."""


def complete_files(_: click.Context, __: click.Parameter, incomplete: str) -> list[CompletionItem]:
    """Complete file and directory names."""
    return _delegate_to_shell(incomplete, "file")


def complete_directories(
    _: click.Context, __: click.Parameter, incomplete: str
) -> list[CompletionItem]:
    """Complete directory names."""
    return _delegate_to_shell(incomplete, "dir")


def complete_rule_codes(
    _: click.Context, __: click.Parameter, incomplete: str
) -> list[CompletionItem]:
    """Complete the last rule code of a comma-separated list."""
    from click.shell_completion import CompletionItem

    before, comma, prefix = incomplete.rpartition(",")
    return [
        CompletionItem(f"{before}{comma}{page.code}", help=page.summary)
        for page in load_pages(load_plugins().rule_packs)
        if page.code.startswith(prefix.upper())
    ]


def _delegate_to_shell(incomplete: str, kind: str) -> list[CompletionItem]:
    from click.shell_completion import CompletionItem

    return [CompletionItem(incomplete, type=kind)]


DEFAULT_SCENARIO = "peak"

_Callback = Callable[..., int]
_Document = TypeVar("_Document")


def choose_style(color: str, verbosity: int = 0) -> Style:
    """Choose colors by --color, then NO_COLOR, FORCE_COLOR and terminal detection."""

    palette = ANSI_PALETTE if _is_color_enabled(color) else PLAIN_PALETTE
    if sys.stdout is not None and sys.stdout.isatty():
        return Style(palette, shutil.get_terminal_size().columns, verbosity, is_terminal=True)
    return Style(palette, verbosity=verbosity)


def _is_color_enabled(color: str) -> bool:
    if color != "auto":
        return color == "always"
    if os.environ.get("NO_COLOR"):
        return False
    return bool(os.environ.get("FORCE_COLOR")) or (sys.stdout is not None and sys.stdout.isatty())


def print_notices_and_gaps(notices: Iterable[Notice], coverage: Coverage) -> None:
    """Print notices to stderr, followed by the coverage gaps they do not mention."""

    reported_unread = print_notices(notices)
    if gaps := describe_coverage_gaps(coverage, reported_unread):
        unread = sum(coverage.not_understood.values()) - reported_unread
        print_stderr(
            f"qoslint: not checked: {gaps}{'.' if unread else ''}{describe_unread_files(unread)}"
        )


def print_notices(notices: Iterable[Notice]) -> int:
    """Print notices to stderr and return the number of unread files they mention."""

    reported_unread = 0
    for notice in notices:
        reported_unread += notice.unread_count
        print_stderr(
            f"qoslint: {format_notice(notice)}{describe_unread_files(notice.unread_count)}"
        )
    return reported_unread


def dump_json(document: object) -> str:
    """Serialize a document as ASCII JSON with all control characters escaped."""

    return json.dumps(document, indent=1).replace("\x7f", "\\u007f") + "\n"


def print_text(text: str) -> None:
    """Print human-readable text to stdout, escaping CI commands.

    Use `write_output` for machine-readable documents.
    """

    write_output(escape_ci_commands(text))


def write_output(text: str, file: str = "-") -> None:
    """Write `text` unchanged to stdout (`-`), or atomically to a file.

    Raises:
        UsageError: The write fails, for example on a full disk.
    """
    content = text.encode("utf-8", "backslashreplace")
    if file == "-":
        if sys.stdout is None:
            return  # stdout was closed at startup (`>&-`)
        try:
            sys.stdout.buffer.write(content)
            sys.stdout.buffer.flush()
        except BrokenPipeError:
            # The reader closed the pipe. Prevent the flush at exit from failing too.
            os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        except OSError as error:
            os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
            raise UsageError(f"cannot write to standard output: {error.strerror}") from error
        return
    _write_atomically(file, content)


def _write_atomically(file: str, content: bytes) -> None:

    target = Path(file)
    if escapes_repository(target):
        raise UsageError(f"cannot write {file!r}: a symbolic link leads out of the repository")
    try:
        if target.exists() and not target.is_file():
            target.write_bytes(content)  # do not replace a device or pipe with a file
            return
        descriptor, name = tempfile.mkstemp(dir=target.parent)
        temporary = Path(name)
        try:
            with os.fdopen(descriptor, "wb") as stream:
                stream.write(content)
            temporary.chmod(_get_file_mode(target))
            temporary.replace(target)
        finally:
            temporary.unlink(missing_ok=True)
    except OSError as error:
        raise UsageError(f"cannot write {file!r}: {error.strerror}") from error


def _get_file_mode(target: Path) -> int:
    """Return the existing or default mode: later CI steps may run as another user."""
    if target.exists():
        return target.stat().st_mode & 0o777
    mask = os.umask(0)
    os.umask(mask)
    return 0o666 & ~mask


class Output(NamedTuple):
    """The output options of a command."""

    format: str
    style: Style

    def print(
        self,
        document: _Document,
        render: Callable[[_Document, Style], str],
        render_markdown: Callable[[_Document, Style], str] | None = None,
    ) -> None:
        """Print a document as JSON, Markdown or text."""
        if self.format == "json":
            write_output(dump_json(document))
        elif self.format == "markdown" and render_markdown:
            print_text(render_markdown(document, self.style))
        else:
            print_text(render(document, self.style))

    def run(self, compute: Callable[[], Result[_Document]]) -> _Document:
        """Compute a document with a progress indicator, and print its caveats to stderr."""
        with show_progress():
            document, coverage, notices = compute()
        print_notices_and_gaps(notices if self.style.verbosity >= 0 else (), coverage)
        return document


def output_options(*formats: str, extensible: bool = False) -> Callable[[_Callback], _Callback]:
    """Add -o, -q, -v and --color, passed as `output`. The first format is the default.

    If `extensible`, other format names are accepted and the command must validate them.
    """

    def decorate(command: _Callback) -> _Callback:
        @click.option(
            "-o",
            "--format",
            *(() if extensible else ("--output",)),  # kubectl's name; `check` has its own
            "format_name",
            metavar="FORMAT",
            default=formats[0],
            type=str if extensible else click.Choice(formats),
            help=f"Output format: {', '.join((f'{formats[0]} (default)', *formats[1:]))}.",
        )
        @click.option("-q", "--quiet", is_flag=True, help="Print only the result.")
        @click.option("-v", "--verbose", is_flag=True, help="Also print details and assumptions.")
        @click.option(
            "--color",
            type=click.Choice(("auto", "always", "never")),
            default="auto",
            metavar="WHEN",
            help="Use color: auto (default), always, never. Respects NO_COLOR and FORCE_COLOR.",
        )
        @wraps(command)
        def wrapper(
            format_name: str, quiet: bool, verbose: bool, color: str, **params: object
        ) -> int:
            if quiet and verbose:
                raise UsageError("--quiet cannot be used with --verbose")
            return command(
                output=Output(format_name, choose_style(color, verbose - quiet)), **params
            )

        return wrapper

    return decorate


def _complete_nodes(_: click.Context, __: click.Parameter, incomplete: str) -> list[str]:
    presets = load_node_profiles(load_plugins().node_profiles)
    return [name for name in presets if name.startswith(incomplete)]


paths_argument = click.argument(
    "paths", nargs=-1, metavar="[PATH]...", shell_complete=complete_files
)
namespace_option = click.option("-n", "--namespace", metavar="NAME", help="Only this namespace.")
cluster_option = click.option("--cluster", metavar="NAME", help="Only this cluster.")
config_from_option = click.option(
    "--config-from",
    metavar="REF",
    help="Read the configuration and baseline from REF, so that a change cannot relax them.",
)
usage_option = click.option(
    "--usage",
    multiple=True,
    metavar="FILE",
    shell_complete=complete_files,
    help="Measured usage: output of `kubectl top pod --containers`, a Prometheus result, "
    "KRR JSON or a usage file. Repeatable.",
)
signal_option = click.option(
    "--signal",
    type=click.Choice(SIGNALS),
    default=SIGNALS[0],
    metavar="SIGNAL",
    help=f"Eviction signal: {SIGNALS[0]} (default), {', '.join(SIGNALS[1:])}.",
)
scenario_option = click.option(
    "--scenario",
    default=DEFAULT_SCENARIO,
    metavar="NAME",
    help="Assumed usage: peak (every pod at its maximum; default), requests, usage (from "
    "--usage), or leak:WORKLOAD (only that workload at its maximum).",
)


def _rule_option(flag: str, text: str) -> Callable[[_Callback], _Callback]:
    return click.option(
        flag, multiple=True, metavar="RULES", shell_complete=complete_rule_codes, help=text
    )


_LOAD_OPTIONS: dict[str, Callable[[_Callback], _Callback]] = {
    "config": click.option(
        "--config",
        metavar="FILE",
        shell_complete=complete_files,
        help="Configuration file. Default: the nearest .qoslint.yaml or pyproject.toml.",
    ),
    "nodes": click.option(
        "--node",
        "nodes",
        multiple=True,
        metavar="NODE",
        shell_complete=_complete_nodes,
        help="Node to use: a configured profile, a preset (eks/m6i.2xlarge), an instance type, "
        "a profile file, or cpu=8,memory=32Gi. Repeatable.",
    ),
    "kube_version": click.option(
        "--kube-version",
        metavar="VERSION",
        help="Kubernetes version of all clusters, such as 1.33.",
    ),
    "exclude": click.option(
        "--exclude",
        multiple=True,
        metavar="PATTERN",
        help="Skip files that match a gitignore pattern. Repeatable.",
    ),
    "values": click.option(
        "-f",
        "--values",
        multiple=True,
        metavar="FILE",
        shell_complete=complete_files,
        help="Values file for the chart at PATH. Repeatable.",
    ),
    "set": click.option(
        "--set",
        multiple=True,
        metavar="KEY=VALUE",
        help="Value for the chart at PATH, as in Helm. Repeatable.",
    ),
    "release_namespace": click.option(
        "--release-namespace", metavar="NAME", help="Namespace to render the chart at PATH in."
    ),
    "renderer": click.option(
        "--renderer",
        type=click.Choice(("auto", "embedded", "path", "none")),
        metavar="MODE",
        help="Helm and Kustomize to use: embedded, path (from $PATH), none, or auto (embedded "
        "if available; default).",
    ),
    "cache_dir": click.option(
        "--cache-dir",
        metavar="DIR",
        envvar="QOSLINT_CACHE_DIR",
        show_envvar=True,
        shell_complete=complete_directories,
        help="Cache directory. Default: qoslint in $XDG_CACHE_HOME or ~/.cache.",
    ),
    "no_cache": click.option("--no-cache", is_flag=True, help="Do not read or write the cache."),
    "preset": click.option(
        "--preset",
        type=click.Choice(PRESETS),
        metavar="NAME",
        help="Rule set: default, pedantic or strict. Each includes the previous one.",
    ),
    "select": _rule_option(
        "--select", "Run only these rules: comma-separated codes, prefixes (QOS1) or names."
    ),
    "extend": _rule_option("--extend", "Also run these rules."),
    "ignore": _rule_option("--ignore", "Do not run these rules."),
    "baseline": click.option("--baseline", metavar="FILE", help="Suppress the findings in FILE."),
}
RENDERER_OPTIONS = ("renderer", "cache_dir", "no_cache")
PROJECT_OPTIONS = (
    "config",
    "nodes",
    "kube_version",
    "exclude",
    "values",
    "set",
    "release_namespace",
    *RENDERER_OPTIONS,
)


def load_options(*names: str) -> Callable[[_Callback], _Callback]:
    """Add the options for the named keys of `Options`, passed together as `options`."""

    def decorate(command: _Callback) -> _Callback:
        @wraps(command)
        def wrapper(**params: object) -> int:
            options = {name: params.pop(name) for name in names}
            if options.get("values") or options.get("set"):
                # As in Helm, -n then selects the namespace of the release.
                options["release_namespace"] = options["release_namespace"] or params.get(
                    "namespace"
                )
            return command(options=options, **params)

        for name in names:
            _LOAD_OPTIONS[name](wrapper)
        return wrapper

    return decorate


def pass_project(command: _Callback) -> _Callback:
    """Add PATH and the input and rendering options, and pass the loaded `project`."""

    @paths_argument
    @load_options(*PROJECT_OPTIONS)
    @wraps(command)
    def wrapper(paths: tuple[str, ...], options: Options, **params: object) -> int:
        return command(project=load(paths, **options), **params)

    return wrapper
