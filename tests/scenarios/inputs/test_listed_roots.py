"""Configured clusters that list their root Applications, and many configured clusters."""

import pytest

from qoslint.cluster.manifests.objects import KubeObject
from tests.scenarios.inputs.builders import LIMITS, REMOTES, app, flux, list_pods, sized_pod

CLUSTERS = """\
clusters:
  - {name: lab, paths: [roots/lab/start.yaml]}
  - {name: live, paths: [roots/live/start.yaml]}
  - {name: standalone}
"""
ROOTS = {
    ".qoslint.yaml": REMOTES + CLUSTERS,
    "roots/kustomization.yaml": "resources: [lab/start.yaml, live/start.yaml]",
    "roots/lab/start.yaml": app("lab", "lab"),
    "roots/live/start.yaml": app("live", "live"),
    "lab/pod.yaml": sized_pod("a"),
    "live/pod.yaml": sized_pod("b"),
}


@pytest.mark.parametrize("options", [(), ("--cluster=live",), ("--cluster=live", "--since=HEAD")])
def test_check_says_why_a_configured_cluster_is_empty(history, options):
    text = " ".join(history.commit(ROOTS).run("check", *options).stdout.split())
    assert "Cluster live gets none of the applications under its `paths`" in text
    assert "If nothing applies roots/kustomization.yaml, add it to `exclude`" in text


def test_the_hook_does_not_repeat_that_a_cluster_is_empty(history):
    history.commit(ROOTS).repository.write({"lab/pod.yaml": sized_pod("a", "1Gi")})
    history.git("add", "--all")
    assert "gets none" not in history.run("check", "--staged", "--quiet").stdout


def test_an_excluded_kustomization_stays_excluded_above_a_listed_path(repository):
    config = f"{REMOTES}{CLUSTERS}exclude: [/roots/kustomization.yaml]"
    repository.write(ROOTS | {".qoslint.yaml": config})
    assert list_pods(repository) == {"lab": "a", "live": "b"}


def test_usage_can_name_a_cluster_with_an_equals_sign(history):
    usage = "NAMESPACE POD NAME CPU(cores) MEMORY(bytes)\nshop web c 5m 50Mi\n"
    root = app("web", "web", 'server: "https://proxy.example?cluster=east"')
    files = {"root.yaml": root, "web/pod.yaml": sized_pod("web"), "top.txt": usage}
    history.commit(files | {".qoslint.yaml": REMOTES})

    result = history.run("explain", "web", "--usage", "proxy.example?cluster=east=top.txt")

    assert "5m / 50Mi" in result.stdout


@pytest.mark.slow
@pytest.mark.parametrize(
    ("has_flux", "listed"), [(False, "sites"), (True, "sites"), (True, "clusters")]
)
def test_the_work_for_a_cluster_does_not_grow_with_the_others(
    repository, monkeypatch, has_flux, listed
):
    lookups = []
    find_route = KubeObject.route.fget
    monkeypatch.setattr(
        KubeObject, "route", property(lambda obj: lookups.append(obj) or find_route(obj))
    )

    def count_lookups(clusters):
        for number in range(clusters):
            site = f"sites/s{number}"
            repository.write({f"{site}/all.yaml": sized_pod("web", "1Gi") + LIMITS})
            if has_flux:
                repository.write({f"clusters/s{number}/apps.yaml": flux("apps", site)})
        repository.write({".qoslint.yaml": f"clusters: [{{each: '{listed}/*'}}]"})
        lookups.clear()
        assert sum(repository.check().coverage.pods.values()) == clusters
        return len(lookups)

    assert count_lookups(4) * 4 >= count_lookups(16)
