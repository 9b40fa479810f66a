"""Outside Git, printed paths can be opened from the current directory."""

import pytest

from tests.builders import deployment


class TestOutsideGit:
    @pytest.fixture(autouse=True)
    def manifests(self, repository):
        web = deployment("web", "{requests: {memory: 128m}, limits: {memory: 1Gi}}")
        template = "kind: Pod\napiVersion: v1\n{% if a %}\nspec: {containers: []}\n{% endif %}\n"
        repository.write({"manifests/web.yaml": web, "manifests/other.yaml": template})

    def test_check(self, qoslint):
        output = qoslint("check", "manifests").stdout
        assert "--> manifests/web.yaml:" in output
        assert "| " in output, "the excerpt is still found"
        assert "manifests/other.yaml" in output

    def test_root_outside_the_current_directory(self, qoslint, repository):
        (repository.root / "else").mkdir()
        output = qoslint(
            "check", "../manifests", "-o", "concise", cwd=repository.root / "else"
        ).stdout
        assert f"{repository.root.resolve()}/manifests/web.yaml:" in output

    def test_fix(self, qoslint):
        assert (
            "+++ b/manifests/web.yaml" in qoslint("check", "manifests", "--fix", "--dry-run").stdout
        )
        assert "fixed manifests/web.yaml:" in qoslint("check", "manifests", "--fix").stderr

    def test_explain(self, qoslint):
        assert "manifests/web.yaml:" in qoslint("explain", "web", "manifests").stdout
