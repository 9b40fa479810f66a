"""Text output of `qoslint doctor`."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.schema import Json
from qoslint.output.escaping import sanitize_text
from qoslint.output.style import Palette, Style

_LABEL_WIDTH = 16
_RENDERER_ORIGINS = {"embedded": "installed with qoslint", "path": "found on the PATH"}


def render_doctor(document: Json, style: Style) -> str:
    """Render one line per diagnostic, with problems highlighted."""
    return "\n".join(_format_lines(document, style.palette)) + "\n"


def _format_lines(document: Json, palette: Palette) -> Iterator[str]:
    yield _format_entry("qoslint", document["version"])
    yield _format_entry("Python", document["python"])
    yield _format_entry("Platform", document["platform"])
    versions = document["kubernetes"]
    yield _format_entry(
        "Kubernetes",
        f"{_format_version_range(versions['supported'])}, by default {versions['default']}; "
        f"compared with its code: {_format_version_range(versions['checked'])}",
    )
    yield ""
    yield _format_entry("Renderer", document["renderer"])
    for renderer in document["engines"]:
        yield _format_entry(
            renderer["what"].capitalize(),
            _describe_renderer(renderer),
            renderer["problem"],
            palette,
        )
    for program in (
        map(_describe_program, document["programs"]) if document["programs"] else ["none"]
    ):
        yield _format_entry("On the PATH", program)
    yield _format_entry("Renders are in", document["cache"] or "none are kept")
    yield ""
    config = document["settings"]
    yield _format_entry("Root", document["root"])
    yield _format_entry("Settings", config["file"] or "none", config["problem"], palette)
    for plugin in document["plugins"] or [{"name": "none", "problem": ""}]:
        yield _format_entry("Plugin", plugin["name"], plugin["problem"], palette)


def _format_entry(label: str, text: str, problem: str = "", palette: Palette | None = None) -> str:
    value = sanitize_text(problem or text)
    if problem and palette:
        value = palette.paint(palette.error, value)
    return f"{label:<{_LABEL_WIDTH}}  {value}"


def _describe_renderer(renderer: Json) -> str:
    return (
        f"{renderer['program']} {renderer['version']}, "
        f"{_RENDERER_ORIGINS.get(renderer['engine'], '')}: {renderer['at']}"
    )


def _describe_program(program: Json) -> str:
    if program["problem"]:
        return f"{program['path']} {program['problem']}"
    return f"{program['path']} is {program['version']}, and can render"


def _format_version_range(versions: list[str]) -> str:
    return f"{versions[0]} to {versions[-1]}"
