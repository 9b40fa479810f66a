"""The patches of the selected targets that select nothing or drop a setting, at their lines.

One patch can serve many builds: from a component, from the template of an ApplicationSet, or from
a Flux object that several clusters share. The patch is a mistake only if no build has the object.
So if a patch selects nothing in a selected build, its other users are built too.
"""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from functools import cached_property
from typing import NamedTuple

from qoslint.core.fields import as_list
from qoslint.core.results.doubts import has_unknown_input
from qoslint.core.results.findings import FieldPart, Location, LostValues
from qoslint.core.results.gaps import Gap, GapCause
from qoslint.core.span import FieldPath, FileLine, get_line_span
from qoslint.discovery.result import DiscardingKey, OverriddenValue, PatchAudit, PatchUse
from qoslint.discovery.targets import TargetStatus
from qoslint.gitops.argocd.clusters import has_placeholder_word
from qoslint.renderers.kustomize.kustomization import PATCH_FIELDS
from qoslint.renderers.records import Overlay, OverriddenSetting, PatchPart, PatchResult
from qoslint.renderers.target import RenderTarget
from qoslint.rendering.runner import RenderRunner
from qoslint.source.document import LocationQuery, parse_valid_documents
from qoslint.source.files.remote import is_in_repository
from qoslint.source.locations import locate_field, locate_queries


class _User(NamedTuple):
    """A target that uses a patch, and the patch's `PatchResult.field` in that target."""

    status: TargetStatus
    field: FieldPath


