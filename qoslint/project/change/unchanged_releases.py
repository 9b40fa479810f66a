"""The upgraded releases that have nothing new to report, and so need no probe.

Most upgrades only change labels and images. Two searches would still render each release again, at
both revisions:

    for ineffective values      not needed if no pod changes, and no setting is new or edited
    for the lines of findings   not needed if, also, the rules find the same at both revisions

The second condition is tested by running the rules without locating anything. Such findings are
only counted. An error, a baseline or a suppression comment needs its line.
"""

from __future__ import annotations

import posixpath
from collections import Counter
from collections.abc import Hashable, Iterator
from itertools import chain

from qoslint.cluster.manifests.suppressions import COMMENT_MARKER
from qoslint.core.findings import Severity
from qoslint.discovery.targets import TargetStatus
from qoslint.engine.deduplication import build_finding_key
from qoslint.engine.subjects import ChangeInput
from qoslint.project.change.comparison import ComparedRevisions
from qoslint.project.check import SkippedProbes, run_rules
from qoslint.project.selection.types import TargetName, name_target
from qoslint.project.state import ProjectState
from qoslint.render.errors import RenderError
from qoslint.render.helm.value_use.settings import iter_layer_settings, iter_release_settings
from qoslint.render.records import ChartSpec, ValuesLayer
from qoslint.source.path_roles import is_vendored
from qoslint.source.paths import is_under_templates
from qoslint.source.remote import is_mounted


def find_needless_probes(compared: ComparedRevisions) -> SkippedProbes:
    """Return the releases that neither revision has to render again."""
    base, head = compared.base, compared.head
    if head.selection.change is None:  # The output may include the findings that are not new.
        return SkippedProbes()
    changed = {
        name_target(item.subject.workload.object.document) for item in compared.comparison.workloads
    }
    unchanged, unlocated = set(), set()
    for name, (before, after, _) in compared.upgraded.items():
        if name in changed or name != (before.name, before.route) or before.reason or after.reason:
            continue
        old, new = _collect_settings(before, base), _collect_settings(after, head)
        own_files = {*_iter_own_files(before), *_iter_own_files(after)}
        templates = (file for file in own_files if is_under_templates(file))
        if old is None or new is None or new - old or any(map(compared.files.is_edited, templates)):
            continue
        unchanged.add(name)
        texts = (state.read_text(file) or "" for state in (base, head) for file in own_files)
        if not (head.config.rules.baseline or any(COMMENT_MARKER in text for text in texts)):
            unlocated.add(name)
    if unlocated:
        old_findings = Counter(_iter_findings(base, ChangeInput()))
        new_findings = Counter(_iter_findings(head, compared.build_check_input()))
        unlocated -= {name for name, _, _ in new_findings - old_findings}
        unlocated -= {name for name, severity, _ in new_findings if severity is Severity.ERROR}
    return SkippedProbes(frozenset(unchanged), frozenset(unlocated))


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
        for file in set(_iter_own_files(target)).intersection(target.inputs):
            if posixpath.basename(file) == "values.yaml":
                settings += iter_layer_settings(ValuesLayer(file, state.read_text(file) or ""))
    except RenderError:
        return None
    return {(item.key, item.value) for item in settings}


def _iter_findings(
    state: ProjectState, change: ChangeInput
) -> Iterator[tuple[TargetName, Severity, Hashable]]:
    """Yield the identity of each occurrence of a finding, once for each target involved."""
    everything = frozenset((item.name, item.route) for item in state.discovery.plan.targets)
    run = run_rules(state, state.request.rules, change, SkippedProbes(everything, everything))
    targets = {item.source.id: name_target(item) for item in state.documents.values()}
    for violation in chain.from_iterable(run.baseline_match.new):
        identity = build_finding_key(violation, state.documents), violation.message
        # The location of a field that is not traced has the id of its source as the remote file.
        related = (item.location.remote_file for item in violation.related)
        for source in {violation.ref.object.source, *related} & targets.keys():
            yield targets[source], violation.severity, identity
