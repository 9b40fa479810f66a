"""A comparison shows the values of a rejected pod, but not a password among them."""

import pytest

from tests.scenarios.diff.builders import list_errors

POD = """\
apiVersion: v1
kind: Pod
metadata: {name: api, namespace: shop}
spec:
  containers:
    - name: app
      image: registry.example/app:1
      resources:
        limits:
          memory: 64Mi
"""


def format_reports(history, lines):
    history.commit({"pod.yaml": POD}).commit({"pod.yaml": f"{POD}{lines}\n"})
    assert list_errors(history, "--since=HEAD~1")
    summary = history.run("check", "--since=HEAD~1", "--format=markdown").stdout
    return summary, history.diff("HEAD~1"), history.diff("HEAD~1", "--format=json")


@pytest.mark.parametrize("password", ["Zq8vTr1pleXw", "83749201"])
@pytest.mark.parametrize(
    "lines",
    [
        pytest.param("          pw: %s", id="among the limits"),
        pytest.param("          auth: {pw: %s}", id="mapping among the limits"),
        pytest.param("            pw=%s", id="joined to a quantity"),
        pytest.param("        requests: [{name: PW, value: %s}]", id="list for a mapping"),
        pytest.param("  initContainers: {env: [{name: PW, value: %s}]}", id="mapping for a list"),
    ],
)
def test_misplaced_password_is_in_no_comparison(history, lines, password):
    for report in format_reports(history, lines % password):
        assert password not in report


@pytest.mark.parametrize(
    ("resource", "amount"),
    [("cpu", "500 millicores"), ("hugepages-2Mi", "1073741825"), ("Memory", "1GB")],
)
def test_rejected_amount_stays_readable(history, resource, amount):
    for report in format_reports(history, f"          {resource}: {amount}"):
        assert amount in report


def test_invalid_scalar_of_another_field_stays_readable(history):
    _, text, _ = format_reports(history, "        requests: cpu:100m memory:64Mi")
    assert "requests: none → cpu:100m memory:64Mi" in text
