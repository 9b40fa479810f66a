"""Remotes and branches of linked worktrees."""

from qoslint.git.branches import list_checked_revisions
from qoslint.source.files.git_metadata import read_git_file


def test_linked_worktree_shares_remotes_but_has_its_own_branch(repository):
    repository.write(
        {
            "main/.git/config": "[core]\n",
            "main/.git/refs/remotes/origin/HEAD": "ref: refs/remotes/origin/trunk\n",
            "main/.git/worktrees/w/commondir": "../..\n",
            "main/.git/worktrees/w/HEAD": "ref: refs/heads/fix/a\n",
            "w/.git": "gitdir: ../main/.git/worktrees/w\n",
        }
    )
    root = repository.root / "w"
    assert read_git_file(root, "config") == "[core]\n"
    assert list_checked_revisions(root) == ["fix/a", "trunk"]
