"""JSON types and serializers that several results share."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Annotated, NotRequired, TypeAlias, TypedDict, TypeVar, cast

from qoslint.cluster.admission.rejections import WorkloadRejection
from qoslint.core.fields import map_leaves
from qoslint.core.results.findings import FieldRef, Location
from qoslint.core.span import format_field_path
from qoslint.k8s.api.pod import ResourceList
from qoslint.k8s.api.qos import QOSClass

_Document = TypeVar("_Document")


class Choices:
    """The possible values of a string, for its generated schema: `Annotated[str, Choices(...)]`.

    Unlike `Literal`, this can take the members of an enum.
    """

    def __init__(self, *values: str) -> None:
        """Store the values as plain strings."""
        self._values = [str(value) for value in values]

    def __get_pydantic_json_schema__(self, *_: object) -> dict[str, object]:
        """Return the schema. Only docs/generate_schemas.py calls this, through pydantic."""
        return {"type": "string", "enum": self._values}


QosClassJson: TypeAlias = Annotated[str, Choices(*QOSClass)]
QuantitiesJson: TypeAlias = dict[str, str]
"""Canonical quantities by resource name."""
OmissionsJson: TypeAlias = dict[str, list[str]]
"""By reason, the workloads, claims and sources that may need more than is counted."""


class LocationJson(TypedDict):
    """A position in a source file. Lines and columns start at 1."""

    file: str
    """Relative to the root. Outside Git, `check` and `explain` start at the current directory."""
    line: int
    column: int
    """In code points."""
    valuesKey: NotRequired[str]
    """The Helm value that controls the field, if there is one."""
    remote: NotRequired[bool]
    """Set if the field is in a remote chart or base, to which this position only refers."""


class HelmValueJson(TypedDict):
    """The Helm value that controls a field, as the key to set in a file of the repository."""

    key: str
    name: str
    """The key as it is written among the values: without a prefix such as `spec.values`."""
    file: str | None
    """None if no file can set it. The key is then relative to the values of the chart."""


class RejectionJson(TypedDict):
    """The admission stage that rejects a pod, and the API server's message."""

    by: Annotated[
        str,
        Choices("Decode", "Validation", "LimitRanger", "Priority", "RuntimeClass", "ResourceQuota"),
    ]
    message: str
    """The API server's message."""


class BudgetKeyJson(TypedDict):
    """A key of a quota, or a resource of nodes. It has only `hard` if its usage is unknown."""

    key: str
    hard: str
    """The limit. For nodes, it is the sum of their allocatable amounts."""
    needed: NotRequired[str]
    """The minimum for all replicas, claims or objects."""
    recorded: NotRequired[str]
    """What a snapshot adds to `needed`, if it has records for this key. It is not a minimum."""
    left: NotRequired[str]
    """The limit minus `needed` and `recorded`. Negative if the limit is exceeded."""
    rollout: NotRequired[str]
    """What the largest rollout needs in addition."""
    autoscalers: NotRequired[str]
    """What all autoscalers need in addition at their maximum."""


class BudgetUserJson(TypedDict):
    """The pods or the claims of a workload, or one object such as a PersistentVolumeClaim."""

    name: str
    count: int
    maxCount: int
    """The number at an autoscaler's maximum."""
    usage: QuantitiesJson
    """The usage of `count` pods or claims, by key."""
    noRoomIn: NotRequired[str]
    """For an entry of `jobs` that does not fit beside the replicas, a key that lacks the room."""


class RecordsJson(TypedDict):
    """The part of a budget's users whose figures come from a snapshot."""

    date: str
    workloads: list[BudgetUserJson]


class QuotaShareJson(TypedDict):
    """What a workload needs of the fullest key of its quotas."""

    quota: str
    needed: str
    total: BudgetKeyJson
    summary: str


def serialize_quantities(resources: ResourceList | None) -> QuantitiesJson:
    """Map resource names to canonical quantities."""
    return {name: quantity.canonical() for name, quantity in (resources or {}).items()}


def serialize_rejections(rejections: Iterable[WorkloadRejection]) -> list[RejectionJson]:
    """Serialize the stage and message of each rejection."""
    return [{"by": str(rejection.stage), "message": rejection.message} for rejection in rejections]


def serialize_location(location: Location) -> LocationJson:
    """Serialize the start of a location."""
    line, column = location.span.start
    result: LocationJson = {"file": location.file, "line": line, "column": column}
    if location.values_key:
        result["valuesKey"] = format_field_path(location.values_key)
    if location.remote_file:
        result["remote"] = True
    return result


def defer_location(ref: FieldRef) -> LocationJson:
    """Return a placeholder that `resolve_document_refs` replaces with the location of `ref`.

    Locating a field can render its chart again, so a document's fields are located in one batch.
    """
    return cast("LocationJson", ref)


def iter_document_refs(document: object) -> Iterator[FieldRef]:
    """Yield the field of every deferred location in a document."""
    if isinstance(document, FieldRef):
        yield document
    elif isinstance(document, dict | list):
        for item in document.values() if isinstance(document, dict) else document:
            yield from iter_document_refs(item)


def resolve_document_refs(document: _Document, locations: Mapping[FieldRef, Location]) -> _Document:
    """Return a copy of a document with its deferred locations filled in."""

    def resolve(value: object) -> object:
        return serialize_location(locations[value]) if isinstance(value, FieldRef) else value

    return cast("_Document", map_leaves(resolve, document))
