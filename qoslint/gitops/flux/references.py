"""References from Flux objects to sources, ConfigMaps and Secrets."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from qoslint.core.fields import Fields, as_list, as_string_map, get_field, get_str, iter_mappings
from qoslint.core.span import FieldPath
from qoslint.gitops.objects import (
    GitOpsObject,
    GitOpsObjectIndex,
    ProximityIndex,
    build_object_key,
    format_title,
)
from qoslint.gitops.repository import (
    LocalRepository,
    ScanBudget,
    SourceRoots,
    report_revision_mismatch,
)
from qoslint.remote.references import build_flux_source, find_flux_ref_field
from qoslint.render.kustomize.inputs import KustomizationLoader
from qoslint.render.secrets import is_encrypted_value, read_data_entries
from qoslint.render.target import UnresolvedTarget
from qoslint.source.document import LocationQuery
from qoslint.source.remote import RemoteSource, strip_credentials

SOURCE_GROUP = "source.toolkit.fluxcd.io"


class ArtifactDefinition(NamedTuple):
    """One artifact of an ArtifactGenerator."""

    generator: GitOpsObject
    artifact: Fields


class FluxContext(NamedTuple):
    """The repository state that Flux objects are resolved against."""

    repository: LocalRepository
    objects: GitOpsObjectIndex
    artifacts: ProximityIndex[ArtifactDefinition]
    budget: ScanBudget
    resources_cache: dict[object, list[str]]
    """The generated `resources` of each directory that has no kustomization."""
    kustomizations: KustomizationLoader
    sources: SourceRoots = SourceRoots({})


class FluxSourceRef(NamedTuple):
    """A `sourceRef` or `chartRef`."""

    kind: str
    namespace: str | None
    name: str

    @property
    def title(self) -> str:
        """The display name, such as `GitRepository flux-system/apps`."""
        return format_title(self.kind, self.namespace, self.name)


def parse_source_ref(owner: GitOpsObject, data: object) -> FluxSourceRef:
    """Parse a `sourceRef`. The namespace defaults to that of `owner`."""
    return FluxSourceRef(
        get_str(data, "kind"), get_str(data, "namespace") or owner.namespace, get_str(data, "name")
    )


def find_source(
    source_ref: FluxSourceRef, owner: GitOpsObject, objects: GitOpsObjectIndex
) -> GitOpsObject | None:
    """Return the object that `owner` refers to, or None if it is not in the repository."""
    key = build_object_key(source_ref.kind, source_ref.name)
    return objects.find(key, source_ref.namespace, owner)


def find_source_url(
    source_ref: FluxSourceRef, owner: GitOpsObject, objects: GitOpsObjectIndex
) -> str:
    """Return the URL of a source, or its title if the object is not found."""
    obj = find_source(source_ref, owner, objects)
    if obj is None:
        return source_ref.title
    if source_ref.kind == "Bucket":
        spec = get_field(obj.data, "spec")
        return f"{get_str(spec, 'endpoint')}/{get_str(spec, 'bucketName')}"
    return strip_credentials(get_str(obj.data, "spec", "url")) or source_ref.title


def find_remote_source(
    source_ref: FluxSourceRef, owner: GitOpsObject, objects: GitOpsObjectIndex
) -> RemoteSource | None:
    """Return the repository or artifact to fetch for a source, or None if that is not possible."""
    obj = find_source(source_ref, owner, objects)
    return build_flux_source(obj.data) if obj and obj.kind != "HelmRepository" else None


def find_version_field(
    source_ref: FluxSourceRef, owner: GitOpsObject, objects: GitOpsObjectIndex
) -> LocationQuery | None:
    """Return the field that selects the revision of a source, if the object is found."""
    obj = find_source(source_ref, owner, objects)
    return obj.build_query("spec", "ref", find_flux_ref_field(obj.data)) if obj else None


def check_source_revision(
    source: GitOpsObject | None, context: FluxContext
) -> Iterator[UnresolvedTarget]:
    """Yield an unresolved target if `source` follows another revision of this repository."""
    if source and source.kind == "GitRepository":
        url, ref = get_str(source.data, "spec", "url"), get_field(source.data, "spec", "ref")
        if context.sources.find_root(url) == "":
            declared = (get_str(ref, key) for key in ("commit", "name", "semver", "tag", "branch"))
            name = next(filter(None, declared), "")
            yield from report_revision_mismatch(source, ("spec", "ref"), name, context.repository)


class DataObject(NamedTuple):
    """A ConfigMap or Secret with its decoded entries."""

    object: GitOpsObject
    entries: Mapping[str, str]
    encrypted: tuple[str, ...]
    """The keys that SOPS has encrypted, which are not in `entries`."""
    paths: Mapping[str, FieldPath]
    """The field path of each entry that is not base64-encoded."""


def find_data_object(
    kind: str, object_name: str, owner: GitOpsObject, context: FluxContext
) -> DataObject | None:
    """Find a ConfigMap or Secret in the owner's namespace, or return None."""
    obj = context.objects.find(build_object_key(kind, object_name), owner.namespace, owner)
    if obj is None or kind not in ("ConfigMap", "Secret"):
        return None
    entries = read_data_entries(obj.data)
    plain_field = "data" if kind == "ConfigMap" else "stringData"
    paths: dict[str, FieldPath] = {
        name: (plain_field, name) for name in as_string_map(obj.data.get(plain_field))
    }
    plain = {key: value for key, value in entries.items() if not is_encrypted_value(value)}
    return DataObject(obj, plain, tuple(key for key in entries if key not in plain), paths)


def iter_data_references(data: object) -> Iterator[tuple[str, str]]:
    """Yield (kind, name) of each `valuesFrom` and `substituteFrom` entry of an object."""
    for item in as_list(get_field(data, "items")):
        yield from iter_data_references(item)
    for field in (
        get_field(data, "spec", "valuesFrom"),
        get_field(data, "spec", "postBuild", "substituteFrom"),
    ):
        for reference in iter_mappings(field):
            yield get_str(reference, "kind"), get_str(reference, "name")
