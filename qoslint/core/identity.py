"""Objects as cache keys, whether or not they are hashable."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True, eq=False)
class Identity:
    """A key that equals only those of the same object, and keeps that object alive.

    Documents with the same text share their `data`, as most do in the two revisions of a change.
    """

    value: object

    def __eq__(self, other: object) -> bool:
        """Compare the objects by identity."""
        return isinstance(other, Identity) and other.value is self.value

    def __hash__(self) -> int:
        """Hash the address of the object."""
        return id(self.value)
