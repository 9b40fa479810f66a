"""qoslint rejects the size of a claim or a claim template if, and only if, the API server does."""

import json

import pytest

from tests.builders import build_object
from tests.scenarios.quotas.builders import (
    build_app,
    build_claim,
    build_ephemeral_volume,
    build_store,
    dump,
)

pytestmark = pytest.mark.slow

SIZES = ("25GB", "5 Gi", "1gi", "", "Gi", True, [1], {}, None, 0, "0Gi", "-1Gi", " 1Gi ", "1m", 1.5)
RESOURCES = (
    *({"requests": {"storage": size}} for size in SIZES),
    *(None, [], {"requests": "1Gi"}, {"storage": "1Gi"}, {"limits": {"storage": "1Gi"}}),
)
BOUNDED_SIZES = ("1Gi", "2147483647999m", "2Gi", "20G", "20Gi", "21474836481", "1Ei")


def iter_owners(resources):
    """Yield a claim, a StatefulSet and a Deployment whose claims have these `resources`."""
    store = build_store("db", 1, "1Gi")
    store["spec"]["volumeClaimTemplates"][0]["spec"]["resources"] = resources
    yield build_claim("db", "1Gi", resources=resources)
    yield store
    yield build_app("db", volumes=[build_ephemeral_volume("1Gi", resources=resources)])


def iter_unusual_stores():
    yield build_store("db", 0, 0)
    # The template replaces the volume of the same name.
    yield build_store("db", 1, "1Gi", volumes=[build_ephemeral_volume(0) | {"name": "data"}])


def is_rejected(server, obj):
    return server.send("POST", obj, "?dryRun=All")["kind"] == "Status"


def compare(server, history, objects, *arguments):
    """Require an error in the file of each object that the server rejects, and in no other."""
    for index, obj in enumerate(objects):
        obj["metadata"]["name"] = f"db{index}"
    files = {f"{obj['metadata']['name']}.yaml": obj for obj in objects}
    history.commit({file: dump(obj) for file, obj in files.items()})
    result = history.run("check", *arguments, "--kube-version", server.version, "--format=json")
    findings = json.loads(result.stdout)["findings"]
    reported = {item["at"]["file"] for item in findings if item["severity"] == "error"}
    rejected = {file for file, obj in files.items() if is_rejected(server, obj)}
    assert reported == rejected
    assert 0 < len(rejected) < len(files)


def test_sizes_are_validated_as_by_the_server(server, history):
    server.create(build_object("Namespace", "shop", None))
    objects = [obj for resources in RESOURCES for obj in iter_owners(resources)]
    compare(server, history, [*objects, *iter_unusual_stores()])


def test_limit_range_rejects_the_same_claims(server, history):
    bounds = {"min": {"storage": "2Gi"}, "max": {"storage": "20Gi"}}
    spec = {"limits": [{"type": "PersistentVolumeClaim", **bounds}]}
    limit_range = build_object("LimitRange", "volumes", "depot", spec=spec)
    server.create(build_object("Namespace", "depot", None))
    server.create(limit_range)
    server.wait_until(lambda: is_rejected(server, build_claim("probe", "1Ti", "depot")))
    history.commit({"limits.yaml": dump(limit_range)})

    claims = [build_claim("db", size, "depot") for size in BOUNDED_SIZES]
    resources = {"requests": {"storage": "10Gi"}, "limits": {"storage": "1Ti"}}
    claims.append(build_claim("db", "10Gi", "depot", resources=resources))
    compare(server, history, claims, "--since=HEAD~1")
