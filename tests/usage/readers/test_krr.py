"""Usage from KRR's JSON output."""

import pytest


def make_scan(value=209715200.0, **overrides):
    resources = {
        "cpu": {"value": 0.25, "severity": "OK"},
        "memory": {"value": value, "severity": "WARNING"},
    }
    return {
        "object": {
            "cluster": "prod", "namespace": "shop", "kind": "Deployment", "name": "api",
            "container": "main", "pods": [{"name": "api-1", "deleted": False}], **overrides,
        },
        "recommended": {"requests": resources, "limits": resources, "info": {"memory": None}},
        "severity": "WARNING",
    }  # fmt: skip


def make_result(*scans, strategy="Simple"):
    return {"scans": list(scans), "score": 50, "strategy": {"name": strategy, "settings": {}}}


def test_recommended_memory_is_upper_bound(usage):
    assert usage.rows(make_result(make_scan())) == [
        ("shop", "Deployment", "api", "main", "memory", 0, 209715200),
        ("shop", "Deployment", "api", "main", "cpu", 0, None),
    ]


def test_accepts_bare_value_of_older_krr(usage):
    older = make_scan()
    older["recommended"]["requests"]["memory"] = 100e6
    assert usage.rows(make_result(older))[0][5:] == (0, 100_000_000)


def test_reports_scans_without_data(usage):
    data = make_result(make_scan("?"), make_scan(None, name="web"), make_scan(name="db"))
    assert [row[2] for row in usage.rows(data) if row[4] == "memory"] == ["db"]
    (notice,) = usage.notices(data)
    assert notice.startswith("24: KRR has no memory data for 2 of its scans; those containers")


def test_skips_grouped_jobs(usage):
    data = make_result(make_scan(kind="GroupedJob"))
    assert usage.rows(data) == []
    assert "it covers several Jobs together." in usage.notices(data)[0]


@pytest.mark.parametrize(
    ("data", "expected"),
    [
        (
            make_result(strategy="custom"),
            "strategy.name is 'custom'; only the strategies simple and",
        ),
        ({"scans": []}, "the file has KRR `scans` but no strategy"),
        ({**make_result(), "scans": {}}, "u:2: scans must be a list"),
        (make_result(7), "u:3: scans[0].object must be a mapping"),
        (make_result(make_scan(name=None)), "u:8: scans[0].object.name must be a name"),
        (
            make_result({**make_scan(), "recommended": {}}),
            "scans[0].recommended.requests must be a mapping",
        ),
        (
            make_result(make_scan(True)),
            "requests.memory.value must be a number of bytes, '?' or null",
        ),
        (
            make_result(make_scan("NaN")),
            "requests.memory.value must be a number of bytes, '?' or null",
        ),
        (make_result(make_scan(-1.0)), "must not be negative"),
        (
            make_result(make_scan(), make_scan(cluster="test")),
            "cover several clusters, 'prod' and 'test'",
        ),
    ],
)
def test_rejects_invalid_result(usage, data, expected):
    assert expected in usage.error(data)
