"""A document is stored as references to its inputs, which restore it exactly."""

import base64
import re

import pytest

from qoslint.renderers.records import Overlay
from qoslint.renderers.target import RenderTarget
from qoslint.rendering.caching.secret_references import RenderInputs, hide_document

FILE = 'user: it\'s me\nlist:\n- "quoted \\ text"\t\U0001f680\r\nlong: first second third\n'
ENCODED = base64.b64encode(FILE.encode()).decode()


def open_inputs():
    target = RenderTarget("app", "kustomization.yaml", Overlay(""))
    return RenderInputs(target, ["absent", "file"], {"file": FILE}.get)


@pytest.mark.parametrize(
    "value",
    [
        "|-\n    user: it's me\n    long: first second third",
        "first second\n    third",
        "'it''s me'",
        '"list:\\n- \\"quoted \\\\ text\\"\\t\\U0001F680\\r\\nlong: first\n    \\ second"',
        f"|\n    {ENCODED[:70]}\n    {ENCODED[70:]}",
    ],
    ids=["block", "folded", "single quotes", "double quotes", "base64"],
)
def test_only_punctuation_and_public_words_stay(value):
    document = f"data:\n  user: {value}\n"
    hidden = hide_document(document, {"data"}, open_inputs())
    assert open_inputs().restore(*hidden) == document
    assert re.findall(r"\w+", re.sub(r"qoslint-secret-\d+-|\\n", "", hidden.text)) == ["data"]


@pytest.mark.parametrize("value", ["third second", "qoslint-secret-0-"])
def test_value_that_no_input_has_whole_is_not_stored(value):
    assert hide_document(f"user: {value}\n", {"qoslint-secret-0-"}, open_inputs()) is None
