"""Serialization of objects whose strings contain template actions."""

from __future__ import annotations

import io

from ruamel.yaml import YAML
from ruamel.yaml.scalarstring import DoubleQuotedScalarString, LiteralScalarString


def dump_template(value: object, delimiter: str) -> str:
    """Return block YAML in which strings with `delimiter` are styled as by sigs.k8s.io/yaml.

    Such a string is unquoted where possible, so the output of its actions determines its type.
    """
    yaml, stream = YAML(), io.StringIO()
    yaml.width = 1 << 30
    yaml.dump(_apply_styles(value, delimiter), stream)
    return stream.getvalue()


def _apply_styles(value: object, delimiter: str) -> object:
    match value:
        case dict():
            return {
                _apply_styles(key, delimiter): _apply_styles(item, delimiter)
                for key, item in value.items()
            }
        case list():
            return [_apply_styles(item, delimiter) for item in value]
        case str() if delimiter in value:
            return LiteralScalarString(value) if "\n" in value else value
        case str():
            # ruamel writes YAML 1.2, which would leave strings such as `on` unquoted.
            return DoubleQuotedScalarString(value)
    return value
