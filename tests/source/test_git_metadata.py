"""Remotes and branches of linked worktrees."""

from qoslint.source.git_metadata import list_checked_revisions, read_git_metadata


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
    metadata = read_git_metadata(repository.root / "w")
    assert metadata["config"] == "[core]\n"
    assert list_checked_revisions(metadata) == ["fix/a", "trunk"]
