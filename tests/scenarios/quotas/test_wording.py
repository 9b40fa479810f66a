"""What the reports about a quota say of uncounted claims, single objects and a full quota."""

import pytest

from tests.builders import build_object
from tests.scenarios.quotas.builders import (
    build_app,
    build_batch,
    build_claim,
    build_quota,
    build_store,
    dump,
    explain_quotas,
    read_output,
)

VIEWS = (("explain", "quota"), ("diff", "HEAD~1"), ("check", "--since=HEAD~1", "-o", "markdown"))
CLASS_KEY = "fast.storageclass.storage.k8s.io/requests.storage"


def add_to_quota(history, hard, *objects):
    history.commit({"quota.yaml": dump(build_quota(hard)), "web.yaml": dump(build_app("web"))})
    history.commit({"added.yaml": dump(*objects)})


@pytest.mark.parametrize("size", ["25GB", "-1Gi", "0", "${SIZE}", "REPLACE_ME"])
@pytest.mark.parametrize("is_template", [False, True])
def test_size_is_uncertain_only_if_it_may_be_replaced(history, is_template, size):
    owner = build_store("db", 1, size) if is_template else build_claim("db", size)
    add_to_quota(history, {"requests.storage": "50Gi"}, owner, build_claim("files", "1Gi"))
    is_rejected = size in ("25GB", "-1Gi", "0")
    [quota] = explain_quotas(history)
    reason = "rejectedSizes" if is_rejected else "claims"
    assert quota["notCounted"] == {reason: [f"{owner['kind']} db"]}
    for view in VIEWS:
        output = read_output(history, *view)
        assert ("claim sizes that the API server rejects" in output) == is_rejected
        assert ("is uncertain" in output) != is_rejected


def test_claim_of_unknown_class_is_counted(history):
    claims = build_claim("db", "5Gi"), build_claim("files", "1Gi", storageClassName="fast")
    add_to_quota(history, {"requests.storage": "50Gi", CLASS_KEY: "9Gi"}, *claims)
    for view in VIEWS:
        output = read_output(history, *view)
        assert "since the class is unknown: PersistentVolumeClaim db" in output
        assert "not counted" not in output.lower()


def test_one_object_is_named_in_the_singular(history):
    add_to_quota(history, {"configmaps": "0"}, build_object("ConfigMap", "settings"))
    assert "need 1 ConfigMap (the limit for configmaps is 0)." in read_output(history, "check")


def test_full_quota_has_nothing_left(history):
    add_to_quota(history, {"pods": "2"}, build_app("api"), build_batch("backup", "1Gi"))
    assert "pods: 1 of 2 → 2 of 2, nothing left" in read_output(history, "diff", "HEAD~1")
    assert "the replicas, which fill the quota." in read_output(history, "check")
