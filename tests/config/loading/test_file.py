"""Malformed and hostile config files."""

import time

import pytest

from qoslint.core.errors import ConfigError


def test_empty_config_uses_defaults(repository):
    assert repository.load_text("# nothing yet\n").clusters[0].kubernetes == "1.36"


def test_reports_syntax_error_with_line(repository):
    assert repository.load_error("kubernetes: '1.36'\nclusters: [}\n").startswith(
        ".qoslint.yaml:2: "
    )


def test_rejects_duplicate_key(repository):
    assert repository.load_error("kubernetes: '1.36'\nkubernetes: '1.35'\n").startswith(
        ".qoslint.yaml:2: "
    )


def test_rejects_second_document(repository):
    assert repository.load_error("kubernetes: '1.36'\n---\nkubernetes: '1.35'\n") == (
        ".qoslint.yaml:2: expected a single YAML document"
    )


def test_kind_is_an_unknown_key(repository):
    assert (
        repository.load_error("kind: ConfigMap\n")
        == ".qoslint.yaml:1: unknown key 'kind', did you mean 'kinds'?"
    )


def test_rejects_top_level_list(repository):
    message = ".qoslint.yaml:1: the document must be a mapping, not a list"
    assert repository.load_error("- a\n") == message


def test_rejects_invalid_utf8(repository):
    (repository.root / ".qoslint.yaml").write_bytes(b"kubernetes: '\xff'\n")
    with pytest.raises(ConfigError, match=r"^\.qoslint\.yaml: the file is not UTF-8 text$"):
        repository.load()


def test_rejects_directory(repository):
    repository.make_dirs(".qoslint.yaml")
    with pytest.raises(ConfigError, match=r"^\.qoslint\.yaml: the file is "):
        repository.load()


def test_rejects_oversized_file(repository):
    message = ".qoslint.yaml: the file is larger than 5 MiB"
    assert repository.load_error("#" * (5 * 1024 * 1024 + 1)) == message


def test_rejects_alias_bomb_quickly(repository):
    lines = ["expect:", "- &a0 [1, 1, 1, 1, 1, 1, 1, 1, 1, 1]"]
    lines += [f"- &a{n} [{', '.join([f'*a{n - 1}'] * 10)}]" for n in range(1, 6)]
    started = time.process_time()
    repository.load_error("\n".join(lines))
    assert time.process_time() - started < 5


def test_rejects_deep_nesting(repository):
    assert repository.load_error("expect: " + "[" * 10_000).startswith(".qoslint.yaml:")


def test_invalid_kind_definition_is_reported_at_its_own_path(repository):
    text = "kinds:\n- {groups: [a.io], kinds: [A]}\n- {groups: [b.io], kinds: [5]}\n"
    [notice] = repository.load_text(text).notices
    assert "kinds[1].kinds[0] must be a string" in notice.message
    assert notice.line == 3
