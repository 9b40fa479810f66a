"""Repository URLs, path joining, globs and the detection of unsupported tools."""

from __future__ import annotations

import pytest

from qoslint.gitops.globs import (
    compile_doublestar_glob,
    compile_go_glob,
    compile_gobwas_glob,
    compile_pathspec,
    compile_shell_glob,
)
from qoslint.gitops.repository import (
    LimitError,
    LocalRepository,
    ReferencedPath,
    resolve_source_roots,
)
from qoslint.remote.references import normalize_repo_url
from qoslint.source.files.git_metadata import parse_remote_urls
from qoslint.source.files.paths import join_under_root, secure_join


@pytest.mark.parametrize(
    "url",
    [
        "https://github.com/Acme/deploy",
        "https://github.com/acme/deploy.git",
        "https://user:token@github.com/acme/deploy/",
        "http://github.com/acme/deploy",
        "git@github.com:acme/deploy.git",
        "git@github.com/acme/deploy",
        "ssh://git@github.com/acme/deploy.git",
        "ssh://git@github.com:22/acme/deploy",
        "  https://github.com/acme/deploy  ",
    ],
)
def test_equivalent_urls_normalize_equally(url):
    assert normalize_repo_url(url) == "github.com/acme/deploy"


@pytest.mark.parametrize("url", ["", ":", "@", "://", "a://b:c", "///", ".git", "a@b@c:d:e"])
def test_malformed_url_does_not_crash(url):
    assert isinstance(normalize_repo_url(url), str)


def test_remote_urls_are_parsed_from_git_config():
    text = """\
[core]
    url = https://example.com/no
[remote "origin"]
    url = git@github.com:acme/deploy.git
    fetch = +refs/heads/*:refs/remotes/origin/*
[branch "main"]
    remote = origin
[remote "upstream"]
    url=https://github.com/up/deploy
"""
    assert parse_remote_urls(text) == (
        "git@github.com:acme/deploy.git",
        "https://github.com/up/deploy",
    )
    assert parse_remote_urls("[remote\nurl =") == ()


@pytest.mark.parametrize(
    ("parts", "joined", "clamped"),
    [
        (("a", "../b"), "b", "b"),
        (("a", "../../b"), None, "b"),
        (("", "./"), "", ""),
        (("a//b", "/c"), "a/b/c", "a/b/c"),
    ],
)
def test_path_escaping_root_is_rejected_or_clamped(parts, joined, clamped):
    assert join_under_root(*parts) == joined
    assert secure_join(*parts) == clamped


@pytest.mark.parametrize(
    ("compile_glob", "pattern", "path", "expected"),
    [
        (compile_go_glob, "apps/*", "apps/a", True),
        (compile_go_glob, "apps/*", "apps/a/b", False),
        (compile_go_glob, "*/{a,b}", "apps/a", False),
        (compile_go_glob, "apps/[a-c]?", "apps/bz", True),
        (compile_go_glob, "apps/[^a-c]", "apps/b", False),
        (compile_go_glob, "apps[^a]x", "apps/x", False),
        (compile_go_glob, "apps\\*", "apps*", True),
        (compile_go_glob, "[", "[", False),
        (compile_go_glob, "\\", "\\", False),
        (compile_gobwas_glob, "*.yaml", "a/b/c.yaml", True),
        (compile_gobwas_glob, "{a,b}/*", "b/c/d", True),
        (compile_gobwas_glob, "{a,b/{c,d}}", "b/d", True),
        (compile_gobwas_glob, "[!a]", "b", True),
        (compile_gobwas_glob, "[^a]", "b", False),
        (compile_go_glob, "[!a]", "a", True),
        (compile_go_glob, "apps/*", "apps/.a", True),
        (compile_go_glob, "apps/*/", "apps/a", False),
        (compile_gobwas_glob, "{*.yaml}", "a.yaml", True),
        (compile_gobwas_glob, "{1..3}", "2", False),
        (compile_doublestar_glob, "x/**", "x", True),
        (compile_shell_glob, "*", "", True),
        (compile_pathspec, "envs/*.json", "envs/a/b.json", True),
        (compile_pathspec, "**/a.json", "a.json", False),
        (compile_pathspec, "envs", "envs/a.json", True),
        (compile_pathspec, "./envs/a.json", "envs/a.json", True),
        (compile_doublestar_glob, "**/a.json", "a.json", True),
        (compile_doublestar_glob, "x/**/y/*.yaml", "x/1/2/y/a.yaml", True),
        (compile_doublestar_glob, "x/**/y/*.yaml", "x/y/y/y/a.yaml", True),
        (compile_doublestar_glob, "x/**/y/*.yaml", "x/y/a/b.yaml", False),
        (compile_doublestar_glob, "x/**", "x/a/b", True),
        (compile_doublestar_glob, "*.{yaml,yml}", "a.yml", True),
        (compile_doublestar_glob, "a**b", "a/b", False),
        (compile_shell_glob, "*.", "a/b.", True),
        (compile_shell_glob, "a*b*c", "a1b2b3c", True),
        (compile_shell_glob, "a*b*c", "a1c2b", False),
    ],
)
def test_globs_match_like_go(compile_glob, pattern, path, expected):
    assert compile_glob(pattern)(path) is expected


@pytest.mark.parametrize(
    "compile_glob",
    [
        compile_go_glob,
        compile_gobwas_glob,
        compile_pathspec,
        compile_doublestar_glob,
        compile_shell_glob,
    ],
)
def test_globs_do_not_backtrack_catastrophically(compile_glob):
    path = "a" * 4000
    assert not compile_glob("*a" * 400 + "b")(path)
    assert not compile_glob("**/" * 300 + "b")("a/" * 1000)
    assert not compile_glob("**/a*/" * 100 + "b")("a/" * 300 + "c")
    for oversized in ("{a,b}" * 100, "[" * 2000, "*a" * 2000):
        if compile_glob.__name__ in ("compile_gobwas_glob", "compile_doublestar_glob"):
            with pytest.raises(LimitError):
                compile_glob(oversized)
        else:
            assert not compile_glob(oversized)(path)


@pytest.mark.parametrize(("suffix", "root"), [("", ""), ("-other", None)])
def test_bootstrap_url_is_this_repository_despite_stale_paths(suffix, root):
    url = "ssh://git@example.com/acme/fleet"
    files = {"prod/flux-system/gotk-sync.yaml": f"spec:\n  url: {url}{suffix}\n"}
    references = [ReferencedPath(url, path) for path in ("./prod", "./gone", "./moved")]
    roots = resolve_source_roots(LocalRepository([*files], files.get), references)
    assert roots.find_root(url) == root
