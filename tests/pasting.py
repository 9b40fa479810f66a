"""Editing the configuration as a sentence of qoslint's advice says."""

import json
import re

from qoslint.source.document import try_load_yaml

CONFIG = ".qoslint.yaml"
_ADDITION = re.compile(r"((?:`[^`]+`(?:,| and| )*)+)to (.*?)(?:, and |\.$)")


def paste(text, sentence):
    """Return the configuration `text` with all that one sentence says to add.

    Each entry of `clusters` must have its name on its first line.
    """
    config = json.loads(json.dumps(try_load_yaml(text) or {}))
    additions = _ADDITION.findall(sentence)
    assert additions, sentence
    for quoted, place in additions:
        values = [try_load_yaml(item) for item in re.findall(r"`([^`]+)`", quoted)]
        if place == CONFIG:
            _add_keys(config, values)
        elif key := re.match(r"the list under `(\w+)`", place):
            config[key[1]] += values
        else:
            line = text.splitlines()[int(place.rpartition(":")[2]) - 1]
            [entry] = (i for i in config["clusters"] if re.search(rf"name: {i['name']}\b", line))
            if place.startswith("the `paths`"):
                entry["paths"] += values
            else:
                _add_keys(entry, values)
    return json.dumps(config)


def _add_keys(mapping, additions):
    for addition in additions:
        assert mapping.keys().isdisjoint(addition), "a repeated key would not load"
        mapping |= addition
