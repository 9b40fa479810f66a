"""Invocation of plugin hooks, and validation of their results before a run starts."""

from __future__ import annotations

import inspect
import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping

import pluggy

from qoslint.cluster.manifests.operators import validate_kind_table
from qoslint.cluster.mutation.injectors import parse_injector
from qoslint.cluster.nodes.profile import ProfileError, parse_node_profile
from qoslint.config.plugins import ENTRY_POINT_GROUP, HOOK_FIELDS, PluginContribution
from qoslint.config.rule_pages import (
    BUILT_IN_CHECKS,
    RulePack,
    RulePage,
    read_page,
    split_page,
    validate_options,
)
from qoslint.core import schema
from qoslint.core.errors import PluginError, format_suggestion
from qoslint.core.results.findings import FieldPart, FieldRef, ObjectId
from qoslint.core.schema import Json
from qoslint.core.span import format_field_path
from qoslint.engine.kinds import CHECK_KINDS
from qoslint.engine.registry import Check, import_check
from qoslint.k8s.api.features import DEFAULT_VERSION
from qoslint.plugin import hooks
from qoslint.source.document import Document, Source, load_yaml
from qoslint.source.locations import locate_field
from qoslint.source.syntax.loader import YamlError


def call_hooks(plugin: object, name: str) -> PluginContribution:
    """Call a plugin's hooks and return their unvalidated results.

    Each plugin gets its own manager, so that errors can be attributed to it.

    Raises:
        PluginError: The plugin implements no hook, or an unknown or malformed one.
    """
    manager = pluggy.PluginManager(ENTRY_POINT_GROUP)
    manager.add_hookspecs(hooks)
    try:
        manager.register(plugin, name)
    except pluggy.PluginValidationError as error:
        raise PluginError(" ".join(str(error).split())) from error
    implemented = manager.get_hookcallers(plugin) or ()
    if not implemented:
        raise PluginError("no hooks found; decorate each with qoslint.plugin.hookimpl")
    for hook in implemented:
        if not hook.has_spec():
            hook_names = [f"{ENTRY_POINT_GROUP}_{field}" for field in HOOK_FIELDS]
            raise PluginError(
                f"unknown hook {hook.name!r}{format_suggestion(hook.name, hook_names)}"
            )
    return PluginContribution(
        name,
        **{field: _call_hook(manager, f"{ENTRY_POINT_GROUP}_{field}") for field in HOOK_FIELDS},
    )


def _call_hook(manager: pluggy.PluginManager, hook: str) -> Json:
    """Return the hook's result: a mapping for reporters, otherwise a tuple."""
    results: list[Json] = getattr(manager.hook, hook)()
    if hook == f"{ENTRY_POINT_GROUP}_reporters":
        return results[0] if results else {}
    if results and isinstance(results[0], Mapping | str | RulePack):
        raise PluginError(f"{hook} must return a list, not {type(results[0]).__name__}")
    return tuple(results[0]) if results else ()


_FORMAT_NAME = re.compile(r"[a-z][a-z0-9-]*")
_DOTTED_NAME = re.compile(r"[^\W\d]\w*(?:\.[^\W\d]\w*)+")
_NO_REF = FieldRef(ObjectId("", 0, ()), ())


def validate_contribution(contribution: PluginContribution) -> PluginContribution:
    """Return the contribution with its data copied; raise PluginError if it is invalid."""
    for pack in contribution.rule_packs:
        if not isinstance(pack, RulePack):
            raise PluginError(f"qoslint_rule_packs returns {pack!r}, which is not a RulePack")
        validate_pack(pack)
    _check_reporters(contribution.reporters)
    return contribution._replace(
        workload_kinds=tuple(_validate_kind_tables(contribution.workload_kinds)),
        node_profiles=tuple(_validate_profiles(contribution.node_profiles)),
        injectors=tuple(_validate_injectors(contribution.injectors)),
    )


def validate_pack(pack: RulePack) -> None:
    """Raise PluginError, naming the page and line, for the first error in a rule pack."""
    files = list(pack.list_files())
    if not files:
        raise PluginError(f"the rule pack {pack.name!r} has no pages in {pack.pages}")
    for file in files:
        _check_front_matter(file.name, split_page(file)["front"])
        page = read_page(file, pack.package)
        _check_import_allowed(page, pack)
        check = import_check(page)
        _check_subject_type(page, check)
        _check_options(page, check.function)