class PatchAuditor:
    """The search among the targets of one revision."""

    def __init__(
        self,
        runner: RenderRunner,
        targets: Sequence[TargetStatus],
        complete: Callable[[Sequence[TargetStatus]], list[TargetStatus]],
    ) -> None:
        """Store the arguments. `complete` adds the data of targets that are not loaded."""
        self._runner = runner
        self._checkout = runner.context.checkout
        self._targets = sorted(targets, key=lambda item: item.is_skipped)  # Loaded ones first.
        self._complete = complete
        self._located: dict[LocationQuery, Location] = {}
        self._verdicts: dict[Hashable, bool | None] = {}

    def run(self, selected: Iterable[TargetStatus]) -> PatchAudit:
        """Return the faulty patches of the selected targets, with gaps for unknown effects."""
        unmatched, dropping, undetermined, discarding = [], [], [], []
        for status in selected:
            for patch in status.patches:
                for dropped in patch.dropped:
                    location = self._locate_part(status, patch, dropped.source)
                    dropping.append(PatchUse(status, patch, location, dropped))
                for path, kind, discarded, part in patch.discarding:
                    lost = LostValues(kind, frozenset(discarded))
                    location = self._locate_part(status, patch, part)
                    discarding.append(DiscardingKey(status, path, lost, location))
                selects = patch.selects or self._selects_anywhere(status, patch)
                if not selects:
                    use = PatchUse(status, patch, self._locate(status, patch, "target"))
                    if selects is False:
                        unmatched.append(use)
                    elif is_in_repository(use.location):
                        undetermined.append(use)
        return PatchAudit(
            tuple(item for item in unmatched if is_in_repository(item.location)),
            tuple(item for item in dropping if is_in_repository(item.location)),
            tuple(dict.fromkeys(map(_report_undetermined, undetermined))),
            tuple(item for item in discarding if is_in_repository(item.location)),
        )

    def iter_overridden(self, is_edited: Callable[[str], bool]) -> Iterator[OverriddenValue]:
        """Yield the settings in edited patches that later patches override in all loaded builds.

        The patches of a base are left out, because they are meant to be overridden.
        """
        for status in self._targets:
            for patch in status.patches:
                if not patch.overridden or _is_in_base(status, patch):
                    continue
                for item in patch.overridden:
                    location = self._locate_part(status, patch, item.source)
                    if not is_edited(location.file):
                        continue
                    if not patch.file or self._is_always_overridden(item):
                        winner = self._locate_winner(status, patch, item)
                        key, value = item.setting
                        yield OverriddenValue(status, key, value, location, item.value, winner)

    def find_overriding_patch(
        self, status: TargetStatus, key: FieldPath, value: str, location: Location
    ) -> OverriddenValue | None:
        """Return how a patch of a chart's output overrides a Helm value that the output lacks."""
        for patch in reversed(status.patches):
            for field, winning_value in patch.settings:
                if patch.selects and key[-len(field) :] == field:
                    winner = self._locate(status, patch, "patch")
                    return OverriddenValue(status, key, value, location, winning_value, winner)
        return None

    def _is_always_overridden(self, setting: OverriddenSetting) -> bool:
        """Return whether no other build that reads the file of a patch gets the setting."""
        line = setting.source.line
        for status in self._targets:
            if line and line.file in status.inputs:
                lines = [item.source.line for other in status.patches for item in other.overridden]
                if line not in lines:
                    return False
        return True

    def _locate_winner(
        self, status: TargetStatus, patch: PatchResult, setting: OverriddenSetting
    ) -> Location:
        line, steps = setting.winning_source
        if patch.file and line:
            return self._locate_line(line)
        later = _User(status, (0 if patch.file else patch.field[0], *setting.winning_field))
        return self._locate_declared([later], ("patch", *steps))[0]

    def _locate_part(self, status: TargetStatus, patch: PatchResult, part: PatchPart) -> Location:
        if patch.file and part.line:
            return self._locate_line(part.line)
        return self._locate_declared([_User(status, patch.field)], ("patch", *part.steps))[0]

    def _selects_anywhere(self, status: TargetStatus, patch: PatchResult) -> bool | None:
        """Return whether a patch selects an object in any build, or None if that is not known."""
        if patch.is_shared:
            key: Hashable = patch.file, patch.field
        else:
            key = patch.file, patch.field, status.name, status.route
        if key in self._verdicts:
            return self._verdicts[key]
        users = self._iter_readers if patch.file else self._iter_declared_users
        verdict: bool | None = False
        keys = [key]
        for user in users(status, patch):
            if not patch.file:  # Spare an ApplicationSet's other targets the same search.
                keys.append(("", user.field, user.status.name, user.status.route))
            selects = self._selects(user, patch.file)
            verdict = verdict if selects is False else selects
            if verdict:
                break
        self._verdicts.update(dict.fromkeys(keys, verdict))
        return verdict

    def _selects(self, user: _User, file: str) -> bool | None:
        status, results = user.status, user.status.patches
        if status.definition is None or status.blocked_by:
            return None
        [target] = (item.definition for item in self._complete([status]))
        assert target is not None
        if status.is_skipped:
            [result] = self._runner.render([target])
            results = result.output.patches
        for item in results:
            if (item.file, item.field) == (file, user.field):
                is_doubtful = not file and _may_differ(target, item)
                return item.selects or (None if is_doubtful else item.selects)
        return None

    def _iter_readers(self, status: TargetStatus, patch: PatchResult) -> Iterator[_User]:
        """Yield the builds that may give objects to a patch in a kustomization."""
        yield _User(status, patch.field)
        for item in self._targets:
            spec = item.definition.spec if item.definition else None
            # An unshared patch sees only its kustomization's resources and added components.
            is_extended = isinstance(spec, Overlay) and "components" in spec.additions
            is_owner = is_extended and spec and spec.directory == posixpath.dirname(patch.file)
            if is_owner or (patch.is_shared and patch.file in item.inputs):
                yield _User(item, patch.field)

    def _iter_declared_users(self, status: TargetStatus, patch: PatchResult) -> Iterator[_User]:
        """Yield the targets whose deployers get a patch from the same line."""
        assert status.definition is not None
        own, candidates = _User(status, patch.field), []
        own_entry = dict(_iter_deployer_patches(status.definition)).get(patch.field)
        parent = _find_patching_parent(status.definition)
        yield own
        for item, target in self._patched_targets:
            is_neighbor = target.declared_at.file == status.definition.declared_at.file
            for field, entry in _iter_deployer_patches(target):
                if (item.name, item.route, field) == (status.name, status.route, patch.field):
                    continue
                if entry == own_entry and parent and parent == _find_patching_parent(target):
                    yield _User(item, field)  # Locating would build the parent again.
                elif entry == own_entry or is_neighbor:
                    candidates.append(_User(item, field))
        if candidates:
            own_line, *lines = self._locate_declared([own, *candidates], ("patch",))
            yield from (i for i, line in zip(candidates, lines, strict=True) if line == own_line)
        for item in self._targets:  # The same object, or its template, may lack a source elsewhere.
            is_same = item.name == status.name or item.declared_by == status.declared_by
            if item.definition is None and is_same:
                yield _User(item, patch.field)

    @cached_property
    def _patched_targets(self) -> list[tuple[TargetStatus, RenderTarget]]:
        statuses = self._complete([*filter(_has_deployer_patches, self._targets)])
        return [(item, item.definition) for item in statuses if item.definition]

    def _locate_declared(self, users: Sequence[_User], key: FieldPath) -> list[Location]:
        """Locate a key of the patches that deployers add. This may render the deployers again."""
        steps: list[LocationQuery | Location] = []
        for status, (stage, *field) in users:
            target = status.definition
            assert target is not None
            if int(stage) < len(target.patch_fields):
                owner = target.patch_fields[int(stage)]
                steps.append(
                    LocationQuery(owner.document, (*owner.path, *field, *key), FieldPart.KEY)
                )
            else:
                steps.append(self._locate_line(target.declared_at))
        located = self._located
        located |= locate_queries(
            step for step in steps if isinstance(step, LocationQuery) and step not in located
        )
        locations = [located[step] if isinstance(step, LocationQuery) else step for step in steps]
        return [Location(i.file, i.span, i.exact, i.remote_file) for i in locations]

    def _locate(self, status: TargetStatus, patch: PatchResult, key: str) -> Location:
        if not patch.file:
            return self._locate_declared([_User(status, patch.field)], (key,))[0]
        document = self._checkout.load_kustomization(posixpath.dirname(patch.file))
        field = patch.field
        if isinstance(field[0], int):  # The file has transformers.
            documents = parse_valid_documents(
                patch.file, self._checkout.read_text(patch.file) or ""
            )
            document, field = next(item for item in documents if item.number == field[0]), ()
        assert document is not None
        span, _ = locate_field(document, (*field, key), FieldPart.KEY)
        return Location(self._checkout.resolve(patch.file) or patch.file, span)

    def _locate_line(self, line: FileLine) -> Location:
        span = get_line_span(self._checkout.read_text(line.file) or "", line.line)
        return Location(self._checkout.resolve(line.file) or line.file, span)


