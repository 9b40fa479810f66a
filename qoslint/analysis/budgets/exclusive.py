"""What only one pod on a node can have: a host port, or the absence of its own replicas.

Each is a key of which a node has one, and a pod needs one. So the sums that find too little memory
also find three replicas with a host port on two nodes.
"""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.budgets.node_keys import EXCLUSIVE, NodeKey
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.manifests.selectors import matches_labels, parse_label_selector
from qoslint.cluster.nodes.placement import HOSTNAME_LABEL
from qoslint.core.fields import Fields, as_list, get_field, get_str, iter_mappings

_REQUIRED_TERMS = ("affinity", "podAntiAffinity", "requiredDuringSchedulingIgnoredDuringExecution")
_PER_POD_LABELS = ("statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index")
_ANY_ADDRESS = ("", "0.0.0.0")


def iter_exclusive_keys(evaluated: EvaluatedWorkload) -> Iterator[NodeKey]:
    """Yield what each pod of a workload needs for itself on its node."""
    spec = evaluated.workload.pod_spec
    yield from _iter_host_ports(spec, evaluated.label)
    terms = iter_mappings(get_field(spec, *_REQUIRED_TERMS))
    own = [term for term in terms if _repels_own_pods(term, evaluated)]
    if own and evaluated.workload.object.metadata.get("name"):
        spans_revisions = any(_selects_all_revisions(term, evaluated) for term in own)
        phrase = f"the anti-affinity of {evaluated.label}"
        yield NodeKey(phrase, EXCLUSIVE, spans_revisions=spans_revisions)


def _iter_host_ports(spec: Fields, owner: str) -> Iterator[NodeKey]:
    """Follow `pkg/scheduler/util/utils.go GetHostPorts` (v1.34).

    A port on one address is counted only among the pods of its owner. The key is printed, and so
    must not have the address, which can come from a Secret.
    """
    inits = iter_mappings(spec.get("initContainers"))
    sidecars = (item for item in inits if item.get("restartPolicy") == "Always")
    # `pkg/apis/core/v1/defaults.go defaultHostNetworkPorts`
    field = "containerPort" if spec.get("hostNetwork") is True else "hostPort"
    for container in (*iter_mappings(spec.get("containers")), *sidecars):
        for port in iter_mappings(container.get("ports")):
            number, address = port.get(field), get_str(port, "hostIP")
            if type(number) is int and number > 0:
                place = "" if address in _ANY_ADDRESS else f" of {owner}"
                protocol = get_str(port, "protocol") or "TCP"
                yield NodeKey(f"host port {number}/{protocol}{place}", EXCLUSIVE)


def _repels_own_pods(term: Fields, evaluated: EvaluatedWorkload) -> bool:
    """Follow `pkg/scheduler/framework/types.go AffinityTerm.Matches` (v1.34), for one hostname."""
    if term.get("topologyKey") != HOSTNAME_LABEL or term.get("mismatchLabelKeys"):
        return False
    if any(key in _PER_POD_LABELS for key in as_list(term.get("matchLabelKeys"))):
        return False
    namespaces, namespace_selector = as_list(term.get("namespaces")), term.get("namespaceSelector")
    has_default_namespace = not namespaces and namespace_selector is None
    if not (has_default_namespace or namespace_selector == {} or evaluated.namespace in namespaces):
        return False
    selector = term.get("labelSelector")
    requirements = parse_label_selector(selector) if isinstance(selector, dict) else None
    return requirements is not None and matches_labels(requirements, evaluated.workload.pod_labels)


def _selects_all_revisions(term: Fields, evaluated: EvaluatedWorkload) -> bool:
    """An update can change any label, such as a version, that is not in the workload's selector."""
    fixed = get_field(evaluated.workload.object.data, "spec", "selector")
    selectors = (parse_label_selector(item) or () for item in (term.get("labelSelector"), fixed))
    keys, fixed_keys = ({item.key for item in selector} for selector in selectors)
    return keys <= fixed_keys and not term.get("matchLabelKeys")
