"""A base or component whose kustomization cannot be read is not said to be missing."""

import json

import pytest

from tests.builders import pod

BASE = "base/kustomization.yaml"
VALID = "resources:\n  - web.yaml\n"
SLIP = VALID + " namespace: shop\n"
TEMPLATE = VALID + "{% if with_worker %}\n  - worker.yaml\n{% endif %}\n"
OVERLAY = "resources:\n  - ../../base\n"
DEV, PROD = "overlays/dev/kustomization.yaml", "overlays/prod/kustomization.yaml"
FILES = {BASE: VALID, "base/web.yaml": pod("web"), DEV: OVERLAY, PROD: OVERLAY}
FLUX = """\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: web, namespace: flux-system}
spec: {path: ./overlays/prod, sourceRef: {kind: GitRepository, name: flux-system}}
"""


def check(history, *options):
    arguments = "check", "--select=QOS901", "-ojson", *options
    return history.status(*arguments), json.loads(history.run(*arguments).stdout)["findings"]


def list_files(findings):
    return [item["at"]["file"] for item in findings]


@pytest.mark.parametrize("options", [(), ("--staged",)])
def test_syntax_error_stands_for_both_overlays(history, options):
    history.commit(FILES).repository.write({BASE: SLIP})
    history.git("add", "--all")
    status, findings = check(history, *options)
    assert (status, list_files(findings)) == (1, [BASE])
    output = history.run("check", *options).stdout
    assert "As a result, overlays/dev does not render" in output
    assert "As a result, overlays/prod does not render" in output


def test_exclusion_covers_the_overlays_that_are_left_out(history):
    output = history.commit(FILES | {BASE: SLIP}).run("check").stdout
    assert '["/base/", "/overlays/dev/", "/overlays/prod/"]' in output


@pytest.mark.parametrize(
    ("content", "problem", "advice"),
    [
        (SLIP.encode(), "is not valid YAML", f"Correct {BASE} at or above line 3."),
        (TEMPLATE.encode(), "is a template, not plain YAML", f"Fill in {BASE}"),
        (b"- web.yaml\n", "is not a kustomization", f"Make {BASE}"),
        (b"# caf\xe9\n", "is not UTF-8 text", f"Save {BASE}"),
    ],
)
def test_selected_overlay_names_the_file(history, content, problem, advice):
    history.commit(FILES)
    (history.root / BASE).write_bytes(content)
    status, [finding] = check(history, "overlays/dev")
    assert (status, finding["at"]["file"]) == (1, DEV)
    assert finding["message"] == f"overlays/dev is not rendered: {BASE} {problem}."
    assert finding["help"].startswith(advice)


def test_component_of_a_flux_kustomization_is_named(history):
    files = {"clusters/prod/web.yaml": FLUX, PROD: OVERLAY + "components: [../../big]\n"}
    history.commit(FILES | files | {"big/kustomization.yml": TEMPLATE})
    status, [finding] = check(history)
    assert status == 1
    assert finding["message"].endswith("big/kustomization.yml is a template, not plain YAML.")


def test_kustomization_that_flux_deploys_directly_is_named(history):
    history.commit(FILES | {"clusters/prod/web.yaml": FLUX, PROD: OVERLAY + " namespace: shop\n"})
    status, [finding] = check(history)
    assert status == 1
    assert finding["message"].endswith(f"{PROD} is not valid YAML.")


def test_new_overlay_on_a_broken_base_fails(history):
    added = "overlays/qa/kustomization.yaml"
    history.commit(FILES | {BASE: SLIP}).commit({added: OVERLAY})
    status, findings = check(history, "--since=HEAD~1")
    assert (status, list_files(findings)) == (1, [added])
    assert f"{BASE} is not valid YAML" in findings[0]["message"]


def test_missing_path_beside_a_broken_base_does_not_exist(history):
    history.commit(FILES | {BASE: SLIP, DEV: "resources: [../../gone, ../../base]\n"})
    _, findings = check(history)
    assert list_files(findings) == [BASE, DEV]
    assert "'gone' does not exist" in findings[1]["message"]


def test_valid_base_that_is_used_as_a_patch_is_not_blamed(history):
    history.commit(FILES | {DEV: "resources: [web.yaml]\npatches: [{path: ../../base}]\n"})
    history.commit({"overlays/dev/web.yaml": pod("web")})
    _, [finding] = check(history, "overlays/dev")
    assert BASE not in finding["message"]


def test_overlay_that_is_only_listed_names_the_file(history):
    sample = {f"examples/{name}": text for name, text in (FILES | {BASE: TEMPLATE}).items()}
    result = history.commit(sample | {"web.yaml": pod("web")}).run("check", "-v")
    assert "QOS901" not in result.stdout
    assert f"Fill in examples/{BASE}" in result.stdout
    assert "does not exist" not in result.stdout
