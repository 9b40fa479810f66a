"""The combined effect of LimitRanges on a container without resources."""

import pytest

from qoslint.analysis.limit_ranges import (
    find_conflicting_defaults,
    find_rejected_defaults,
    try_limit_ranges,
)

RANGE = """\
apiVersion: v1
kind: LimitRange
metadata: {{name: {name}{namespace}}}
spec: {{limits: [{{type: Container, {item}}}]}}
"""


def make_limit_range(name, item, namespace=""):
    return RANGE.format(name=name, item=item, namespace=namespace and f", namespace: {namespace}")


@pytest.fixture
def probe_files(repository):
    def run(files):
        for path, texts in files.items():
            repository.write_documents(path, *texts)
        (cluster,) = repository.assemble()[0].values()
        return list(try_limit_ranges(cluster))

    return run


def get_names(trial):
    return [obj.name for obj in trial.namespace_scope.limit_ranges]


def test_limit_ranges_are_grouped_by_namespace_across_files(probe_files):
    a, b = (
        make_limit_range("a", "max: {cpu: 1}", "shop"),
        make_limit_range("b", "max: {cpu: 2}", "shop"),
    )
    (shop,) = probe_files({"one/a.yaml": [a], "two/b.yaml": [b]})
    assert (shop.namespace, get_names(shop)) == ("shop", ["a", "b"])


def test_limit_ranges_without_namespace_are_grouped_by_file(probe_files):
    a, b, c = (make_limit_range(name, "max: {cpu: 1}") for name in "abc")
    assert list(map(get_names, probe_files({"x/ab.yaml": [a, b], "x/c.yaml": [c]}))) == [
        ["a", "b"],
        ["c"],
    ]


def test_equivalent_quantities_do_not_conflict(probe_files):
    a = make_limit_range("a", "default: {cpu: 1, memory: 1Gi}")
    b = make_limit_range("b", "default: {cpu: 1000m, memory: 2Gi}")
    (trial,) = probe_files({"ab.yaml": [a, b]})
    assert set(find_conflicting_defaults(trial)) == {("requests", "memory"), ("limits", "memory")}


@pytest.mark.parametrize(
    ("item", "rejected"),
    [
        ("maxLimitRequestRatio: {cpu: 2}", 0),
        ("min: {cpu: 100m}, maxLimitRequestRatio: {cpu: 2}", 0),
        ("max: {cpu: 1}, defaultRequest: {cpu: 100m}, maxLimitRequestRatio: {cpu: 2}", 1),
        ("default: {cpu: 0}, maxLimitRequestRatio: {cpu: 2}", 1),
        ("default: {hugepages-2Mi: 3Mi, cpu: 1}", 2),
        ("default: {hugepages-2Mi: 4Mi, cpu: 1}", 0),
    ],
)
def test_rejected_defaults_exclude_missing_values(probe_files, item, rejected):
    (trial,) = probe_files({"a.yaml": [make_limit_range("a", item)]})
    assert len(list(find_rejected_defaults(trial))) == rejected
