"""The pages of the built-in rules, whose examples several tests run."""

import re
from pathlib import Path

from qoslint.config.rule_pages import RuleExample, RulePage
from qoslint.config.rules import load_pages
from qoslint.project.plugin_loader import load_builtin_plugins

PAGES = list(load_pages(load_builtin_plugins().rule_packs))

_TEXT = Path(__file__).with_name("rule_examples.md").read_text("utf-8")
_, *_PARTS = re.split(r"(?m)^## (.*)$", _TEXT)
MORE_EXAMPLES = dict(zip(_PARTS[::2], _PARTS[1::2], strict=True))


def list_examples(page: RulePage) -> list[RuleExample]:
    """Return the examples on a page, and those of its rule in `rule_examples.md`."""
    extended = page._replace(text=page.text + MORE_EXAMPLES.get(page.code, ""))
    return list(extended.parse_examples())
