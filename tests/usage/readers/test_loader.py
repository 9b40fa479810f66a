"""Format detection and unreadable usage files."""

import pytest

from qoslint.core.errors import ConfigError
from qoslint.usage.readers.loader import read_usage

UNKNOWN_FORMAT_ERROR = (
    "u:1: unknown usage format; expected a qoslint usage file (YAML with `usage`), a Prometheus "
    "query response, KRR JSON (krr simple -f json), a kubelet /stats/summary or "
    "`kubectl top pod --containers` output."
)


@pytest.mark.parametrize("text", ["hello", "[1]", "kind: Deployment\n", "a b\n", "1m 2Mi\n"])
def test_unknown_format_error_lists_supported_formats(usage, text):
    assert usage.error(text) == UNKNOWN_FORMAT_ERROR


def test_empty_file_is_not_called_an_unknown_format(usage):
    assert usage.error("").startswith("u: the file is empty;")


def test_misspelled_key_gets_suggestion(usage):
    assert usage.error("usages: {}\n") == f"{UNKNOWN_FORMAT_ERROR} Did you mean 'usage'?"


@pytest.mark.parametrize("text", ['{"status": "success",\n"data": {"x" 1}}', "usage:\n a: [\n"])
def test_reports_syntax_error_with_line(usage, text):
    assert usage.error(text).startswith(("u:2: ", "u:3: "))


def test_rejects_second_document(usage):
    assert usage.error("usage: {}\n---\nusage: {}\n") == "u:2: expected a single YAML document"


def test_rejects_oversized_file(tmp_path):
    path = tmp_path / "big.json"
    with path.open("wb") as file:
        file.truncate(50 * 2**20)
    with pytest.raises(ConfigError, match=r"big\.json: the file is larger than 20 MiB"):
        read_usage(path, "big.json")


def test_rejects_binary_file(tmp_path):
    path = tmp_path / "u"
    path.write_bytes(b"\0\1\2")
    with pytest.raises(ConfigError, match="u: the file is binary"):
        read_usage(path, "u")
