"""Leftovers, encrypted files, LFS, partial clones and containers, compared with a clean clone."""

import json
import os

import pytest

from tests.programs import require_program
from tests.remote.download.manifests import (
    BURSTABLE,
    GUARANTEED,
    application,
    chart,
    chart_files,
    pod,
)
from tests.remote.download.servers import LOGIN, PASSWORD

pytestmark = pytest.mark.slow
REJECTED = "{requests: {memory: 2Gi}, limits: {memory: 1Gi}}"
ORIGIN = "https://git.example/deploy.git"
RELEASE = application(ORIGIN, "HEAD", "path: web", "helm: {valueFiles: [secret.yaml, prod.yaml]}")


@pytest.fixture(autouse=True)
def _initialize(project):
    project.write({"plain.yaml": pod("plain", GUARANTEED)}).commit()
    project.git("remote", "add", "origin", ORIGIN)


def umbrella(repository, version="1.0.0"):
    dependency = {"name": "web", "version": version, "repository": repository}
    metadata = {
        "apiVersion": "v2",
        "name": "shop",
        "version": "1.0.0",
        "dependencies": [dependency],
    }
    return {
        "shop/Chart.yaml": json.dumps(metadata),
        "a.yaml": application(ORIGIN, "HEAD", "path: shop"),
    }


def judge(project, *arguments, **keywords):
    """Return the errors, the pods and the causes of the gaps."""
    report = project.run_json("check", *arguments, **keywords)
    return (
        [item["rule"] for item in report["findings"] if item["severity"] == "error"],
        report["pods"],
        [group["cause"] for group in report["coverage"]["unchecked"]],
    )


def stage(project, files):
    project.write(files).git("add", "-A")
    return project


@pytest.fixture
def judge_clone(project, tmp_path_factory):
    """Return a function that commits, and judges that commit in a new clone with a new cache."""

    def run(*arguments, prepare=()):
        directory = tmp_path_factory.mktemp("clean") / "clone"
        project.commit().git("clone", "-q", ".", directory)
        for command in (*prepare, ("remote", "set-url", "origin", ORIGIN)):
            project.git("-C", directory, *command)
        return judge(
            project, "--since=HEAD~", f"--cache-dir={directory}-cache", *arguments, cwd=directory
        )

    return run


def test_an_ignored_archive_does_not_shadow_a_local_dependency(project, helm, judge_clone):
    project.write(chart_files() | umbrella("file://../web") | {".gitignore": "*.tgz"})
    assert helm("dependency", "build", project.root / "shop")
    stage(project.commit(), chart_files(resources=REJECTED))

    verdict = judge(project, "--staged")

    assert verdict[0] == judge(project, "a.yaml")[0] == ["QOS201"]
    assert verdict == judge(project, "--since=HEAD") == judge_clone()
    project.git("add", "--force", "shop/charts")  # A clean clone then has the archive too.
    assert project.classes()["a-web"] == "BestEffort"


def test_an_ignored_archive_stands_in_only_until_a_download(project, server, helm, judge_clone):
    server.add_chart("web", "1.0.0", chart(resources=BURSTABLE))
    project.write(umbrella(server.url, "1.x") | {".gitignore": "*.tgz\nChart.lock"}).commit()
    assert helm("dependency", "update", project.root / "shop")
    (project.root / "shop/Chart.lock").unlink()
    server.add_chart("web", "1.1.0", chart("1.1.0", GUARANTEED))
    server.add_chart("web", "2.0.0", chart("2.0.0", REJECTED))

    server.is_private = True
    assert project.classes()["a-web"] == project.classes("--fetch")["a-web"] == "Burstable"
    server.is_private = False
    assert project.classes("--fetch")["a-web"] == "Guaranteed"

    stage(project, umbrella(server.url, "2.0.0"))
    assert "remote source" in judge(project, "--staged")[2]
    verdict = judge(project, "--staged", "--fetch")
    assert verdict[0] == ["QOS201"]
    assert verdict == judge_clone("--fetch")


