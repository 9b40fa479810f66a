"""`check --usage`: the rules that compare requests and limits with usage."""

import json

import pytest

APP = """\
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: api, namespace: shop}
spec:
  selector: {matchLabels: {app: api}}
  template:
    metadata: {labels: {app: api}}
    spec:
      containers:
        - name: app
          image: app
          resources: {requests: {memory: 100Mi}, limits: {memory: 500Mi}}
        - name: proxy
          image: proxy
          resources: {requests: {memory: 200Mi}}
"""
TOP = "shop api-0 app 0m 90Mi\nshop api-1 app 0m {}Mi\nshop api-1 proxy 0m 19Mi\n"


@pytest.fixture
def check(history):
    def run(usage, *options, app=APP, argument="usage.txt"):
        history.repository.write({"app.yaml": app, "usage.txt": usage})
        result = history.run("check", "--usage", argument, "-o", "json", *options)
        assert result.exit_code == 0, result.output or result.exception
        return json.loads(result.stdout)

    return run


@pytest.mark.parametrize(
    ("peak", "expected"),
    [
        (100, []),
        (200, [("note", "Set the memory request to 240Mi.")]),
        (400, [("warning", "Set the memory request to 464Mi.")]),
        (
            480,
            [
                ("warning", "Set the memory request to 560Mi and limit to 624Mi."),
                ("warning", "Set the memory limit to 624Mi."),
            ],
        ),
    ],
)
def test_highest_replica_is_compared_with_the_request(check, peak, expected):
    findings = check(TOP.format(peak))["findings"]
    assert [(item["severity"], item["help"]) for item in findings] == expected
    assert all(item["at"]["line"] == 12 for item in findings)


def test_critical_pod_gets_a_note(check):
    app = f"{APP}      priorityClassName: system-node-critical\n"
    (finding,) = check(TOP.format(400), "--select=QOS412", app=app)["findings"]
    assert finding["severity"] == "note"


def test_pod_level_request_covers_its_containers(check):
    app = APP + "      resources: {requests: {memory: 400Mi}}\n"
    assert check(TOP.format(350), app=app)["findings"] == []
    (finding,) = check(TOP.format(400), app=app)["findings"]
    assert "shop/api used 419Mi of memory but requests 400Mi" in finding["message"]


def test_pod_measurement_is_compared_with_the_total_request(check):
    (finding,) = check("usage: {shop/StatefulSet/api: {memory: 301Mi}}")["findings"]
    assert finding["message"].startswith(
        "StatefulSet shop/api used 301Mi of memory but requests 300Mi"
    )


def test_reads_the_result_of_the_documented_query(check):
    labels = {"namespace": "shop", "pod": "api-0", "container": "app", "resource": "memory"}
    data = {"resultType": "vector", "result": [{"metric": labels, "value": [0, "419430400"]}]}
    (finding,) = check(json.dumps({"status": "success", "data": data}))["findings"]
    assert "used 400Mi" in finding["message"]


def test_krr_recommendation_is_not_a_peak(check):
    scan = {
        "object": {"namespace": "shop", "kind": "StatefulSet", "name": "api", "container": "app"},
        "recommended": {"requests": {"memory": 110 * 2**20}},
    }
    report = check(json.dumps({"scans": [scan], "strategy": {"name": "simple"}}))
    (finding,) = report["findings"]
    assert (finding["rule"], finding["help"]) == ("QOS510", "Set the memory request to 112Mi.")


def test_oversized_request_gets_a_suggestion(check):
    (finding,) = check(TOP.format(90), "--extend=QOS413")["findings"]
    assert (finding["at"]["line"], finding["help"]) == (
        15,
        "A request of 32Mi would fit, but lowering needs the history that "
        "`qoslint snapshot --prometheus` records.",
    )


def test_file_can_be_limited_to_one_cluster(check, repository):
    config = "clusters: [{name: prod, paths: [app.yaml]}, {name: dev, paths: [dev.yaml]}]"
    repository.write({".qoslint.yaml": config, "dev.yaml": APP})
    (finding,) = check(TOP.format(400), argument="dev=usage.txt")["findings"]
    assert finding["at"]["file"] == "dev.yaml"
    repository.write({"dev.yaml": APP.replace("shop", "dev")})
    assert check(TOP.format(400))["notices"] == []


def test_change_that_lowers_a_request_below_the_peak(check, history):
    history.commit({"app.yaml": APP.replace("100Mi", "450Mi")})
    (finding,) = check(TOP.format(400), "--since=HEAD", "--select=QOS412")["findings"]
    assert finding["rule"] == "QOS412"


def test_peak_is_shown_next_to_request_and_limit(history):
    history.repository.write({"app.yaml": APP, "usage.txt": TOP.format(400)})
    assert "419Mi/300Mi/-" in history.run("pods", "--usage=usage.txt").stdout
    explanation = history.run("explain", "api", "--usage=usage.txt").stdout
    assert "100Mi / 500Mi - / 400Mi" in " ".join(explanation.split())
