"""Rules, kinds, node profiles and injectors contributed by plugins."""

import inspect
from pathlib import Path

import pytest

from qoslint.api import Project
from qoslint.cluster.manifests.kinds import build_kind_registry, load_builtin_kinds
from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.config.plugins import HOOK_FIELDS
from qoslint.engine.plugin_validation import call_hooks, validate_contribution
from qoslint.plugin import hooks
from qoslint.project import builtin_plugin
from qoslint.project.plugin_loader import load_builtin_plugins, load_plugins
from qoslint.project.run_spec import RunSpec
from qoslint.project.selection.types import Selection


def test_hooks_match_contribution_fields():
    specified = [name for name in vars(hooks) if name.startswith("qoslint_")]
    assert specified == [f"qoslint_{field}" for field in HOOK_FIELDS]


def test_builtin_plugin_passes_validation():
    """Validating the built-in data is left to this test, to keep startup fast."""
    contribution = call_hooks(builtin_plugin, "qoslint")
    assert all((contribution.rule_packs, contribution.workload_kinds, contribution.reporters))
    assert validate_contribution(contribution) == contribution


def test_hooks_are_documented_and_take_no_arguments():
    for name, hook in vars(hooks).items():
        if name.startswith("qoslint_"):
            assert not inspect.signature(hook).parameters
            assert inspect.getdoc(hook)


def test_plugin_kind_overrides_builtin(installation):
    installation.add_plugin(
        """
        @hookimpl
        def qoslint_workload_kinds():
            mine = {"groups": ["argoproj.io"], "kinds": ["Rollout"], "builtBy": "Acme"}
            return ({"source": "https://acme.example", "kinds": (mine,)},)
        """
    )
    kinds = load_plugins().kinds
    assert kinds.find("argoproj.io", "Rollout").built_by == "Acme"
    assert len(kinds.table) == len(build_kind_registry(load_builtin_kinds()).table)


def test_config_can_use_plugin_node_profile(installation, repository):
    installation.add_plugin(
        """
        @hookimpl
        def qoslint_node_profiles():
            return [{"name": "acme/large", "capacity": {"memory": "64Gi"}, "version": "1.35"}]
        """
    )
    repository.write({".qoslint.yaml": "nodes:\n- acme/large\n"})
    (node,) = load_config(find_project([str(repository.root)]), load_plugins()).clusters[0].nodes
    assert (node.name, str(node.version), node.memory_bytes) == ("acme/large", "1.35", 64 * 2**30)
    assert node.ref.path == ("nodes", 0)


def test_config_can_use_plugin_injector(installation, repository):
    installation.add_plugin(
        """
        @hookimpl
        def qoslint_injectors():
            containers = ({"name": "acme", "in": "containers"},)
            selection = [{"inject": True, "labels": ["acme=yes"]}]
            yield {"name": "acme", "selection": selection, "containers": containers}
        """
    )
    repository.write({".qoslint.yaml": "injectors:\n- acme\n- istio\n"})
    injectors = (
        load_config(find_project([str(repository.root)]), load_plugins()).clusters[0].injectors
    )
    assert [injector.name for injector in injectors] == ["acme", "istio"]
    assert [container.name for container in injectors[0].containers] == ["acme"]


def test_plugin_cannot_mutate_loaded_data(installation):
    module = installation.add_plugin(
        """
        PROFILE = {"name": "a", "capacity": {"memory": "1Gi"}}
        @hookimpl
        def qoslint_node_profiles():
            return [PROFILE]
        """
    )
    plugins = load_plugins()
    __import__(module).PROFILE["capacity"]["memory"] = "2Gi"
    assert plugins.node_profiles["a"]["capacity"] == {"memory": "1Gi"}


def test_page_can_reuse_builtin_check(installation, repository):
    installation.add_plugin(
        """
        @hookimpl
        def qoslint_rule_packs():
            return [RulePack("acme", Path(__file__).parent / "pages")]
        """
    )
    installation.write(
        {
            "pages/ACME102-small-memory.md": """\
            ---
            summary: Memory is below 1 MiB.
            severity: error
            confidence: likely
            in: default
            since: 1.0.0
            check: tiny_memory
            options:
              floor: {description: The least, type: quantity, default: 1Mi}
            ---
            # Small memory
            """
        }
    )
    memory = "{requests: {memory: 1Ki}}"
    repository.write(
        {
            "app.yaml": f"""\
            apiVersion: v1
            kind: Pod
            metadata: {{name: app}}
            spec: {{containers: [{{name: app, image: x, resources: {memory}}}]}}
            """
        }
    )
    project = find_project([str(repository.root)])
    report = (
        Project(RunSpec(load_config(project, load_plugins()), Selection(project.paths)))
        .check()
        .report
    )
    assert [finding.rule for finding in report.findings] == ["ACME102"]


@pytest.mark.parametrize("field", ["formats", "node_profiles"])
def test_registry_mappings_are_read_only(field):
    with pytest.raises(TypeError):
        getattr(load_builtin_plugins(), field)["a"] = "b"


def test_every_hook_is_documented():
    guide = (Path(__file__).parents[2] / "docs/guides/custom-rules.md").read_text("utf-8")
    assert [field for field in HOOK_FIELDS if f"| `qoslint_{field}` |" not in guide] == []
