"""Factories for workloads and measurements."""

import pytest

from qoslint.cluster.admission.pod_names import PodOwner
from qoslint.core.measurements import MeasuredUsage, UsageResource
from qoslint.core.results.findings import FieldRef, ObjectId
from tests.cluster.conftest import limit_range, repository

GROUPS = {"Pod": "", "ReplicationController": "", "Job": "batch", "CronJob": "batch"}
GROUPS |= {"Rollout": "argoproj.io", "DeploymentConfig": "apps.openshift.io"}


__all__ = ["limit_range", "repository"]


@pytest.fixture
def make_owner():
    """Return a factory of pod owners from labels such as `Deployment shop/api`."""

    def make(label, running=("main",), completed=()):
        kind, name = label.split()
        namespace, name = name.split("/") if "/" in name else ("shop", name)
        group = GROUPS.get(kind, "apps")
        return PodOwner(namespace, group, kind, name, frozenset(running), frozenset(completed))

    return make


@pytest.fixture
def make_measurement():
    """Return a factory of measurements from `[KIND ][NAMESPACE/]NAME` labels."""

    def make(label, lo=1, hi=1, container=None, resource=UsageResource.MEMORY, line=0):
        kind, _, name = label.rpartition(" ")
        namespace, _, name = name.rpartition("/")
        ref = FieldRef(ObjectId("u", 0, ()), (line,))
        return MeasuredUsage(
            namespace or None, kind or "Pod", name, container, resource, lo, hi, ref
        )

    return make
