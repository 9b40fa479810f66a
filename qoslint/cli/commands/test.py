"""`qoslint test`: run the examples of a rule pack."""

from __future__ import annotations

from pathlib import Path

import click

from qoslint.api.plugin_loader import load_builtin_plugins, load_plugins
from qoslint.api.rule_examples import verify_examples
from qoslint.cli.options import print_text
from qoslint.core.errors import UsageError
from qoslint.core.text import format_count
from qoslint.engine.plugins.registry import PluginRegistry
from qoslint.engine.plugins.validation import validate_pack
from qoslint.engine.registry import load_pages
from qoslint.engine.rule_pages import RulePack
from qoslint.output.escaping import escape_hidden


@click.command("test")
@click.argument("directory", metavar="DIR")
@click.option(
    "--package",
    metavar="PACKAGE",
    help="The importable package of the checks; not needed where every page names a `check` of "
    "qoslint itself. No other module is imported for a pack that is not installed.",
)
def command(directory: str, package: str | None) -> int:
    """Run the examples of the rule pages in DIR.

    Built-in rules and the workload kinds of installed plugins also apply; other rule packs do not.
    Exits with 1 if an example fails.
    """

    if not Path(directory).is_dir():
        raise UsageError(f"{directory!r} is no folder of rule pages")
    all_plugins = load_plugins()
    pack = _load_pack(Path(directory), package, all_plugins)
    validate_pack(pack)
    plugins = _isolate_pack(pack, all_plugins)
    codes = {page.code for page in load_pages(plugins.rule_packs)}
    failed = examples = 0
    for page in pack.read_pages():
        _print_line(page.file)
        for title, failures in verify_examples(page, codes, plugins):
            _print_line(f"  {'FAILED' if failures else 'ok':6}  {title}")
            for failure in failures:
                _print_line(f"    {failure}")
            examples += 1
            failed += bool(failures)
    _print_line(f"{format_count(examples, 'example')}, {failed} failed.")
    return int(failed > 0)


def _load_pack(directory: Path, package: str | None, plugins: PluginRegistry) -> RulePack:
    """Return the pack in `directory`. It is trusted only if it is installed from there."""

    installed_packages = [
        pack.package for pack in plugins.rule_packs if _is_pack_directory(pack, directory)
    ]
    package_name = package or next(iter(installed_packages), "")
    return RulePack(str(directory), directory, package_name, installed=bool(installed_packages))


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


def _print_line(line: str) -> None:

    print_text(f"{escape_hidden(line)}\n")
