"""The cluster as a chart sees it: `.Capabilities`, and the assumptions that replace live data."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from functools import cache
from typing import NamedTuple

from qoslint.core.fields import as_mapping, get_field, get_str, is_true, iter_mappings, iter_strings
from qoslint.core.package_data import find_data_dir
from qoslint.core.results.findings import Notice
from qoslint.remote.semver import is_version_in_range
from qoslint.renderers.helm.charts import ChartTree, walk_charts
from qoslint.renderers.records import ChartSpec
from qoslint.source.document import load_yaml
from qoslint.source.syntax.text_fields import find_kinds

_CRD_SCHEMA = re.compile(
    r"""
    ^([ ]++)openAPIV3Schema:[ \r]*+\n
    (?>(?:
        \1[ ].*+\n?             # a line that is indented further
        | [ \r]*+(?:\#.*+)?\n   # a comment, or a blank line, which `nindent` fills with spaces
    )*)
    """,
    re.MULTILINE | re.VERBOSE,
)
_API = re.compile(r"[\w-]++\.[\w.-]++/v\w+(?:/\w+)?", re.ASCII)
_API_TEST = re.compile(rf'APIVersions\.Has\s+\(?"({_API.pattern})"'.encode())
_API_GROUP = re.compile(rb'"([\w-]++\.[\w.-]++)/v\d')
_LOOKUP = re.compile(rb'(?:\{\{-?|[(=|]|\b(?:if|with|range))\s*+lookup\s+["`$.(]')
_VERSION_TEST = re.compile(rb'semverCompare\s+"([^"\n]{1,256})"[^\n]{0,200}?KubeVersion')
_POLICY_KINDS = ("LimitRange", "ResourceQuota", "PriorityClass")


@cache
def list_builtin_apis(kubernetes: str) -> tuple[str, ...]:
    """Return each built-in `group/version` and `group/version/Kind` of a version such as `1.36`.

    Argo CD and Flux pass these from the cluster. On its own, `helm template` knows no kinds.
    """
    releases = load_yaml((find_data_dir("apis") / "kubernetes.yaml").read_text("utf-8"))
    apis = set()
    for since, groups in as_mapping(releases).items():
        if not is_version_in_range(kubernetes, f">={since}.0-0"):
            continue
        for group_version, kinds in as_mapping(groups).items():
            for kind in iter_strings(kinds):
                apis.add(group_version)
                apis.add(f"{group_version}/{kind}")
    return tuple(sorted(apis))


def strip_crd_schemas(text: str) -> str:
    """Remove the schemas from the YAML of a CRD, which makes it cheap to parse and store."""
    return _CRD_SCHEMA.sub("", text)


def iter_crd_apis(crd: object) -> Iterator[str]:
    """Yield each `group/version` and `group/version/Kind` that a CRD serves."""
    group, kind = get_str(crd, "spec", "group"), get_str(crd, "spec", "names", "kind")
    for version in iter_mappings(get_field(crd, "spec", "versions")):
        if is_true(version, "served"):
            group_version = f"{group}/{get_str(version, 'name')}"
            yield from (group_version, f"{group_version}/{kind}")


def find_tested_groups(tree: ChartTree) -> frozenset[str]:
    """Return the API groups that templates may test for, directly or through a helper."""
    groups: set[str] = set()
    for node in walk_charts(tree):
        for name, content in node.files.items():
            if name.startswith("templates/") and b"apiversions" in content.lower():
                groups.update(group.decode() for group in _API_GROUP.findall(content))
    return frozenset(groups)


def find_absent_apis(template: bytes, chart: ChartSpec) -> dict[str, int]:
    """Return the custom APIs that a template tests for in vain, with a byte offset for each."""
    tested = {match[1].decode(): match.start() for match in _API_TEST.finditer(template)}
    return {api: tested[api] for api in select_absent_apis(tested, chart)}


def select_absent_apis(names: Iterable[str], chart: ChartSpec) -> list[str]:
    """Return the names that are custom APIs, and that a release is rendered without."""
    builtin_groups = {api.partition("/")[0] for api in list_builtin_apis(chart.kubernetes)}
    return [
        api
        for api in filter(_API.fullmatch, names)
        if api not in chart.api_versions and api.partition("/")[0] not in builtin_groups
    ]


def report_cluster_assumptions(tree: ChartTree, chart: ChartSpec) -> Iterable[Notice]:
    """Return a notice for the first use of each condition that only a live cluster can answer."""
    notices: dict[tuple[str, str], Notice] = {}
    for node in walk_charts(tree):
        for name, content in node.files.items():
            if not name.startswith("templates/") or name.endswith("NOTES.txt"):
                continue
            file, archive_path = node.locate_file(name)
            for offset, assumption, may_hide_pods in _iter_assumptions(content, chart):
                line = 1 if archive_path else content.count(b"\n", 0, offset) + 1
                # Each template with a pod counts separately, because the pod may be hidden.
                notices.setdefault(
                    (assumption, file if b"containers" in content else ""),
                    Notice(
                        f"Chart {tree.name} {assumption}.", file, line, may_hide_pods=may_hide_pods
                    ),
                )
    return notices.values()


def _affects_pods(template: bytes) -> bool:
    kinds = find_kinds(template.decode(errors="replace"))
    return b"containers" in template or not kinds.isdisjoint(_POLICY_KINDS)


class _Assumption(NamedTuple):
    offset: int
    predicate: str
    may_hide_pods: bool = True


def _iter_assumptions(template: bytes, chart: ChartSpec) -> Iterator[_Assumption]:
    if chart.has_lookup and b"lookup" in template and (lookup := _LOOKUP.search(template)):
        predicate = "calls lookup, which is assumed to find nothing"
        yield _Assumption(lookup.end(), predicate, may_hide_pods=False)
    if (absent := find_absent_apis(template, chart)) and _affects_pods(template):
        predicate = f"tests for APIs that are assumed absent: {', '.join(absent)}"
        yield _Assumption(min(absent.values()), predicate)
    if chart.kubernetes.count(".") == 1:
        later_patch = re.compile(re.escape(chart.kubernetes).encode() + rb"\.[1-9]")
        predicate = f"tests the Kubernetes patch version, assumed to be {chart.kubernetes}.0"
        for match in _VERSION_TEST.finditer(template):
            if later_patch.search(match[1]):
                yield _Assumption(match.start(), predicate)
                break
