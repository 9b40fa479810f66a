"""A Go panic of Kustomize is reported as a crash, and not as a mistake in the overlay."""

from pathlib import Path

import pytest

from qoslint.renderers.errors import RenderError
from qoslint.renderers.kustomize.build import build_overlay
from qoslint.renderers.kustomize.renderers import KustomizeRenderer, find_kustomize_renderer
from qoslint.renderers.records import Overlay
from tests.programs import require_variable

SERVICES = [f"apiVersion: v1\nkind: Service\nmetadata: {{name: {name}}}\n" for name in "abc"]
SEVERAL_DELETIONS = {
    "app/kustomization.yaml": "{resources: [all.yaml], patches: [{path: delete.yaml}]}",
    "app/all.yaml": "---\n".join(SERVICES),
    "app/delete.yaml": "---\n".join(f"{service}$patch: delete\n" for service in SERVICES[:2]),
}


def find_kubectl(name, version):
    program = Path(require_variable("QOSLINT_TEST_RENDERERS"), name).resolve()
    return KustomizeRenderer("path", "kubectl", version, (str(program), "kustomize"))


@pytest.mark.slow
def test_old_version_is_blamed_for_its_crash_on_several_deletions(repository):
    root = repository.write(SEVERAL_DELETIONS).root

    with pytest.raises(RenderError) as caught:
        build_overlay(root, Overlay("app"), find_kubectl("kubectl-1.32", "1.32.3"))

    assert caught.value.message == (
        "kubectl 1.32.3 crashed. Kustomize before 5.7 (kubectl before 1.34) does so if one patch "
        "has several `$patch: delete`, each of which deletes an object"
    )
    built = build_overlay(root, Overlay("app"), find_kubectl("kubectl-1.34", "1.34.3"))
    assert built.text.count("kind: Service") == 1


@pytest.mark.slow
def test_crash_of_a_current_version_names_no_cause(repository):
    replacement = "replacements: [{source: {kind: Service}, targets: [null]}]"
    files = {"kustomization.yaml": f"resources: [a.yaml]\n{replacement}", "a.yaml": SERVICES[0]}
    renderer = find_kustomize_renderer("embedded", repository.write(files).root)

    with pytest.raises(RenderError) as caught:
        build_overlay(repository.root, Overlay(""), renderer)

    assert caught.value.message == f"{renderer.program} {renderer.version} crashed"


@pytest.mark.parametrize(
    ("program", "version", "names_cause"),
    [
        ("kustomize", "5.6.0", True),
        ("kustomize", "5.7.0", False),
        ("kustomize", "5.10.0", False),
        ("kubectl", "1.33.4", True),
        ("kubectl", "1.34.0", False),
    ],
)
def test_only_old_versions_name_the_cause(program, version, names_cause):
    message = KustomizeRenderer("path", program, version, ()).describe_crash()

    assert ("$patch: delete" in message) is names_cause
