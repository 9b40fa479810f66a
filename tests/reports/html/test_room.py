"""The page shows the room that `explain nodes` and `explain quota` show."""

import re

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from tests.scenarios.nodes.builders import build_app, build_pool, configure, write
from tests.scenarios.quotas.builders import build_quota
from tests.usage.snapshot.builders import snapshot

pytestmark = pytest.mark.slow

QUOTA = build_quota({"requests.memory": "12Gi", "pods": 30})
RECORD = {
    "apiVersion": "qoslint.dev/v1",
    "kind": "RecordedWorkload",
    "metadata": {"name": "db", "namespace": "shop"},
    "of": "StatefulSet",
    "pods": 1,
    "each": {"requests.memory": "3Gi"},
    "pools": ["general"],
}
METER = re.compile(
    r"(.+) of (\S+), (?:at most |about )?(.+?)(?: left)?(?: (\S+) needed, (\S+) recorded)?"
)


def read_rows(section):
    """Return each meter of a section as the start of a row of `explain`."""
    cells = [" ".join(text.split()) for text in section.locator(".meters > span").all_inner_texts()]
    rows = []
    for key, figures in zip(cells[::3], cells[2::3], strict=True):
        total, limit, left, needed, recorded = METER.fullmatch(figures).groups()
        rows.append(" ".join(filter(None, (key, needed, recorded, total, limit, left))))
    return rows


@pytest.mark.parametrize(
    ("replicas", "records", "shortage"),
    [(2, [], None), (20, [], "The pods cannot all run"), (14, [RECORD], "probably cannot all run")],
)
def test_room_is_that_of_the_commands(
    open_report, repository, monkeypatch, replicas, records, shortage
):
    files = configure(build_pool()) | write(build_app("api", replicas), QUOTA)
    repository.write(files | {"qoslint-snapshot.yaml": snapshot(objects=records)})
    monkeypatch.chdir(repository.root)
    page = open_report(repository.root)
    for topic, section, keys in (("nodes", "#node-room", 3), ("quota", "#quota-room", 2)):
        output = " ".join(CliRunner().invoke(cli, ["explain", topic]).output.split())
        rows = read_rows(page.locator(section))
        assert len(rows) == keys
        assert [row for row in rows if row not in output] == []

    overview = read_rows(page.locator("#node-room"))
    page.get_by_role("button", name="Node explorer").press("Enter")
    first = page.locator("main section").first
    assert read_rows(first) == overview
    assert [shortage in text for text in first.locator(".notice").all_inner_texts()] == [
        True
    ] * bool(shortage)


def test_only_node_does_not_say_that_replicas_may_be_elsewhere(open_report, repository):
    repository.write(configure(build_pool(count=1, maximum=None)) | write(build_app("api", 9)))
    page = open_report(repository.root)
    page.get_by_role("button", name="Node explorer").press("Enter")
    assert (
        "at least 9Gi of memory, and today's node has 8Gi"
        in page.locator("#node-room").inner_text()
    )
    assert "they need this node too" in page.get_by_role("status").inner_text()
