"""The pages of the built-in rules, whose examples several tests run."""

from qoslint.config.rules import load_pages
from qoslint.project.plugin_loader import load_builtin_plugins

PAGES = list(load_pages(load_builtin_plugins().rule_packs))