@pytest.fixture
def encrypted(project):
    """An unlocked clone with a release whose memory limit and image are in an encrypted file."""
    require_program("git-crypt")
    project.git("crypt", "init")
    files = chart_files()
    files["web/templates/pod.yaml"] = files["web/templates/pod.yaml"].replace(
        "app:1", "{{ .Values.app.image }}"
    )
    files |= {
        ".gitattributes": "secret.* filter=git-crypt",
        "a.yaml": RELEASE,
        "web/secret.yaml": f"app: {{image: {PASSWORD}, resources: {BURSTABLE}}}",
        "web/prod.yaml": "{}",
    }
    return project.write(files).commit()


RAISED_REQUEST = {"web/prod.yaml": "app: {resources: {requests: {memory: 2Gi}}}"}


def test_the_hook_reads_an_untouched_encrypted_file(encrypted, judge_clone, home):
    stage(encrypted, RAISED_REQUEST)
    config = (encrypted.root / ".git/config").read_text()
    for name in ("clean", "smudge"):
        encrypted.git("config", f"filter.git-crypt.{name}", f"echo > {home.root}/marker")

    verdict = judge(encrypted, "--staged")

    assert (verdict[0], verdict[2]) == (["QOS201"], [])
    assert not (home.root / "marker").exists()
    encrypted.write({".git/config": config})
    key = encrypted.root / ".git/git-crypt/keys/default"
    assert verdict == judge_clone(prepare=[("crypt", "unlock", key)])


def test_decrypted_content_is_not_cached_shown_or_fixed(encrypted):
    mistake = "{limits: {memory: 500m}}"
    inline = f"helm: {{valuesObject: {{app: {{image: {PASSWORD}}}}}}}"
    files = {
        "web/secret.yaml": f"app: {{resources: {mistake}, image: {PASSWORD}}}",
        "secret.yaml": pod("b", f"{mistake} # {PASSWORD}"),
        "apps/secret.yaml": application(ORIGIN, "HEAD", "path: web", inline, name="c"),
        "apps/kustomization.yaml": "resources: [secret.yaml]",
    }
    encrypted.write(files).commit()

    formats = [f"--format={name}" for name in ("text", "json", "sarif", "markdown", "rdjson")]
    for options in (*formats, "--fix --dry-run", "--fix", "--since=HEAD~"):
        result = encrypted.run("check", *options.split())
        assert result.returncode == 1, result.stderr
        assert PASSWORD not in result.stdout + result.stderr
    assert encrypted.git("status", "--short") == ""
    entries = [file.read_bytes() for file in encrypted.cache.rglob("*") if file.is_file()]
    assert entries
    assert not any(PASSWORD.encode() in entry for entry in entries)


def test_right_sizing_leaves_a_decrypted_file_alone(encrypted, home):
    encrypted.write({"secret.yaml": pod("b", f"{BURSTABLE} # {PASSWORD}")}).commit()
    rows = "shop a-web app 1m 1020Mi\ndefault b app 1m 1020Mi\n"
    home.write({"top": f"NAMESPACE POD NAME CPU(cores) MEMORY(bytes)\n{rows}"})

    result = encrypted.run("check", "--fix", "--unsafe-fixes", f"--usage={home.root}/top")

    assert "secret.yaml is encrypted with git-crypt" in " ".join(result.stderr.split())
    assert PASSWORD not in result.stdout + result.stderr
    assert "secret" not in encrypted.git("status", "--short")


def test_the_hook_reads_an_archive_in_lfs(project, judge_clone):
    require_program("git-lfs")
    project.git("lfs", "install", "--local")
    project.git("lfs", "track", "*.tgz")
    archive = project.write(umbrella("")).root / "shop/charts/web-1.0.0.tgz"
    archive.parent.mkdir()
    archive.write_bytes(chart())
    stage(project.commit(), {"shop/values.yaml": f"web: {{app: {{resources: {REJECTED}}}}}"})

    verdict = judge(project, "--staged")

    assert (verdict[0], verdict[2]) == (["QOS201"], [])
    archive.write_bytes(chart(resources=GUARANTEED))
    assert judge(project, "--staged")[1] == []
    archive.write_bytes(chart())
    assert verdict == judge_clone(prepare=[("lfs", "install", "--local"), ("lfs", "pull")])


