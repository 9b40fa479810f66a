"""A manifest cannot read `.git`, where CI systems store their token."""

import pytest

from qoslint.config.paths import ConfigPathError, resolve_file
from qoslint.source.files.worktree import UnreadableFileError, WorkTree
from tests.remote.download.builders import application, chart_files


@pytest.mark.parametrize("path", [".git/config", ".GIT/config", "vendor/.git/config"])
def test_files_are_unreadable(repository, path):
    root = repository.write({path: "x"}).root

    with pytest.raises(UnreadableFileError):
        WorkTree(root).read(path)
    with pytest.raises(ConfigPathError, match="Git directory"):
        resolve_file(root, "", path)


@pytest.mark.slow
@pytest.mark.parametrize(("file", "is_read"), [("config", True), (".git/config", False)])
def test_a_chart_cannot_print_the_git_configuration(repository, file, is_read):
    url, helm = "https://git.example/o/r", f"helm: {{fileParameters: [{{name: x, path: /{file}}}]}}"
    config = f'# hunter2\n[remote "origin"]\nurl = {url}\n'
    repository.write(
        {
            **chart_files(),
            **dict.fromkeys(("config", ".git/config"), config),
            "web/templates/leak.yaml": "{{ fail (trunc 9 .Values.x) }}",
            "a.yaml": application(url, "HEAD", "path: web", helm),
        }
    )

    assert any("hunter2" in item.message for item in repository.check().findings) is is_read
