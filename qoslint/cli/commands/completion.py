"""`qoslint completion`: print a shell completion script."""

from __future__ import annotations

import click
from click.shell_completion import get_completion_class

from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import COMPLETION_ENV_VAR
from qoslint.cli.output import write_output

_SHELLS = ("bash", "zsh", "fish")


@click.command("completion", cls=GroupedCommand)
@click.argument("shell", type=click.Choice(_SHELLS))
def command(shell: str) -> int:
    """Print a shell completion script.

    \b
    In ~/.bashrc:                     eval "$(qoslint completion bash)"
    In ~/.zshrc:                      eval "$(qoslint completion zsh)"
    For ~/.config/fish/config.fish:   qoslint completion fish | source
    """
    completion_class = get_completion_class(shell)
    assert completion_class is not None, "click completes in each of these shells"
    program = click.get_current_context().find_root().command
    completion = completion_class(program, {}, "qoslint", COMPLETION_ENV_VAR)
    # `completion.source()` would start bash to check its version.
    write_output(completion.source_template % completion.source_vars())
    return 0
