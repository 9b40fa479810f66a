"""A finding keeps its fingerprint when its line moves."""

import json

import pytest

from qoslint.config.rule_pages import AFTER_DIR, BEFORE_DIR
from tests.builders import deployment
from tests.rule_pages import PAGES, list_examples
from tests.scenarios.conftest import history  # noqa: F401

pytestmark = pytest.mark.slow

WEB = deployment("web", "{requests: {memory: 1Gi}, limits: {memory: 1Gi}}")
PATCH = """\
  - target: {kind: Deployment, name: web}
    patch: |-
      - op: replace
        path: /spec/template/spec/containers/0/resources/limits/memory
        value: 2Gi
"""
OVERLAY = "resources: [web.yaml]\npatches:\n"
PATCHED = {"app/web.yaml": WEB, "app/kustomization.yaml": OVERLAY + PATCH * 2}
RENAMED = PATCHED | {"app/web.yaml": WEB.replace("name: web", "name: api")}
REPEATED = PATCHED | {"app/kustomization.yaml": OVERLAY + f"{PATCH}        value: 3Gi\n" * 2}
SIDECAR = "        - {name: proxy, image: a, resources: {limits: {memory: 2Gi}}}\n"
TWO_CONTAINERS = WEB.replace("containers:\n", f"containers:\n{SIDECAR}")
SLIPPED = TWO_CONTAINERS.replace(" " * 10 + "resources:", " " * 6 + "resources:")


@pytest.fixture
def compare(history):  # noqa: F811
    """Return a function that asserts that no fingerprint changes, and gives the reported rules."""

    def check(base, head, header):
        for files in (base, head):
            history.git("rm", "-rq", "--ignore-unmatch", ".")
            for name, text in files.items():
                history.repository.write_file(
                    name, header + text if name.endswith(".yaml") else text
                )
            history.commit({})
        options = ["--since=HEAD~1"] if base else []
        if "usage.yaml" in head:
            options.append("--usage=usage.yaml")
        findings = json.loads(history.run("check", "--format=json", *options).stdout)["findings"]
        return {item["fingerprint"]: item["rule"] for item in findings}

    def run(base, head):
        before = check(base, head, "")
        assert check(base, head, "# A comment.\n\n") == before
        return list(before.values())

    return run


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.code)
def test_examples_of_a_rule(compare, page):
    rules = []
    for example in list_examples(page):
        if not any(example.parse_markers()):
            continue
        if example.is_change:
            rules += compare(*map(example.get_revision_files, (BEFORE_DIR, AFTER_DIR)))
        else:
            rules += compare({}, example.files)
    assert page.code in rules


@pytest.mark.parametrize(
    ("rule", "count", "base", "head"),
    [
        ("QOS712", 2, {}, RENAMED),
        ("QOS010", 2, PATCHED, RENAMED),
        ("QOS710", 2, {}, REPEATED),
        ("QOS210", 1, {"web.yaml": TWO_CONTAINERS}, {"web.yaml": SLIPPED}),
    ],
)
def test_findings_that_are_grouped_by_line(compare, rule, count, base, head):
    assert compare(base, head).count(rule) == count


def test_findings_about_a_whole_file(compare):
    files = {
        "prod/web.yaml": WEB,
        "prod/kustomization.yaml": "resources: [web.yaml]\nreplicas: [{name: api, count: 1}]\n",
        "chart/Chart.yaml": "apiVersion: v2\nname: db\nversion: 1.0.0\n",
        "chart/values.yaml": "",
        "chart/templates/db.yaml": deployment("db", "{{ toJson .Values.resources }}"),
    }
    assert sorted(compare({}, files)) == ["QOS103", "QOS901"]
