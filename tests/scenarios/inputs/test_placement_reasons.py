"""Why a pod is in its cluster, and the corrections that `explain` and `clusters -v` print."""

import json
import re

import pytest

from qoslint.core.schema import validate_json
from tests.pasting import CONFIG, paste
from tests.scenarios.inputs.builders import (
    LIMITS,
    REMOTES,
    app,
    chart,
    flux,
    list_pods,
    sized_pod,
)

FLUX = {
    "clusters/prod/flux-system/sync.yaml": flux("flux-system", "clusters/prod"),
    "clusters/prod/apps.yaml": flux("apps", "apps/prod"),
    "apps/prod/kustomization.yaml": "resources: [web.yaml]",
    "apps/prod/web.yaml": sized_pod("web"),
}
WIKI = {
    "apps/prod/wiki/kustomization.yaml": "resources: [wiki.yaml]",
    "apps/prod/wiki/wiki.yaml": sized_pod("wiki"),
}
ARGO = {CONFIG: REMOTES, "argocd/web.yaml": app("web", "web"), "web/web.yaml": sized_pod("web")}
WIKI_CHART = chart(sized_pod("wiki", "{{ .Values.size }}"), prod="size: 1Gi")
CHARTS = "charts:\n- path: chart\n  environments:\n    prod: {values: [values-prod.yaml]}\n"
BY_FLUX = (
    "By Kustomization flux-system/apps (clusters/prod/apps.yaml:5), "
    "from the entry point clusters/prod/flux-system/sync.yaml."
)
NO_DEPLOYER = "qoslint found no Argo CD or Flux object for it. A script may apply it."
IN_PROD = "Its cluster is unknown, and its path suggests the environment prod."


def run(history, *arguments):
    result = history.run(*arguments)
    assert result.exit_code == 0, result.output or result.exception
    return result.stdout


def explain(history, *arguments):
    """Return the answer "Deployed" and the help."""
    text = run(history, "explain", *arguments)
    answer = re.search(r"^Deployed:(.*?)\n\n", text, re.M | re.S)[1]
    return " ".join(answer.split()), " ".join(text.partition("help:")[2].split())


