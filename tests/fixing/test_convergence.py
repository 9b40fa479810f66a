"""Half a year of weekly snapshots and `--downsize`, for applications that do not change.

Each application reacts to its amounts: page cache fills any limit, and a need above the limit is
an OOM kill. Some peaks fall between two samples, and show only if they cause a kill. Snapshots are
summarized and rounded by the code of `qoslint snapshot`.
"""

import datetime
import random
from collections.abc import Callable
from typing import NamedTuple

import pytest

from qoslint.config.amounts import parse_amount
from qoslint.core.measurements import UsageResource
from qoslint.source.document import load_yaml
from qoslint.usage.snapshot.collection import format_snapshot
from qoslint.usage.snapshot.usage import ContainerUsage, OomKill, UsageHistory, WorkloadUsage
from tests.builders import deployment
from tests.fixing.builders import autoscaler, env
from tests.usage.snapshot.builders import days_ago, live_pod, memory

MI = 2**20
WEEK = 7 * 86400


class Application(NamedTuple):
    resources: str
    need: Callable[[int], int]
    """Resident mebibytes by week, before noise."""
    millicores: int
    suffix: str = ""
    seconds: int = WEEK
    """How long it runs each week."""
    fills_cache: bool = False
    spike: Callable[[int], int] = lambda _: 0
    """Mebibytes by week that it needs for a moment between two samples."""


def guaranteed(cpu, memory):
    return (
        f"{{requests: {{cpu: {cpu}, memory: {memory}}}, limits: {{cpu: {cpu}, memory: {memory}}}}}"
    )


APPLICATIONS = {
    "steady": Application(
        "{requests: {cpu: 2, memory: 3Gi}, limits: {memory: 4Gi}}", lambda _: 600, 200
    ),
    # Its first spike kills it. That kill has long left the window when the next one comes.
    "killed": Application(
        memory(1024, 1024), lambda _: 400, 50, spike=lambda week: 1200 if week % 8 == 0 else 0
    ),
    # It is restarted every ninth week, and needs far more to start than ever shows.
    "loader": Application(
        memory(4000, 4000), lambda _: 600, 50, spike=lambda week: 3000 if week % 9 == 8 else 0
    ),
    "importer": Application(memory(2000, 4000), lambda _: 300, 50, spike=lambda _: 3500),
    # Its heap fills up only every tenth week.
    "jvm": Application(
        memory(12000, 16000), lambda week: 3400 if week % 10 == 9 else 1200, 300, env("-Xmx3g")
    ),
    "database": Application(
        "{requests: {cpu: 100m, memory: 256Mi}, limits: {memory: 2Gi}}",
        lambda _: 700,
        400,
        fills_cache=True,
    ),
    "web": Application(
        "{requests: {cpu: 200m, memory: 256Mi}, limits: {memory: 512Mi}}", lambda _: 480, 350
    ),
    # Every fourth run, at the end of a month, is large.
    "job": Application(
        guaranteed(1, "2Gi"), lambda week: 1500 if week % 4 == 3 else 300, 500, seconds=7200
    ),
}


def read_amounts(root):
    amounts = {}
    for name in APPLICATIONS:
        pod = load_yaml((root / f"{name}.yaml").read_text())["spec"]["template"]["spec"]
        for section, block in pod["containers"][0]["resources"].items():
            for resource, value in block.items():
                amounts[name, section, resource] = parse_amount(value, UsageResource(resource))
    return amounts


def run_week(name, week, limit, rng):
    application = APPLICATIONS[name]
    resident = round(application.need(week) * MI * rng.uniform(0.95, 1.05))
    assert resident <= limit, f"{name} is OOM-killed in week {week}"
    seconds = application.seconds
    return ContainerUsage(
        memory=round(limit * 0.96) if application.fills_cache else resident,
        cpu={"": [application.millicores * rng.uniform(0.95, 1.05) for _ in range(seconds // 660)]},
        history=UsageHistory(week * WEEK, week * WEEK + seconds, seconds, seconds),
        resident=resident,
    )


@pytest.mark.slow
def test_amounts_settle_without_incidents(repository, qoslint):
    files = {
        f"{name}.yaml": deployment(name, item.resources) + item.suffix
        for name, item in APPLICATIONS.items()
    }
    repository.write({**files, "hpa.yaml": autoscaler("cpu")})
    rng, weeks, entries, kills = random.Random(0), [], {}, []
    amounts = [read_amounts(repository.root)]
    for week in range(26):
        limits = {name: amounts[-1][name, "limits", "memory"] for name in APPLICATIONS}
        weeks.append({name: run_week(name, week, limits[name], rng) for name in APPLICATIONS})
        today = datetime.date(2000, 1, 1) + datetime.timedelta(weeks=week)
        usage = WorkloadUsage(today - datetime.timedelta(weeks=2))
        for name in APPLICATIONS:
            pod = live_pod(name)
            usage.add_pod(pod)
            container = pod["metadata"]["name"], "app"
            usage.add_measurements("shop", [(*container, item[name]) for item in weeks[-2:]])
            if APPLICATIONS[name].spike(week) * MI > limits[name]:
                kills.append((name, week))
                usage.add_measurements(
                    "shop", [], [(*container, OomKill(limits[name], str(today)))]
                )
        entries = usage.build_entries(entries)
        data = {"snapshotVersion": 1, "date": days_ago(0), "kubernetes": "1.34", "usage": entries}
        repository.write({"qoslint-snapshot.yaml": format_snapshot(data)})
        assert qoslint("check", "--fix", "--unsafe-fixes", "--downsize").returncode == 0
        amounts.append(read_amounts(repository.root))

    assert kills == [("killed", 0)]
    assert entries["shop/Deployment/killed/app"]["oomKills"] == 0
    first, settled = amounts[0], amounts[4]
    assert all(later == settled for later in amounts[4:])
    assert {item["web", "requests", "cpu"] for item in amounts} == {200}
    assert settled["database", "limits", "memory"] == first["database", "limits", "memory"]
    for name in ("steady", "jvm", "importer"):
        assert settled[name, "requests", "memory"] < first[name, "requests", "memory"] / 2
        assert settled[name, "limits", "memory"] == first[name, "limits", "memory"]
    assert settled["web", "limits", "memory"] > first["web", "limits", "memory"]
