"""Readers for kubelet configuration in Karpenter, eksctl, kubeadm and other files.

Each tool keeps the kubelet's settings in a place and form of its own. These two set the same field:

    kind: EC2NodeClass                      kind: JoinConfiguration
    spec:                                   nodeRegistration:
      kubelet:                                kubeletExtraArgs:
        kubeReserved: {memory: 1Gi}             kube-reserved: memory=1Gi

A reader turns either into a `KubeletSource`: KubeletConfiguration fields, each with the place
where it is written. `KUBELET_SOURCE_READERS` lists the readers by kind.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from enum import StrEnum
from functools import partial
from types import MappingProxyType
from typing import NamedTuple, TypeAlias

from qoslint.cluster.manifests.objects import KubeObject, iter_objects
from qoslint.cluster.nodes.kubelet_flags import parse_kubelet_flags, split_flag
from qoslint.cluster.nodes.profile import INSTANCE_TYPE_LABEL, KubeletField, build_kubelet_fields
from qoslint.core.fields import as_list, as_mapping, as_str
from qoslint.core.results.findings import FieldRef, ObjectId
from qoslint.core.span import FieldPath, get_at_path
from qoslint.source.document import Document
from qoslint.source.kubelet_files import K3S_FLAG_KEYS, TALOS_CONFIG, TALOS_FLAGS, TALOS_KUBELET


class DefaultsProvider(StrEnum):
    """The provider of the kubelet fields that a source omits."""

    KUBELET = "kubelet"
    """The kubelet's own defaults."""
    TOOL = "tool"
    """A tool with its own defaults: OpenShift and Talos reserve memory, and k3s sets thresholds."""
    IMAGE = "image"
    """The machine image, into whose configuration even mappings are merged.

    Amazon's `nodeadm` and `bootstrap.sh` merge the declared evictionHard with their own.
    """


class KubeletSource(NamedTuple):
    """A kubelet configuration in a manifest. Unlike a node profile, it has no capacity."""

    name: str
    """The display name: `NodePool default`, `node group workers of ClusterConfig prod`."""
    ref: FieldRef
    """The object, or the part of it, that describes these nodes."""
    fields: Mapping[str, KubeletField] = MappingProxyType({})
    """The declared KubeletConfiguration fields by name."""
    instance_types: tuple[str, ...] = ()
    """Instance types such as `m5.large`, in declared order."""
    from_flags: bool = False
    """Whether the fields come from command-line flags, which override a config file.

    See `cmd/kubelet/app/server.go kubeletConfigFlagPrecedence`.
    """
    defaults: DefaultsProvider = DefaultsProvider.KUBELET
    node_group: str = ""
    """The node group's name, which is matched against profile names."""
    provider: str = ""
    """The preset provider that has the defaults, if the format identifies one."""
    is_fragment: bool = False
    """Whether other files may supply what it omits, as with Talos patches and k3s drop-in files."""


KubeletSourceReader: TypeAlias = Callable[[KubeObject], Iterator[KubeletSource]]
_RawFlag: TypeAlias = tuple[str, object, FieldRef]
"""The name of a flag, its unparsed value, and where it is written."""

_PATCH_DIRECTIVE = "$patch"
_META_KEYS = frozenset({"apiVersion", "kind", "metadata"})


def find_kubelet_sources(document: Document) -> Iterator[KubeletSource]:
    """Yield the kubelet configurations in a document, in order."""
    for obj in iter_objects(document):
        yield from read_kubelet_sources(obj)
    yield from read_kindless_sources(document)


def read_kindless_sources(document: Document) -> Iterator[KubeletSource]:
    """Yield the kubelet configurations of a document without a kind, such as a Talos patch."""
    if "kind" not in as_mapping(document.data):
        obj = _wrap_kindless_document(document)
        yield from _read_k3s(obj)
        if isinstance(get_at_path(obj.data, TALOS_KUBELET), dict):
            yield from _read_talos(TALOS_CONFIG, TALOS_FLAGS, obj)


def read_kubelet_sources(obj: KubeObject) -> Iterator[KubeletSource]:
    """Yield the kubelet configurations in one object."""
    reader = KUBELET_SOURCE_READERS.get((obj.group, obj.kind))
    if reader is not None:
        yield from reader(obj)


def _wrap_kindless_document(document: Document) -> KubeObject:
    return KubeObject(
        id=ObjectId(document.source.id, document.number, ()),
        document=document,
        api_version="",
        kind="",
        namespace=None,
        name="",
        data=as_mapping(document.data),
    )


def _read_kubelet_configuration(obj: KubeObject) -> Iterator[KubeletSource]:
    """See `staging/src/k8s.io/kubelet/config/v1beta1/types.go KubeletConfiguration`."""
    fields = {key: value for key, value in obj.data.items() if key not in _META_KEYS}
    yield KubeletSource(
        _format_name(obj), obj.field_ref(), build_kubelet_fields(obj.field_ref(), fields)
    )


def _read_embedded(
    path: FieldPath, defaults: DefaultsProvider, obj: KubeObject
) -> Iterator[KubeletSource]:
    yield KubeletSource(
        _format_name(obj), obj.field_ref(), _read_fields(obj, path), defaults=defaults
    )


