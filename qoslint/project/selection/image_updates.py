"""Image updates: the changes for which no rule needs the rest of a cluster.

Most commits only set a new tag. A rule that compares the pods of a cluster then finds what it found
at the base, so it has something to report only if an old finding is on an edited line. Three tests
show that neither can happen. Each lists what is known to be harmless:

    lines    `tag: v1` becomes `tag: v2`, and no finding of such a rule is located at a tag
    objects  a Deployment's image and version label differ, and nothing else does
    pods     admission gives the same pod, although a policy may have read the image

If a test fails, the whole cluster is loaded. The same happens if a rule reads the cluster, but its
page lacks the trait `ignores-images`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, restrict_cluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.manifests.images import IMAGE_KEY, get_program, is_pause_image
from qoslint.cluster.manifests.suppressions import COMMENT_MARKER
from qoslint.cluster.spec import EXPECTATION_KEYWORD
from qoslint.core.span import FieldPath, get_at_path, split_lines, walk_fields
from qoslint.k8s.api.pod import Pod
from qoslint.project.revision_loader import RevisionLoader
from qoslint.project.selection.types import Change, name_target
from qoslint.project.state import ProjectState
from qoslint.renderers.parsing import get_kind
from qoslint.source.document import Document
from qoslint.source.files.encoding import read_text

_IMAGE_LINE = re.compile(
    rf"""(?P<key> \s* (-\s+)? "? ({IMAGE_KEY}) "?: )
        \s+ (&\S+\s+)? [^\s,#{{[|>] [^\s,]* ,?
        (?P<comment> \s+\#.* | \s* )""",
    re.VERBOSE,
)
HARMLESS_FIELDS = (
    r".*\.image",
    r".*[cC]ontainers\.\d+\.env\.\d+\.value",
    r".*[cC]ontainers\.\d+\.(args|command)\.\d+",
    r".*\.metadata\.labels\.(.*/)?(version|chart)",
    r".*\.metadata\.annotations\.checksum.*",
    # What follows reaches a pod only through a render or admission, which are compared too.
    r"ConfigMap\.data\..*",
    r"(Application|HelmRelease|Kustomization)\.metadata\.annotations\..*",
    r"(HelmRelease|Kustomization)\.spec\.(values|images)\..*",
    r"Application(Set\.spec\.template)?\.spec\.sources?(\.\d+)?\.(helm|kustomize)\..*",
)
"""Patterns for the kind and path of the fields that a new tag usually moves, joined by dots."""
_HARMLESS_FIELD = re.compile("|".join(HARMLESS_FIELDS))


def edits_only_image_lines(change: Change, before: RevisionLoader, after: RevisionLoader) -> bool:
    """Return whether each edited line has only an image or a tag, under the same key as before."""
    # Findings can also be in the files of node profiles, which are no part of the plan.
    profiles = (item.run_spec.config.extra_documents for item in (before, after))
    old, new = ([document.text for document in documents] for documents in profiles)
    if old != new:
        return False
    for file in change.edited_files:
        texts = read_text(before.tree, file), read_text(after.tree, file)
        old, new = (split_lines(text or "") for text in texts)
        # A finding without a better place is on the first line.
        if not old or len(old) != len(new) or old[0] != new[0]:
            return False
        if not all(map(_is_same_but_for_image, old, new)):
            return False
    return True


def _is_same_but_for_image(old: str, new: str) -> bool:
    if old == new:
        return True
    before, after = _IMAGE_LINE.fullmatch(old), _IMAGE_LINE.fullmatch(new)
    if before is None or after is None or COMMENT_MARKER in new:
        return False
    return before.group("key", "comment") == after.group("key", "comment")


def has_same_pods(change: Change, head: ProjectState) -> bool:
    """Return whether the rules that ignore images have nothing to report about a change.

    The changed parts and their context must be loaded at both revisions.
    """
    assert head.base is not None
    old, new = (_list_changed_documents(change, state) for state in (head.base, head))
    if len(old) != len(new) or not all(map(_has_only_harmless_differences, old, new)):
        return False
    if [*_describe_state(change, head.base)] != [*_describe_state(change, head)]:
        return False
    return not _may_report_whole_pod(change, head)


def _list_changed_documents(change: Change, state: ProjectState) -> list[Document]:
    return list(filter(change.has_source_of, state.discovery.documents))


def _has_only_harmless_differences(old: Document, new: Document) -> bool:
    before, after = _index_leaves(old), _index_leaves(new)
    if before.keys() != after.keys():
        return False
    for path in (path for path in after if before[path] != after[path]):
        if not _HARMLESS_FIELD.fullmatch(".".join(map(str, (get_kind(new.data), *path)))):
            return False
        is_in_list_item = path[-1] == "image" and len(path) > 1 and isinstance(path[-2], int)
        if is_in_list_item and get_at_path(new.data, (*path[:-1], "name")) is None:
            return False  # The findings of a container without a name are at its first key.
    return True


def _index_leaves(document: Document) -> dict[FieldPath, object]:
    fields = walk_fields(document.data)
    return {path: item for path, item in fields if not (item and isinstance(item, dict | list))}


def _describe_state(change: Change, state: ProjectState) -> Iterator[object]:
    """Yield what the fields do not show: where the objects go, and what admission makes of them."""
    locate_route = state.selector.locate_route
    for target in state.discovery.plan.unrendered:
        yield target.name, target.route, target.reason
    for document in _list_changed_documents(change, state):
        source, info = document.source, document.source.rendered
        yield name_target(document), source.path, locate_route(source.route)
        yield source.default_namespace, info and (info.apply_method, info.doubts, info.is_partial)
    has_selectors = _has_pod_selectors(state)
    for cluster in state.all_clusters:
        for evaluated in cluster.workloads:
            workload = evaluated.workload
            affinity = str(workload.pod_spec.get("affinity", ""))
            labels = workload.pod_labels.items()
            yield [(key, value) for key, value in labels if has_selectors or key in affinity]
            yield from _describe_workload(evaluated)


def _has_pod_selectors(state: ProjectState) -> bool:
    """Return whether an expectation or a node profile may select pods by their labels."""
    for spec in state.config.clusters:
        if spec.expectations or any(node.pods for node in spec.nodes):
            return True
    return any(EXPECTATION_KEYWORD in part.summary.keywords for part in state.discovery.plan.parts)


def _describe_workload(evaluated: EvaluatedWorkload) -> Iterator[object]:
    workload = evaluated.workload
    yield evaluated.cluster, evaluated.label, workload.replicas, workload.tags, workload.gaps
    yield evaluated.admitted, evaluated.qos, evaluated.unknowns
    if effective := evaluated.effective:
        yield effective.has_unknown_containers, effective.unknown_mutators
        yield [(item.admitted, _describe_pod(item.pod)) for item in effective.outcomes]


def _describe_pod(pod: Pod) -> object:
    """Keep the program of each image, which tells namesakes apart, and whether it only sleeps."""
    containers = [
        (item._replace(image=get_program(item.image)), is_pause_image(item.image))
        for _, item in pod.containers_with_paths()
    ]
    return pod._replace(containers=(), init_containers=()), containers


def _may_report_whole_pod(change: Change, state: ProjectState) -> bool:
    """Return whether a finding may span all containers of a changed pod, and so its image too."""
    for whole in state.all_clusters:
        cluster = restrict_cluster(whole, lambda obj: change.has_source_of(obj.document))
        if any(_is_sized_elsewhere(item, cluster, state) for item in cluster.workloads):
            return True
        if cluster.kubelets and cluster.workloads:
            from qoslint.analysis.scheduling import find_unschedulable

            # A pod that matches no node, or gets no slot on one, has no amount to point at.
            if any(item.path in ((), ("containers",)) for item in find_unschedulable(cluster)):
                return True
    return False


def _is_sized_elsewhere(
    evaluated: EvaluatedWorkload, cluster: EvaluatedCluster, state: ProjectState
) -> bool:
    """Return whether an amount that a rule may report is not in the pod's manifest."""
    effective = evaluated.effective
    if effective and (effective.injected_containers or effective.pod.overhead):
        return True
    targets = (target for scaler in evaluated.scalers for target in scaler.targets)
    if state.config.snapshots and any(target.average_bytes for target in targets):
        return True
    autoscalers = (item.autoscaler.object for item in evaluated.scaled)
    return any(obj.is_under(cluster.cluster.context_paths) for obj in autoscalers)
