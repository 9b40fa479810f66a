"""The built-in rules, workload kinds and output formats, exposed as a plugin."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from qoslint.cluster.manifests.kinds import KindTable, load_builtin_kinds
from qoslint.config.rule_pages import BUILT_IN_CHECKS, RulePack
from qoslint.core.package_data import find_data_dir
from qoslint.plugin.hooks import hookimpl
from qoslint.reports.check.registry import FORMATS

# SARIF embeds the short page, so the link goes to the Kubernetes concept behind its family.
_DOCS = "https://kubernetes.io/docs"
_HELP_URLS = {
    "QOS1": f"{_DOCS}/concepts/workloads/pods/pod-qos/",
    "QOS2": f"{_DOCS}/concepts/configuration/manage-resources-containers/",
    "QOS3": f"{_DOCS}/concepts/scheduling-eviction/pod-priority-preemption/",
    "QOS4": f"{_DOCS}/concepts/scheduling-eviction/node-pressure-eviction/",
    "QOS5": f"{_DOCS}/concepts/scheduling-eviction/node-pressure-eviction/",
    "QOS6": f"{_DOCS}/tasks/administer-cluster/reserve-compute-resources/",
    "QOS7": f"{_DOCS}/concepts/configuration/manage-resources-containers/",
}


@hookimpl
def qoslint_rule_packs() -> Iterable[RulePack]:
    """Return the built-in rule pack."""
    return (RulePack("qoslint", find_data_dir("rules"), BUILT_IN_CHECKS, help_urls=_HELP_URLS),)


@hookimpl
def qoslint_workload_kinds() -> Iterable[KindTable]:
    """Return the workload kinds of Kubernetes and of well-known operators."""
    return load_builtin_kinds()


@hookimpl
def qoslint_reporters() -> Mapping[str, str]:
    """Return the built-in output formats."""
    return FORMATS
