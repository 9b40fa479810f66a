"""The rules that a preset, a code or a code prefix selects."""

from qoslint.config.rules import RuleSettings, load_pages
from qoslint.engine.registry import select_rules
from qoslint.project.plugin_loader import load_builtin_plugins

PACKS = load_builtin_plugins().rule_packs
PRESETS = {page.code: page.preset for page in load_pages(PACKS)}


def select_codes(**settings):
    return [rule.page.code for rule in select_rules(RuleSettings(**settings), PACKS)]


def list_preset_codes(*names):
    return [code for code, preset in PRESETS.items() if preset in names]


def test_presets_are_cumulative_and_exclude_opt_in_rules():
    assert select_codes() == list_preset_codes("default")
    assert select_codes(preset="pedantic") == list_preset_codes("default", "pedantic")
    assert set(list_preset_codes("opt-in")).isdisjoint(select_codes(preset="pedantic"))
    assert list_preset_codes("opt-in")


def test_select_replaces_preset_and_extend_adds_to_it():
    assert select_codes(select=("QOS108",)) == ["QOS108"]
    assert select_codes(extend=("QOS108",)) == sorted([*list_preset_codes("default"), "QOS108"])
    assert select_codes(select=("QOS103",), extend=("QOS108",)) == ["QOS103", "QOS108"]
    assert select_codes(extend=("QOS108",), ignore=("QOS108",)) == list_preset_codes("default")


def test_prefix_selects_all_matching_codes():
    assert select_codes(select=("QOS1",)) == [code for code in PRESETS if code.startswith("QOS1")]
    assert "QOS103" not in select_codes(ignore=("QOS10",))
