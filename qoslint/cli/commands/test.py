"""`qoslint test`: run the examples of a rule pack."""

from __future__ import annotations

import sys
from itertools import groupby
from operator import itemgetter
from pathlib import Path
from typing import TypedDict

import click

from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import output_options
from qoslint.cli.output import Output
from qoslint.cli.rule_examples import verify_examples
from qoslint.cli.streams import print_stderr
from qoslint.config.plugins import PluginRegistry
from qoslint.config.rule_pages import RulePack
from qoslint.config.rules import load_pages
from qoslint.core.errors import UsageError
from qoslint.core.style import Style
from qoslint.core.text import format_count
from qoslint.engine.plugin_validation import validate_pack
from qoslint.project.plugin_loader import load_builtin_plugins, load_plugins
from qoslint.reports.common.console import render


@click.command("test", cls=GroupedCommand)
@click.argument("directory", metavar="DIR")
@click.option(
    "--package",
    metavar="PACKAGE",
    help="Python package that contains the checks. It may be in the current directory. For a rule "
    "pack that is not installed, no other package is imported.",
)
@output_options("text", "json")
def command(directory: str, package: str | None, output: Output) -> int:
    """Run the examples of the rule pages in DIR.

    Built-in rules and the workload kinds of installed plugins also apply; other rule packs do not.
    Exits with 1 if an example fails.
    """
    if not any(Path(directory).glob("*-*.md")):
        raise UsageError(f"{directory!r} is not a directory of rule pages, named CODE-name.md")
    all_plugins = load_plugins()
    if package:
        # pipx starts Python with -E, which ignores PYTHONPATH. As the last entry, it hides nothing.
        sys.path.append(str(Path.cwd()))
    pack = _load_pack(Path(directory), package, all_plugins)
    validate_pack(pack)
    plugins = _isolate_pack(pack, all_plugins)
    codes = {page.code for page in load_pages(plugins.rule_packs)}
    results = []
    for page in pack.parsed_pages:
        for title, failures in verify_examples(page, codes, plugins):
            results.append(_ExampleResult(file=page.file, title=title, failures=list(failures)))
    output.print(results, _render_results)
    return int(any(result["failures"] for result in results))


class _ExampleResult(TypedDict):
    file: str
    title: str
    failures: list[str]


def _render_results(results: list[_ExampleResult], style: Style) -> str:
    failed = [result for result in results if result["failures"]]
    lines = []
    for file, group in groupby(failed if style.verbosity < 0 else results, itemgetter("file")):
        lines.append(file)
        for result in group:
            status = "FAILED" if result["failures"] else "ok"
            lines.append(f"  {status:6}  {result['title']}")
            lines += [f"    {failure}" for failure in result["failures"]]
    return render(
        [*lines, f"{format_count(len(results), 'example')}, {len(failed)} failed."], style
    )


def _load_pack(directory: Path, package: str | None, plugins: PluginRegistry) -> RulePack:
    """Return the pack in `directory`. It is trusted only if it is installed from there."""
    installed_packages = [
        pack.package for pack in plugins.rule_packs if _is_pack_directory(pack, directory)
    ]
    package_name = package or next(iter(installed_packages), "")
    if not package_name and (copy := _find_installed_copy(directory, plugins)):
        print_stderr(
            f"qoslint: testing the installed copy of {copy.package}; "
            "to test edits to the checks, install the plugin with --editable"
        )
        return RulePack(str(directory), directory, copy.package, installed=True)
    return RulePack(str(directory), directory, package_name, installed=bool(installed_packages))


def _find_installed_copy(directory: Path, plugins: PluginRegistry) -> RulePack | None:
    """Return the installed pack that has the same rule pages as `directory`, if there is one."""

    def read_pages(pages: Path) -> dict[str, bytes]:
        return {page.name: page.read_bytes() for page in pages.glob("*-*.md") if page.is_file()}

    own = read_pages(directory)
    for pack in plugins.rule_packs:
        if isinstance(pack.pages, Path) and pack.package and read_pages(pack.pages) == own:
            return pack
    return None


def _isolate_pack(pack: RulePack, plugins: PluginRegistry) -> PluginRegistry:
    """Keep only `pack` and the built-in rules, so that other packs cannot affect the examples."""
    others = (
        other
        for other in load_builtin_plugins().rule_packs
        if not _is_pack_directory(other, pack.pages)
    )
    return plugins._replace(rule_packs=(*others, pack))


def _is_pack_directory(pack: RulePack, directory: object) -> bool:
    pages = pack.pages
    return isinstance(pages, Path) and isinstance(directory, Path) and pages.samefile(directory)
