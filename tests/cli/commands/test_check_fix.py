"""Tests for `qoslint check --fix`."""

import json
import os
import subprocess

import pytest

from tests.builders import build_object, deployment
from tests.usage.snapshot.builders import limit_range

POD = """\
apiVersion: v1
kind: Pod
metadata: {name: app}
spec:
  containers:
    - name: app
      image: x
      resources:
        requests:
          memory: 500m   # measured
        limits: {memory: "2 gib"}
"""
UNCOMMENTED = POD.replace("   # measured", "")
FIXED = POD.replace("500m", "500Mi").replace("2 gib", "2Gi")
DIFF = """\
--- a/app.yaml
+++ b/app.yaml
@@ -7,5 +7,5 @@
       image: x
       resources:
         requests:
-          memory: 500m
-        limits: {memory: "2 gib"}
+          memory: 500Mi
+        limits: {memory: "2Gi"}
"""


@pytest.fixture
def app(tmp_path):
    file = tmp_path / "app.yaml"
    file.write_text(POD, "utf-8")
    return file


def read_all_files(root):
    return {path: path.read_bytes() for path in root.rglob("*") if path.is_file()}


def test_rewrites_files_and_lists_fixes(qoslint, app):
    result = qoslint("check", "--fix")
    assert app.read_text("utf-8") == FIXED
    assert result.stderr == (
        "fixed app.yaml:10:19: QOS701 spec.containers[0].resources.requests.memory\n"
        "fixed app.yaml:11:26: QOS702 spec.containers[0].resources.limits.memory\n"
        "2 findings fixed in 1 file.\n"
    )
    assert result.returncode == 0
    assert "No findings" in result.stdout


QUOTA = build_object("ResourceQuota", "total", spec={"hard": {"requests.memory": "600Mi"}})


@pytest.mark.parametrize(
    ("policy", "resources", "reason"),
    [
        (limit_range(max={"memory": "256Mi"}), "{limits: {memory: 512m}}", "maximum memory"),
        (limit_range(default={"memory": "256Mi"}), "{requests: {memory: 512mi}}", "would reject"),
        (limit_range(min={"cpu": "1"}), "{request: {cpu: 100m}}", "minimum cpu"),
        # Either fix fits the quota, but not both.
        (QUOTA, "{requests: {memory: 512m}}", "would need 640Mi"),
        (QUOTA, "{requests: {memory: 512mi}}", "would need 640Mi"),
    ],
)
def test_a_fix_that_gets_the_pod_rejected_is_held_back(qoslint, app, policy, resources, reason):
    small, large = deployment("a", "{limits: {memory: 128m}}"), deployment("b", resources)
    app.write_text(json.dumps(policy) + "\n" + small + large, "utf-8")
    first_line = qoslint("check", "--fix").stderr.splitlines()[0]
    assert first_line.startswith("not fixed")
    assert reason in first_line
    assert app.read_text("utf-8").endswith(small.replace("128m", "128Mi") + large)


def test_a_dry_run_prints_a_diff_and_writes_nothing(qoslint, app):
    app.write_text(UNCOMMENTED, "utf-8")
    before = read_all_files(app.parent)
    result = qoslint("check", "--fix", "--dry-run")
    assert (result.stdout, result.stderr, result.returncode) == (DIFF, "", 1)
    assert read_all_files(app.parent) == before


def test_git_applies_the_diff(qoslint, app):
    app.write_text(UNCOMMENTED, "utf-8")
    diff = qoslint("check", "--fix", "--dry-run").stdout
    subprocess.run(["git", "apply", "-"], cwd=app.parent, input=diff, text=True, check=True)
    assert app.read_text("utf-8") == FIXED.replace("   # measured", "")


def test_dry_run_requires_fix(qoslint, app):
    result = qoslint("check", "--dry-run")
    assert result.returncode == 2
    assert result.stderr == "qoslint: --dry-run requires --fix\n"


def test_a_second_run_has_nothing_to_fix(qoslint, app):
    qoslint("check", "--fix")
    result = qoslint("check", "--fix")
    assert result.stderr == "0 findings fixed in 0 files.\n"
    assert app.read_text("utf-8") == FIXED


def test_without_fix_no_file_is_written(qoslint, app):
    before = read_all_files(app.parent)
    assert qoslint("check").stdout.endswith("2 errors. Add --fix to fix 2.\n")
    assert read_all_files(app.parent) == before


def test_fixes_only_selected_rules(qoslint, app):
    qoslint("check", "--fix", "--select", "QOS702")
    assert app.read_text("utf-8") == POD.replace("2 gib", "2Gi")


def test_remaining_findings_determine_exit_status(qoslint, app):
    app.write_text(POD.replace("500m", "5Gi"), "utf-8")
    result = qoslint("check", "--fix", "--output", "json:-")
    remaining = {finding["rule"] for finding in json.loads(result.stdout)["findings"]}
    # The request is found to exceed the limit only once the limit parses.
    assert (remaining, result.returncode) == ({"QOS201"}, 1)


def test_files_outside_paths_are_unchanged(qoslint, tmp_path):
    for name in ("one", "two"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "app.yaml").write_text(POD.replace("app}", f"{name}}}"), "utf-8")
    qoslint("check", "--fix", "one")
    assert "500Mi" in (tmp_path / "one" / "app.yaml").read_text("utf-8")
    assert "500m" in (tmp_path / "two" / "app.yaml").read_text("utf-8")


def test_preserves_permissions(qoslint, app):
    app.chmod(0o640)
    qoslint("check", "--fix")
    assert app.stat().st_mode & 0o777 == 0o640
    assert [path.name for path in app.parent.iterdir()] == ["app.yaml"]