def _check_front_matter(name: str, front_matter: str) -> None:
    # Account for the opening `---` in line numbers.
    text = f"\n{front_matter}"
    try:
        document = Document(Source(name, name, text), 0, 1, load_yaml(text))
    except YamlError as error:
        raise PluginError(f"{name}:{error.position.line}: {error.message}") from error
    for problem in schema.validate_json(document.data, "rule"):
        span, _ = locate_field(document, problem.path, FieldPart.ENTRY)
        raise PluginError(f"{name}:{span.start.line}: {problem.message}")


def _check_import_allowed(page: RulePage, pack: RulePack) -> None:
    allowed_prefixes = tuple(
        f"{package}." for package in (BUILT_IN_CHECKS, pack.package) if package
    )
    if page.check and not (pack.installed or page.check.startswith(allowed_prefixes)):
        raise PluginError(
            f"{page.file}: check {page.check} was not imported because the pack is not installed: "
            "allow its package with --package"
        )


def _check_subject_type(page: RulePage, check: Check) -> None:
    """Reject an annotation for another kind of check, which a type checker cannot detect."""
    name, expected = check.kind.name, check.kind.subject
    parameters = list(inspect.signature(check.function).parameters.values())
    if not parameters:
        raise PluginError(f"{page.file}: {name} must take an argument of type {expected}")
    words = set(re.findall(r"\w+", str(parameters[0].annotation)))
    for other in (kind.subject for kind in CHECK_KINDS):
        if other in words and other not in expected:
            raise PluginError(f"{page.file}: {name} receives {expected}, not {other}")


def _check_options(page: RulePage, check: Callable[..., object]) -> None:
    takes_options, declares_options = (
        "options" in inspect.signature(check).parameters,
        bool(page.options),
    )
    if takes_options and not declares_options:
        raise PluginError(f"{page.file}: check {page.check} takes options; the page declares none")
    if declares_options and not takes_options:
        raise PluginError(f"{page.file}: declares options, but check {page.check} has none")
    defaults = {
        name: option.default for name, option in page.options.items() if option.default is not None
    }
    for error in validate_options(page.options, defaults):
        raise PluginError(f"{page.file}: the default of options.{error.name} {error.message}")


def _check_reporters(reporters: Mapping[str, str]) -> None:
    if not isinstance(reporters, Mapping):
        raise PluginError(f"qoslint_reporters must return a mapping, not {reporters!r}")
    for name, function in reporters.items():
        if not isinstance(name, str) or not _FORMAT_NAME.fullmatch(name):
            raise PluginError(f"qoslint_reporters: invalid format name {name!r}")
        if not isinstance(function, str) or not _DOTTED_NAME.fullmatch(function):
            raise PluginError(
                f"qoslint_reporters: {name!r} must be the dotted name of a function, "
                f"not {function!r}"
            )


def _validate_kind_tables(items: Iterable[object]) -> Iterator[Json]:
    for label, table in _validate_items("qoslint_workload_kinds", "kinds", items):
        for problem in validate_kind_table(table):
            raise PluginError(f"{label}: {format_field_path(problem.path)}: {problem.message}")
        yield table


def _validate_profiles(items: Iterable[object]) -> Iterator[Json]:
    for label, profile in _validate_items("qoslint_node_profiles", "node-profile", items):
        if "extends" in profile:
            raise PluginError(f"{label}: plugins cannot use extends; set name and capacity")
        try:
            parse_node_profile(profile, DEFAULT_VERSION, _NO_REF)
        except ProfileError as error:
            raise PluginError(
                f"{label}: {format_field_path(error.path)} {error.message}"
            ) from error
        if "kubeletConfig" in profile:
            raise PluginError(f"{label}: plugins cannot use kubeletConfig; use kubelet")
        yield profile


def _validate_injectors(items: Iterable[object]) -> Iterator[Json]:
    for label, profile in _validate_items("qoslint_injectors", "injector", items):
        try:
            parse_injector(profile)
        except ProfileError as error:
            raise PluginError(
                f"{label}: {format_field_path(error.path)} {error.message}"
            ) from error
        yield profile


def _validate_items(
    hook: str, schema_name: str, items: Iterable[object]
) -> Iterator[tuple[str, Json]]:
    """Yield a label and a validated copy of each item, which the plugin cannot mutate."""
    for index, item in enumerate(items):
        label = f"{hook}: item {index}"
        try:
            data = json.loads(json.dumps(item))
        except (TypeError, ValueError, RecursionError) as error:
            raise PluginError(f"{label} is not JSON data: {error}") from error
        for problem in schema.validate_json(data, schema_name):
            raise PluginError(f"{label}: {problem.message}")
        yield label, data