@pytest.mark.parametrize(
    ("files", "name", "expected"),
    [
        pytest.param(FLUX, "web", BY_FLUX, id="deployed"),
        pytest.param(ARGO, "web", "By Application argocd/web (argocd/web.yaml:5).", id="root"),
        pytest.param(
            ARGO | {"more/wiki.yaml": app("wiki", "wiki"), "wiki/wiki.yaml": sized_pod("wiki")},
            "web",
            "By Application argocd/web (argocd/web.yaml:5). "
            "qoslint guesses that its entry point is applied, and to which cluster.",
            id="guessed cluster",
        ),
        pytest.param(
            FLUX | WIKI,
            "wiki",
            "Flux does not deploy apps/prod/wiki/kustomization.yaml, because "
            f"apps/prod/kustomization.yaml does not list it. {IN_PROD}",
            id="omitted overlay",
        ),
        pytest.param(
            FLUX
            | {
                "apps/prod/kustomization.yaml": "resources: [web.yaml, team]",
                "apps/prod/team/kustomization.yaml": "resources: [db.yaml]",
                "apps/prod/team/db.yaml": sized_pod("db"),
                "apps/prod/team/wiki/ks.yaml": flux("wiki", "wiki"),
                "wiki/wiki.yaml": sized_pod("wiki"),
            },
            "wiki",
            "Flux does not deploy apps/prod/team/wiki/ks.yaml, because "
            f"apps/prod/team/kustomization.yaml does not list it. {IN_PROD}",
            id="omitted deployer",
        ),
        pytest.param(
            ARGO
            | {
                "argocd/web.yaml": app(
                    "web", "web", source="directory: {recurse: true, exclude: wiki.yaml}"
                ),
                "web/wiki.yaml": sized_pod("wiki"),
            },
            "wiki",
            "Argo CD does not deploy web/wiki.yaml, because what it deploys from web omits it.",
            id="omitted by a pattern",
        ),
        pytest.param(
            ARGO | {"examples/app.yaml": app("wiki", "wiki"), "wiki/a.yaml": sized_pod("wiki")},
            "wiki",
            "qoslint assumes that nothing deploys examples/app.yaml, "
            "because its path suggests an example.",
            id="left out",
        ),
        pytest.param(
            ARGO | {"tools/wiki.yaml": sized_pod("wiki")},
            "wiki",
            "As far as qoslint can tell, Argo CD does not deploy tools/wiki.yaml, "
            "but a script may.",
            id="unreached",
        ),
        pytest.param(
            FLUX | {"more/ks.yaml": flux("wiki", "wiki"), "wiki/wiki.yaml": sized_pod("wiki")},
            "wiki",
            "Kustomization flux-system/wiki (more/ks.yaml:5) declares it, but as far as qoslint "
            "can tell, nothing deploys that file to a cluster.",
            id="deployer in no cluster",
        ),
        pytest.param(
            ARGO | {"argocd/web.yaml": app("web", "web", source="plugin: {name: mine}")},
            "web",
            "Perhaps by Application argocd/web (argocd/web.yaml), which qoslint could not render.",
            id="deployer with a plugin",
        ),
        pytest.param(
            {
                "clusters/prod/apps.yaml": flux("apps", "web"),
                "clusters/prod/wiki.yaml": sized_pod("wiki"),
                "web/web.yaml": sized_pod("web"),
            },
            "wiki",
            "qoslint assumes that Flux syncs clusters/prod, which contains "
            "clusters/prod/wiki.yaml. "
            "qoslint guesses that its entry point is applied, and to which cluster.",
            id="no bootstrap",
        ),
        pytest.param({"web.yaml": sized_pod("web")}, "web", NO_DEPLOYER, id="plain"),
        pytest.param(
            WIKI_CHART,
            "wiki",
            f"{NO_DEPLOYER} Its cluster is unknown, and the path of chart/values-prod.yaml "
            "suggests the environment prod.",
            id="values file",
        ),
        pytest.param(
            {
                CONFIG: "clusters:\n- name: eu\n  paths:\n  - db\n  - web\n",
                "db/db.yaml": sized_pod("db"),
                "web/web.yaml": sized_pod("web"),
            },
            "web",
            "It is in cluster eu, because .qoslint.yaml:5 lists web.",
            id="listed",
        ),
        pytest.param(
            ARGO | {CONFIG: REMOTES + "clusters: [{name: eu, paths: [web]}]"},
            "web",
            "By Application argocd/web (argocd/web.yaml:5). "
            "It is in cluster eu, because .qoslint.yaml:2 lists web.",
            id="listed directory",
        ),
        pytest.param(
            FLUX | WIKI | {CONFIG: "clusters: [{name: eu, paths: [apps/prod/wiki]}]"},
            "wiki",
            "It is in cluster eu, because .qoslint.yaml:1 lists apps/prod/wiki.",
            id="listed although omitted",
        ),
        pytest.param(
            FLUX | {CONFIG: "clusters: [{name: prod}]", "tools/prod/a.yaml": sized_pod("wiki")},
            "wiki",
            "As far as qoslint can tell, Flux does not deploy tools/prod/a.yaml, but a script may. "
            "It is in cluster prod, because its path suggests the environment prod, which "
            ".qoslint.yaml:1 declares as a cluster.",
            id="adopted",
        ),
        pytest.param(
            FLUX | WIKI_CHART | {CONFIG: CHARTS},
            "wiki",
            "It is in cluster prod, because .qoslint.yaml:4 lists it for the environment prod.",
            id="configured release",
        ),
        pytest.param(
            WIKI_CHART | {CONFIG: CHARTS.replace("prod:", "default:")},
            "wiki",
            "Its cluster is unknown, and .qoslint.yaml:4 lists it for the environment default.",
            id="configured default release",
        ),
        pytest.param(
            chart(app("wiki", "wiki", "name: eu"), prod="size: 1Gi")
            | {CONFIG: CHARTS + REMOTES, "wiki/a.yaml": sized_pod("wiki")},
            "wiki",
            "By Application argocd/wiki (chart/templates/all.yaml:5), "
            "from the entry point chart/Chart.yaml.",
            id="destination of a configured release",
        ),
    ],
)
def test_explain_says_what_deploys_a_pod(history, files, name, expected):
    history.commit(files)
    assert explain(history, name)[0] == expected


