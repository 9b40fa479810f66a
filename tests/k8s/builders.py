"""The inputs and helpers that the tests of this directory share."""

from qoslint.k8s.admission.chain import validate_workload
from qoslint.k8s.api.admission_outcome import (
    AdmissionRejection,
    AdmissionStage,
)
from qoslint.k8s.api.decoding import DecodeError
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import NodeSelectorRequirement, NodeSelectorTerm, Pod
from qoslint.k8s.api.workloads import (
    decode_workload,
)


def validate_object(data: object, features: Features) -> tuple[AdmissionRejection, ...]:
    """Decode and validate a workload object, or the metadata of a Pod.

    Rejection paths start at the object's root. Other kinds give no rejections. Use `admit_pod` for
    the pods themselves.
    """
    try:
        workload = decode_workload(data)
    except DecodeError as error:
        return (AdmissionRejection(AdmissionStage.DECODE, error.message, error.path),)
    return () if workload is None else validate_workload(workload, features)


def make_affinity_pod(*expressions, fields=()):
    terms = NodeSelectorTerm(
        tuple(NodeSelectorRequirement(*requirement) for requirement in expressions),
        tuple(NodeSelectorRequirement(*requirement) for requirement in fields),
    )
    return Pod((), required_node_affinity=(terms,))
