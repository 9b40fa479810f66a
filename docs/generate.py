"""Generate the reference pages and schemas: `python docs/generate.py`. Also the MkDocs hooks."""

import ast
import inspect
import io
import itertools
import json
import posixpath
import re
import subprocess
import sys
import textwrap
import tomllib
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

import click
from click.testing import CliRunner
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page
from rich.console import Console
from rich.terminal_theme import MONOKAI
from rich.text import Text

import qoslint
from qoslint import plugin
from qoslint.cli.main import cli
from qoslint.config.rule_pages import RulePage
from qoslint.config.rules import load_pages
from qoslint.core.text import join_with_and
from qoslint.project.plugin_loader import load_builtin_plugins
from qoslint.reports.rules.text import add_marker_legend, format_rule_markdown

ROOT = Path(__file__).resolve().parents[1]
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
REPOSITORY = PROJECT["urls"]["Repository"]
RULES = tuple(load_pages(load_builtin_plugins().rule_packs))
SCHEMAS = {file.name: json.loads(file.read_bytes()) for file in ROOT.glob("schemas/*.json")}


_HELP_OPTIONS = ("-h", "--help")


def _describe_commands() -> Iterator[str]:
    """Print the help of each command, without the options that an earlier command describes."""
    yield "# Command line"
    root = click.Context(cli, info_name="qoslint", terminal_width=88, **cli.context_settings)
    yield f"\n```text\n{cli.get_help(root)}\n```"
    yield "\nAfter a command, `-h` shows its everyday options, and `--help` shows all of them."
    first_command: dict[str, str] = {}
    for name in cli.list_commands(root):
        command = cli.get_command(root, name)
        own, shared = [], defaultdict(list)
        for section in command.get_help(click.Context(command, root, name)).split("\n\n"):
            title = re.match(r"(\w[\w ]*):\n", section)
            if not title:
                own.append(section)
                continue
            if section in first_command:
                shared[first_command[section]].append(f"the *{title[1]}* options")
                continue
            options, entries = list(_split_options(section)), []
            for option, entry in options:
                # The same entry is wrapped differently beside other options.
                first = first_command.setdefault("".join(entry.split()), name)
                if first == name:
                    entries.append(entry)
                else:
                    shared[first].append(f"`{option}`")
            if entries:
                own.append(title[0] + "\n".join(entries))
            if title[1] != "Options" and len(entries) == len(options):
                first_command[section] = name  # It is printed whole, so its title can stand for it.
        yield f"\n## {name}\n\n```text\n" + "\n\n".join(own) + "\n```"
        for first, names in shared.items():
            yield f"\nFrom [`{first}`](#{first}), it also takes {join_with_and(names)}."


def _split_options(section: str) -> Iterator[tuple[str, str]]:
    """Yield the name and the lines of each option in a section of a command's help."""
    for entry in re.split(r"\n(?=  -)", section)[1:]:
        option = re.match(r"  (?:-\w, )?([\w-]+)", entry)[1]
        if option not in _HELP_OPTIONS:
            yield option, entry


_SCHEMA_EXAMPLES = {
    "injector.schema.json": "../guides/policies.md#add-sidecar-injectors",
    "kinds.schema.json": "../guides/operators.md#describe-your-own-operator",
    "usage.schema.json": "../../examples/pressure/usage.yaml",
}
"""Few users write these formats, so the page leaves their keys to the schemas."""


def _describe_configuration() -> Iterator[str]:
    yield "# Configuration keys\n\nThe [guide](../guides/configuration.md) has examples."
    yield "With `qoslint init --schema`, your editor completes and describes the keys,"
    yield "including those of injector profiles and workload kinds."
    for file in ("config.schema.json", "node-profile.schema.json", *_SCHEMA_EXAMPLES):
        yield f"\n## {SCHEMAS[file]['title']}\n\n{SCHEMAS[file]['description']}\n"
        if file in _SCHEMA_EXAMPLES:
            yield f"Start from [this example]({_SCHEMA_EXAMPLES[file]})."
            yield f"[The schema](../../schemas/{file}) has every key."
            continue
        yield "| Key | Type | Description |\n| --- | --- | --- |"
        for key, cells in _list_keys(SCHEMAS[file], file, "", {}):
            yield f"| `{key}` | {cells} |"


def _resolve_ref(schema: dict, file: str) -> tuple[dict, str]:
    """Inline a `$ref` to a definition. Whole schemas have their own section."""
    target_file, _, pointer = schema.get("$ref", "").partition("#")
    if not pointer:
        return schema, file
    target = SCHEMAS[target_file or file]
    for key in pointer.split("/")[1:]:
        target = target[key]
    target, file = _resolve_ref(target, target_file or file)
    return target | {key: value for key, value in schema.items() if key != "$ref"}, file


