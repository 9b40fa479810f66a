"""The schema of a CRD is dropped without parsing, and the rest of the CRD stays intact."""

import pytest

from qoslint.discovery.plan.crds import read_crd_apis
from qoslint.renderers.helm.capabilities import strip_crd_schemas

HEAD = """\
kind: CustomResourceDefinition
spec:
  group: a.example
  names: {kind: Widget}
  versions:
    - name: v1
      schema:
"""
SCHEMA = """\
        openAPIV3Schema:
          description: |
            One paragraph.
%s
          type: object
"""
TAIL = "      served: true\n"
APIS = ("a.example/v1", "a.example/v1/Widget")


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
@pytest.mark.parametrize("line", ["", "  ", " " * 8, " " * 12, "# A comment."])
def test_blank_line_or_comment_does_not_end_the_schema(line, newline):
    crd = (HEAD + SCHEMA % line + TAIL).replace("\n", newline)
    assert strip_crd_schemas(crd) == (HEAD + TAIL).replace("\n", newline)
    assert read_crd_apis(crd) == APIS


def test_apis_are_found_if_a_string_ignores_the_indentation():
    schema = '        openAPIV3Schema:\n          description: "One\n   paragraph."\n'
    assert read_crd_apis(HEAD + schema + TAIL) == APIS
