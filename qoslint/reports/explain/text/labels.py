"""Labels, lists and headings that the parts of an explanation share."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence

from qoslint.reports.common.console import Block, styled
from qoslint.reports.explain.document import PodExplanation
from qoslint.reports.facts.document import ContainerJson

_MAX_LISTED = 3


def build_section(title: str, blocks: Iterable[Block]) -> list[Block]:
    """Put a heading above `blocks`, unless there are none."""
    body = list(blocks)
    return ["", styled(title, "strong"), *body] if body else []


def abridge(items: Iterable[str], verbose: bool, limit: int = _MAX_LISTED) -> list[str]:
    """Format a bulleted list, of only the first few items unless `verbose`."""
    lines = [f"  - {item}" for item in items]
    if verbose or len(lines) <= limit:
        return lines
    return [*lines[: limit - 1], f"  - and {len(lines) - limit + 1} more"]


def label_container(pod: PodExplanation, name: str | None) -> str:
    """Return a label such as `app` or `setup (init)`. None refers to the pod itself."""
    if name is None:
        return "(pod)"
    kind = get_container_type(pod, name)
    return name if kind == "container" else f"{name} ({kind})"


def get_container_type(pod: PodExplanation, name: str | None) -> str:
    """Return the `type` of a container in the manifest, or `injected` if it is not there."""
    if pod["authored"] is None:
        return "container"
    types = (entry["type"] for entry in pod["authored"]["containers"] if entry["name"] == name)
    return next(types, "injected")


def list_scores(container: ContainerJson, nodes: Collection[str]) -> list[int]:
    """Return the distinct values of oom_score_adj on `nodes`, sorted."""
    by_node = (
        *container["oomScoreAdj"].items(),
        *container.get("oomScoreAdjOfLargest", {}).items(),
    )
    return sorted({score for node, score in by_node if node in nodes})


def format_scores(scores: Sequence[int]) -> str:
    """Format sorted scores as `969` or `969..985`, or "" if there is none."""
    if len(scores) > 1:
        return f"{scores[0]}..{scores[-1]}"
    return str(scores[0]) if scores else ""


def format_optional(value: str | int | None) -> str:
    """Format a value that may be unknown."""
    return "unknown" if value is None else str(value)
