"""Matching of workloads across clusters for QOS108."""

from __future__ import annotations

import pytest

from tests.scenarios.builders import shop_pod

BARE, SIZED = shop_pod("app"), shop_pod("app", requests="memory: 1Gi")
SELECT = "rules: {select: [QOS108]}\n"
CLUSTERS = (
    f"clusters: [{{name: one, paths: [envs/one]}}, {{name: two, paths: [envs/two]}}]\n{SELECT}"
)


def collect_messages(repository, first, second, config=CLUSTERS):
    files = {".qoslint.yaml": config, "envs/one/app.yaml": first, "envs/two/app.yaml": second}
    return [finding.message for finding in repository.write(files).check().findings]


def test_reports_weakest_class_with_reason(repository):
    (message,) = collect_messages(repository, SIZED, BARE)
    assert message == (
        "Pod shop/app is Burstable in one and BestEffort in two. "
        "In two, no CPU or memory is requested."
    )


UNMATCHED_CASES = {
    "another name": (BARE, shop_pod("other", requests="memory: 1Gi")),
    "a name that the API server makes": (
        BARE.replace("name: app, namespace", "generateName: app-, namespace"),
        SIZED.replace("name: app, namespace", "generateName: app-, namespace"),
    ),
    "two of the name, in other namespaces": (
        shop_pod("app", namespace="a") + shop_pod("app", namespace="b"),
        shop_pod("app", namespace="c", requests="memory: 1Gi"),
    ),
    "a pod that is refused": (BARE, shop_pod("app", requests="memory: -1")),
}


@pytest.mark.parametrize("case", UNMATCHED_CASES)
def test_unrelated_workloads_are_not_matched(repository, case):
    assert collect_messages(repository, *UNMATCHED_CASES[case]) == []


def test_namespace_disambiguates_workloads(repository):
    first = shop_pod("app", namespace="a") + shop_pod("app", namespace="b")
    (message,) = collect_messages(
        repository, first, shop_pod("app", namespace="b", requests="memory: 1Gi")
    )
    assert message.startswith("Pod b/app is Burstable in two and BestEffort in one.")


def test_compares_inferred_environments(repository):
    (message,) = collect_messages(repository, SIZED, BARE, SELECT)
    assert message.startswith("Pod shop/app is Burstable in one and BestEffort in two.")


def test_ignores_equal_names_in_unrelated_examples(repository):
    files = {"one/app.yaml": SIZED, "two/app.yaml": BARE}
    assert repository.write({**files, ".qoslint.yaml": SELECT}).check().findings == ()
