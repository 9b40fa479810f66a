"""`--fix` writes no memory request that the webhook of CloudNativePG refuses."""

import json

import pytest

from tests.usage.snapshot.builders import PEAK, memory, snapshot

REASON = "CloudNativePG refuses a memory request below `shared_buffers`"


def database(buffers, resources, name="db"):
    return (
        "---\napiVersion: postgresql.cnpg.io/v1\nkind: Cluster\n"
        f"metadata: {{name: {name}, namespace: shop}}\nspec:\n  instances: 1\n"
        f"  postgresql: {{parameters: {{shared_buffers: '{buffers}'}}}}\n  resources: {resources}\n"
    )


@pytest.fixture
def fix(repository, qoslint):
    """Return a function that gives the diff and the messages, for a need of 464Mi."""

    def run(files, *options):
        measured = json.loads(snapshot()) | {"usage": {"shop/Cluster/db/postgres": PEAK}}
        repository.write(files | {"qoslint-snapshot.yaml": json.dumps(measured)})
        result = qoslint("check", "--fix", "--dry-run", *options)
        return result.stdout, " ".join(result.stderr.split())

    return run


@pytest.mark.parametrize(
    ("buffers", "resources"),
    [
        *((size, "{}") for size in ("465MB", "465", "1 GB", "475137kB", "486539265B")),
        ("1GB", memory(2000)),
        ("1GB", "{requests: {cpu: 1}, limits: {hugepages-2Mi: 512Mi}}"),
    ],
)
def test_request_is_held_back(fix, buffers, resources):
    diff, messages = fix({"db.yaml": database(buffers, resources)}, "--unsafe-fixes", "--downsize")
    assert diff == ""
    assert f"Held back, because {REASON}" in messages
    assert "464Mi" not in messages


@pytest.mark.parametrize(
    ("buffers", "resources", "amount"),
    [
        *((size, "{}", "464Mi") for size in ("464MB", "464", "475136kB", "486539264B", "many")),
        ("1GB", "{requests: {cpu: 1}, limits: {hugepages-2Mi: 1Gi}}", "464Mi"),
        ("1GB", memory(None, 420), "528Mi"),
    ],
)
def test_accepted_amount_is_written(fix, buffers, resources, amount):
    diff, _ = fix({"db.yaml": database(buffers, resources)}, "--unsafe-fixes")
    assert f"memory: {amount}" in diff


@pytest.mark.parametrize("resources", ["{request: {memory: 512Mi}}", "{requests: {memory: 512m}}"])
def test_safe_fix_is_skipped(fix, resources):
    diff, messages = fix({"db.yaml": database("1GB", resources)})
    assert diff == ""
    assert REASON in messages


@pytest.mark.slow
def test_shared_value_is_neither_written_nor_printed(fix):
    value = "{{ toJson .Values.resources }}"
    files = {
        "db/Chart.yaml": "apiVersion: v2\nname: db\nversion: 1.0.0",
        "db/values.yaml": "resources: {}\n",
        "db/templates/db.yaml": database("64MB", value) + database("1GB", value, "large"),
    }
    diff, messages = fix(files, "--unsafe-fixes")
    assert diff == ""
    assert f"{REASON} (1GB) for Cluster shop/large" in messages
    assert "464Mi" not in messages
