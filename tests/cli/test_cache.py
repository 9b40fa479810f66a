"""Selection of the cache directory, which must be outside the repository."""

import pytest

from tests.renderers.builders import OVERLAY

pytestmark = pytest.mark.slow


@pytest.fixture
def overlay(repository, tmp_path, monkeypatch):
    """Create a repository, with XDG_CACHE_HOME pointing outside it."""
    repository.root = tmp_path / "repository"
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "home"))
    return repository.write(OVERLAY).root


def test_cache_defaults_to_xdg_cache_home(qoslint, overlay, tmp_path):
    first = qoslint("check", overlay)
    assert list((tmp_path / "home/qoslint").iterdir())
    assert qoslint("check", overlay).stdout == first.stdout


def test_option_and_environment_set_cache_directory(qoslint, overlay, tmp_path, monkeypatch):
    monkeypatch.setenv("QOSLINT_CACHE_DIR", str(tmp_path / "b"))
    qoslint("check", "--cache-dir", tmp_path / "a", overlay)
    assert list((tmp_path / "a").iterdir())
    qoslint("facts", overlay)
    assert list((tmp_path / "b").iterdir())
    assert not (tmp_path / "home").exists()


def test_no_cache_writes_nothing(qoslint, overlay, tmp_path):
    assert qoslint("check", "--no-cache", overlay).returncode == 0
    assert not (tmp_path / "home").exists()


def test_rejects_cache_inside_repository(qoslint, overlay):
    for directory in (overlay, overlay / "a/b", overlay / "../repository/a"):
        result = qoslint("check", "--cache-dir", directory, overlay)
        assert result.returncode == 2
        assert "must be outside the project" in result.stderr


def test_rejects_cache_symlinked_into_repository(qoslint, overlay, tmp_path):
    (tmp_path / "link").symlink_to(overlay)
    result = qoslint("check", "--cache-dir", tmp_path / "link/kept", overlay)
    assert result.returncode == 2
    assert not (overlay / "kept").exists()


def test_default_cache_inside_repository_is_disabled(qoslint, overlay, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(overlay / ".cache"))
    assert qoslint("check", overlay).returncode == 0
    assert not (overlay / ".cache").exists()
