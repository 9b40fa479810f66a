"""Persistence, size limits and corruption handling of the disk cache."""

import os

import pytest

from qoslint.core.system import cache
from qoslint.core.system.cache import NO_CACHE, Cache


def test_value_persists_across_instances(tmp_path):
    Cache(tmp_path / "kept").put("a", {"b": [1, "ü\ud800"]})
    assert Cache(tmp_path / "kept").get("a") == {"b": [1, "ü\ud800"]}
    assert Cache(tmp_path / "kept").get("b") is None


def test_cache_is_private_to_user(tmp_path):
    Cache(tmp_path / "kept").put("a", 1)
    [file] = (tmp_path / "kept").iterdir()
    assert (tmp_path / "kept").stat().st_mode & 0o077 == 0
    assert file.stat().st_mode & 0o077 == 0


def test_disabled_cache_stores_nothing():
    NO_CACHE.put("a", 1)
    assert NO_CACHE.get("a") is None


def test_unusable_directory_is_ignored(tmp_path):
    (tmp_path / "file").write_text("x")
    store = Cache(tmp_path / "file" / "kept")
    store.put("a", 1)
    assert store.get("a") is None


def _make_symlink(file, target):
    target.write_text("2")
    file.symlink_to(target)


@pytest.mark.parametrize(
    "corrupt",
    [
        lambda file: file.write_bytes(b""),
        lambda file: file.write_bytes(b'{"b": '),
        lambda file: file.write_bytes(b"\xff\x00"),
        lambda file: file.write_bytes(b"[" * 1_000_000),
        lambda file: _make_symlink(file, file.with_name("elsewhere")),
        lambda file: os.mkfifo(file),
        lambda file: os.truncate(os.open(file, os.O_CREAT | os.O_WRONLY), 1 << 30),
    ],
    ids=["empty", "cut off", "binary", "deep", "link", "pipe", "huge"],
)
def test_corrupt_entry_is_ignored_and_replaced(tmp_path, corrupt):
    store = Cache(tmp_path)
    store.put("a", 1)
    [file] = tmp_path.iterdir()
    file.unlink()
    corrupt(file)
    assert store.get("a") is None
    store.put("a", 3)
    assert store.get("a") == 3
    assert file.is_file()
    assert not file.is_symlink()


def test_full_cache_is_pruned_to_half(tmp_path, monkeypatch):
    monkeypatch.setattr(cache, "MAX_BYTES", 1000)
    store = Cache(tmp_path)
    for number in range(20):
        store.put(str(number), "x" * 98)
    for number, file in enumerate(tmp_path.iterdir()):
        os.utime(file, (number, number))
    assert len(list(tmp_path.iterdir())) == 20
    Cache(tmp_path).put("new", 1)
    assert sum(file.stat().st_size for file in tmp_path.iterdir()) <= 566
    assert Cache(tmp_path).get("new") == 1


def test_recently_read_entry_survives_pruning(tmp_path, monkeypatch):
    monkeypatch.setattr(cache, "MAX_BYTES", 1000)
    store = Cache(tmp_path)
    for number in range(20):
        store.put(str(number), "x" * 98)
    for file in tmp_path.iterdir():
        os.utime(file, (1, 1))
    assert store.get("7") == "x" * 98
    Cache(tmp_path).put("new", 1)
    assert Cache(tmp_path).get("7") == "x" * 98


def test_oversized_value_is_not_cached(tmp_path, monkeypatch):
    monkeypatch.setattr(cache, "MAX_FILE_BYTES", 10)
    Cache(tmp_path).put("a", "x" * 10)
    assert list(tmp_path.iterdir()) == []


def test_altered_entry_is_a_miss(tmp_path):
    Cache(tmp_path).put("a", "9Gi")
    [file] = tmp_path.iterdir()
    file.write_bytes(file.read_bytes().replace(b"9Gi", b"1Gi"))
    assert Cache(tmp_path).get("a") is None


def test_entry_of_another_key_is_a_miss(tmp_path):
    store = Cache(tmp_path)
    store.put("a", 1)
    [first] = tmp_path.iterdir()
    store.put("b", 2)
    [second] = set(tmp_path.iterdir()) - {first}
    first.replace(second)
    assert store.get("b") is None


def test_a_sealed_value_needs_its_secret(tmp_path):
    cache, value = Cache(tmp_path), {"password": "correct horse"}
    cache.put("key", value, "secret")
    [file] = tmp_path.iterdir()
    first = file.read_text()
    assert "horse" not in first
    assert [cache.get("key", secret) for secret in ("secret", "other", "")] == [value, None, None]
    cache.put("key", value, "secret")
    assert file.read_text() != first
