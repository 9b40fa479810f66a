"""Changes that are judged alike for a quota and for nodes. Both budgets have 8Gi of memory."""

import json

from tests.builders import build_object
from tests.scenarios.nodes.builders import build_app, build_pool, configure
from tests.scenarios.quotas.builders import MEMORY, build_quota, dump

BLOCKED, WARNED, SILENT = ["error"], ["warning"], []
QUOTA_FILE = "platform/quota.yaml"


def limit_memory(budget, memory="8Gi", **settings):
    """Return the files of a quota or of one node, with further settings for .qoslint.yaml."""
    if budget == "nodes":
        return configure(build_pool(count=1, maximum=1, memory=memory), **settings)
    return {QUOTA_FILE: dump(build_quota({MEMORY: memory})), ".qoslint.yaml": json.dumps(settings)}


def format_app(name, replicas=1, memory="1Gi", **fields):
    return dump(build_app(name, replicas, memory, **fields))


def build_scaled_object(name, minimum, annotations=None, **spec):
    spec = {"scaleTargetRef": {"name": name}, "minReplicaCount": minimum, **spec}
    spec["maxReplicaCount"] = minimum
    scaler = build_object("ScaledObject", name, api_version="keda.sh/v1alpha1", spec=spec)
    prefixed = {f"autoscaling.keda.sh/{key}": text for key, text in (annotations or {}).items()}
    scaler["metadata"]["annotations"] = prefixed
    return scaler


def find_excesses(history, *arguments):
    """Return the findings of QOS803 and QOS815 in the last commit."""
    result = history.run("check", "--since=HEAD~1", "--format=json", *arguments)
    assert result.stdout, result.exception
    findings = json.loads(result.stdout)["findings"]
    return [item for item in findings if item["rule"] in ("QOS803", "QOS815")]


def judge(history, *arguments):
    return [finding["severity"] for finding in find_excesses(history, *arguments)]


def read_edit(history, finding):
    """Return the file and the text of the line that a finding is annotated on."""
    file, line = finding["edit"]["file"], finding["edit"]["line"]
    return file, (history.root / file).read_text("utf-8").splitlines()[line - 1].strip(" ,")
