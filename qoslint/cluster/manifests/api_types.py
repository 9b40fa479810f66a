"""The kinds and versions that the API server does not have.

The group of a CRD contains a dot and is not built in, so the other groups are closed lists. Other
tools use `apiVersion` and `kind` too, so an object must also be recognizable as Kubernetes':

    v1                 Deployment     rejected; apps/v1 is meant
    apps/v1            Statefulset    rejected; StatefulSet is meant
    policy/v1beta1     Other          rejected; the group has no such kind
    v1                 Config         left alone: no built-in kind is similar
    resource.k8s.io/v1beta1           left alone: a cluster can enable it

A type that only newer servers have is rejected too, but only where a cluster's version is stated.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import cache, lru_cache
from typing import NamedTuple

from qoslint.cluster.manifests.objects import LOCAL_CONFIG, KubeObject
from qoslint.cluster.manifests.placeholders import has_placeholder
from qoslint.core.errors import correct_typo
from qoslint.core.fields import as_mapping, iter_strings
from qoslint.core.package_data import find_data_dir
from qoslint.k8s.api.features import KubernetesVersion
from qoslint.source.document import load_yaml

_OLDEST_RELEASE = "1.0"
"""No supported server has an alpha or beta version of the kinds that are listed under it."""
_REMOVED_GROUP = "extensions"
_RENAMED_KINDS = {"ScheduledJob": "CronJob"}
_SUBRESOURCE_KINDS = frozenset({"Eviction", "Scale", "TokenRequest"})
_OPENSHIFT_KINDS = frozenset({"ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"})
"""The built-in kinds that `oc` also accepts in `v1`."""
_KIND = re.compile(r"[A-Z][a-z][A-Za-z0-9]*")
_MIN_MISSPELLED_LENGTH = 6
"""A shorter word, such as `Rule`, is rarely a misspelled `Role`."""


class ApiType(NamedTuple):
    """An `apiVersion`, such as `apps/v1`, and a `kind`."""

    api_version: str
    kind: str

    @property
    def group(self) -> str:
        """The API group, empty for the core group."""
        return self.api_version.rpartition("/")[0]


class _Catalog(NamedTuple):
    served: Mapping[ApiType, KubernetesVersion]
    """The generally available types of any supported version, each with the first that has it."""
    settled: Mapping[str, ApiType]
    """The newest type of each kind that is served in no other versions, by lowercase kind."""


@cache
def _load_catalog() -> _Catalog:
    releases = load_yaml((find_data_dir("apis") / "kubernetes.yaml").read_text("utf-8"))
    served, settled = {}, {}
    for release, groups in as_mapping(releases).items():
        for api_version, kinds in as_mapping(groups).items():
            for kind in iter_strings(kinds):
                served[ApiType(api_version, kind)] = KubernetesVersion.parse(release)
                if release == _OLDEST_RELEASE:
                    settled[kind.lower()] = ApiType(api_version, kind)
    return _Catalog(served, settled)


def find_first_version(obj: KubeObject) -> KubernetesVersion | None:
    """Return the Kubernetes version that added the type of an object, unless it is long stable."""
    version = _load_catalog().served.get(ApiType(obj.api_version, obj.kind))
    return None if version is None or str(version) == _OLDEST_RELEASE else version


def is_builtin_kind(group: str, kind: str) -> bool:
    """Return whether the API server has a kind in a group, in a version that is long stable."""
    found = _load_catalog().settled.get(kind.lower())
    return found is not None and (found.group, found.kind) == (group, kind)


@lru_cache(maxsize=1024)
def find_intended_type(written: ApiType) -> ApiType | None:
    """Return the built-in type whose kind is the written one, but for its case or a typo."""
    settled, kind = _load_catalog().settled, _RENAMED_KINDS.get(written.kind, written.kind).lower()
    if kind not in settled and len(kind) >= _MIN_MISSPELLED_LENGTH:
        kind = correct_typo(kind, settled) or kind
    return settled.get(kind)


def has_unserved_type(obj: KubeObject, *, has_pod_template: bool = False) -> bool:
    """Return whether a named Kubernetes object has a type that the API server lacks.

    A pod template shows that a document is meant for Kubernetes, whatever its `apiVersion` is.
    """
    # A placeholder elsewhere cannot repair a literal type, but a script may add a missing one.
    if not obj.name or (obj.document.source.is_template and not obj.api_version):
        return False
    written = ApiType(obj.api_version, obj.kind)
    if not _is_unserved(written, has_pod_template=has_pod_template):
        return False
    return LOCAL_CONFIG not in obj.annotations


@lru_cache(maxsize=1024)
def _is_unserved(written: ApiType, *, has_pod_template: bool) -> bool:
    served, group, kind = _load_catalog().served, written.group, written.kind
    if written in served or any(map(has_placeholder, written)):
        return False
    if kind in _SUBRESOURCE_KINDS or kind.endswith("List"):
        return False
    is_builtin_group = group == _REMOVED_GROUP or any(item.group == group for item in served)
    if "." in group and not is_builtin_group:
        return False
    is_recognized = has_pod_template or bool(group and is_builtin_group)
    if find_intended_type(written):
        return is_recognized or (written.api_version == "v1" and kind not in _OPENSHIFT_KINDS)
    # A patch can have a kind such as `not-important`.
    if not (is_recognized and is_builtin_group and _KIND.fullmatch(kind)):
        return False
    # New kinds start in the alpha versions of the groups with a domain.
    return "." not in group or any(item.api_version == written.api_version for item in served)


def describe_unserved_type(obj: KubeObject) -> str:
    """Return the error of kubectl (`meta.NoKindMatchError`, `validation.ValidateBytes`)."""
    if not obj.api_version:
        return "apiVersion not set"
    return f'no matches for kind "{obj.kind}" in version "{obj.api_version}"'


def locate_unserved_type(obj: KubeObject) -> tuple[str]:
    """Return the path of the field to correct."""
    intended = find_intended_type(ApiType(obj.api_version, obj.kind))
    is_version_wrong = intended is None or intended.api_version != obj.api_version
    return ("apiVersion",) if obj.api_version and is_version_wrong else ("kind",)


def suggest_served_type(obj: KubeObject) -> str:
    """Return the advice for an object whose type is not served."""
    intended = find_intended_type(ApiType(obj.api_version, obj.kind))
    if intended is None:
        return "Use a kind and version that `kubectl api-resources` lists, or remove the object."
    fields = []
    if intended.api_version != obj.api_version:
        fields.append(f"`apiVersion: {intended.api_version}`")
    if intended.kind != obj.kind:
        fields.append(f"`kind: {intended.kind}`")
    migration = ", and migrate the fields that differ" if is_prerelease(obj) else ""
    return f"Set {' and '.join(fields)}{migration}."


def is_prerelease(obj: KubeObject) -> bool:
    """Return whether the object has an alpha or beta version."""
    return "alpha" in obj.version or "beta" in obj.version