def test_a_command_without_a_cluster_has_a_reason(history):
    commands = "commands: [{run: [cat, wiki.txt], file: wiki.txt}]"
    history.commit({CONFIG: commands, "wiki.txt": sized_pod("wiki")})
    answer, _ = explain(history, "wiki", "--allow-exec")
    advice = " ".join(run(history, "clusters", "-v", "--allow-exec").split())
    assert "If it is not deployed, delete its entry from .qoslint.yaml" in advice
    assert answer == "The configuration lists it, but names no cluster."


def test_an_export_of_a_cluster_is_named(history):
    metadata = {"name": "wiki", "namespace": "shop", "uid": "0a", "resourceVersion": "7"}
    spec = {"containers": [{"name": "app", "image": "app"}]}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}
    history.commit({"live.json": json.dumps(pod | {"status": {"phase": "Running"}})})
    assert explain(history, "wiki")[0].startswith("live.json is an export of a cluster")


def test_a_subdirectory_gets_the_same_answer(history):
    history.commit(FLUX | WIKI)
    assert explain(history, "wiki", "apps/prod/wiki") == explain(history, "wiki")


def test_equal_pods_share_one_explanation_with_a_reason_for_each_cluster(history):
    dev = {
        "clusters/dev/flux-system/sync.yaml": flux("flux-system", "clusters/dev"),
        "clusters/dev/apps.yaml": flux("apps", "apps/prod"),
    }
    history.commit(FLUX | dev)
    in_dev = BY_FLUX.replace("clusters/prod", "clusters/dev")
    assert explain(history, "web") == (f"For dev: {in_dev} For prod: {BY_FLUX}", "")


def test_both_commands_have_the_reason_as_data(history):
    history.commit(FLUX | WIKI)
    explanation = json.loads(run(history, "explain", "wiki", "--format=json"))
    clusters = json.loads(run(history, "clusters", "--format=json"))
    assert [*validate_json(explanation, "explain"), *validate_json(clusters, "clusters")] == []

    placement = explanation["pods"][0]["placement"]
    assert clusters["clusters"][-1]["targets"][0]["placement"] == placement
    assert (placement["deployment"], placement["rule"]) == ("omitted", "standalone")
    assert placement["evidence"]["file"] == "apps/prod/kustomization.yaml"


def test_clusters_gives_reasons_only_outside_the_real_clusters(history):
    history.commit(FLUX | WIKI)
    answer, advice = explain(history, "wiki")
    text = " ".join(run(history, "clusters", "-v").split())
    assert text.endswith(f"- apps/prod/wiki {answer} help: {advice}")
    assert "By Kustomization" not in text


def test_clusters_corrects_a_directory_of_manifests_as_a_whole(history):
    service = "{apiVersion: v1, kind: Service, metadata: {name: job}}"
    history.commit(FLUX | {"jobs/job.yaml": sized_pod("job"), "jobs/service.yaml": service})
    text = " ".join(run(history, "clusters", "-v").split())
    assert "paths: [jobs]," in text
    assert 'exclude: ["/jobs/"]' in text


def follow(history, sentence):
    """Edit the configuration as one sentence of the help says."""
    path = history.root / CONFIG
    history.commit({CONFIG: paste(path.read_text() if path.exists() else "", sentence)})


UNDEPLOYED = {
    "overlay": WIKI,
    "manifest": {"jobs/wiki.yaml": sized_pod("wiki")},
    "deployer": {"apps/prod/wiki/ks.yaml": flux("wiki", "wiki"), "wiki/a.yaml": sized_pod("wiki")},
    "overlay with a base": {
        "wiki/live/kustomization.yaml": "resources: [../base]",
        "wiki/base/kustomization.yaml": "resources: [wiki.yaml]",
        "wiki/base/wiki.yaml": sized_pod("wiki"),
    },
    "chart": chart(sized_pod("wiki")),
}
# Without its bootstrap, the cluster is a guess, which `paths` can replace.
GUESSED = {file: text for file, text in FLUX.items() if "flux-system" not in file}
CONFIGS = {
    "none": "",
    "init": None,
    "only entry": "clusters:\n- name: prod\n",
    "other entry": "exclude: [/x]\nclusters:\n- {name: standalone}\n",
}


