"""Helpers for assertions about finding messages."""


def format_with_help(finding):
    """Return the message, followed by the finding-specific help if there is any."""
    return f"{finding.message} help: {finding.help}" if finding.help else finding.message
