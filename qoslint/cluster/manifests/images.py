"""What the name of a container's image says about its pod."""

from __future__ import annotations

import re

IMAGE_KEY = r"\w*(?:[iI]mage|Tag|_tag)|tag|digest|newName|appVersion"
"""A pattern for the keys that hold an image or its tag, in manifests and in values."""
_PAUSE_IMAGE = re.compile(r"(.*/)?pause(-[a-z0-9]+)?(:[^/@]*)?(@.*)?")
"""`registry.k8s.io/pause:3.10`, from any registry, also with a suffix such as `-amd64`."""


def get_program(image: str) -> str:
    """Return `redis` for `docker.io/library/redis:7`."""
    return image.partition("@")[0].rpartition("/")[2].partition(":")[0]


def is_pause_image(image: object) -> bool:
    """Return whether an image only sleeps, as in the pods that keep room on a node for others."""
    return isinstance(image, str) and _PAUSE_IMAGE.fullmatch(image) is not None
