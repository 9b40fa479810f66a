"""The `injectors` lists of the config."""

import pytest

CONTAINER = "{name: a, in: containers}"


def make_profile(**overrides):
    defaults = {"name": "own", "selection": "[{inject: true}]", "containers": f"[{CONTAINER}]"}
    return "{" + ", ".join(f"{key}: {value}" for key, value in (defaults | overrides).items()) + "}"


def load_injectors(repository, *entries, top="injectors"):
    lines = "".join(f"- {entry}\n" for entry in entries)
    (spec,) = repository.load_text(f"{top}:\n{lines}").clusters
    return spec.injectors


def test_accepts_named_and_inline_injectors(repository):
    injectors = load_injectors(repository, "istio", make_profile())
    assert [injector.name for injector in injectors] == ["istio", "own"]
    assert injectors[1].product == "own"


def test_clusters_inherit_top_level_injectors(repository):
    first, second, third = repository.load_text(
        """\
        injectors: [istio]
        clusters:
        - {name: a, paths: [.]}
        - {name: b, paths: [.], injectors: [linkerd, dapr]}
        - {name: c, paths: [.], injectors: []}
        """
    ).clusters
    assert [injector.name for injector in first.injectors] == ["istio"]
    assert [injector.name for injector in second.injectors] == ["linkerd", "dapr"]
    assert third.injectors == ()


def test_injectors_add_no_notice(repository):
    config = repository.load_text("clusters:\n- {name: a, paths: [.], injectors: [istio]}\n")
    assert config.notices == ()


@pytest.mark.parametrize(
    ("entries", "message"),
    [
        (
            ["linkerd", "isto"],
            "3: injectors[1] refers to unknown injector 'isto', did you mean 'istio'?",
        ),
        (["istio", "istio"], "3: injectors[1] duplicates injector 'istio'"),
        (
            ["istio", make_profile(name="istio")],
            "3: injectors[1] duplicates injector 'istio'",
        ),
        ([make_profile(selction="[]")], "unknown key 'selction' in injectors[0]"),
        (["{name: a, containers: []}"], "2: missing key 'selection' in injectors[0]"),
        (
            [
                make_profile(
                    containers="[{name: a, in: containers, resources: {limits: {cpu: much}}}]"
                )
            ],
            "2: injectors[0].containers[0].resources.limits.cpu is not a valid quantity",
        ),
        (
            [make_profile(containers="[{name: a, in: containers, restartPolicy: Always}]")],
            "2: injectors[0].containers[0].restartPolicy is only valid for an init container",
        ),
        (
            [make_profile(selection="[{inject: true, labels: ['a in b']}]")],
            "labels[0] must look like",
        ),
        ([make_profile(selection="[{inject: true, labels: [a b]}]")], "labels[0] must look like"),
        ([make_profile(selection="[{inject: maybe}]")], "selection[0].inject must be"),
        (
            [make_profile(containers="[{name: a, in: containers, annotations: {a: limit.cpu}}]")],
            "must look like 'requests.cpu'",
        ),
        (["1"], "injectors[0] must be"),
    ],
)
def test_reports_invalid_injector_with_line(repository, entries, message):
    text = "injectors:\n" + "".join(f"- {entry}\n" for entry in entries)
    assert message in repository.load_error(text)


@pytest.mark.parametrize(
    ("selector", "labels", "matches"),
    [
        ("a", {"a": ""}, True),
        ("a", {}, False),
        ("'!a'", {}, True),
        ("'!a'", {"a": "b"}, False),
        ("a=b", {"a": "b"}, True),
        ("a=b", {}, False),
        ("a=", {"a": ""}, True),
        ("a!=b", {}, True),
        ("a!=b", {"a": "b"}, False),
        ('"a=b\\n"', {"a": "b"}, True),
        ("'a in (b,c)'", {"a": "c"}, True),
        ("'a in (b,c)'", {"a": "d"}, False),
        ("'a notin (b,)'", {"a": ""}, False),
        ("'a notin (b,)'", {}, True),
    ],
)
def test_conditions_use_label_selector_syntax(repository, selector, labels, matches):
    (injector,) = load_injectors(
        repository, make_profile(selection=f"[{{inject: true, labels: [{selector}]}}]")
    )
    (requirement,) = injector.selection[0].condition.labels
    assert requirement.matches(labels) is matches
