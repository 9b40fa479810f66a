"""Usage from Prometheus query responses."""

import pytest

METRIC = "container_memory_working_set_bytes"


def make_labels(**overrides):
    labels = {
        "__name__": METRIC,
        "namespace": "shop",
        "pod": "api-0",
        "container": "main",
        **overrides,
    }
    return {key: value for key, value in labels.items() if value is not None}


def make_response(*series, type="vector"):
    return {"status": "success", "data": {"resultType": type, "result": list(series)}}


def make_vector(value, **overrides):
    return make_response({"metric": make_labels(**overrides), "value": [1700000000.123, value]})


def test_vector_gives_one_value_per_series(usage):
    assert usage.rows(make_vector("1048576")) == [
        ("shop", "Pod", "api-0", "main", "memory", 1048576, 1048576)
    ]


def test_matrix_gives_minimum_and_maximum(usage):
    series = {"metric": make_labels(), "values": [[1, "30"], [2, "10"], [3, "20"]]}
    (row,) = usage.rows(make_response(series, type="matrix"))
    assert row[5:] == (10, 30)


@pytest.mark.parametrize(
    ("text", "exact"),
    [
        ("1.2345e+08", 123450000),
        ("1.2345678e+06", 1234568),
        ("9007199254740993", 9007199254740993),
        ("9.223372036854775807e18", 2**63 - 1),
        ("0.1", 1),
        ("0", 0),
    ],
)
def test_parses_exactly_and_rounds_up(usage, text, exact):
    (row,) = usage.rows(make_vector(text))
    assert row[5:] == (exact, exact)


@pytest.mark.parametrize(
    "text", ["NaN", "+Inf", "-Inf", "1Ki", "1m", "", "0x10", "1_000", "\u0661"]
)
def test_rejects_non_finite_or_malformed_number(usage, text):
    message = usage.error(make_vector(text))
    assert message == (f"u:15: data.result[0].value[1] must be a finite number, not {text!r}")


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("1e2147483650", "an exponent beyond 1000"),
        ("1" * 3000, "more than 1000 digits"),
        ("1e19", "out of range"),
        ("-1", "must not be negative"),
    ],
)
def test_rejects_hostile_numbers(usage, text, expected):
    message = usage.error(make_vector(text))
    assert expected in message
    assert len(message) < 300


def test_distinguishes_pod_cgroup_from_sandbox(usage):
    containers = [
        usage.rows(make_vector("1", container="", image="", name=""))[0][3],
        usage.rows(make_vector("1", container=None))[0][3],
        usage.rows(make_vector("1", container="", image="registry.k8s.io/pause:3.9"))[0][3],
        usage.rows(make_vector("1", container="POD"))[0][3],
    ]
    assert containers == [None, None, "POD", "POD"]


def test_namespace_is_optional(usage):
    assert usage.rows(make_vector("1", namespace=None))[0][:3] == (None, "Pod", "api-0")


def test_reports_series_without_pod(usage):
    data = make_response(
        {"metric": {"__name__": METRIC, "id": "/"}, "value": [1, "5"]},
        {"metric": make_labels(), "value": [1, "5"]},
    )
    assert len(usage.rows(data)) == 1
    assert usage.notices(data) == ["6: Ignoring 1 of 2 series without a `pod` label."]


def test_reports_empty_response(usage):
    assert usage.notices(make_response()) == [
        "5: The Prometheus response has no series, so usage is unknown."
    ]


def test_series_without_metric_name_needs_resource(usage):
    data = make_vector("1", __name__=None)
    assert usage.error(data).startswith("u:7: data.result[0].metric has no metric name")
    assert usage.rows(make_vector("1", __name__=None, resource="processes"))[0][4] == "processes"
    assert usage.rows(make_vector("0.25", __name__=None, resource="cpu"))[0][4:] == (
        "cpu",
        250,
        250,
    )


@pytest.mark.parametrize(
    ("metric", "expected"),
    [
        ("container_memory_usage_bytes", "includes inactive page cache"),
        ("container_cpu_usage_seconds_total", "it is a counter: query its rate"),
        ("container_proceses", "did you mean 'container_processes'?"),
    ],
)
def test_rejects_unsupported_metric(usage, metric, expected):
    assert expected in usage.error(make_vector("1", __name__=metric))


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (
            {"status": "error", "errorType": "bad_data", "error": "parse error"},
            "u:4: Prometheus returned an error: parse error",
        ),
        ({"status": "success"}, "u:2: data must be a mapping"),
        (
            {"status": "success", "data": {"resultType": "scalar", "result": [1, "1"]}},
            "u:4: data.resultType must be 'vector' or 'matrix', not 'scalar': select series by pod",
        ),
        (make_response(5), "u:6: data.result[0].metric must be a mapping of labels"),
        (
            make_response({"metric": make_labels(), "histograms": []}),
            "u:6: data.result[0] has no samples; native histograms are not supported",
        ),
        (
            make_response({"metric": make_labels(), "values": []}),
            "u:13: data.result[0].values must be a list of samples",
        ),
        (
            make_response({"metric": make_labels(), "value": [1, 5]}),
            "u:15: data.result[0].value[1] must be a number in quotes, not 5",
        ),
        (
            make_response({"metric": make_labels(), "value": 5}),
            "u:13: data.result[0].value must be a time and a value",
        ),
    ],
)
def test_reports_malformed_response_with_line(usage, data, message):
    assert usage.error(data) == message
