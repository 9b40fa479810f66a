"""A chart with a packaged dependency, for the tests that paste advice into its values."""

import json
import re
from itertools import product

from qoslint.source.document import parse_if_text
from tests.remote.download.servers import pack

POD = """\
apiVersion: v1
kind: Pod
metadata: {name: store, namespace: shop}
spec:
  initContainers:
    - name: setup
      image: setup:1
      resources: %s
  containers:
    - name: server
      image: server:1
      resources: %s
"""
EMPTY_BLOCKS = {"setup": {"resources": {}}, "server": {"resources": {}}}


def print_value(name, otherwise=""):
    return "{{ .Values." + name + (otherwise and f" | default {otherwise}") + " | toJson }}"


class Release:
    """A chart whose packaged dependency `store` has the pod."""

    def __init__(self, repository, setup, server, values, template=POD, defaults=EMPTY_BLOCKS):
        self._repository, self._values = repository, json.loads(json.dumps({"store": values}))
        metadata = "{apiVersion: v2, name: %s, version: 1.0.0}"
        files = {
            "store/Chart.yaml": metadata % "store",
            "store/values.yaml": json.dumps(defaults),
            "store/templates/pod.yaml": template % (setup, server),
        }
        repository.write_file("charts/store-1.0.0.tgz").write_bytes(pack(files))
        repository.write({"Chart.yaml": metadata % "shop"})
        self.set_values({})

    def add_policy(self, policy):
        metadata = {"name": "policy", "namespace": "shop"}
        text = json.dumps({"apiVersion": "v1", "metadata": metadata, **policy})
        self._repository.write({"templates/policy.yaml": text})

    def set_values(self, values):
        for key, value in values.items():
            *parents, name = key.split(".")
            owner = self._values
            for step in parents:
                owner = owner.setdefault(step, {})
            owner[name] = value
        self._repository.write({"values.yaml": json.dumps(self._values, indent=2)})

    def render(self):
        """Return the amounts of the pod, by container and field."""
        [pod] = self._repository.facts()["clusters"][0]["pods"]
        return {
            (container["name"], f"{section}.{name}"): amount
            for container in pod["containers"]
            for section in ("requests", "limits")
            for name, amount in container[section].items()
        }


def read_amounts_to_keep(text):
    """Return the listed amounts, by Helm value."""
    values = {}
    for blocks, fields in re.findall(r"For (`.*?`), they are now (.*?`)\.", " ".join(text.split())):
        for block, field in product(re.findall("`(.*?)`", blocks), re.findall("`(.*?)`", fields)):
            [(section, amounts)] = parse_if_text(field).items()
            values |= {f"{block}.{section}.{name}": amount for name, amount in amounts.items()}
    return values
