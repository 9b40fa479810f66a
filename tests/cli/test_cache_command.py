"""`qoslint cache`."""

import json
import os

import pytest

from qoslint.core.schema import validate_json
from qoslint.project.cache import prune_cache

RENDER, TREE = f"{'a' * 64}.json", f"sources/trees/{'b' * 64}"
HELM = "renderers/helm-4.2.0-linux-x86_64"
FOREIGN = ("package.json", "new-ideas", "sources/trees/oak", "renderers/mine")


@pytest.fixture
def run_cache(qoslint, repository, tmp_path):
    repository.write(dict.fromkeys((RENDER, f"{TREE}/a/b", HELM, *FOREIGN), "x" * 1024))
    os.utime(tmp_path / TREE, (1, 1))
    return lambda *arguments: qoslint("cache", *arguments, "--cache-dir", tmp_path)


def test_info_measures_each_section(run_cache):
    document = json.loads(run_cache("info", "-o", "json").stdout)
    assert list(validate_json(document, "cache")) == []
    assert [row["bytes"] for row in document["sections"]] == [1024, 1024, 0, 1024]
    assert "uses 3.0 KiB of 2.0 GiB." in " ".join(run_cache().stdout.split())


@pytest.mark.parametrize(("options", "kept"), [((), ()), (("--max-size", "2Ki"), (RENDER, HELM))])
def test_clean_removes_only_own_entries_oldest_first(run_cache, tmp_path, options, kept):
    assert run_cache("clean", *options).stdout.startswith(f"Removed {3 - len(kept)}.0 KiB.")
    files = {str(path.relative_to(tmp_path)) for path in tmp_path.rglob("*") if path.is_file()}
    assert files == {*kept, *FOREIGN}


def test_automatic_pruning_keeps_entries_in_use(run_cache, tmp_path):
    assert prune_cache(tmp_path, 0, keep_recent=True) == 1024
    assert not (tmp_path / TREE).exists()


@pytest.mark.parametrize("size", ["big", "-1", "500m"])
def test_rejects_invalid_size(run_cache, size):
    result = run_cache("clean", "--max-size", size)
    assert result.returncode == 2
    assert "--max-size must be a size" in result.stderr
