"""The surge of an update: the new pods that must start before an old one can stop.

With 3 replicas, a Deployment's default `maxUnavailable` of 25% rounds down to 0, so its update
needs room for a fourth pod. A blue-green Rollout needs room for three more.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.fields import Fields, as_mapping
from qoslint.core.span import get_at_path

_PERCENT = re.compile(r"(\d{1,6})%")
_FENCEPOSTS = ("maxSurge", "maxUnavailable")
_DEFAULT_FENCEPOST = "25%"


class Surge(NamedTuple):
    """The new pods that an update must start before it stops an old one."""

    pods: int = 0
    remedy: str = "set maxUnavailable to at least 1"
    """A clause that says how to update the workload without them."""


def compute_surge(controller: KubeObject, replicas: int) -> Surge:
    """Return the surge without which an update stalls. It is 0 for an unknown strategy."""
    strategy = as_mapping(get_at_path(controller.data, ("spec", "strategy")))
    match controller.kind:
        case "Deployment" if strategy.get("type", "RollingUpdate") == "RollingUpdate":
            return _resolve_fenceposts(as_mapping(strategy.get("rollingUpdate")), replicas)
        case "DeploymentConfig" if strategy.get("type", "Rolling") == "Rolling":
            return _compute_deployment_config_surge(strategy, replicas)
        case "Rollout":
            return _compute_rollout_surge(strategy, replicas)
    return Surge()


def _compute_deployment_config_surge(strategy: Fields, replicas: int) -> Surge:
    """Follow oc's `rolling_updater.go`, after `SetDefaults_RollingDeploymentStrategyParams`."""
    params = as_mapping(strategy.get("rollingParams"))
    # If only one of the two fields is set, and is not zero, the other is zero.
    if any(params.get(key) not in (None, 0, "0%") for key in _FENCEPOSTS):
        params = {**dict.fromkeys(_FENCEPOSTS, 0), **params}
    return _resolve_fenceposts(params, replicas)


def _compute_rollout_surge(strategy: Fields, replicas: int) -> Surge:
    """Follow argo-rollouts `rollout/service.go` and `utils/replicaset/canary.go`."""
    if isinstance(strategy.get("blueGreen"), dict):
        # The active Service switches only when all new pods are available.
        return Surge(replicas, "use a canary strategy")
    canary = strategy.get("canary")
    if not isinstance(canary, dict):
        return Surge()
    if canary.get("trafficRouting") is None:
        return _resolve_fenceposts(canary, replicas)
    # The stable pods stop only after their traffic has moved, and by default not before the end.
    if canary.get("dynamicStableScale") or canary.get("replicaProgressThreshold"):
        return Surge(1, "lower the replicas")
    return Surge(replicas, "set dynamicStableScale to true")


def _resolve_fenceposts(rolling: Fields, replicas: int) -> Surge:
    """Follow `pkg/controller/deployment/util/deployment_util.go ResolveFenceposts`."""
    surge = scale_int_or_percent(
        rolling.get("maxSurge", _DEFAULT_FENCEPOST), replicas, round_up=True
    )
    unavailable = scale_int_or_percent(
        rolling.get("maxUnavailable", _DEFAULT_FENCEPOST), replicas, round_up=False
    )
    # If both resolve to zero, Kubernetes allows one unavailable pod.
    needs_new_pod = unavailable == 0 and surge is not None and surge > 0
    return Surge(1) if needs_new_pod else Surge()


def scale_int_or_percent(value: object, total: int, *, round_up: bool) -> int | None:
    """Resolve an integer or a percentage of `total`; return None for anything else.

    `staging/src/k8s.io/apimachinery/pkg/util/intstr/intstr.go GetScaledValueFromIntOrPercent`.
    """
    if isinstance(value, int) and not isinstance(value, bool):
        return value
    if isinstance(value, str) and (match := _PERCENT.fullmatch(value)):
        hundredfold = int(match[1]) * total
        return -(-hundredfold // 100) if round_up else hundredfold // 100
    return None
