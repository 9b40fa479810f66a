"""The removal of the names and addresses of nodes from the names of workloads."""

from __future__ import annotations

from itertools import combinations_with_replacement

from qoslint.cluster.admission.recorded_owners import NODE_MASK, WORD, mask_node
from qoslint.cluster.nodes.placement import HOSTNAME_LABEL
from qoslint.core.fields import as_list, get_field, get_str
from qoslint.core.schema import Json
from qoslint.k8s.api.pod import Pod


class NodeNames:
    """All that identifies a node."""

    def __init__(self) -> None:
        """Start without names."""
        self._spellings: set[str] = set()
        """With dashes for dots."""

    def add_node(self, node: Json) -> None:
        """Add the names and the addresses of a node."""
        self._add(node["metadata"]["name"], get_str(node, "metadata", "labels", HOSTNAME_LABEL))
        for item in as_list(get_field(node, "status", "addresses")):
            self._add(get_str(item, "address"))

    def add_pod(self, pod: Pod) -> None:
        """Add the nodes that a pod names, which may be gone."""
        self._add(pod.node_name, dict(pod.node_selector).get(HOSTNAME_LABEL, ""))
        for term in pod.required_node_affinity or ():
            by_label = (item for item in term.match_expressions if item.key == HOSTNAME_LABEL)
            for requirement in (*by_label, *term.match_fields):
                self._add(*requirement.values)

    def _add(self, *names: str) -> None:
        for name in filter(None, names):
            self._spellings.update((name.replace(".", "-"), name.replace(".", "")))
            if not (host := name.partition(".")[0]).isdigit():
                self._spellings.add(host)

    def hide(self, name: str, *, has_checksum: bool = True) -> str:
        """Mask the part of a name that identifies nodes, as in `etcd-ip-10-0-1-2.internal`."""
        dashed = name.replace(".", "-")
        pairs = combinations_with_replacement(WORD.finditer(name), 2)
        runs = ((first.start(), last.end()) for first, last in pairs)
        found = [(start, end) for start, end in runs if dashed[start:end] in self._spellings]
        if not found:
            return name
        start, end = found[0][0], max(end for _, end in found)
        mask = mask_node(name[start:end]) if has_checksum else NODE_MASK
        return name[:start] + mask + name[end:]
