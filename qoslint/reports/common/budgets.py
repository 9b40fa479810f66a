"""What `explain`, `diff` and the summary of a change all say about a budget."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from qoslint.analysis.budgets.amounts import format_exact
from qoslint.analysis.budgets.claims import ClaimOmission
from qoslint.analysis.budgets.loads import Omission, Origin, Share
from qoslint.analysis.budgets.room import Balance, KeyBalance
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.core.results.findings import Basis
from qoslint.core.text import join_truncated
from qoslint.k8s.admission.object_counts import POD_KIND, find_counted_kind
from qoslint.k8s.admission.volume_claims import CLAIM_KIND
from qoslint.reports.common.documents import BudgetKeyJson, BudgetUserJson, RecordsJson

OMISSION_LABELS: dict[str, str] = {
    Omission.REJECTED: "pods that the API server rejects",
    Omission.UNKNOWN: "pods of unknown size or number",
    Omission.POSSIBLE: "workloads that may be deployed with this quota",
    Omission.UNRENDERED: "sources that were not rendered",
    Omission.CLAIMS: "claims whose existence, number or size is uncertain",
    Omission.OBJECTS: "objects whose existence or type is uncertain",
    Omission.NODES: "one pod for each further node",
    Omission.ADDITIONS: "sidecars, larger definitions or other additions",
    Omission.UNSCHEDULABLE: "pods that fit on no declared node",
    Omission.WAITING: "pods that are meant to wait, or that the default scheduler does not place",
    Omission.UNDEPLOYED: "samples, and workloads that Argo CD or Flux does not deploy",
    Omission.REPEATED: "workloads without a namespace that may be copies of their namesakes",
    Omission.ELSEWHERE: "pods that can also use other nodes",
    Omission.UNRECORDED: "what else runs in any namespace except these",
    ClaimOmission.REJECTED_SIZE: "claim sizes that the API server rejects",
}
NO_ROOM = {
    Basis.PROOF: "No room is left for",
    Basis.MACHINE: "Depending on the machine, no room is left for",
    Basis.RECORDS: "Probably no room is left for",
}
UNKNOWN_CLASS = "Counted for every key except those of a storage class, since the class is unknown"
CREATED_OBJECTS = "Objects that controllers create are not counted."


def select_object_keys(keys: Iterable[str]) -> list[str]:
    """Return the keys that count written objects, such as Services, and not pods or claims."""
    return [key for key in keys if find_counted_kind(key) not in (None, POD_KIND, CLAIM_KIND)]


def serialize_key(balance: KeyBalance) -> BudgetKeyJson:
    """Return the exact figures of one key of a budget."""
    key = balance.key
    hard = (
        format_exact(balance.limit.nanos, key) if balance.is_computed else balance.limit.canonical()
    )
    figures: BudgetKeyJson = {"key": key, "hard": hard}
    if need := balance.need:
        figures["needed"] = format_exact(need.minimum, key)
        if balance.recorded is not None:
            figures["recorded"] = format_exact(balance.recorded, key)
        figures["left"] = format_exact(balance.left, key)
        figures["rollout"] = format_exact(need.rollout, key)
        figures["autoscalers"] = format_exact(need.autoscalers, key)
    return figures


def describe_omissions(balance: Balance) -> Iterator[str]:
    """Yield a line without a period for each kind of user that a budget leaves out."""
    for reason, names in balance.omissions.items():
        listed = join_truncated(names, len(names))
        if reason == ClaimOmission.UNKNOWN_CLASS:
            yield f"{UNKNOWN_CLASS}: {listed}"
        else:
            yield f"Not counted: {OMISSION_LABELS[reason]}: {listed}"


def describe_records(balance: Balance) -> Iterator[str]:
    """Yield what the column RECORDED means, if a budget has it."""
    if date := balance.recorded_on:
        yield (
            f"RECORDED is what else the cluster had on {date}, including the pods of sources "
            "that did not render. It never fails a change."
        )


def describe_unused_records(clusters: Iterable[Cluster]) -> Iterator[str]:
    """Yield a sentence for each snapshot that may be of one of the clusters, or of another."""
    files = set()
    for cluster in clusters:
        # What has no environment gets no records even if the project has only one.
        is_environment = cluster.is_environment and cluster.variant != ""
        if is_environment and cluster.snapshot.has_unused_records:
            files.add(cluster.snapshot.file)
    for file in sorted(files):
        yield (
            f"Recorded pods are not counted, because {file} does not say which cluster it "
            "describes; add `cluster: NAME` to it, or run `qoslint snapshot --cluster NAME`."
        )


def serialize_records(balance: Balance, users: Iterable[Share]) -> RecordsJson:
    """Return the date of the snapshot, and those of the total's `users` that it sizes."""
    recorded = (share for share in users if share.origin in (Origin.SNAPSHOT, Origin.BOTH))
    workloads = [serialize_user(share, balance.keys) for share in recorded]
    return {"date": str(balance.recorded_on), "workloads": workloads}


def serialize_user(share: Share, keys: Iterable[str]) -> BudgetUserJson:
    """Return the number of a share's pods or objects, and what they use of some keys."""
    used = (key for key in keys if key in share.usage)
    usage = {key: format_exact(share.compute_usage(key), key) for key in used}
    return {"name": share.name, "count": share.count, "maxCount": share.max_count, "usage": usage}
