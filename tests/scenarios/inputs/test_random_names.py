"""Charts that name their pods randomly."""

import pytest

from tests.builders import pod

pytestmark = pytest.mark.slow


def render_names(repository, version, **templates):
    repository.write({f"templates/{name}.yaml": text for name, text in templates.items()})
    repository.write({"Chart.yaml": f"apiVersion: v2\nname: c\nversion: {version}.0.0\n"})
    return {item["name"] for item in repository.facts()["clusters"][0]["pods"]}


def test_names_are_stable_and_distinct(repository):
    hook = pod("test-{{ randAlphaNum 5 | lower }}")
    templates = {
        "twice": f"{hook}---\n{hook}",
        "once": hook,
        "nested": pod('{{ printf "job-%s" (randNumeric 8) }}'),
        "quoted": pod('{{ tpl "job-{{ randAlpha 8 | lower }}" . }}'),
        "variable": "{{ $suffix := randAlpha 6 | lower }}\n" + pod("job-{{ $suffix }}"),
        "time": pod('job-{{ now | date "150405.000000" }}'),
    }
    names = render_names(repository, 1, **templates)
    assert len(names) == 7
    assert render_names(repository, 2, **templates) == names


def test_pods_of_a_loop_stay_distinct(repository):
    loop = "{{ range until 3 }}\n---\n" + pod("job-{{ randAlpha 12 | lower }}") + "{{ end }}"
    assert len(render_names(repository, 1, loop=loop)) == 3
