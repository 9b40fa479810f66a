"""Escaping and size of the Markdown that `rank` and `simulate` print."""

from qoslint.core.escaping import MAX_MARKDOWN_LENGTH
from qoslint.reports.common.console import Table, styled
from qoslint.reports.common.markdown_blocks import render_markdown


def test_every_kind_of_block_is_escaped():
    name = "<b>|@team\n"
    page = render_markdown([styled(name, "strong"), name, f"  - {name}.", Table(["A"], [[name]])])
    assert page.count(r"\<b\>\|<span>@</span>team") == 4
    assert [line[0] for line in page.splitlines() if line] == [*"#\\-|||"]


def test_long_output_fits_a_comment():
    page = render_markdown([Table(["A"], [["x" * 100]] * 1000)])
    assert len(page) <= MAX_MARKDOWN_LENGTH
    assert "Output truncated" in page