def _read_openshift(obj: KubeObject) -> Iterator[KubeletSource]:
    """Read a KubeletConfig of the Machine Config Operator."""
    (source,) = _read_embedded(("spec", "kubeletConfig"), DefaultsProvider.TOOL, obj)
    yield source._replace(provider="openshift", node_group=obj.name)


def _read_aks_node_class(obj: KubeObject) -> Iterator[KubeletSource]:
    """See `pkg/apis/v1beta1/aksnodeclass.go` of Azure/karpenter-provider-azure."""
    (source,) = _read_embedded(("spec", "kubelet"), DefaultsProvider.IMAGE, obj)
    fields = dict(source.fields)
    if max_pods := _read_fields(obj, ("spec",)).get("maxPods"):
        fields["maxPods"] = max_pods
    yield source._replace(fields=fields, provider="aks")


def _read_node_pool(obj: KubeObject) -> Iterator[KubeletSource]:
    """Read a Karpenter NodePool. Since v1, the kubelet fields are in its node class."""
    spec: FieldPath = ("spec", "template", "spec")
    types: list[object] = []
    for requirement in map(as_mapping, as_list(get_at_path(obj.data, (*spec, "requirements")))):
        if requirement.get("key") == INSTANCE_TYPE_LABEL and requirement.get("operator") == "In":
            types += as_list(requirement.get("values"))
    fields = _read_fields(obj, (*spec, "kubelet"))
    yield KubeletSource(
        _format_name(obj),
        obj.field_ref(),
        fields,
        _deduplicate_strings(types),
        defaults=DefaultsProvider.IMAGE,
        node_group=obj.name,
    )


def _read_eksctl(obj: KubeObject) -> Iterator[KubeletSource]:
    """See eksctl's `pkg/apis/eksctl.io/v1alpha5/types.go NodeGroup, ManagedNodeGroup`."""
    for field in ("nodeGroups", "managedNodeGroups"):
        for index in range(len(as_list(obj.data.get(field)))):
            yield _read_eksctl_node_group(obj, (field, index))


def _read_eksctl_node_group(obj: KubeObject, path: FieldPath) -> KubeletSource:
    group = as_mapping(get_at_path(obj.data, path))
    name = as_str(group.get("name"))
    fields = dict(_read_fields(obj, (*path, "kubeletExtraConfig")))
    if "maxPodsPerNode" in group:
        max_pods = KubeletField(group["maxPodsPerNode"], obj.field_ref((*path, "maxPodsPerNode")))
        fields.setdefault("maxPods", max_pods)
    types = (
        group.get("instanceType"),
        *as_list(group.get("instanceTypes")),
        *as_list(get_at_path(group, ("instancesDistribution", "instanceTypes"))),
    )
    return KubeletSource(
        f"node group {name or path[-1]} of {_format_name(obj)}",
        obj.field_ref(path),
        fields,
        _deduplicate_strings(types),
        defaults=DefaultsProvider.IMAGE,
        node_group=name,
    )


def _read_eks_node_config(obj: KubeObject) -> Iterator[KubeletSource]:
    """`nodeadm/api/v1alpha1/nodeconfig_types.go KubeletOptions` of awslabs/amazon-eks-ami."""
    yield from _read_embedded(("spec", "kubelet", "config"), DefaultsProvider.IMAGE, obj)
    flags = _read_arguments(obj, ("spec", "kubelet", "flags"))
    yield KubeletSource(f"{_format_name(obj)}, flags", obj.field_ref(), flags, from_flags=True)


def _read_kubeadm(paths: Iterable[FieldPath], obj: KubeObject) -> Iterator[KubeletSource]:
    """Read `cmd/kubeadm/app/apis/kubeadm NodeRegistrationOptions` at each path."""
    for path in paths:
        args_path: FieldPath = (*path, "nodeRegistration", "kubeletExtraArgs")
        if not get_at_path(obj.data, args_path):
            continue
        flags = parse_kubelet_flags(_iter_kubeadm_flags(obj, args_path))
        # A Cluster API object has both an initConfiguration and a joinConfiguration.
        name = f"{_format_name(obj)}, {path[-1]}" if path else _format_name(obj)
        yield KubeletSource(
            name,
            obj.field_ref(path),
            flags,
            from_flags=True,
            defaults=DefaultsProvider.TOOL,
            provider="kubeadm",
        )


def _iter_kubeadm_flags(obj: KubeObject, path: FieldPath) -> Iterator[_RawFlag]:
    """Read a mapping (up to v1beta3), or a list of names and values (since v1beta4)."""
    arguments = get_at_path(obj.data, path)
    for name, value in as_mapping(arguments).items():
        yield name, value, obj.field_ref((*path, name))
    for index, argument in enumerate(map(as_mapping, as_list(arguments))):
        yield as_str(argument.get("name")), argument.get("value"), obj.field_ref((*path, index))


