"""`check`, `explain` and `diff` state one need for each key, in generated namespaces."""

import json
import random
import re

import pytest

from qoslint.analysis.budgets.amounts import format_total
from qoslint.core.escaping import escape_markdown
from qoslint.k8s.api.quantity import parse_quantity
from tests.scenarios.quotas.builders import (
    CLAIMS,
    MEMORY,
    STORAGE,
    URL,
    build_app,
    build_application,
    build_autoscaler,
    build_batch,
    build_claim,
    build_exposure,
    build_quota,
    build_store,
    dump,
    explain_quotas,
    read_output,
)

pytestmark = pytest.mark.slow

DIRECTORIES = ("web", "api", "db", "policy")
CHARTS = ("search", "mail")
EXCESS = re.compile(r"(ResourceQuota \S+) has no room for its (?!pods while)[\w ]+: they need (.*)")
SHORTFALL = re.compile(r"(\S+) (\S+) \(\S+ allowed\)")
COUNT_SHORTFALL = re.compile(r"(\d+) [A-Za-z ]+ \(the limit for (\S+) is \d+\)")
BLOCKED_RUN = re.compile(r"(\w+) shop/(\S+) has no room beside the replicas.* (ResourceQuota \S+)")


def generate_quota(rng, name):
    """Each limit admits any single pod, and is about as likely to be exceeded as not."""
    hard = {
        MEMORY: f"{rng.randint(4, 20)}Gi",
        "limits.memory": f"{rng.randint(4, 20)}G",
        "pods": rng.randint(4, 16),
        STORAGE: f"{rng.randint(9, 80)}{rng.choice(['G', 'Gi'])}",
        CLAIMS: rng.randint(2, 12),
        "services": rng.randint(1, 5),
        "services.nodeports": rng.randint(0, 3),
    }
    return build_quota(dict(rng.sample(sorted(hard.items()), rng.randint(2, 7))), name)


def generate_application(rng, name):
    replicas, memory = rng.randint(0, 3), rng.choice(["256Mi", "1G", "1Gi", "2Gi"])
    size = rng.choice(["1Gi", "5G", "8Gi"])
    objects = [
        rng.choice(
            [build_app(name, replicas, memory), build_store(name, replicas, size, memory=memory)]
        )
    ]
    optional = (
        build_autoscaler(name, rng.randint(1, 3), rng.randint(3, 6)),
        build_batch(f"{name}-seed", "1Gi", "Job"),
        build_batch(f"{name}-backup", rng.choice(["1Gi", "3Gi"])),
        build_claim(name, size),
        build_exposure(name, rng.choice(["ClusterIP", "NodePort"])),
    )
    return objects + [obj for obj in optional if rng.random() < 0.5]


def generate_files(rng):
    files = {f"apps/{name}/all.yaml": generate_application(rng, name) for name in DIRECTORIES}
    files["apps/policy/all.yaml"] = [generate_quota(rng, name) for name in ("first", "second")]
    for name in CHARTS:
        objects = [generate_quota(rng, name), *generate_application(rng, name)]
        files[f"apps/{name}/templates/all.yaml"] = objects
    return {file: dump(*objects) for file, objects in files.items()}


def index_figures(quotas):
    return {(quota["name"], item["key"]): item for quota in quotas for item in quota["keys"]}


def show_need(figures):
    return format_total(parse_quantity(figures["needed"]).nanos, figures["key"])


def assert_check_agrees(history, quotas):
    """Return the number of exceeded keys."""
    report = json.loads(history.run("check", "--select=QOS803", "--format=json").stdout)
    reported, blocked = {}, set()
    for message in (finding["message"] for finding in report["findings"]):
        if match := EXCESS.match(message):
            shortfalls = SHORTFALL.findall(match[2]) + COUNT_SHORTFALL.findall(match[2])
            reported |= {(match[1], key): need for need, key in shortfalls}
        elif match := BLOCKED_RUN.match(message):
            blocked.add((match[3], f"{match[1]} {match[2]}"))

    exceeded, marked = {}, set()
    for name, figures in index_figures(quotas).items():
        if parse_quantity(figures.get("left", "0")).nanos < 0:
            exceeded[name] = show_need(figures)
    for quota in quotas:
        runs = (job["name"] for job in quota["jobs"] if "noRoomIn" in job)
        marked |= {(quota["name"], name) for name in runs if name.startswith("CronJob")}
    assert reported == exceeded
    assert blocked == marked
    return len(exceeded)


def assert_diff_agrees(history, before, after):
    """Return the number of changed keys."""
    changes = history.changes("HEAD~1")["quotas"]
    summary = history.run("check", "--since=HEAD~1", "--format=markdown").stdout
    shown = {(item["name"], key["key"]): key for item in changes for key in item["keys"]}
    for name in {*before, *after}:
        if name in shown:
            sides = shown[name]["before"], shown[name]["after"]
            assert sides == (before.get(name), after.get(name))
        else:
            assert before[name] | {"rollout": None} == after[name] | {"rollout": None}
    if "Shortened to fit" not in summary:
        for change in changes:
            assert "<br>".join(map(escape_markdown, change["summary"])) in summary
    return len(shown)


@pytest.mark.parametrize("seed", range(12))
def test_check_explain_and_diff_state_one_need(history, seed):
    rng = random.Random(seed)
    files = generate_files(rng)
    fixed = {
        f"apps/{name}/Chart.yaml": f"apiVersion: v2\nname: {name}\nversion: 1.0.0\n"
        for name in CHARTS
    }
    if seed % 3:
        fixed["argocd/apps.yaml"] = dump(*map(build_application, (*DIRECTORIES, *CHARTS)))
    history.git("remote", "add", "origin", URL)
    after, compared = index_figures(explain_quotas(history.commit(fixed | files))), 0
    for _ in range(3):
        edits = [item for item in generate_files(rng).items() if item not in files.items()]
        files |= dict(rng.sample(edits, rng.randint(1, 2)))
        quotas = explain_quotas(history.commit(files))
        before, after = after, index_figures(quotas)

        text = read_output(history, "explain", "quota")
        for figures in after.values():
            assert "needed" not in figures or f"{figures['key']} {show_need(figures)} " in text
        compared += assert_check_agrees(history, quotas)
        compared += assert_diff_agrees(history, before, after)
    assert compared
