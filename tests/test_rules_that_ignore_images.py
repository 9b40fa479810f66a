"""A rule with the trait `ignores-images` reads none of the fields that an image update can change.

Its examples get all those fields twice, with the values of an old and of a new release.
"""

import copy
import json
import re
from datetime import date

import pytest

from qoslint.cli.rule_examples import check_example
from qoslint.cluster.manifests.images import get_program
from qoslint.config.rule_pages import AFTER_DIR, BEFORE_DIR, RuleExample, RuleTrait
from qoslint.core.span import walk_fields
from qoslint.project.selection.image_updates import HARMLESS_FIELDS
from qoslint.source.document import parse_valid_documents
from tests.builders import build_object
from tests.conftest import BUILTIN_PLUGINS
from tests.project.builders import format_snapshot, tagged_deployment
from tests.rule_pages import PAGES, list_examples

EXAMPLES = [
    pytest.param(page, example, id=f"{page.code} {example.title}")
    for page in PAGES
    if RuleTrait.IGNORES_IMAGES in page.traits
    for example in list_examples(page)
]
OLD = "v1"
# A heap flag, and the word `jdk` in a tag, are what a rule is most likely to read in such a field.
NEW = "-Xmx64g"
NEW_TAG = "2-jdk"


def build_deployers(value):
    """Return the objects that have harmless fields, but no pods. They deploy nothing of ours."""
    source = {"repoURL": "https://git.example/other.git", "path": "web"}
    parameters = {"helm": {"parameters": [{"name": "tag", "value": value}]}}
    application = {"source": source | parameters, "destination": {"namespace": "other"}}
    chart = {"chart": "web", "sourceRef": {"kind": "HelmRepository", "name": "other"}}
    release = {"chart": {"spec": chart}, "values": {"tag": value}}
    objects = [
        build_object("Application", "other", "other", "argoproj.io/v1alpha1", spec=application),
        build_object("HelmRelease", "other", "other", "helm.toolkit.fluxcd.io/v2", spec=release),
    ]
    for obj in objects:
        obj["metadata"]["annotations"] = {"example.org/release": value}
    return objects


def set_container_fields(container, value):
    if value == NEW:
        container["image"] = f"mirror.example/{get_program(container.get('image', ''))}:{NEW_TAG}"
    for key in ("command", "args"):
        container[key] = [value] * len(container.get(key) or [value])
    variables = container.setdefault("env", [])
    variables.append({"name": "JAVA_TOOL_OPTIONS", "value": ""})
    for variable in variables:
        if "value" in variable:
            variable["value"] = value
    container.setdefault("envFrom", []).append({"configMapRef": {"name": "release"}})


def set_harmless_fields(original, value):
    """Return a copy of an object in which each harmless field exists, and depends on `value`."""
    obj = copy.deepcopy(original)
    for path, item in list(walk_fields(obj)):
        if path[-1] in ("containers", "initContainers"):
            for container in item:
                set_container_fields(container, value)
    owners = [obj, *(item for path, item in walk_fields(obj) if path[-1] == "template")]
    for owner in owners:
        metadata, version = owner.setdefault("metadata", {}), value.strip("-")
        labels = {"version": version, "app.kubernetes.io/version": version, "chart": version}
        metadata.setdefault("labels", {}).update(labels)
        metadata.setdefault("annotations", {})["checksum/config"] = value
    if obj["kind"] == "ConfigMap":
        obj["data"] = dict.fromkeys(obj.get("data", ()), value)
    return obj


def build_release(text, value):
    """Return the objects of a manifest with the harmless fields, or none for any other file."""
    documents = [document.data for document in parse_valid_documents("example.yaml", text)]
    if not all("kind" in document for document in documents):
        return []
    return [set_harmless_fields(obj, value) for obj in documents]


def build_shared_objects(example, value):
    texts = "\n".join(example.files.values())
    namespaces = sorted({"default", *re.findall(r"namespace: ([\w-]+)", texts)})
    data = {"JDK_JAVA_OPTIONS": value}
    config_maps = [build_object("ConfigMap", "release", name, data=data) for name in namespaces]
    return [*config_maps, *build_deployers(value)]


def dump(objects):
    """Write one line for each object, so that a finding keeps its line."""
    return "".join(f"---\n{json.dumps(obj)}\n" for obj in objects)


def build_files(example, directory, value):
    """Return the files of one revision of an example, with the harmless fields."""
    files = example.get_revision_files(directory)
    released = {name: dump(build_release(text, value)) or text for name, text in files.items()}
    return released | {"release.yaml": dump(build_shared_objects(example, value))}


def list_findings(page, example, base, head):
    files = head
    if example.is_change:
        files = {f"{BEFORE_DIR}{name}": text for name, text in base.items()}
        files |= {f"{AFTER_DIR}{name}": text for name, text in head.items()}
    report = check_example(RuleExample(example.title, files, {}), BUILTIN_PLUGINS)
    assert report.failed_checks == ()
    return [
        (item.severity, item.objects, item.field, item.message, item.help, item.shown_details)
        for item in report.findings
        if item.rule == page.code
    ]


def compare_releases(page, example):
    old_base, new_base = (build_files(example, BEFORE_DIR, value) for value in (OLD, NEW))
    old_head, new_head = (build_files(example, AFTER_DIR, value) for value in (OLD, NEW))
    findings = list_findings(page, example, old_base, old_head)
    is_reported = any(code == page.code for *_, code in example.parse_markers())
    assert bool(findings) == is_reported, "the example depends on a harmless field"
    new_findings = list_findings(page, example, new_base, new_head)
    assert new_findings == findings, "the findings depend on a harmless field"
    if example.is_change:
        update_findings = list_findings(page, example, old_head, new_head)
        assert update_findings == [], "the rule reports an image update"


@pytest.mark.parametrize(("page", "example"), EXAMPLES)
def test_harmless_fields_change_no_finding(page, example):
    compare_releases(page, example)


def test_rule_that_reads_a_heap_flag_could_not_have_the_trait():
    [page] = (page for page in PAGES if page.code == "QOS413")
    usage = {"shop/Deployment/web/app": {"memory": "100Mi", "days": 14, "oomKills": 0}}
    snapshot = json.loads(format_snapshot({}, date=str(date.today()))) | {"usage": usage}
    files = {
        ".qoslint.yaml": "{rules: {select: [QOS413]}, snapshot: live.yaml}",
        "live.yaml": json.dumps(snapshot),
        "web.yaml": tagged_deployment("web", memory="2Gi # ~ QOS413"),
    }
    with pytest.raises(AssertionError, match="the findings depend"):
        compare_releases(page, RuleExample("", files, {}))


@pytest.mark.parametrize("pattern", HARMLESS_FIELDS)
def test_each_harmless_field_differs_between_the_releases(pattern):
    example = RuleExample("", {"pod.yaml": "{kind: Pod, spec: {containers: [{image: a}]}}"}, {})
    releases = []
    for value in (OLD, NEW):
        objects = build_release(example.files["pod.yaml"], value)
        objects += build_shared_objects(example, value)
        releases.append(
            {
                ".".join(map(str, (obj["kind"], *path))): item
                for obj in objects
                for path, item in walk_fields(obj)
            }
        )
    old, new = releases
    assert any(re.fullmatch(pattern, field) and old[field] != new[field] for field in new)
