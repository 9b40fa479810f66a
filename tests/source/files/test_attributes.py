"""The filter of a file, compared with `git check-attr`."""

import subprocess

from qoslint.source.files.attributes import find_filter, uses_git_crypt
from qoslint.source.files.worktree import WorkTree

ATTRIBUTES = """
    [attr]crypt filter=git-crypt diff=git-crypt
    #*.md filter=lfs
    *.tgz filter=lfs -text
    /top.yaml crypt
    secrets/** filter=git-crypt-prod
    secrets/public.* !filter
    plain filter=git-crypt
    "a b.yaml" crypt
    c[[:space:]]d filter=lfs
    *.yaml text
    """
PATHS = [
    *("a.md", "x/.y/a.tgz", "top.yaml", "x/top.yaml", "secrets/a/b.yaml", "secrets/public.yaml"),
    *("x/secrets/a", "plain/a", "a b.yaml", "c d", "sub/a.tgz", "sub/x/b.env", "sub/key"),
]


def test_filters_agree_with_git(repository):
    nested = "*.tgz -filter\r\nx/*.env filter=git-crypt\r\nkey crypt"
    repository.write({".gitattributes": ATTRIBUTES, "sub/.gitattributes": nested}).commit()
    command = ["git", "check-attr", "-z", "filter", *PATHS]
    names = subprocess.check_output(command, cwd=repository.root, text=True).split("\0")[2::3]

    expected = ["" if name in ("unset", "unspecified") else name for name in names]
    assert [find_filter(WorkTree(repository.root), path) for path in PATHS] == expected


def test_neither_many_rules_nor_a_link_reveal_a_secret(repository):
    repository.write({"a/.gitattributes": "x -filter\n" * 9999 + "key filter=git-crypt"})
    (repository.root / "link").symlink_to("a/key")

    assert uses_git_crypt(WorkTree(repository.root), "link")
