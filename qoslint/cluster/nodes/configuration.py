"""The view of a kubelet configuration that rules check."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.cluster.nodes.kubelet_flags import KUBELET_FLAGS
from qoslint.cluster.nodes.kubelet_sources import DefaultsProvider
from qoslint.cluster.nodes.profile import KubeletField
from qoslint.core.results.doubts import Doubts
from qoslint.core.results.findings import FieldRef, SetField
from qoslint.k8s.api.features import Features
from qoslint.k8s.kubelet.allocatable import NodeResources
from qoslint.k8s.kubelet.config import KubeletConfiguration
from qoslint.k8s.kubelet.thresholds import Signal, Threshold, get_default_eviction_hard

RESERVATION_FIELDS = ("kubeReserved", "systemReserved")


class KubeletRejection(NamedTuple):
    """A kubelet startup error and the field that causes it."""

    ref: FieldRef
    message: str
    doubts: Doubts = ()


class SoftThreshold(NamedTuple):
    """A soft threshold, and the hard one for the same signal with its text."""

    soft: Threshold
    hard: Threshold
    hard_text: str


@dataclass(frozen=True, slots=True, eq=False)
class NodeConfiguration:
    """The kubelet configuration of one manifest or node profile."""

    name: str
    """The display name: `KubeletConfiguration config`, `node profile worker`."""
    cluster: str
    """The name of its declared cluster, or empty."""
    ref: FieldRef
    fields: Mapping[str, KubeletField]
    features: Features
    """The feature gates of the kubelet's version."""
    os: str
    defaults: DefaultsProvider
    from_flags: bool
    configuration: KubeletConfiguration | None
    """None if it cannot be decoded."""
    resources: NodeResources | None
    """The derived resources. Except for a profile, only those independent of capacity."""
    rejections: tuple[KubeletRejection, ...]
    kubelet: Kubelet | None = None
    """The kubelet of a profile. None for a manifest, whose node capacity is unknown."""
    profiles: tuple[Kubelet, ...] = ()
    """For a manifest, the profiles of its node group or instance type, or else all candidates."""
    is_fragment: bool = False
    """Whether other files may supply what it omits, as with Talos patches and k3s drop-in files."""

    @property
    def is_complete(self) -> bool:
        """Whether omitted fields have the kubelet's own defaults."""
        return self.defaults is DefaultsProvider.KUBELET and not self.from_flags

    @property
    def thresholds(self) -> tuple[Threshold, ...]:
        """The declared and default thresholds.

        Empty if they are rejected or the machine image may add more.
        """
        resources = self.resources
        if resources is None or self.defaults is DefaultsProvider.IMAGE:
            return ()
        return resources.configured_thresholds or ()

    @property
    def declared_eviction_hard(self) -> Mapping[str, str] | None:
        """The declared `evictionHard`. None if unset, or if the machine image may extend it."""
        if self.defaults is DefaultsProvider.IMAGE or self.configuration is None:
            return None
        return self.configuration.eviction_hard

    def iter_declared_thresholds(self) -> Iterator[tuple[str, Threshold]]:
        """Yield the field name and threshold of each explicitly configured threshold.

        A soft threshold with a zero grace period acts as hard, but is yielded as `evictionSoft`.
        """
        declared = self.configuration
        if declared is None or self.resources is None:
            return
        index = 0
        for threshold in self.resources.configured_thresholds or ():
            if threshold.signal is Signal.ALLOCATABLE_MEMORY:
                continue  # copies that the kubelet appends
            soft = index >= len(self._enabled_hard_signals)
            index += 1
            field = "evictionSoft" if soft else "evictionHard"
            if soft or threshold.signal in (declared.eviction_hard or {}):
                yield field, threshold

    @property
    def _enabled_hard_signals(self) -> Sequence[str]:
        hard = self.resources.eviction_hard if self.resources else {}
        return [signal for signal, value in hard.items() if value not in ("0%", "100%")]

    def iter_soft_thresholds(self) -> Iterator[SoftThreshold]:
        """Yield the soft thresholds whose signal also has a known hard threshold."""
        if self.resources is None:
            return
        declared = self.declared_eviction_hard or {}
        hard = {
            threshold.signal: threshold
            for threshold in self.thresholds[: len(self._enabled_hard_signals)]
            # With flags, an unseen config file may replace the default evictionHard.
            if threshold.signal in declared or not self.from_flags
        }
        for field, soft in self.iter_declared_thresholds():
            if field == "evictionSoft" and soft.signal in hard:
                text = self.resources.eviction_hard[soft.signal]
                yield SoftThreshold(soft, hard[soft.signal], text)

    def get_default_threshold(self, signal: str) -> str:
        """Return the text of a signal's default hard threshold, or an empty string."""

        return get_default_eviction_hard(self.os).get(signal, "")

    def get_declared_threshold(self, field: str, signal: str) -> str:
        """Return a threshold as written, or an empty string."""
        value = self.fields[field].value if field in self.fields else {}
        return str(value.get(signal, "")) if isinstance(value, Mapping) else ""

    def find_lost_defaults(self) -> Mapping[str, str]:
        """Return the default thresholds that the declared `evictionHard` drops, by signal."""

        if self.declared_eviction_hard is None or self.resources is None:
            return {}
        effective = self.resources.eviction_hard
        return {
            signal: value
            for signal, value in get_default_eviction_hard(self.os).items()
            if signal not in effective
        }

    def build_restore_edits(self, signals: Iterable[str]) -> tuple[SetField, ...]:
        """Return the edits that restore the lost default thresholds of `signals`.

        There are none for flags, or for a profile, because a run reads the qoslint config only
        once. In a fragment, they could override the thresholds of another file.
        """
        if self.from_flags or self.is_fragment or self.kubelet is not None:
            return ()
        lost = self.find_lost_defaults()
        to_restore = [signal for signal in signals if signal in lost]
        return tuple(
            SetField(self.field_ref(("evictionHard"), signal), lost[signal])
            for signal in to_restore
        )

    def advise_k3s_flag(self, flag: str, separator: str, entries: Mapping[str, str]) -> str:
        """Return how to add entries to a field in the profile's k3s file, or "" without one."""
        if self.kubelet is None or not (file := self.kubelet.node.k3s_file):
            return ""
        name = KUBELET_FLAGS[flag].field
        if name in self.kubelet.node.k3s_overrides:
            return (
                f"Remove `kubelet.{name}` from the profile, because it changes no node. qoslint "
                f"then reads `{flag}` from `kubelet-arg` in {file}."
            )
        # The flag replaces the whole mapping, including the defaults of k3s.
        kept = self.fields[name].value if name in self.fields else {}
        merged = {**kept, **entries} if isinstance(kept, Mapping) else entries
        value = ",".join(f"{key}{separator}{amount}" for key, amount in merged.items())
        return (
            f'In {file}, add `"{flag}={value}"` to `kubelet-arg`, in place of any other `{flag}` '
            f"entry. Do not set `kubelet.{name}` in the profile, because that changes no node."
        )

    def has_reservation(self, resource: str) -> bool:
        """Return whether `kubeReserved` or `systemReserved` reserves some of the resource."""
        declared = (self.fields[name].value for name in RESERVATION_FIELDS if name in self.fields)
        return any(
            isinstance(value, Mapping) and re.match(r"[+0.]*[1-9]", str(value.get(resource)))
            for value in declared
        )

    def get_capacity(self, signal: Signal) -> int | None:
        """Return the capacity that the signal's percentages refer to, or None if unknown."""
        return self.kubelet.resources.capacities.get(signal) if self.kubelet else None

    def is_from_preset(self, ref: FieldRef) -> bool:
        """Return whether `ref` is about a preset's settings, for which there is no line to edit."""
        if self.kubelet is None:
            return False
        names = []
        for name, setting in self.fields.items():
            if setting.ref == FieldRef(ref.object, ref.path[: len(setting.ref.path)]):
                names.append(name)
        return self.kubelet.node.is_left_to_preset(names)

    def field_ref(self, name: str, *subpath: str) -> FieldRef:
        """Return a reference to a field or its entry, or to the whole object if it is unset."""
        if name not in self.fields:
            return self.ref
        ref = self.fields[name].ref
        # A flag is a single string, so its entries have no paths.
        return ref if self.from_flags else FieldRef(ref.object, (*ref.path, *subpath))
