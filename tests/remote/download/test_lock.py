"""The lock file, and runs without a network."""

import json
import shutil
from pathlib import Path

import jsonschema
import pytest

from tests.builders import pod
from tests.project.builders import dump_object
from tests.remote.download.builders import GUARANTEED, application, chart
from tests.remote.download.servers import FLUX_TYPES, digest, pack


@pytest.fixture
def lock(project, server):
    server.add_chart("web", "1.0.0", chart())
    project.write({"a.yaml": application(server.url, "1.x", "chart: web")})
    assert project.fetch("--lock") == ["1.0.0"]
    return project.root / "qoslint.lock"


def test_the_lock_is_honored_until_it_is_updated(project, server, lock):
    original = lock.read_text()
    assert digest(chart()) in original
    server.add_chart("web", "1.1.0", chart("1.1.0", GUARANTEED))
    shutil.rmtree(project.cache)

    assert project.fetch("--locked") == ["1.0.0"]
    assert project.fetch("--update") == ["1.1.0"]
    server.requests.clear()
    assert project.classes("--fetch", "--locked") == {"a-web": "Guaranteed"}
    lock.write_text(original)
    assert project.classes() == {"a-web": "BestEffort"}
    assert server.requests == []


def test_locked_rejects_a_stale_invalid_or_missing_lock(project, server, lock):
    def get_error():
        result = project.run("fetch", "--locked")
        assert result.returncode == 2
        return result.stderr

    project.write({"a.yaml": application(server.url, "2.x", "chart: web")})
    assert f"stale: it lacks {server.url}/web" in get_error()
    project.write({"a.yaml": pod("a")})
    assert "unused entries" in get_error()
    project.fetch("--lock", "a.yaml")
    assert "unused entries" in get_error()
    lock.write_text("{\n<<<<<<<")
    assert "qoslint.lock:2: invalid" in get_error()
    project.commit().fetch("--update")
    assert project.run("diff", "HEAD", "--locked").returncode == 0
    assert project.run("fetch", "--locked").returncode == 0
    lock.unlink()
    assert "does not exist" in get_error()


def test_republished_content_is_rejected(project, server, lock):
    original = lock.read_text()
    server.add_chart("web", "1.0.0", chart(resources=GUARANTEED))
    shutil.rmtree(project.cache)

    assert "does not match qoslint.lock" in project.fetch("--lock")[0]
    assert lock.read_text() == original


def test_an_edited_lock_cannot_leave_the_requested_range(project, server, lock):
    server.add_chart("web", "0.9.0", chart())
    lock.write_text(lock.read_text().replace('"1.0.0"', '"0.9.0"'))

    assert "qoslint.lock has version '0.9.0'" in project.fetch()[0]


@pytest.mark.parametrize("locked_digest", [digest(chart("1.0.0", GUARANTEED)), digest(b"")])
def test_a_change_cannot_hide_findings_with_its_own_lock(project, server, locked_digest):
    original, lock = chart("1.0.0", GUARANTEED), project.root / "qoslint.lock"
    server.add_chart("web", "1.0.0", original)
    project.write({"pod.yaml": pod("b", GUARANTEED)}).commit()
    project.write({"a.yaml": application(server.url, "1.x", "chart: web")}).fetch("--lock")
    lock.write_text(lock.read_text().replace(digest(original), locked_digest))
    server.add_chart("web", "1.1.0", chart("1.1.0"))

    findings = project.findings("QOS1", "--fetch", "--locked", "--since=HEAD", "--config-from=HEAD")

    assert any("BestEffort" in message for _, message in findings)


def test_the_lock_of_the_base_revision_is_trusted(project, server, lock):
    project.commit().write({"pod.yaml": pod("b")})
    server.requests.clear()

    assert project.findings("QOS9", "--fetch", "--since=HEAD", "--config-from=HEAD") == []
    assert server.requests == []


def test_the_lock_is_not_written_through_a_link(project):
    project.write({"pod.yaml": pod("a")})
    (project.root / "qoslint.lock").symlink_to("/dev/null")

    assert "it is a symbolic link" in project.run("fetch", "--lock").stderr


@pytest.mark.slow
def test_branches_and_moving_tags_are_locked(project, server, registry):
    def publish(name):
        server.commit("app", {"k8s/pod.yaml": pod(f"git-{name}")}, name)
        registry.push("moving", "latest", pack({"k8s/pod.yaml": pod(f"oci-{name}")}), FLUX_TYPES)

    project.write(
        {
            "a.yaml": application(f"{server.url}/org/app.git", "main", "path: k8s"),
            "b.yaml": application(f"oci://{registry.host}/moving", "latest", "path: k8s", name="b"),
        }
    )
    publish("old")
    schema = json.loads((Path(__file__).parents[3] / "schemas/fetch.schema.json").read_text())
    jsonschema.validate(project.run_json("fetch", "--lock"), schema)
    publish("new")
    shutil.rmtree(project.cache)

    assert project.classes("--fetch").keys() == {"git-old", "oci-old"}
    (project.root / "qoslint.lock").unlink()
    assert project.classes("--fetch").keys() == {"git-new", "oci-new"}


def test_a_range_is_resolved_again_unless_the_server_is_unreachable(project, server, lock):
    lock.unlink()
    server.add_chart("web", "1.1.0", chart("1.1.0", GUARANTEED))
    assert project.classes("--fetch") == {"a-web": "Guaranteed"}
    server.stop()

    assert project.classes("--fetch") == {"a-web": "Guaranteed"}
    assert "Using a cached copy" in project.run("fetch").stderr
    shutil.rmtree(project.cache)
    assert project.fetch() == ["cannot connect to 127.0.0.1"]


def test_a_failed_build_does_not_remove_entries(project, lock):
    original = lock.read_text()
    project.write({"a.yaml": pod("a"), "kustomization.yaml": "resources: [absent.yaml]"})

    assert "1 chart or directory still cannot be rendered" in project.run("fetch", "--lock").stderr
    assert lock.read_text() == original


@pytest.mark.slow
def test_the_lock_keeps_what_a_template_may_need_if_helm_is_not_installed(project, server, lock):
    original = lock.read_text()
    source = {"repoURL": server.url, "chart": "{{ lower .name }}", "targetRevision": "1.x"}
    template = {"metadata": {"name": "a"}, "spec": {"source": source}}
    generators = [{"list": {"elements": [{"name": "WEB"}]}}]
    spec = {"goTemplate": True, "generators": generators, "template": template}
    text = dump_object("argoproj.io/v1alpha1", "ApplicationSet", "a", "argocd", spec=spec)
    project.write({"a.yaml": text, ".qoslint.yaml": "helmVersion: 3.99.0"})

    result = project.run("fetch", "--lock", f"--mirror=conda-forge={server.url}")

    assert "Cannot install helm" in result.stdout
    assert lock.read_text() == original