def _list_keys(
    schema: dict, file: str, path: str, first_path: dict[str, str]
) -> Iterator[tuple[str, str]]:
    """Yield each key with its other cells. `first_path` says where subkeys are already listed."""
    schema, file = _resolve_ref(schema, file)
    for keyword, suffix in (("items", "[]"), ("additionalProperties", ".*")):
        if isinstance(schema.get(keyword), dict):
            yield from _list_keys(schema[keyword], file, path + suffix, first_path)
    for key, value in schema.get("properties", {}).items():
        value, source = _resolve_ref(value, file)
        name = f"{path}.{key}".lstrip(".")
        subkeys = value.get("items", value).get("properties")
        first = first_path.setdefault(json.dumps(subkeys), name) if subkeys else name
        if "description" in value:
            types = [f"`{choice}`" for choice in value.get("enum", ())] or value.get("type", "")
            types = types if isinstance(types, str) else ", ".join(types)
            default = f" Default: `{json.dumps(value['default'])}`." if "default" in value else ""
            same = f" It has the keys of `{first}`." if first != name else ""
            yield name, f"{types} | {_escape(value['description'])}{default}{same}"
        has_own_section = (file, name) == ("config.schema.json", "kinds")
        if first == name and not has_own_section:
            yield from _list_keys(value, source, name, first_path)


def _escape(text: str) -> str:
    """Escape Markdown syntax outside code spans."""
    return re.sub(r"(`[^`]*`)|[*|<]", lambda match: match[1] or f"&#{ord(match[0])};", text)


COMMON_MISTAKES = ("711", "710", "712", "713", "103", "111", "701", "201", "202", "301")
RULE_TOPICS = {
    "7": "Quantities and units",
    "2": "LimitRanges and rejected pods",
    "1": "QoS classes",
    "5": "OOM kills",
    "4": "Eviction",
    "3": "Priority",
    "8": "Scheduling, quotas and autoscalers",
    "6": "Nodes",
    "0": "Commits and pull requests",
    "9": "Input that cannot be checked",
}
"""By the first digit of a rule's code."""


def _describe_rules() -> Iterator[str]:
    yield "# Rules\n\nTo read about a rule in the terminal, run `qoslint explain CODE`."
    yield "A rule is on by default, unless it is marked as pedantic or opt-in."
    yield "To turn such a rule on, [select it](../guides/configuration.md#select-rules)."
    by_code = {rule.code: rule for rule in RULES}
    sections = {"Common mistakes": [by_code.pop(f"QOS{number}") for number in COMMON_MISTAKES]}
    for digit, topic in RULE_TOPICS.items():
        sections[topic] = [rule for code, rule in by_code.items() if code[3] == digit]
    for topic, rules in sections.items():
        yield f"\n## {topic}\n\n| Rule | Summary | Severity |\n| --- | --- | --- |"
        for rule in rules:
            link = f"[{rule.code} {rule.name}](../../rules/{rule.file})"
            preset = "" if rule.preset == "default" else f" ({rule.preset})"
            yield f"| {link} | {_escape(rule.summary)} | {rule.severity}{preset} |"


def _format_rule_page(rule: RulePage) -> str:
    """Return a rule's web page, which also shows what its file keeps in the front matter."""
    enabled = {
        "default": "yes",
        "pedantic": f"no; pass `--preset pedantic` or `--extend {rule.code}`",
        "opt-in": f"no; pass `--extend {rule.code}`",
    }[rule.preset]
    title, text = format_rule_markdown(rule).removeprefix("# ").split("\n", 1)
    text = text.replace("](../docs/", "](../")  # On the site, rules/ is inside docs/.
    lines = [
        f"# {rule.code}: {title}\n",
        f"{_escape(rule.summary)}\n",
        "| Code | Name | Severity | On by default |\n| --- | --- | --- | --- |",
        f"| {rule.code} | `{rule.name}` | {rule.severity} | {enabled} |",
        add_marker_legend(rule.code, text),
    ]
    if rule.cites:
        lines += ["## Sources\n", *(f"- {_escape(cite)}" for cite in rule.cites)]
    return "\n".join(lines)


_STABILITY = """\
Before version 1.0, this API is provisional: a minor release can change it, and the changelog
then says how. Pin the minor version of qoslint. What is not listed here is internal."""

_PUBLIC_MEMBERS = {
    "Finding": "rule severity message full_message help location objects clusters "
    "field related fixes fingerprint",
    "Report": "findings notices rules coverage kubernetes failed_checks pods suppressed is_change "
    "has_only_failures",
    "Coverage": "files objects workloads pods targets unchecked",
    "GapGroup": "kind names wording remedy",
    "Location": "file span exact values_key",
    "Notice": "message file line",
    "FieldPart": "KEY VALUE ENTRY",
    "Quantity": "text sign value milli_value exceeds canonical",
    "WorkloadRejection": "message path reason cause cause_name",
}
"""What a plugin or script needs of the types that also serve qoslint itself."""