@pytest.mark.parametrize("config", CONFIGS)
@pytest.mark.parametrize(
    "source",
    [pytest.param(i, marks=() if i == "overlay" else pytest.mark.slow) for i in UNDEPLOYED],
)
@pytest.mark.parametrize("is_deployed", [True, False], ids=["list", "exclude"])
def test_each_correction_works_as_printed(history, source, config, is_deployed):
    history.commit(GUESSED | UNDEPLOYED[source] | {"jobs/job.yaml": sized_pod("job")})
    text = run(history, "init") if config == "init" else CONFIGS[config]
    history.commit({CONFIG: text} if text else {})

    listing, _, exclusion = explain(history, "wiki")[1].partition(" If it is not deployed")
    follow(history, listing if is_deployed else exclusion)

    pods = {name: sorted(i.split()) for name, i in list_pods(history.repository).items() if i}
    assert pods == {"prod": ["web", "wiki"] if is_deployed else ["web"], "standalone": ["job"]}
    assert not any(item["complete"] for item in history.repository.facts()["clusters"])
    assert history.status("check", "--require-complete", "--fail-on=error") == 0


@pytest.mark.parametrize(
    ("sentence", "charts", "expected"),
    [
        (0, "", {"prod": "web wiki", "qa": "wiki"}),
        (1, CHARTS.replace("prod", "qa"), {"prod": "web", "qa": "wiki"}),
        (2, "", {"prod": "web"}),
    ],
    ids=["list", "exclude the release", "exclude the chart"],
)
def test_the_corrections_for_one_release_of_a_chart(history, sentence, charts, expected):
    history.commit(FLUX | WIKI_CHART | {"chart/values-qa.yaml": "size: 2Gi"})
    advice = re.split(r" (?=If )", explain(history, "wiki", "--cluster=standalone/prod")[1])
    assert ("other releases under `charts`" in advice[sentence]) is bool(charts)

    history.commit({CONFIG: charts})
    follow(history, advice[sentence])

    assert {name: pods for name, pods in list_pods(history.repository).items() if pods} == expected
    assert history.status("check", "--require-complete") == 0


def test_an_application_is_listed_under_its_destination(history):
    files = {
        CONFIG: f"{REMOTES}\nclusters:\n- name: prod\n",
        "root.yaml": app("root", "apps"),
        "apps/kustomization.yaml": "resources: [web.yaml]",
    }
    for name in ("web", "wiki"):
        files[f"apps/{name}.yaml"] = app(name, name, "name: prod")
        files[f"{name}/a.yaml"] = sized_pod(name)
    history.commit(files)

    follow(history, explain(history, "wiki")[1].partition(" If it is not deployed")[0])

    assert sorted(list_pods(history.repository)["prod"].split()) == ["web", "wiki"]


def test_a_listing_keeps_the_kubernetes_version_of_its_entry(history):
    files = {
        CONFIG: f'{REMOTES}\nclusters:\n- name: prod\n  kubernetes: "1.31"\n',
        "app.yaml": app("web", "chart", "name: prod"),
        "jobs/wiki.yaml": sized_pod("wiki"),
    }
    history.commit(files | chart(sized_pod("'v{{ .Capabilities.KubeVersion.Minor }}'")))

    follow(history, explain(history, "wiki")[1].partition(" If it is not deployed")[0])

    assert sorted(list_pods(history.repository)["prod"].split()) == ["v31", "wiki"]


def test_an_exclusion_spares_the_base_of_a_deployed_overlay(history):
    base = {
        "apps/prod/kustomization.yaml": "resources: [../base]",
        "apps/base/kustomization.yaml": "resources: [db.yaml]",
        "apps/base/db.yaml": sized_pod("db"),
        "apps/qa/kustomization.yaml": "resources: [../base]",
    }
    history.commit(FLUX | base)
    assert '`exclude: ["/apps/qa/"]`' in explain(history, "db", "--cluster=qa")[1]


