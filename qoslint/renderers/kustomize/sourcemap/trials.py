"""Trial builds: builds of an overlay with changed inputs, which show where a field comes from."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

from qoslint.core.system.process import DEFAULT_LIMITS
from qoslint.renderers.errors import RenderError
from qoslint.renderers.kustomize.build import run_build
from qoslint.renderers.kustomize.documents import (
    read_checkout_file,
    scan_built_id,
    split_build_output,
)
from qoslint.renderers.kustomize.patching.markers import (
    Marker,
    build_marker,
    find_markers,
    list_patches,
)
from qoslint.renderers.kustomize.renderers import KustomizeRenderer
from qoslint.renderers.kustomize.sandbox import BuildSandbox
from qoslint.renderers.kustomize.sourcemap.leaf_search import LeafSearch, insert_sentinels
from qoslint.renderers.kustomize.sourcemap.leaves import ADDITIONS_FILE, InputLeaf
from qoslint.renderers.kustomize.sourcemap.patch_removal import RemovablePatch
from qoslint.renderers.records import Overlay


@dataclass
class TrialBuilds:
    """The builds of an overlay with changed inputs."""

    sandbox: BuildSandbox
    overlay: Overlay
    renderer: KustomizeRenderer
    is_interrupted: bool = False
    """Whether a build timed out or crashed. The next would take as long, so none is started."""

    def build(self, texts: dict[str, str], markers: Sequence[Marker] = ()) -> list[str] | None:
        """Return the output documents for new texts by file, or None if the build fails."""
        if self.is_interrupted:
            return None
        additions = texts.pop(ADDITIONS_FILE, None)
        self.sandbox.write(
            texts, self.overlay.additions if additions is None else json.loads(additions), markers
        )
        try:
            output = run_build(self.sandbox, self.overlay, self.renderer, DEFAULT_LIMITS)
        except RenderError as error:
            self.is_interrupted = not error.cacheable
            return None
        return [document.text for document in split_build_output(output.text)]

    def create_search(self, leaves: Sequence[InputLeaf], documents: Sequence[str]) -> LeafSearch:
        """Return a search among `leaves`. `documents` is the output of the unchanged build."""
        sources = (leaf.source for leaf in leaves if leaf.source.parent is None)
        texts = {source.file: source.document.source.text for source in sources}
        return LeafSearch(leaves, documents, lambda new: self.build(insert_sentinels(texts, new)))

    def find_selected_objects(self, patches: Sequence[RemovablePatch]) -> list[RemovablePatch]:
        """Return the patches with their `objects`, which one build with markers shows."""
        keys = {patch.key for patch in patches}
        read = partial(read_checkout_file, self.sandbox.checkout)
        markers: list[Marker] = []
        for patch in list_patches(self.overlay, self.sandbox.inputs, read):
            marker = build_marker(patch, len(markers))
            if (marker.file, marker.field) in keys:
                markers.append(marker)
        objects = defaultdict(set)
        for text in self.build({}, markers) or ():
            for number in find_markers(text):
                objects[markers[number].file, markers[number].field].add(scan_built_id(text))
        return [patch._replace(objects=objects[patch.key]) for patch in patches]
