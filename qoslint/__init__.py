"""A linter for Kubernetes QoS classes, eviction order and OOM scores.

The public API is imported on first use, because renderer processes import this package too.
"""

TYPE_CHECKING = False  # Importing `typing` would slow down every start.
if TYPE_CHECKING:
    from qoslint.api import Project, Result, load
    from qoslint.config.overrides import Options
    from qoslint.core.errors import QoslintError
    from qoslint.core.results.findings import Finding, Severity
    from qoslint.core.results.report import Report
    from qoslint.gate.comparing.comparison import compare

__version__ = "0.1.0"
__all__ = [
    "Finding",
    "Options",
    "Project",
    "QoslintError",
    "Report",
    "Result",
    "Severity",
    "compare",
    "load",
]

_MODULES = {
    "api": ("Project", "Result", "load"),
    "gate.comparing.comparison": ("compare",),
    "config.overrides": ("Options",),
    "core.errors": ("QoslintError",),
    "core.results.findings": ("Finding", "Severity"),
    "core.results.report": ("Report",),
}


def __getattr__(name: str) -> object:
    from importlib import import_module

    for module, names in _MODULES.items():
        if name in names:
            return getattr(import_module(f"{__name__}.{module}"), name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
