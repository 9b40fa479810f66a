"""Render errors."""

from __future__ import annotations

from typing import NamedTuple

from qoslint.source.document import RemoteDependency


class RendererUnavailableError(Exception):
    """No usable Helm or Kustomize is installed. The message gives the reason."""


class RendererDownloadError(RendererUnavailableError):
    """Helm or Kustomize is missing, and could not be downloaded."""


class HelmCause(NamedTuple):
    """What Helm says about a failure, without its call stack."""

    text: str
    expression: str = ""
    """The action that failed, such as `.Values.image.tag`, unless it only includes a template."""
    is_invalid_output: bool = False
    """Whether the templates ran, but Helm cannot parse their output."""

    def __str__(self) -> str:
        """Join both for a message."""
        return f"{self.text} (at {{{{ {self.expression} }}}})" if self.expression else self.text


class RenderError(Exception):
    """A render failure and its location. The message has no final period."""

    def __init__(
        self,
        message: str,
        file: str,
        line: int = 0,
        *,
        remote: RemoteDependency | None = None,
        cacheable: bool = False,
        cause: HelmCause | None = None,
        depends_on_lookup: bool = False,
    ) -> None:
        """Store the error. `file` is relative to the root, and `line` is 1-based, or 0 if unknown.

        `remote` is the dependency that the repository lacks, if any. `cacheable` marks an error
        that recurs for the same inputs, unless they use the time or randomness.
        `cause` is given for one that other Helm values may avoid, unlike a syntax error.
        `depends_on_lookup` marks one that a cluster may avoid by answering Helm's `lookup`.
        """
        super().__init__(message)
        self.message = message
        self.file = file
        self.line = line
        self.remote = remote
        self.cacheable = cacheable
        self.cause = cause
        self.depends_on_lookup = depends_on_lookup
        self.siblings: tuple[RenderError, ...] = ()
        """The other missing dependencies of the same chart."""


class TemplateError(Exception):
    """A template or its input cannot be evaluated. The message has no final period."""

    def __init__(
        self,
        message: str,
        *,
        is_certain: bool = False,
        is_syntax_error: bool = False,
        template: str = "",
    ) -> None:
        """Store whether the controller fails too, given the same parameters or given any.

        `template` is the text of the template that is at fault, if that is known.
        """
        super().__init__(message)
        self.template = template
        self.is_certain = is_certain
        self.is_syntax_error = is_syntax_error