def _read_k3s(obj: KubeObject) -> Iterator[KubeletSource]:
    """Read a k3s or RKE2 config file."""
    if paths := [(key,) for key in K3S_FLAG_KEYS if key in obj.data]:
        flags = _read_arguments(obj, *paths)
        yield KubeletSource(
            "k3s configuration",
            obj.field_ref(),
            flags,
            from_flags=True,
            defaults=DefaultsProvider.TOOL,
            provider="k3s",
            is_fragment=True,
        )


def _read_talos(
    config_path: FieldPath, flags_path: FieldPath, obj: KubeObject
) -> Iterator[KubeletSource]:
    """Read `machine.kubelet` of Talos, or the KubeletConfig document that replaces it in 1.14."""
    name = "Talos machine configuration"
    fields = {}
    for key, field in _read_fields(obj, config_path).items():
        if key != _PATCH_DIRECTIVE and not _has_patch_directive(field.value):
            fields[key] = field
    yield KubeletSource(
        name,
        obj.field_ref(config_path[:-1]),
        fields,
        defaults=DefaultsProvider.TOOL,
        provider="talos",
        is_fragment=True,
    )
    raw_flags: list[_RawFlag] = []
    for flag, values in as_mapping(get_at_path(obj.data, flags_path)).items():
        # A list repeats the flag.
        for value in values if isinstance(values, list) else [values]:
            raw_flags.append((flag, value, obj.field_ref((*flags_path, flag))))
    if raw_flags:
        flags = parse_kubelet_flags(raw_flags)
        yield KubeletSource(
            f"{name}, extraArgs",
            obj.field_ref(flags_path),
            flags,
            from_flags=True,
            is_fragment=True,
        )


def _has_patch_directive(value: object) -> bool:
    """Return whether a field or one of its entries is `$patch: delete`, which sets nothing."""
    if not isinstance(value, Mapping):
        return False
    return any(
        isinstance(item, Mapping) and _PATCH_DIRECTIVE in item for item in (value, *value.values())
    )


def _format_name(obj: KubeObject) -> str:
    return f"{obj.kind} {obj.name}".strip()


def _read_fields(obj: KubeObject, path: FieldPath) -> Mapping[str, KubeletField]:
    return build_kubelet_fields(
        obj.field_ref(), dict(as_mapping(get_at_path(obj.data, path))), *path
    )


def _read_arguments(obj: KubeObject, *paths: FieldPath) -> dict[str, KubeletField]:
    """Parse the argument, or list of arguments, at each path."""
    raw_flags: list[_RawFlag] = []
    for path in paths:
        value = get_at_path(obj.data, path)
        if isinstance(value, str):
            raw_flags.append((*split_flag(value), obj.field_ref(path)))
        for index, argument in enumerate(as_list(value)):
            if isinstance(argument, str):
                raw_flags.append((*split_flag(argument), obj.field_ref((*path, index))))
    return parse_kubelet_flags(raw_flags)


def _deduplicate_strings(values: Iterable[object]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(value for value in values if isinstance(value, str) and value))


_KUBEADM_SECTIONS = ("initConfiguration", "joinConfiguration")


def _build_kubeadm_reader(*path: str) -> KubeletSourceReader:
    return partial(_read_kubeadm, tuple((*path, name) for name in _KUBEADM_SECTIONS))


KUBELET_SOURCE_READERS: Mapping[tuple[str, str], KubeletSourceReader] = MappingProxyType(
    {
        ("kubelet.config.k8s.io", "KubeletConfiguration"): _read_kubelet_configuration,
        ("", "KubeletConfig"): partial(_read_talos, ("config",), ("extraArgs",)),
        ("karpenter.sh", "NodePool"): _read_node_pool,
        ("karpenter.k8s.aws", "EC2NodeClass"): partial(
            _read_embedded, ("spec", "kubelet"), DefaultsProvider.IMAGE
        ),
        ("karpenter.azure.com", "AKSNodeClass"): _read_aks_node_class,
        ("eksctl.io", "ClusterConfig"): _read_eksctl,
        ("node.eks.aws", "NodeConfig"): _read_eks_node_config,
        ("kubeadm.k8s.io", "InitConfiguration"): partial(_read_kubeadm, ((),)),
        ("kubeadm.k8s.io", "JoinConfiguration"): partial(_read_kubeadm, ((),)),
        ("machineconfiguration.openshift.io", "KubeletConfig"): _read_openshift,
        ("bootstrap.cluster.x-k8s.io", "KubeadmConfig"): _build_kubeadm_reader("spec"),
        ("bootstrap.cluster.x-k8s.io", "KubeadmConfigTemplate"): _build_kubeadm_reader(
            "spec", "template", "spec"
        ),
        ("controlplane.cluster.x-k8s.io", "KubeadmControlPlane"): _build_kubeadm_reader(
            "spec", "kubeadmConfigSpec"
        ),
        ("controlplane.cluster.x-k8s.io", "KubeadmControlPlaneTemplate"): _build_kubeadm_reader(
            "spec", "template", "spec", "kubeadmConfigSpec"
        ),
    }
)
"""Readers by API group and kind. kubeadm's ClusterConfiguration has no kubelet fields."""

NODE_KINDS = frozenset(kind for _, kind in KUBELET_SOURCE_READERS)
"""The names of the kinds that configure kubelets."""
