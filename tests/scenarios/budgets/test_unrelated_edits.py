"""A harmless edit elsewhere changes no verdict, whether a change passes or is blocked."""

import json
import random

import pytest

from tests.scenarios.budgets.builders import BLOCKED, WARNED, format_app, judge
from tests.scenarios.nodes.builders import configure
from tests.scenarios.quotas.builders import MEMORY, URL, build_application, build_quota, dump

TEMPLATE = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Chart.Name }}}
spec:
  replicas: {{ .Values.replicas }}
  strategy: {type: Recreate}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: web
          image: web:{{ .Values.tag }}
          resources: {{ toJson .Values.resources }}
"""
QUOTA = dump(build_quota({MEMORY: "QUOTA"}, namespace=None)).replace("QUOTA", "{{ .Values.quota }}")
DEFAULTS = """\
autoscaling: {enabled: false}
resources: {requests: {memory: 256Mi}, limits: {memory: 256Mi}}
"""


def write_values(name, replicas=1, quota=8, tag="v1", has_slipped=False):
    """Return the values of a chart whose pods take 1Gi each. A slip indents that under a key."""
    indent = "  " if has_slipped else ""
    text = f"replicas: {replicas}\ntag: {tag}\nquota: {quota}Gi\nautoscaling:\n  enabled: false\n"
    for line in ("resources:", "  requests:", "    memory: 1Gi", "  limits:", "    memory: 1Gi"):
        text += f"{indent}{line}\n"
    return {f"charts/{name}/values-prod.yaml": text}


def write_chart(name, **values):
    files = {
        "Chart.yaml": f"apiVersion: v2\nname: {name}\nversion: 1.0.0\n",
        "values.yaml": f"replicas: 1\ntag: v0\nquota: 8Gi\n{DEFAULTS}",
        "templates/web.yaml": TEMPLATE,
        "templates/quota.yaml": QUOTA,
    }
    paths = {f"charts/{name}/{file}": text for file, text in files.items()}
    return paths | write_values(name, **values)


CHANGES = {
    "more replicas": lambda old, rng: old | {"replicas": old["replicas"] + rng.randint(1, 9)},
    "lower quota": lambda old, rng: old | {"quota": rng.randint(1, old["quota"])},
    "slip": lambda old, _: old | {"has_slipped": True},
}


@pytest.mark.parametrize("has_nodes", [False, True])
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("change", CHANGES)
def test_unrelated_edit_changes_no_verdict(history, change, seed, has_nodes):
    rng = random.Random(f"{change} {seed}")
    web, other = ({"replicas": rng.randint(1, 9), "quota": rng.randint(2, 9)} for _ in range(2))
    nodes = (
        configure({"name": "pool", "extends": "eks/m6i.xlarge", "maxCount": 20})
        if has_nodes
        else {}
    )
    history.commit(nodes | write_chart("web", **web) | write_chart("other", **other))
    new = CHANGES[change](web, rng)
    is_outgrown = web["replicas"] <= web["quota"] and new["replicas"] > new["quota"]
    expected = int(is_outgrown or change == "slip")

    unrelated_edits = {
        "none": {},
        "image": write_values("other", **other, tag="v2"),
        "workload": {"tools/mailer.yaml": format_app("mailer", namespace="mail")},
    }
    for name, edit in unrelated_edits.items():
        history.repository.write(write_values("web", **new) | edit)
        history.git("add", "--all")
        assert (history.status("check", "--staged") or 0) == expected, name
        history.git("reset", "--hard")


def test_old_excess_of_a_namesake_excuses_no_new_chart(history):
    history.commit(write_chart("other", replicas=9))
    history.commit(write_values("other", replicas=9, tag="v2") | write_chart("web", replicas=9))
    assert judge(history) == BLOCKED


def test_moved_chart_keeps_its_old_excess_beside_another_that_moves(history):
    history.commit(write_chart("api") | write_chart("web", replicas=9))
    history.commit(write_chart("shop", replicas=9), *write_chart("api"), *write_chart("web"))
    assert judge(history) != BLOCKED


def test_further_copy_of_an_exceeded_quota_is_not_new(history):
    def deploy(name, replicas):
        return {
            f"argocd/{name}.yaml": dump(build_application(name)),
            f"apps/{name}/quota.yaml": dump(build_quota({MEMORY: "8Gi"})),
            f"apps/{name}/app.yaml": format_app(name, replicas),
        }

    history.git("remote", "add", "origin", URL)
    history.commit(deploy("web", 9))
    for name in ("api", "worker"):
        assert set(judge(history.commit(deploy(name, 1)))) == set(WARNED), name


@pytest.mark.parametrize("memory", ["1Gi", "2Gi"])
def test_other_workload_with_the_lost_amount_excuses_no_slip(history, memory):
    history.commit(write_chart("web") | {"tools/mailer.yaml": format_app("mailer", 1, "512Mi")})
    mailer = {"tools/mailer.yaml": format_app("mailer", 1, memory)}
    history.commit(write_values("web", has_slipped=True) | mailer)
    findings = json.loads(history.run("check", "--since=HEAD~1", "--format=json").stdout)[
        "findings"
    ]
    assert "QOS011" in [item["rule"] for item in findings if item["severity"] == "error"]