def _describe_api() -> Iterator[str]:
    yield "# Python API\n\nThe [guide](../guides/python.md) has an example."
    yield f"\n## Options\n\n```python\n{inspect.getsource(qoslint.Options)}```"
    yield "\n## Functions and methods"
    methods = (value for name, value in vars(qoslint.Project).items() if not name.startswith("_"))
    for function in filter(inspect.isfunction, (qoslint.load, qoslint.compare, *methods)):
        header = re.match(r".*?:\n", inspect.getsource(function), re.DOTALL)[0]
        indent = " " * (header.index("def") + 4)
        # Since Python 3.13, `__doc__` lacks the indentation of the source.
        text = inspect.getdoc(function)
        docstring = textwrap.indent(f'"""{text}\n"""' if "\n" in text else f'"""{text}"""', indent)
        source = textwrap.dedent(header + docstring)
        yield f"\n### qoslint.{function.__qualname__}\n\n```python\n{source}\n```"


def _describe_plugin_api() -> Iterator[str]:
    """Describe the names of `qoslint.plugin`, and then the types that their members mention."""
    yield "# Plugin API\n\nThe [custom rules guide](../guides/custom-rules.md) has examples."
    yield _STABILITY
    pending = [(plugin.__name__, name) for name in plugin.__all__]
    seen, others, indirect = set(), [], []
    for module, name in pending:
        module, node, text = _find_definition(module, name)
        if node is None or name in seen:
            continue
        seen.add(name)
        is_class = isinstance(node, ast.ClassDef)
        members = list(_list_members(node)) if is_class else [(node, text)]
        if name in _PUBLIC_MEMBERS:
            by_name = {_get_name(member[0]): member for member in members}
            members = [by_name[member] for member in _PUBLIC_MEMBERS[name].split()]
        for member, _ in members:
            pending += ((module, word) for word in re.findall(r"\b[A-Z]\w+", _format_type(member)))
        if not is_class:
            others += members
            continue
        if name in plugin.__all__:
            yield f"\n## {name}\n\n{text}"
            yield from _describe_members(members)
        else:
            indirect += [f"\n### {name}\n\n{text}", *_describe_members(members)]
    yield "\n## Functions, constants and aliases"
    yield from _tabulate(others)
    yield "\n## Other types\n\nThese types are only reached through the members of other types."
    yield from indirect


def _find_definition(module: str, name: str) -> tuple[str, ast.stmt | None, str]:
    """Follow imports to the module, statement and docstring that define a name of qoslint."""
    tree = ast.parse(inspect.getsource(sys.modules[module]))
    for node, text in _list_members(tree):
        if _get_name(node) == name:
            return module, node, text
    for node in tree.body:
        is_own = isinstance(node, ast.ImportFrom) and node.module.startswith("qoslint")
        if is_own and any(alias.name == name for alias in node.names):
            return _find_definition(node.module, name)
    return module, None, ""


def _list_members(parent: ast.ClassDef | ast.Module) -> Iterator[tuple[ast.stmt, str]]:
    """Yield each public definition with its docstring."""
    for node, following in itertools.pairwise([*parent.body, None]):
        if isinstance(node, ast.ClassDef | ast.FunctionDef):
            text = ast.get_docstring(node) or ""
        elif isinstance(node, ast.Assign | ast.AnnAssign):
            text = getattr(following.value, "value", "") if isinstance(following, ast.Expr) else ""
        else:
            continue
        if not _get_name(node).startswith("_") and not text.startswith("Internal:"):
            yield node, text


def _get_name(node: ast.stmt) -> str:
    if isinstance(node, ast.Assign):
        return ast.unparse(node.targets[0])
    return node.target.id if isinstance(node, ast.AnnAssign) else node.name


def _format_type(node: ast.stmt) -> str:
    """Return the type of a field or function, or the value of a constant or alias."""
    if isinstance(node, ast.FunctionDef):
        return ast.unparse(node.returns)
    if isinstance(node, ast.AnnAssign) and ast.unparse(node.annotation) != "TypeAlias":
        return ast.unparse(node.annotation)
    is_quoted_alias = isinstance(node, ast.AnnAssign) and isinstance(node.value, ast.Constant)
    return node.value.value if is_quoted_alias else ast.unparse(node.value)


def _describe_members(members: list[tuple[ast.stmt, str]]) -> Iterator[str]:
    """List the members without a description as code, and the others in a table."""
    plain = []
    for node, text in members:
        if not text:
            separator = " = " if isinstance(node, ast.Assign) else ": "
            plain.append(_get_name(node) + separator + _format_type(node))
    if plain:
        yield "\n```text\n" + "\n".join(plain) + "\n```"
    if described := [(node, text) for node, text in members if text]:
        yield from _tabulate(described)


