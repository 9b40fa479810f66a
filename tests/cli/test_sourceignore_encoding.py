"""Flux reads `.sourceignore` as bytes, whatever an editor has saved."""

import os
import subprocess
from pathlib import Path

import pytest

from tests.cli.test_own_files import FLUX, POD
from tests.programs import require_variable

SYNC = "flux-system/gotk-sync.yaml"
NOTES = "apps/notes.yaml"
SPOILED = {
    "utf-16": (f"{NOTES}\r\n*.md\r\n".encode("utf-16"), "such as UTF-16"),
    "utf-16 without a mark": (f"{NOTES}\n".encode("utf-16-le"), "such as UTF-16"),
    "mark before a pattern": (f"{NOTES}\n".encode("utf-8-sig"), "byte order mark"),
    "latin-1 in a pattern": ("apps/[ün]otes.yamlü\n".encode("latin-1"), "is not UTF-8"),
}
WORKING = {
    "latin-1 in a comment": f"# für uns\n{NOTES}\n".encode("latin-1"),
    "mark before a comment": f"# ours\r\n{NOTES}\r\n".encode("utf-8-sig"),
}


@pytest.fixture
def ignore_file(repository):
    files = {SYNC: FLUX % ("", "./"), "apps/web.yaml": POD, NOTES: "owner: us\n"}
    repository.write(files).commit()
    command = ["git", "remote", "add", "origin", "https://git.example/fleet"]
    subprocess.run(command, cwd=repository.root, check=True)
    return repository.root / ".sourceignore"


@pytest.mark.parametrize("name", SPOILED)
def test_error_names_the_encoding(repository, ignore_file, name):
    content, problem = SPOILED[name]
    ignore_file.write_bytes(content)
    [error] = (item for item in repository.check().findings if item.rule == "QOS901")
    assert problem in error.message
    assert f"as UTF-8 without a byte order mark. If it lacks `/{NOTES}`" in error.help


@pytest.mark.usefixtures("cached")
def test_saving_the_file_as_advised_removes_the_error(repository, ignore_file):
    for encoding, has_error in (("utf-8", False), ("utf-16", True), ("utf-8", False)):
        ignore_file.write_text(f"/{NOTES}\n", encoding)
        assert any(item.rule == "QOS901" for item in repository.check().findings) is has_error


@pytest.mark.parametrize("name", WORKING)
def test_encoding_of_a_comment_does_not_matter(qoslint, ignore_file, name):
    ignore_file.write_bytes(WORKING[name])
    result = qoslint("check")
    assert result.returncode == 0
    assert ".sourceignore" not in result.stdout


def test_note_says_why_a_listed_manifest_is_deployed(qoslint, ignore_file):
    ignore_file.write_text(NOTES)
    (ignore_file.parent / "apps/.sourceignore").write_text("web.yaml\n", "utf-8-sig")
    result = qoslint("check")
    assert result.returncode == 0
    assert "apps/.sourceignore: This file starts with a byte order mark" in result.stdout


def test_mark_alone_drops_the_default_exclusions(repository, ignore_file):
    (repository.root / NOTES).rename(repository.root / ".sops.yaml")
    ignore_file.write_text("# nothing yet\n", "utf-8-sig")
    [error] = (item for item in repository.check().findings if item.rule == "QOS901")
    assert "byte order mark, which Flux takes for a pattern" in error.message


@pytest.mark.parametrize(("encoding", "status"), [("utf-16", 2), ("latin-1", 0)])
def test_init_appends_only_to_a_file_that_flux_can_read(qoslint, ignore_file, encoding, status):
    (ignore_file.parent / NOTES).unlink()
    ignore_file.write_bytes(content := "# für uns\n*.md\n".encode(encoding))
    result = qoslint("init", "--write")
    assert result.returncode == status
    assert ("UTF-16" in result.stderr) is (ignore_file.read_bytes() == content) is bool(status)


@pytest.mark.slow
def test_flux_agrees(ignore_file):
    # Flux's command reads the ignore files only if it gets a pattern of its own.
    flux, root = Path(require_variable("QOSLINT_TEST_FLUX"), "flux"), ignore_file.parent
    options = ["--path", root, "--kustomization-file", root / SYNC, "--ignore-paths", ".git/"]
    command = [flux, "build", "kustomization", "flux-system", "--dry-run", *options]
    environment = {**os.environ, "KUBECONFIG": os.devnull}
    for content in (*WORKING.values(), *(content for content, _ in SPOILED.values())):
        ignore_file.write_bytes(content)
        build = subprocess.run(command, capture_output=True, env=environment, check=False)
        assert (build.returncode == 0) is (content in WORKING.values())


def test_note_blames_only_the_line_that_is_appended_in_utf_16(qoslint, ignore_file):
    ignore_file.write_bytes(f"{NOTES}\n".encode() + "*.md\r\n".encode("utf-16-le"))
    result = qoslint("check")
    assert result.returncode == 0
    assert "UTF-16, and Flux matches no pattern in that text" in " ".join(result.stdout.split())