def test_a_pod_that_two_entry_points_deploy_names_the_exclusion_of_each(history):
    history.commit(ARGO | {"argocd/v1.yaml": app("v1", "v1"), "v1/a.yaml": sized_pod("web", "1Gi")})

    first, second = explain(history, "web")[1].split(" help: ")
    assert first.startswith("If nothing applies argocd/v1.yaml")
    assert second.startswith("If nothing applies argocd/web.yaml")
    follow(history, first)

    assert list_pods(history.repository)["in-cluster"] == "web"


def test_an_entry_point_is_excluded_without_what_it_deploys(history):
    setup = {
        "setup/kustomization.yaml": "resources: [wiki.yaml, web.yaml]",
        "setup/wiki.yaml": app("wiki", "wiki"),
        "setup/web.yaml": sized_pod("web", "1Gi"),
        "wiki/a.yaml": sized_pod("wiki"),
    }
    history.commit(ARGO | setup)
    assert '`exclude: ["/setup/kustomization.yaml"]`' in explain(history, "web")[1]


def test_no_exclusion_if_one_entry_point_deploys_both_definitions(history):
    again = {"clusters/prod/v1.yaml": flux("v1", "v1"), "v1/a.yaml": sized_pod("web", "1Gi")}
    history.commit(FLUX | again)
    assert "exclude" not in run(history, "explain", "web")


CLAIM = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}}"


@pytest.mark.parametrize("command", [("clusters", "-v"), ("explain", "db", "-v")])
def test_manifests_that_are_listed_singly_include_their_claim(history, command):
    history.commit({"db.yaml": sized_pod("db"), "claim.yaml": CLAIM, "mkdocs.yml": "site: a"})
    assert "paths: [claim.yaml, db.yaml]," in " ".join(run(history, *command).split())


@pytest.mark.parametrize("directory", ["apps", "examples"], ids=["omitted", "left out"])
def test_listing_one_application_leaves_its_siblings_out(history, directory):
    files = {
        CONFIG: REMOTES,
        "root.yaml": app("root", "apps"),
        "apps/kustomization.yaml": "resources: [web.yaml]",
    }
    for name, parent in {"web": "apps", "wiki": directory, "mail": directory}.items():
        files[f"{parent}/{name}.yaml"] = app(name, name, "name: prod")
        files[f"{name}/a.yaml"] = sized_pod(name)
    history.commit(files)

    follow(history, explain(history, "wiki")[1].partition(" If it is not deployed")[0])

    pods = list_pods(history.repository)
    assert (sorted(pods["prod"].split()), pods["standalone"]) == (["web", "wiki"], "mail")


def test_a_new_entry_adopts_no_other_source_of_its_environment(history):
    history.commit(FLUX | {f"{name}/prod/a.yaml": sized_pod(name) for name in ("wiki", "mail")})

    follow(history, explain(history, "wiki")[1].partition(" If it is not deployed")[0])

    pods = list_pods(history.repository)
    assert (sorted(pods["prod"].split()), pods["standalone/prod"]) == (["web", "wiki"], "mail")


def test_a_limit_range_gets_no_cluster_without_pods(history):
    history.commit({"platform/limits.yaml": LIMITS, "web/web.yaml": sized_pod("web")})
    text = " ".join(run(history, "clusters", "-v").split())
    assert "together with the pods that it applies to" in text
    assert re.findall(r"paths: \[(.*?)\]", text) == ["web/web.yaml"]


def test_a_source_whose_pods_are_not_rendered_gets_a_cluster(history):
    other = flux("remote", "apps").replace("name: flux-system}", "name: other}")
    files = {
        "platform/kustomization.yaml": "resources: [limits.yaml, remote.yaml]",
        "platform/limits.yaml": LIMITS,
        "platform/remote.yaml": other,
    }
    history.commit(files | {"web/web.yaml": sized_pod("web")})
    text = " ".join(run(history, "clusters", "-v").split())
    assert "together with the pods that it applies to" not in text
    assert "platform" in re.findall(r"paths: \[(.*?)\]", text)