def _tabulate(members: list[tuple[ast.stmt, str]]) -> Iterator[str]:
    yield "\n| Name | Type or value | Description |\n| --- | --- | --- |"
    for node, text in members:
        name = _get_name(node)
        if isinstance(node, ast.FunctionDef) and "property\ndef" not in ast.unparse(node):
            for argument in ast.walk(node.args):
                if isinstance(argument, ast.arg):
                    argument.annotation = None
            name += f"({ast.unparse(node.args).removeprefix('self').removeprefix(', ')})"
        # Code spans cannot escape the bar in `int | None` in every Markdown dialect.
        types = _format_type(node).replace(" | ", " or ")
        yield f"| `{name}` | `{types}` | {_escape(' '.join(text.split()))} |"


def generate_pages() -> Iterator[tuple[Path, str]]:
    """Yield the path and text of each generated page."""
    for name, describe in {
        "cli": _describe_commands,
        "configuration": _describe_configuration,
        "rules": _describe_rules,
        "plugin-api": _describe_plugin_api,
        "python-api": _describe_api,
    }.items():
        lines = (*describe(), "\n<!-- Generated by docs/generate.py. Do not edit. -->\n")
        yield ROOT / f"docs/reference/{name}.md", "\n".join(lines)
    yield from _copy_repository_address()


def _copy_repository_address() -> Iterator[tuple[Path, str]]:
    """Yield the files that name the repository, with the address from pyproject.toml."""
    name = REPOSITORY.removeprefix("https://github.com/")
    mention = re.compile(
        r"(github\.com/|uses: |--repo )[\w-]+/qoslint\b|^( +)[\w-]+/qoslint(?=:)", re.MULTILINE
    )
    image = re.compile(r"(?<=ghcr\.io/)[\w-]+/qoslint\b")  # Its name must be in lower case.
    pages = ("*.md", "docs/*.md", "docs/guides/*.md")
    for pattern in (*pages, "docs/workflows/**/*.yml", ".github/zizmor.yml"):
        for path in sorted(ROOT.glob(pattern)):
            text, count = mention.subn(rf"\g<1>\g<2>{name}", path.read_text("utf-8"))
            text, image_count = image.subn(name.lower(), text)
            if count or image_count:
                yield path, text


def draw_check_output() -> str:
    """Return an SVG picture of the output of `qoslint check`, for the README."""
    arguments = ["check", "examples/shop/charts/mail"]
    output = (
        CliRunner()
        .invoke(cli, [*arguments, "--color=always"], color=True, env={"COLUMNS": "100"})
        .output
    )
    console = Console(record=True, width=100, file=io.StringIO())
    console.print(Text.from_ansi(f"$ qoslint {' '.join(arguments)}\n{output.rstrip()}"))
    svg = console.export_svg(title="", theme=MONOKAI, unique_id="check")
    return re.sub(r"@font-face \{.*?\}", "", svg, flags=re.DOTALL)


def on_config(config: MkDocsConfig) -> None:
    """Link the site to the repository."""
    config.repo_url, config.repo_name = REPOSITORY, "GitHub"


def on_files(files: Files, config: MkDocsConfig) -> None:
    """Verify that the generated pages are current, and add the rule pages and a live report."""
    for path, text in generate_pages():
        if path.read_text("utf-8") != text:
            raise SystemExit(f"{path} is out of date; run `python docs/generate.py`")
    for rule in RULES:
        files.append(File.generated(config, f"rules/{rule.file}", content=_format_rule_page(rule)))
    example = ROOT / "examples/pressure"
    report = qoslint.load(example, usage=[str(example / "usage.yaml")]).report()
    files.append(File.generated(config, "example-report.html", content=report.document))


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    """Adapt links that leave docs/: rule pages are on the site, other files in the repository."""

    def adapt(link: re.Match[str]) -> str:
        target = posixpath.normpath(f"docs/{page.file.src_uri}/../{link[2]}")
        if target.startswith("rules/"):
            return link[0].replace("(../", "(", 1)
        if target.startswith("docs/"):
            return link[0]
        return f"[{link[1]}]({REPOSITORY}/blob/v{PROJECT['version']}/{target})"

    link = "**[Open the live example](../example-report.html)**"
    markdown = markdown.replace("<!-- live example -->", link)
    return re.sub(r"\[([^\]]+)\]\((\.\./[^)]+)\)", adapt, markdown)


if __name__ == "__main__":
    subprocess.run([sys.executable, ROOT / "docs/generate_schemas.py"], check=True)
    for path, text in generate_pages():
        path.write_text(text, "utf-8")
    (ROOT / "docs/images/check.svg").write_text(draw_check_output(), "utf-8")
