"""The upgraded releases whose pods and settings stay the same.

Most upgrades only change labels and images. Such a release is not searched for ineffective values,
and its warnings and notes are traced to their lines only if they are new.
"""

from __future__ import annotations

import posixpath
from collections.abc import Hashable, Iterator

from qoslint.core.span import FieldPath
from qoslint.discovery.targets import TargetStatus
from qoslint.gate.comparing.comparison import ComparedRevisions
from qoslint.project.selection.types import TargetName, name_target
from qoslint.project.state import ProjectState
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm.value_use.empty_mappings import list_empty_mappings
from qoslint.renderers.helm.value_use.settings import iter_layer_settings, iter_release_settings
from qoslint.renderers.records import ChartSpec, ValuesLayer
from qoslint.source.files.paths import is_under_templates
from qoslint.source.files.remote import is_mounted
from qoslint.source.path_roles import is_vendored


def find_unchanged_releases(compared: ComparedRevisions) -> set[TargetName]:
    """Return the upgraded releases with the same pods, and no new or edited setting or template."""
    base, head = compared.base, compared.head
    if head.selection.change is None:  # The output may include the findings that are not new.
        return set()
    changed = {
        name_target(item.subject.workload.object.document) for item in compared.comparison.workloads
    }
    unchanged = set()
    for name, (before, after, _) in compared.upgraded.items():
        if name in changed or name != (before.name, before.route) or before.reason or after.reason:
            continue
        old, new = _collect_settings(before, base), _collect_settings(after, head)
        own_files = {*_iter_own_files(before), *_iter_own_files(after)}
        templates = (file for file in own_files if is_under_templates(file))
        if old is None or new is None or new - old or any(map(compared.files.is_edited, templates)):
            continue
        unchanged.add(name)
    return unchanged


def _iter_own_files(target: TargetStatus) -> Iterator[str]:
    """Yield the files of the repository in which a finding about a release can be."""
    files = [*target.files, *target.inputs]
    for layer in target.values_layers:
        rendered = layer.document.source.rendered if layer.document else None
        files += rendered.inputs if rendered else [layer.file]
    return (file for file in files if not (is_mounted(file) or is_vendored(file)))


def _collect_settings(target: TargetStatus, state: ProjectState) -> set[Hashable] | None:
    """Return the repository's settings for a release; None for invalid values or a non-chart."""
    chart = target.definition.spec if target.definition else None
    if not isinstance(chart, ChartSpec):
        return None
    try:
        settings = list(iter_release_settings(chart))
        defaults: list[tuple[ValuesLayer, FieldPath]] = []
        for file in set(_iter_own_files(target)).intersection(target.inputs):
            if posixpath.basename(file) == "values.yaml":
                layer = ValuesLayer(file, state.read_text(file) or "")
                settings += iter_layer_settings(layer)
                defaults.append((layer, ()))
        mappings = {item.key for item in list_empty_mappings(chart, defaults)}
    except RenderError:
        return None
    return {(item.key, item.value) for item in settings} | mappings