def _is_in_base(status: TargetStatus, patch: PatchResult) -> bool:
    if not patch.file or patch.is_shared or status.definition is None:
        return False
    return posixpath.dirname(patch.file) != status.definition.directory


def _has_deployer_patches(status: TargetStatus) -> bool:
    target = status.definition
    if target and isinstance(target.spec, Overlay):
        return not target.spec.additions.keys().isdisjoint(PATCH_FIELDS)
    return bool(target and target.post_renderers)


def _iter_deployer_patches(target: RenderTarget) -> Iterator[tuple[FieldPath, object]]:
    """Yield the `PatchResult.field` and the entry of each patch that a deployer adds."""
    stages = [target.spec.additions] if isinstance(target.spec, Overlay) else target.post_renderers
    for stage, content in enumerate(stages):
        for key in PATCH_FIELDS:
            for index, entry in enumerate(as_list(content.get(key))):
                yield (stage, key, index), entry


def _find_patching_parent(target: RenderTarget) -> str:
    """Return the id of the build that gives a deployer patches which its manifest lacks, or ""."""
    if not isinstance(target.spec, Overlay) or target.spec.addition_origins:
        return ""
    source = target.patch_fields[0].document.source if target.patch_fields else None
    return source.id if source and source.rendered and source.rendered.origins else ""


def _may_differ(target: RenderTarget, patch: PatchResult) -> bool:
    """Return whether the deployer may have another `target` for its patch, or other objects."""
    if "${" in patch.target:
        return True
    if target.fleet_reason and isinstance(target.spec, Overlay):
        return has_placeholder_word(f"{patch.target} {target.spec.additions.get('components')}")
    return has_unknown_input(target.doubts)


def _report_undetermined(use: PatchUse) -> Gap:
    file, line = use.location.file, use.location.span.start.line
    subject = f"patch for {use.patch.target}"
    return Gap(GapCause.UNDETERMINED_PATCH, subject, file, line, digest=use.patch.digest)
