"""Validation of the kubelet configurations in manifests and node profiles.

A manifest does not say how large its nodes are, so only the errors that hold on any node count.
`kubeReserved: {memory: lots}` is an error; `kubeReserved: {memory: 64Gi}` is not, although it
exceeds the empty capacity that validation runs with. The kubelet's messages have no field paths,
so each is located at the first field that it mentions.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, build_cluster_kubelet
from qoslint.cluster.inventory import Inventory
from qoslint.cluster.manifests.placeholders import find_placeholders
from qoslint.cluster.nodes.configuration import (
    RESERVATION_FIELDS,
    KubeletRejection,
    NodeConfiguration,
)
from qoslint.cluster.nodes.kubelet import TYPE_META, Kubelet
from qoslint.cluster.nodes.kubelet_sources import (
    KUBELET_SOURCE_READERS,
    DefaultsProvider,
    KubeletSource,
    read_kindless_sources,
    read_kubelet_sources,
)
from qoslint.cluster.nodes.profile import INSTANCE_TYPE_LABEL, KubeletField, NodeProfile
from qoslint.cluster.spec import ClusterSpec
from qoslint.core.results.doubts import ASSUMED_VERSION
from qoslint.core.results.findings import FieldRef, ObjectId
from qoslint.core.schema import thaw_json
from qoslint.k8s.api.features import SUPPORTED_VERSIONS, FeatureError, Features, resolve_features
from qoslint.k8s.api.pod import NO_RESOURCES
from qoslint.k8s.kubelet.allocatable import NodeCapacity, compute_node_resources
from qoslint.k8s.kubelet.config import (
    KubeletConfiguration,
    KubeletConfigurationError,
    decode_kubelet_configuration,
)
from qoslint.source.files.paths import is_under_any
from qoslint.source.masking.messages import hide_quoted_assignments

# Startup steps that can be validated even if flags or tools supply the other fields.
_SELF_CONTAINED_STEPS = ("evictionHard", "evictionThresholds", *RESERVATION_FIELDS)


def evaluate_node_configurations(
    inventory: Inventory,
    specs: Sequence[ClusterSpec],
    clusters: Iterable[EvaluatedCluster],
    checked_documents: Collection[tuple[str, int]],
) -> Iterator[NodeConfiguration]:
    """Yield the kubelet configurations in `checked_documents` (source id, number).

    A file that a node profile refers to is evaluated with that profile, which adds the node's
    capacity. A file outside all declared clusters is evaluated for each cluster's version. Profiles
    in the qoslint config can be located only if it is YAML.
    """
    used_by_profiles: set[ObjectId] = set()
    for evaluated in clusters:
        for kubelet in evaluated.kubelets:
            configuration = _evaluate_profile(kubelet, evaluated.cluster.name, checked_documents)
            if configuration is not None:
                used_by_profiles.update(
                    setting.ref.object for setting in configuration.fields.values()
                )
                yield configuration
    for key in KUBELET_SOURCE_READERS:
        for obj in inventory.by_kind.get(key, ()):
            is_checked = (obj.id.source, obj.id.document) in checked_documents
            if is_checked and obj.id not in used_by_profiles:
                for source in read_kubelet_sources(obj):
                    yield from _evaluate_source(source, obj.file, specs)
    for document in inventory.kindless:
        is_checked = (document.source.id, document.number) in checked_documents
        for source in read_kindless_sources(document):
            if is_checked and source.ref.object not in used_by_profiles:
                yield from _evaluate_source(source, document.source.path, specs)


def _evaluate_profile(
    kubelet: Kubelet, cluster: str, checked_documents: Collection[tuple[str, int]]
) -> NodeConfiguration | None:
    node = kubelet.node

    def is_checked(ref: FieldRef) -> bool:
        return (ref.object.source, ref.object.document) in checked_documents

    refs = (node.ref, *(setting.ref for setting in node.kubelet.values()))
    ref = next(filter(is_checked, refs), None)
    if ref is None:
        return None
    if ref is not node.ref:
        ref = FieldRef(ref.object, ())  # Only the profile's kubelet file is checked.
    fields = dict(node.kubelet)
    for name, setting in node.kubelet.items():
        if not is_checked(setting.ref):
            fields[name] = KubeletField(setting.value, ref)
    return NodeConfiguration(
        name=f"node profile {node.name}",
        cluster=cluster,
        ref=ref,
        fields=fields,
        features=kubelet.features,
        os=node.os,
        defaults=DefaultsProvider.KUBELET,
        from_flags=False,
        configuration=kubelet.configuration,
        resources=kubelet.resources,
        rejections=(),
        kubelet=kubelet,
    )


def _evaluate_source(
    source: KubeletSource, file: str, specs: Sequence[ClusterSpec]
) -> Iterator[NodeConfiguration]:
    values = {name: thaw_json(setting.value) for name, setting in source.fields.items()}
    if next(find_placeholders(values), None) is not None:
        return  # the values of placeholders are unknown
    owning_specs = [spec for spec in specs if spec.declared and is_under_any(spec.paths, file)]
    if not owning_specs and any(is_under_any(spec.context, file) for spec in specs):
        return  # context files are not checked
    for spec in owning_specs or specs:
        gates = resolve_features(spec.kubernetes, spec.feature_gates)
        configuration = _validate_source(source, values, gates, spec.name if owning_specs else "")
        if configuration.rejections and not spec.is_version_stated:
            configuration = _add_version_doubts(configuration, source, values, spec)
        # The node profiles of a declared cluster do not apply to files outside it.
        nodes = spec.nodes if owning_specs or not spec.declared else ()
        yield replace(configuration, profiles=tuple(_find_matching_kubelets(source, nodes, spec)))


def _add_version_doubts(
    configuration: NodeConfiguration,
    source: KubeletSource,
    values: Mapping[str, object],
    spec: ClusterSpec,
) -> NodeConfiguration:
    """Mark the rejections that the kubelet of another supported version does not have."""
    rejected = {rejection.ref for rejection in configuration.rejections}
    certain = set(rejected)
    for version in SUPPORTED_VERSIONS:
        try:
            gates = resolve_features(version, spec.feature_gates)
        except FeatureError:
            continue  # The configured feature gates rule this version out.
        other = {item.ref for item in _validate_source(source, values, gates, "").rejections}
        if other <= rejected:  # A different error can hide those that are checked after it.
            certain &= other
    rejections = tuple(
        item if item.ref in certain else item._replace(doubts=(ASSUMED_VERSION,))
        for item in configuration.rejections
    )
    return replace(configuration, rejections=rejections)


def _find_matching_kubelets(
    source: KubeletSource, nodes: Sequence[NodeProfile], spec: ClusterSpec
) -> Iterator[Kubelet]:
    """Yield the Linux kubelets that match by node group, else instance type, else all."""
    gates = resolve_features(spec.kubernetes, spec.feature_gates)
    linux_nodes = [node for node in nodes if node.os == "linux"]
    by_group = [
        node for node in linux_nodes if source.node_group and node.name == source.node_group
    ]
    by_type = [
        node
        for node in linux_nodes
        if node.labels.get(INSTANCE_TYPE_LABEL) in source.instance_types
    ]
    for node in by_group or by_type or linux_nodes:
        yield build_cluster_kubelet(spec.name, gates, node)


def _validate_source(
    source: KubeletSource, values: Mapping[str, object], gates: Features, cluster: str
) -> NodeConfiguration:
    configuration = resources = None
    steps_by_message: dict[str, str] = {}
    try:
        configuration = decode_kubelet_configuration({**TYPE_META, **values}, gates)
    except KubeletConfigurationError as error:
        if not source.from_flags:
            steps_by_message = dict.fromkeys(error.messages, "")
    else:
        unreserved = _drop_reservations(configuration)
        resources = compute_node_resources(unreserved, NodeCapacity(NO_RESOURCES), gates)
        with_reservations = compute_node_resources(configuration, NodeCapacity(NO_RESOURCES), gates)
        is_complete = source.defaults is DefaultsProvider.KUBELET and not source.from_flags
        for failure in (*resources.failures, *with_reservations.failures):
            # Other failures with reservations come from the empty capacity.
            holds_on_any_node = failure in resources.failures or failure.step in RESERVATION_FIELDS
            if holds_on_any_node and (is_complete or failure.step in _SELF_CONTAINED_STEPS):
                steps_by_message.update(dict.fromkeys(failure.messages, failure.step))
    return NodeConfiguration(
        name=source.name,
        cluster=cluster,
        ref=source.ref,
        fields=source.fields,
        features=gates,
        os="linux",
        defaults=source.defaults,
        from_flags=source.from_flags,
        is_fragment=source.is_fragment,
        configuration=configuration,
        resources=resources,
        rejections=tuple(
            KubeletRejection(_locate_failure(source, step, text), hide_quoted_assignments(text))
            for text, step in steps_by_message.items()
        ),
    )


def _drop_reservations(configuration: KubeletConfiguration) -> KubeletConfiguration:
    """Remove the reservations, which cannot be checked against an unknown capacity."""
    return replace(configuration, kube_reserved={}, system_reserved={})


def _locate_failure(source: KubeletSource, step: str, message: str) -> FieldRef:
    """Return the field or entry that `message` mentions, or else the step's field."""
    mentions = []
    for name, setting in source.fields.items():
        for word, subpath in _iter_search_terms(name, setting):
            if word in message:
                # The earliest word wins, and of those that start together, the longest.
                mentions.append((message.index(word), -len(word), name, subpath))
    if mentions:
        _, _, name, subpath = min(mentions)
        ref = source.fields[name].ref
        return ref if source.from_flags else FieldRef(ref.object, (*ref.path, *subpath))
    return source.fields[step].ref if step in source.fields else source.ref


def _iter_search_terms(name: str, setting: KubeletField) -> Iterator[tuple[str, tuple[str, ...]]]:
    yield name, ()
    if isinstance(setting.value, Mapping):
        yield from ((key, (key,)) for key in setting.value if key)
