"""Evictions and OOM kills in pasted text, each with the pod that it concerns.

An eviction message does not name its pod; the output around it does. So the text is first divided
by pod, whether it is a table of events, `kubectl describe`, YAML, JSON or a kubelet log:

    shop  3m  Warning  BackOff    pod/api-0  Back-off restarting failed container app ...
    shop  2m  Warning  Evicted    pod/web-0  The node was low on resource: memory. ...
    shop  2m  Warning  Evicted    pod/api-0  The node was low on resource: memory. ...
          1m  Warning  SystemOOM  node/a     System OOM encountered, victim process: ...

This gives three incidents: the eviction of api-0, which was crash-looping, that of web-0, and an
OOM kill without a pod.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, is_pod_of
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.core.errors import UsageError
from qoslint.core.fields import Fields, as_list, as_mapping, as_str, get_str
from qoslint.core.text import join_truncated
from qoslint.k8s.eviction.messages import (
    EvictionMessage,
    EvictionMessageError,
    find_eviction_messages,
)
from qoslint.k8s.eviction.node_logs import (
    Disruption,
    NodeLogMessage,
    find_kernel_kills,
    find_status_message,
)
from qoslint.source.document import load_yaml
from qoslint.source.syntax.loader import YamlError

_NAME = r"[-.a-z0-9]{1,253}"
_AGE = r"(?:[0-9]\w{1,12}|<\w{1,12}>)(?: \(x[0-9]+ over \w+\))?"
_EVENT_ROW = re.compile(
    rf"(?:(?:(?P<namespace>{_NAME}) )?{_AGE} )?(?:Normal|Warning) \w+ "
    rf"(?P<kind>\w+)/(?P<name>{_NAME})"
)
_DESCRIBED_FIELD = re.compile(rf"(?P<field>Name|Namespace): (?P<value>{_NAME})")
_LOGGED_POD = re.compile(rf'\b(?:pod|object)="({_NAME})/({_NAME})"')
_OBJECT_STARTS = ("{", "apiVersion:", "items:", "kind:")
_CRASH_LOOP_SIGNS = ("CrashLoopBackOff", "Back-off restarting failed container")


class PodName(NamedTuple):
    """The name of a pod, with "" for a namespace that is not known."""

    namespace: str
    name: str

    def __str__(self) -> str:
        """Format it as `shop/web-0`."""
        return f"{self.namespace}/{self.name}" if self.namespace else self.name


class Incident(NamedTuple):
    """An eviction, rejection or group of OOM kills."""

    pod: PodName | None
    message: EvictionMessage | NodeLogMessage
    was_crash_looping: bool = False


def parse_incidents(text: str) -> list[Incident]:
    """Find the incidents in the output of kubectl or in a node's logs.

    Raises:
        UsageError: There is none, or a message is invalid.
    """
    by_pod: dict[PodName | None, list[str]] = {}
    for pod, part in _split_objects(text) or _split_lines(text):
        by_pod.setdefault(pod, []).append(part)
    incidents: list[Incident] = []
    try:
        for pod, parts in by_pod.items():
            incidents += _find_incidents(pod, "\n".join(parts))
    except EvictionMessageError as error:
        raise UsageError(f"cannot parse --evicted: {error}") from error
    if not incidents:
        raise UsageError(
            "cannot parse --evicted: expected a kubelet eviction message such as "
            '"The node was low on resource: memory.", a pod that has ended, or an OOM kill'
        )
    # Among many pods, one that has succeeded is almost certainly that of a Job.
    return [item for item in incidents if item.message is not Disruption.COMPLETED] or incidents


def select_incidents(
    incidents: Sequence[Incident],
    name: str,
    matches: Sequence[tuple[EvaluatedWorkload, EvaluatedCluster]],
) -> list[Incident]:
    """Keep the incidents of the pod or workload `name`, and those that name no pod.

    Raises:
        UsageError: There are several incidents, and all concern other pods.
    """
    own = [incident for incident in incidents if _concerns(incident.pod, matches)]
    short_name = name.rpartition("/")[2]
    exact = [incident for incident in own if incident.pod and incident.pod.name == short_name]
    if selected := exact or own:
        return selected
    if len(incidents) == 1:
        return list(incidents)  # The user knows better than the pod's name.
    others = join_truncated(dict.fromkeys(str(incident.pod) for incident in incidents))
    raise UsageError(f"--evicted has no pod of {name!r}, only {others}")


def _concerns(
    pod: PodName | None, matches: Sequence[tuple[EvaluatedWorkload, EvaluatedCluster]]
) -> bool:
    if pod is None:
        return True
    return any(
        pod.namespace in ("", evaluated.namespace) and is_pod_of(pod.name, evaluated, cluster)
        for evaluated, cluster in matches
    )


def _find_incidents(pod: PodName | None, text: str) -> list[Incident]:
    messages: list[EvictionMessage | NodeLogMessage] = [*find_eviction_messages(text)]
    if kills := find_kernel_kills(text):
        messages.append(kills)
    if not messages and (status := find_status_message(text)) is not None:
        messages.append(status)
    was_crash_looping = any(sign in text for sign in _CRASH_LOOP_SIGNS)
    return [Incident(pod, message, was_crash_looping) for message in messages]


def _split_lines(text: str) -> Iterator[tuple[PodName | None, str]]:
    """Yield each line with the pod that it logs, or else that of the last event row or heading."""
    pod: PodName | None = None
    described = ""
    for line in text.splitlines():
        words = " ".join(line.split())
        if row := _EVENT_ROW.match(words):
            is_pod = row["kind"].lower() == "pod"
            pod = PodName(row["namespace"] or "", row["name"]) if is_pod else None
        elif not line.startswith(" ") and (heading := _DESCRIBED_FIELD.fullmatch(words)):
            # A described node has a name too, but no namespace.
            if heading["field"] == "Name":
                pod, described = None, heading["value"]
            elif described:
                pod = PodName(heading["value"], described)
        logged = _LOGGED_POD.search(line)
        yield PodName(logged[1], logged[2]) if logged else pod, line


def _split_objects(text: str) -> list[tuple[PodName | None, str]]:
    """Return the status of each Pod and the message of each Event, if the text is YAML or JSON."""
    if not text.lstrip().startswith(_OBJECT_STARTS):
        return []
    try:
        documents = [as_mapping(load_yaml(part)) for part in text.split("\n---\n")]
    except YamlError:
        return []  # An excerpt, which is searched as plain text.
    parts: list[tuple[PodName | None, str]] = []
    for document in documents:
        for item in map(as_mapping, as_list(document.get("items")) or [document]):
            if item.get("kind") == "Pod":
                parts.append((_get_pod_name(item.get("metadata")), _describe_pod_status(item)))
            elif item.get("kind") == "Event":
                # `v1` and `events.k8s.io/v1` name these fields differently.
                subject = as_mapping(item.get("involvedObject") or item.get("regarding"))
                pod = _get_pod_name(subject) if subject.get("kind") == "Pod" else None
                parts.append((pod, as_str(item.get("message") or item.get("note"))))
    return parts


def _get_pod_name(reference: object) -> PodName | None:
    fields = as_mapping(reference)
    name = as_str(fields.get("name"))
    return PodName(as_str(fields.get("namespace")), name) if name else None


def _describe_pod_status(pod: Fields) -> str:
    """Return the phase, reasons and messages of a pod, one on each line."""
    status = as_mapping(pod.get("status"))
    lines = [as_str(status.get(key)) for key in ("phase", "reason", "message")]
    for condition in map(as_mapping, as_list(status.get("conditions"))):
        if condition.get("status") == "True":
            lines += [as_str(condition.get("reason")), as_str(condition.get("message"))]
    for key in ("initContainerStatuses", "containerStatuses"):
        for container in map(as_mapping, as_list(status.get(key))):
            lines.append(get_str(container, "state", "waiting", "reason"))
            lines.append(get_str(container, "state", "terminated", "reason"))
            lines.append(get_str(container, "lastState", "terminated", "reason"))
    return "\n".join(lines)