@pytest.mark.parametrize(
    "encode",
    [
        lambda text: text.replace("\n", "\r\n").encode(),
        lambda text: b"\xef\xbb\xbf" + text.encode(),
        lambda text: text.encode("utf-16"),
        lambda text: ("\ufeff" + text).encode("utf-16-be"),
        lambda text: text.rstrip("\n").encode(),
        lambda text: text.replace("# measured", "# é 😀").encode(),
    ],
    ids=["crlf", "utf-8-mark", "utf-16", "utf-16-be", "no-line-end", "not-ascii"],
)
def test_preserves_line_endings_and_encoding(qoslint, app, encode):
    app.write_bytes(encode(POD))
    qoslint("check", "--fix")
    assert app.read_bytes() == encode(FIXED)


def test_a_stream_and_a_list_are_fixed_in_place(qoslint, app):
    items = json.dumps(
        {
            "apiVersion": "v1",
            "kind": "List",
            "items": [
                {
                    "apiVersion": "v1",
                    "kind": "Pod",
                    "metadata": {"name": "in-list"},
                    "spec": {
                        "containers": [
                            {"name": "c", "resources": {"limits": {"memory": "64mi", "cpu": 1}}}
                        ]
                    },
                }
            ],
        },
        indent=1,
    )
    text = f"# first\n{POD}\n---\n{POD.replace('app}', 'b}')}...\n"
    app.write_text(text, "utf-8")
    (app.parent / "list.json").write_text(items, "utf-8")
    result = qoslint("check", "--fix")
    assert result.stderr.endswith("5 findings fixed in 2 files.\n")
    assert app.read_text("utf-8") == text.replace("500m", "500Mi").replace("2 gib", "2Gi")
    assert (app.parent / "list.json").read_text("utf-8") == items.replace("64mi", "64Mi")


class TestUnusualInput:
    def test_a_link_is_neither_followed_nor_replaced(self, qoslint, app, tmp_path_factory):
        outside = tmp_path_factory.mktemp("outside") / "app.yaml"
        outside.write_text(POD, "utf-8")
        link = app.parent / "link.yaml"
        link.symlink_to(outside)
        (app.parent / "folder").symlink_to(outside.parent)
        assert qoslint("check", "--fix").returncode == 0
        assert outside.read_text("utf-8") == POD
        assert link.is_symlink()
        assert app.read_text("utf-8") == FIXED

    @pytest.mark.parametrize(
        ("alias_use", "fixed"), [("requests: {<<: *r, cpu: 1}", 1), ("limits: {<<: *r}", 0)]
    )
    def test_anchor_is_fixed_only_if_one_finding_covers_all_uses(
        self, qoslint, app, alias_use, fixed
    ):
        """A request and a limit are separate findings; fixing one must not change the other."""
        text = POD.replace("requests:", "requests: &r").replace("2 gib", "2Gi") + (
            f"    - name: b\n      image: x\n      resources:\n        {alias_use}\n"
        )
        app.write_text(text, "utf-8")
        result = qoslint("check", "--fix", "--select", "QOS701")
        assert result.stderr.splitlines()[-1].startswith(f"{fixed} finding")
        assert app.read_text("utf-8") == (text.replace("500m", "500Mi") if fixed else text)

    @pytest.mark.parametrize(
        "value", ["|-\n            500m", "!!str 500m", "'500m\n\n            '"]
    )
    def test_an_unusual_value_is_left_alone(self, qoslint, app, value):
        text = POD.replace("500m   # measured", value).replace("2 gib", "2Gi")
        app.write_text(text, "utf-8")
        result = qoslint("check", "--fix")
        reason, total = result.stderr.splitlines()
        assert reason.startswith(("not fixed app.yaml:10:19: QOS701: ", "No automatic fix"))
        assert (total, result.returncode) == ("0 findings fixed in 0 files.", 1)
        assert app.read_text("utf-8") == text

    def test_reports_unwritable_file(self, qoslint, app):
        if os.geteuid() == 0:
            pytest.skip("root can write every file")
        app.parent.chmod(0o500)
        result = qoslint("check", "--fix")
        app.parent.chmod(0o700)
        assert result.returncode == 2
        assert result.stderr.startswith("qoslint: cannot write 'app.yaml'")
        assert app.read_text("utf-8") == POD

    def test_escapes_stay_out_of_the_diff(self, qoslint, app):
        app.write_text(POD.replace("image: x", "image: x\u202eevil"), "utf-8")
        result = qoslint("check", "--fix", "--dry-run")
        assert "\\u202e" in result.stdout
        assert "\u202e" not in result.stdout

    @pytest.mark.slow
    def test_thousands_of_fixes_in_one_document_are_made(self, qoslint, app):
        containers = "".join(
            f"    - {{name: c{n}, image: x, resources: {{requests: {{memory: 500m}}}}}}\n"
            for n in range(1_000)
        )
        app.write_text(POD[: POD.index("    - name")] + containers, "utf-8")
        result = qoslint("check", "--fix")
        assert result.stderr.endswith("1000 findings fixed in 1 file.\n")
        assert app.read_text("utf-8").count("500Mi") == 1_000

    @pytest.mark.slow
    def test_conflicting_fixes_are_applied_in_successive_passes(self, qoslint, app):
        aliased = POD.replace("500m ", "&m 500m ").replace("2 gib", "2Gi") + (
            "    - {name: b, image: x, resources: {limits: {memory: *m}}}\n"
        )
        app.write_text(
            "---\n".join(aliased.replace("app}", f"a{n}}}") for n in range(300)), "utf-8"
        )
        qoslint("check", "--fix")
        assert "500m" not in app.read_text("utf-8")
