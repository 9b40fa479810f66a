"""The built-in injector profiles: data files, sizes and init containers."""

from __future__ import annotations

from importlib.resources import files

import pytest

from qoslint.cluster.mutation.injectors import load_injectors
from qoslint.cluster.mutation.webhooks import INJECTION_HINTS
from qoslint.core.schema import validate_json
from qoslint.source.document import load_yaml
from tests.cluster.mutation.conftest import (
    BURSTABLE_OR_GUARANTEED,
    INJECTORS,
    TRIGGERS,
    WITHOUT_INIT,
    enable_injector,
    list_classes,
    list_containers,
    make_size_annotations,
)

DATA_FILES = sorted(
    (files("qoslint") / "data" / "injectors").iterdir(), key=lambda data_file: data_file.name
)


class TestProfiles:
    @pytest.mark.parametrize("data_file", DATA_FILES, ids=lambda data_file: data_file.name)
    def test_data_file_matches_schema_and_injector_name(self, data_file):
        profile = load_yaml(data_file.read_text("utf-8"))
        assert list(validate_json(profile, "injector")) == []
        assert data_file.name == f"{profile['name']}.yaml"
        assert profile["sources"]
        assert profile["versions"]

    def test_builtin_injectors_match_documentation(self):
        assert set(INJECTORS) == {
            *TRIGGERS,
            "consul",
            "datadog",
            "gcsfuse",
            "kuma",
            "opentelemetry",
        }

    @pytest.mark.parametrize("name", INJECTORS)
    def test_hints_cover_every_injection_trigger(self, name):
        for rule in INJECTORS[name].selection:
            if rule.inject:
                condition = rule.condition
                requirements = (
                    *condition.labels,
                    *condition.annotations,
                    *condition.namespace_labels,
                    *condition.namespace_annotations,
                )
                assert any(
                    hint in requirement.key
                    for requirement in requirements
                    for hint in INJECTION_HINTS
                )

    def test_custom_profile_overrides_builtin(self):
        custom = {"name": "istio", "selection": [{"inject": True}], "containers": []}
        assert load_injectors([custom])["istio"].containers == ()
        assert load_injectors([custom])["linkerd"] is INJECTORS["linkerd"]


@pytest.mark.parametrize("name", TRIGGERS)
class TestSizes:
    """A pod that is Guaranteed as written, in a mesh."""

    def test_default_sizes_make_pod_burstable(self, name, write_pod, evaluate):
        write_pod(**enable_injector(name))
        evaluated = evaluate(name)
        assert list_classes(evaluated) == ["Burstable"]
        assert evaluated.effective.injected_containers

    def test_all_size_annotations_keep_pod_guaranteed(self, name, write_pod, evaluate):
        write_pod(**enable_injector(name, *make_size_annotations(name)))
        evaluated = evaluate(name)
        assert list_classes(evaluated) == ["Guaranteed"]
        assert evaluated.admitted is True

    def test_missing_limit_makes_pod_burstable(self, name, write_pod, evaluate):
        for omitted in (1, 3):  # omit a limit, because an omitted request defaults to it
            annotations = [
                size for index, size in enumerate(make_size_annotations(name)) if index != omitted
            ]
            write_pod(**enable_injector(name, *annotations))
            assert list_classes(evaluate(name)) == ["Burstable"]

    def test_request_below_limit_makes_pod_burstable(self, name, write_pod, evaluate):
        write_pod(**enable_injector(name, *make_size_annotations(name, request="50m")))
        assert list_classes(evaluate(name)) == ["Burstable"]

    def test_undeclared_injector_makes_class_unknown(self, name, write_pod, evaluate):
        write_pod(**enable_injector(name))
        evaluated = evaluate()
        assert list_classes(evaluated) == BURSTABLE_OR_GUARANTEED
        assert evaluated.unknowns == (f"injection by {INJECTORS[name].product}",)
        assert evaluated.admitted is True

    def test_declaring_other_injector_leaves_class_unknown(self, name, write_pod, evaluate):
        write_pod(**enable_injector(name))
        other = "dapr" if name != "dapr" else "istio"
        assert list_classes(evaluate(other)) == BURSTABLE_OR_GUARANTEED

    def test_pod_without_trigger_is_not_injected(self, name, write_pod, write_namespace, evaluate):
        write_pod()
        write_namespace()
        evaluated = evaluate(name)
        assert list_containers(evaluated) == [("container", "app")]
        assert list_classes(evaluated) == ["Guaranteed"]

    def test_steps_name_injector(self, name, write_pod, evaluate):
        write_pod(**enable_injector(name, *make_size_annotations(name)))
        steps = evaluate(name).effective.steps
        added = {step.path[:2] for step in steps if step.actor == name and step.path[-1] == "name"}
        assert added == {path for path, _ in evaluate(name).effective.injected_containers}


@pytest.mark.parametrize("name", WITHOUT_INIT)
def test_annotation_disables_init_container(name, write_pod, evaluate):
    write_pod(**enable_injector(name))
    types = {kind for kind, _ in list_containers(evaluate(name))}
    write_pod(**enable_injector(name, WITHOUT_INIT[name]))
    assert "init" in types
    assert "init" not in {kind for kind, _ in list_containers(evaluate(name))}


@pytest.mark.parametrize("name", WITHOUT_INIT)
def test_size_annotations_apply_to_init_container(name, write_pod, evaluate):
    write_pod(**enable_injector(name, *make_size_annotations(name, request="70m", limit="80m")))
    effective = evaluate(name).effective
    for _, container in effective.pod.containers_with_paths():
        if container.name != "app":
            assert str(container.resources.requests["cpu"]) == "70m"
            assert str(container.resources.limits["cpu"]) == "80m"
