"""Builders of random charts and values, for the tests of edits and of advice."""

import json
import os

from tests.builders import deployment

PROJECTS = int(os.environ.get("QOSLINT_TEST_SIZING_PROJECTS", "6"))
ENVIRONMENTS = ("dev", "staging", "prod")
NAMES = ("web", "api")
UNITS = {"cpu": "m", "memory": "Mi"}
VALUES = "{{ toJson .Values.resources }}"
# The limit follows the request, so lowering one would lower the other.
DERIVED = "{requests: {memory: {{ .Values.size }}}, limits: {memory: {{ .Values.size }}0}}"


def draw_resources(rng):
    resources = {}
    for resource, unit in UNITS.items():
        request = rng.choice([None, 100, 2000, 2000])
        limit = rng.choice([None, request, (request or 500) * 2, 4000])
        for section, amount in (("requests", request), ("limits", limit)):
            if amount:
                resources.setdefault(section, {})[resource] = f"{amount}{unit}"
    return resources


def draw_chart(rng):
    templates = [deployment(name, rng.choice([VALUES, VALUES, VALUES, DERIVED])) for name in NAMES]
    return {
        "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
        "web/values.yaml": json.dumps({"size": 2 * 10**9, "resources": draw_resources(rng)}),
        "web/templates/all.yaml": "".join(templates).replace(".Values.size", "int .Values.size"),
    }


def draw_values(rng):
    return rng.choice([{"tier": "a"}, {"resources": draw_resources(rng)}])


def draw_values_files(rng):
    files = {**draw_chart(rng), "common.yaml": json.dumps(draw_values(rng))}
    environments = {}
    for name in ENVIRONMENTS:
        files[f"{name}.yaml"] = json.dumps(draw_values(rng))
        layers = rng.choice([["common"], [name], ["common", name], [name, "common"]])
        environments[name] = {"values": [f"/{layer}.yaml" for layer in layers]}
    config = {"charts": [{"path": "web", "environments": environments}]}
    return {**files, ".qoslint.yaml": json.dumps(config)}
