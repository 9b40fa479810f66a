"""Config exceptions by rule, object, container and expiry date."""

import pytest

from qoslint.engine.suppression import matching

POD = """
apiVersion: v1
kind: Pod
metadata: {name: app, namespace: shop}
spec:
  containers:
  - name: app
    image: x
    resources: {requests: {cpu: 100m, memory: 400m}}
  - name: agent
    image: x
    resources: {requests: {cpu: 100m, memory: 400m}}
"""


def check_with_exception(repository, exception):
    """Return the containers that QOS701 still reports and the number of suppressed findings."""
    config = f"rules:\n  select: [QOS701]\n  exceptions:\n  - {{{exception}, reason: known}}\n"
    report = repository.write({"app.yaml": POD, ".qoslint.yaml": config}).check()
    lines = [finding.location.span.start.line for finding in report.findings]
    suppressions_used = [(entry.suppressed_by, entry.reason) for entry in report.suppressed]
    assert {*suppressions_used} <= {("exception", "known")}
    return [{8: "app", 11: "agent"}[line] for line in lines], len(suppressions_used)


@pytest.mark.parametrize(
    ("exception", "expected"),
    [
        ("rule: QOS701, object: shop/Pod/app", []),
        ("rule: QOS7, object: shop/*/app", []),
        ("rule: QOS701, object: '*/Pod/*'", []),
        ("rule: QOS701, object: shop/Pod/app, container: agent", ["app"]),
        ("rule: QOS701, object: shop/Pod/app, container: gone", ["app", "agent"]),
        ("rule: QOS702, object: shop/Pod/app", ["app", "agent"]),
        ("rule: QOS701, object: shop/Pod/ap", ["app", "agent"]),
        ("rule: QOS701, object: '*'", ["app", "agent"]),
        ("rule: QOS701, object: shop/Pod/app, expires: '2020-01-01'", ["app", "agent"]),
        ("rule: QOS701, object: shop/Pod/app, expires: '9999-01-01'", []),
    ],
)
def test_exception_suppresses_matching_findings(repository, exception, expected):
    assert check_with_exception(repository, exception)[0] == expected


def test_counts_suppressed_findings(repository):
    assert (
        check_with_exception(repository, "rule: QOS701, object: shop/Pod/app, container: agent")[1]
        == 1
    )
    assert check_with_exception(repository, "rule: QOS701, object: shop/Pod/app")[1] == 2


def test_many_wildcards_match_quickly(repository):
    config = f"rules: {{exceptions: [{{rule: QOS7, object: '*/Pod/{'*a' * 200}*b', reason: r}}]}}"
    manifest = POD.replace("name: app, namespace", f"name: {'a' * 500}, namespace")
    report = repository.write({"app.yaml": manifest, ".qoslint.yaml": config}).check()
    assert {finding.rule for finding in report.findings} >= {"QOS701"}


CONTAINER_COUNT = 40
CONTAINERS = "".join(
    f"  - {{name: c{n}, image: x, resources: {{requests: {{memory: 400m}}}}}}\n"
    for n in range(CONTAINER_COUNT)
)


def test_patterns_are_matched_once_per_object(repository, monkeypatch):
    """Matching per problem took minutes with thousands of patterns and problems."""
    calls = []
    original = matching._matches_object_pattern

    def record_call(pattern, name):
        calls.append((pattern, name))
        return original(pattern, name)

    monkeypatch.setattr(matching, "_matches_object_pattern", record_call)
    exceptions = "".join(
        f"  - {{rule: QOS701, object: 'shop/Pod/{name}', container: c{n}, reason: r}}\n"
        for n in range(CONTAINER_COUNT)
        for name in ("app", f"a*{n}", "a*")
    )
    config = f"rules:\n  select: [QOS701]\n  exceptions:\n{exceptions}"
    manifest = POD[: POD.index("  - name")] + CONTAINERS
    report = repository.write({"app.yaml": manifest, ".qoslint.yaml": config}).check()
    assert len(report.suppressed) == CONTAINER_COUNT
    assert len(calls) == 3 * CONTAINER_COUNT
