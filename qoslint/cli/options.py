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
from qoslint.cli.streams import print_stderr
from qoslint.config.loader import Config, load_config
from qoslint.config.lookup import ProjectInputs
from qoslint.config.paths import escapes_repository
from qoslint.core.errors import UsageError
from qoslint.core.findings import Coverage, Notice
from qoslint.engine.plugins.registry import PluginRegistry
from qoslint.engine.registry import load_pages
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.output.escaping import escape_ci_commands
from qoslint.output.formats.summary import (
    describe_coverage_gaps,
    describe_unread_files,
    format_notice,
)
from qoslint.output.style import ANSI_PALETTE, PLAIN_PALETTE, Style
from qoslint.render.options import RendererMode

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
_SCENARIOS = (DEFAULT_SCENARIO, "requests", "usage")

_Callback = Callable[..., int]
_Document = TypeVar("_Document")
_Command = TypeVar("_Command", bound=Callable[..., object])


def path_and_config_options(command: _Command) -> _Command:
    """Add the PATH arguments (`-` is stdin) and --config."""
    path = click.argument("paths", nargs=-1, metavar="[PATH]...", shell_complete=complete_files)
    command = path(command)
    return click.option(
        "--config",
        metavar="FILE",
        shell_complete=complete_files,
        help="Settings to use instead of .qoslint.yaml or [tool.qoslint].",
    )(command)


def rendering_options(command: _Command) -> _Command:
    """Add --renderer, --cache-dir and --no-cache."""
    renderer = click.option(
        "--renderer",
        type=click.Choice(("auto", "embedded", "path", "none")),
        help="What renders charts and kustomizations: what comes with qoslint, else a helm, "
        "kustomize or kubectl on the PATH (auto); only the one or the other; or nothing. By "
        "default what the settings say, else auto; `qoslint doctor` tells what there is.",
    )
    cache = click.option(
        "--cache-dir",
        metavar="DIR",
        envvar="QOSLINT_CACHE_DIR",
        show_envvar=True,
        expose_value=False,
        callback=_store_in_context,
        help="Where renders are kept, so that the next run need not repeat them; by default "
        "qoslint in $XDG_CACHE_HOME or ~/.cache.",
    )
    no_cache = click.option(
        "--no-cache",
        is_flag=True,
        expose_value=False,
        callback=_store_in_context,
        help="Render everything, and keep nothing.",
    )
    return renderer(cache(no_cache(command)))


def _store_in_context(context: click.Context, parameter: click.Parameter, value: object) -> None:
    """Store an option for `resolve_cache_dir`, so that commands need no parameter for it."""
    context.meta[f"qoslint.{parameter.name}"] = value


def load_cli_config(
    project: ProjectInputs, plugins: PluginRegistry, renderer: RendererMode | None
) -> Config:
    """Load the configuration and apply the renderer and cache options."""

    config = load_config(project, plugins)
    rendering = config.rendering._replace(cache=resolve_cache_dir(project.root))
    if renderer is not None:
        rendering = rendering._replace(renderer=renderer)
    return config._replace(rendering=rendering)


def resolve_cache_dir(root: Path) -> Path | None:
    """Return the render cache directory, or None if caching is off.

    The cache is never inside `root`, where a commit could forge render results.

    Raises:
        UsageError: --cache-dir is inside `root`.
    """
    meta = click.get_current_context().meta
    if meta["qoslint.no_cache"]:
        return None
    explicit_dir = meta["qoslint.cache_dir"]
    # Path.expanduser raises for a user without a home directory; run without a cache instead.
    home = os.path.expanduser("~/.cache")  # noqa: PTH111
    homes = [os.environ.get("XDG_CACHE_HOME", ""), home]
    default_dirs = (Path(home, "qoslint") for home in homes if home.startswith("/"))
    directory = Path(explicit_dir) if explicit_dir is not None else next(default_dirs, None)
    if directory is None or not directory.resolve().is_relative_to(root):
        return directory and directory.resolve()
    if explicit_dir is None:
        return None
    raise UsageError(
        f"the cache folder '{explicit_dir}' lies in '{root}', which is checked: name one outside"
    )


def usage_option(command: _Command) -> _Command:
    """Add --usage."""
    return click.option(
        "--usage",
        multiple=True,
        metavar="FILE",
        shell_complete=complete_files,
        help="Measured usage: a usage file, a Prometheus result, KRR's JSON, or what "
        "`kubectl top pod --containers` prints.",
    )(command)


def signal_option(command: _Command) -> _Command:
    """Add --signal."""

    return click.option(
        "--signal",
        type=click.Choice(
            [str(signal) for signal in Signal if signal is not Signal.ALLOCATABLE_MEMORY]
        ),
        default=str(Signal.MEMORY),
        show_default=True,
        help="What the node runs out of.",
    )(command)


def scenario_option(command: _Command) -> _Command:
    """Add --scenario for eviction rankings."""
    return click.option(
        "--scenario",
        default=DEFAULT_SCENARIO,
        show_default=True,
        callback=validate_scenario,
        metavar="peak|requests|usage|leak:WORKLOAD",
        help="What the pods use: all that they may, their requests, what --usage says, or that "
        "(else their requests) but for one that uses all its limits allow.",
    )(command)


def validate_scenario(_: click.Context, __: click.Parameter, value: str | None) -> str | None:
    """Return the value of --scenario, or raise `click.BadParameter`."""
    if value in (None, *_SCENARIOS) or (value.startswith("leak:") and value != "leak:"):
        return value
    raise click.BadParameter(f"{value!r} is none of {', '.join(_SCENARIOS)} and leak:WORKLOAD.")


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
        with tempfile.NamedTemporaryFile(dir=target.parent, delete=False) as stream:
            stream.write(content)
        temporary = Path(stream.name)
        temporary.chmod(_get_file_mode(target))
        temporary.replace(target)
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
    ) -> None:
        """Print a document as JSON, or as text using `render`."""
        if self.format == "json":
            write_output(dump_json(document))
        else:
            print_text(render(document, self.style))


def output_options(*formats: str, extensible: bool = False) -> Callable[[_Callback], _Callback]:
    """Add -o, -q, -v and --color, passed as `output`. The first format is the default.

    If `extensible`, other format names are accepted and the command must validate them.
    """

    def decorate(command: _Callback) -> _Callback:
        @click.option(
            "-o",
            "--format",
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
