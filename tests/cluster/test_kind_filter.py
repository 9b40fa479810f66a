"""The kinds that a run reads."""

from qoslint.cluster.manifests.kinds import build_kind_registry, load_builtin_kinds
from qoslint.cluster.mutation.injectors import load_injectors
from qoslint.cluster.mutation.policies import POLICY_KINDS
from qoslint.cluster.nodes.kubelet_sources import NODE_KINDS
from qoslint.cluster.spec import ClusterSpec, build_kind_filter
from qoslint.gitops.objects import DEPLOYING_KINDS

KINDS = build_kind_registry(load_builtin_kinds())


def test_gitops_and_policy_kinds_are_known():
    kind_filter = build_kind_filter(KINDS, ())
    assert kind_filter.relevant == KINDS.names | NODE_KINDS
    extra_kinds = {*DEPLOYING_KINDS, "MutatingWebhookConfiguration"}
    assert extra_kinds <= kind_filter.known
    # A FluxInstance also creates pods: those of the controllers.
    assert extra_kinds & kind_filter.relevant == {"FluxInstance"}
    assert {kind for _, kind in POLICY_KINDS} <= kind_filter.known


def test_size_sources_of_declared_injectors_are_known():
    declared = ClusterSpec(injectors=(load_injectors()["istio"],))
    assert "IstioOperator" not in build_kind_filter(KINDS, [ClusterSpec()]).known
    kind_filter = build_kind_filter(KINDS, [ClusterSpec(), declared])
    assert "IstioOperator" in kind_filter.known - kind_filter.relevant