@pytest.mark.parametrize("omitted", ["blob:none", "tree:0"])
def test_a_partial_clone(project, server, home, omitted):
    server.commit("app", {"k8s/a.yaml": pod("a", GUARANTEED), "other/b.yaml": pod("b")}, "v1")
    server.commit("app", {"k8s/a.yaml": pod("a", REJECTED)}, "v2")
    server.is_private = True
    full, partial = server.directory / "org/app.git", home.root / "partial"
    project.git("-C", full, "config", "uploadpack.allowFilter", "true")
    header = f"--config=http.{server.url}/.extraheader=Authorization: Basic {LOGIN}"
    project.git(
        "clone",
        "-q",
        "--sparse",
        f"--filter={omitted}",
        header,
        f"{server.url}/org/app.git",
        partial,
    )
    project.git("-C", partial, "sparse-checkout", "set", "k8s")
    project.git("-C", partial, "config", f"url.ext::touch {home.root}/marker .insteadOf", "https:")
    files = sorted(partial.rglob("*"))
    server.requests.clear()

    assert "pass --fetch" in project.run("check", "--since=v1", cwd=partial).stderr
    assert server.requests == []
    verdict = judge(project, "--since=v1", "--fetch", cwd=partial)

    assert verdict[0] == ["QOS201"]
    assert sorted(partial.rglob("*")) == files
    assert verdict == judge(project, "--since=v1", cwd=full)


def test_a_partial_clone_needs_no_blob_that_is_not_read(project, home):
    project.write({"README.md": "old", "notes.txt": "old"}).commit()
    project.write({"README.md": "new", "notes.txt": "new", "a.yaml": pod("a", REJECTED)}).commit()
    project.git("config", "uploadpack.allowFilter", "true")
    project.git("clone", "-q", "--filter=blob:none", project.root.as_uri(), home.root / "partial")

    assert judge(project, "--since=HEAD~", cwd=home.root / "partial")[0] == ["QOS201"]


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a directory away")
def test_safe_directory_from_the_environment(project, monkeypatch):
    os.chown(project.root, 12345, -1)
    assert "another user owns it" in project.run("check", "--since=HEAD").stderr
    for name, value in {"COUNT": "1", "KEY_0": "safe.directory", "VALUE_0": "*"}.items():
        monkeypatch.setenv(f"GIT_CONFIG_{name}", value)

    assert project.run("check", "--since=HEAD").returncode == 0


@pytest.mark.parametrize("directory", ["{root}", os.devnull])
def test_fetching_without_a_usable_home(project, server, monkeypatch, directory):
    monkeypatch.delenv("XDG_CACHE_HOME")
    monkeypatch.setenv("HOME", directory.format(root=project.root))
    server.add_chart("web", "1.0.0", chart(resources=REJECTED))
    stage(project, {"a.yaml": application(server.url, "1.0.0", "chart: web")})

    assert judge(project, "--staged", "--fetch")[0] == ["QOS201"]
    assert project.git("status", "--short") == "A  a.yaml\n"


def test_a_noexec_directory_is_named_and_not_cached(project, monkeypatch):
    project.write({f"k/charts/{name}": text for name, text in chart_files().items()})
    project.write({"k/kustomization.yaml": "helmCharts: [{name: web, releaseName: a}]"})
    with monkeypatch.context() as patch:
        patch.setattr("pathlib.Path.chmod", lambda *_: None)  # Mounting needs privileges.
        result = project.run("check")

    assert result.returncode == 2
    assert "noexec; set TMPDIR" in result.stderr
    assert "a-web" in project.classes()
