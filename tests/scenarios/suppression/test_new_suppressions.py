"""QOS007 for new comments, annotations and exceptions."""

import pytest

from qoslint.engine.suppression import matching
from tests.scenarios.builders import (
    IGNORE_COMMENT,
    RULES,
    WEB_FINDING,
    add_ignore_comments,
    make_annotated_deployment,
    make_deployment,
    make_exception,
    make_exceptions_config,
)


def test_reports_new_comment_with_finding_and_reason(history, list_new_suppressions):
    history.commit({".qoslint.yaml": RULES, "a.yaml": make_deployment()})
    history.commit({"a.yaml": add_ignore_comments(make_deployment(), {17: "after"})})
    ((file, line, message),) = list_new_suppressions()
    assert (file, line) == ("a.yaml", 17)
    assert message.startswith(
        f"Since HEAD~1, this comment suppresses 1 error: {WEB_FINDING} (requests.memory of "
        "Deployment shop/web is 400, which is 400 bytes"
    )
    assert message.endswith("No expiry, reason: 'the load test wants it'.")


def test_reports_comment_once_with_count(history, list_new_suppressions):
    history.commit({".qoslint.yaml": RULES, "a.yaml": make_deployment()})
    text = add_ignore_comments(make_deployment(), {12: "above"})
    history.commit({"a.yaml": text.replace("] the load test wants it", "] until 9999-01-01")})
    ((file, line, message),) = list_new_suppressions()
    assert (file, line) == ("a.yaml", 12)
    assert message == (
        f"Since HEAD~1, this comment suppresses 2 errors: {WEB_FINDING}. Expires 9999-01-01, no "
        "reason."
    )


def test_reports_comment_in_new_file(history, list_new_suppressions):
    history.commit({".qoslint.yaml": RULES, "b.yaml": "a: 1\n"})
    history.commit({"a.yaml": add_ignore_comments(make_deployment(), {17: "after"})})
    assert [finding[:2] for finding in list_new_suppressions()] == [("a.yaml", 17)]


def test_ignores_unused_comment(history, list_new_suppressions):
    valid = make_deployment().replace(": 400", ": 400Mi")
    history.commit({".qoslint.yaml": RULES, "a.yaml": valid})
    history.commit({"a.yaml": add_ignore_comments(valid, {17: "after"})})
    assert list_new_suppressions() == []


@pytest.mark.parametrize(
    "edit",
    [
        lambda text: {"a.yaml": f"# one\n# two\n{text}"},
        lambda text: {"b/a.yaml": text},
        lambda text: {"a.yaml": text.replace("name: web", "name: shop")},
        lambda text: {"b.yaml": f"# one\n{text.replace('name: web', 'name: shop')}"},
    ],
    ids=[
        "lines moved",
        "file renamed",
        "workload renamed",
        "file and workload renamed",
    ],
)
def test_ignores_comment_on_unchanged_line(history, list_new_suppressions, edit):
    text = add_ignore_comments(make_deployment(), {17: "after"})
    history.commit({".qoslint.yaml": RULES, "a.yaml": text})
    files = edit(text)
    history.commit(files, *(["a.yaml"] if "a.yaml" not in files else []))
    assert list_new_suppressions() == []


def test_existing_comment_covers_new_finding_in_its_block(history, list_new_suppressions):
    text = add_ignore_comments(make_deployment(), {12: "after"})
    history.commit({".qoslint.yaml": RULES, "a.yaml": text.replace("memory: 400", "cpu: 1", 1)})
    history.commit({"a.yaml": text})
    assert list_new_suppressions() == []


def test_comment_moved_to_other_container_is_new(history, list_new_suppressions):
    history.commit(
        {".qoslint.yaml": RULES, "a.yaml": add_ignore_comments(make_deployment(), {17: "after"})}
    )
    history.commit({"a.yaml": add_ignore_comments(make_deployment(), {22: "after"})})
    assert [finding[:2] for finding in list_new_suppressions()] == [("a.yaml", 22)]


@pytest.mark.parametrize("directive", ["[QOS808, QOS701]", "[QOS701] until 9999-01-01"])
def test_reports_edited_comment_once(history, list_new_suppressions, directive):
    config = RULES.replace("QOS701", "QOS701, QOS808")
    text = add_ignore_comments(make_deployment(), {1: "after"})
    history.commit({".qoslint.yaml": config, "a.yaml": text})
    history.commit({"a.yaml": text.replace("[QOS701]", directive)})
    assert [finding[:2] for finding in list_new_suppressions()] == [("a.yaml", 1)]


def test_reports_exception_at_its_line(history, list_new_suppressions):
    old = make_exception("x/Pod/y")
    history.commit({".qoslint.yaml": make_exceptions_config(old), "a.yaml": make_deployment()})
    history.commit({".qoslint.yaml": make_exceptions_config(old, make_exception())})
    message = (
        "Since HEAD~1, this exception suppresses QOS701 on shop/Deployment/web. No expiry, "
        "reason: 'the load test'."
    )
    assert list_new_suppressions() == [(".qoslint.yaml", 5, message)]


@pytest.mark.parametrize(
    ("before", "count"),
    [
        (make_exception(extra=", container: app"), 1),
        (make_exception("shop/Deployment/wob"), 1),
        (make_exception(extra=", expires: '9998-01-01'"), 1),
        (make_exception(extra=" of last year"), 0),
    ],
)
def test_reports_exception_if_more_than_its_reason_changed(
    history, list_new_suppressions, before, count
):
    history.commit({".qoslint.yaml": make_exceptions_config(before), "a.yaml": make_deployment()})
    history.commit({".qoslint.yaml": make_exceptions_config(make_exception())})
    assert len(list_new_suppressions()) == count


def test_existing_exception_covers_new_workload(history, list_new_suppressions):
    config = make_exceptions_config(make_exception("*/Deployment/*"))
    history.commit({".qoslint.yaml": config, "b.yaml": "a: 1\n"})
    history.commit({"a.yaml": make_deployment()})
    assert list_new_suppressions() == []


def test_reports_annotation_at_its_line(history, list_new_suppressions):
    history.commit({".qoslint.yaml": RULES, "a.yaml": make_deployment()})
    history.commit({"a.yaml": make_annotated_deployment(name="qoslint.dev/ignore.app")})
    ((file, line, message),) = list_new_suppressions()
    assert (file, line) == ("a.yaml", 5)
    assert message.startswith(f"Since HEAD~1, this annotation suppresses 1 error: {WEB_FINDING}")
    history.commit({"a.yaml": make_annotated_deployment()})
    ((*_, message),) = list_new_suppressions()
    assert message.startswith(f"Since HEAD~1, this annotation suppresses 2 errors: {WEB_FINDING}")
    history.commit(
        {"b/b.yaml": make_annotated_deployment().replace("name: web", "name: shop")}, "a.yaml"
    )
    assert list_new_suppressions() == []


OVERLAY = "resources: [../base]\n"
CLUSTERS = "clusters: [{name: prod, paths: [prod]}, {name: stage, paths: [stage]}]\n"


@pytest.mark.slow
def test_new_overlay_does_not_make_base_annotation_new(history, list_new_suppressions):
    history.commit(
        {
            ".qoslint.yaml": RULES,
            "base/kustomization.yaml": "resources: [a.yaml]\n",
            "base/a.yaml": make_annotated_deployment(),
            "prod/kustomization.yaml": OVERLAY,
        }
    )
    history.commit({"stage/kustomization.yaml": f"{OVERLAY}commonAnnotations: {{one: other}}\n"})
    assert list_new_suppressions() == []


@pytest.mark.slow
def test_annotation_copied_to_other_overlay_is_new(history, list_new_suppressions):
    patch = (
        "apiVersion: apps/v1\nkind: Deployment\nmetadata:\n  name: web\n  namespace: shop\n"
        "  annotations: {qoslint.dev/ignore: QOS701 the load test}\n"
    )
    patched = f"{OVERLAY}patches: [{{path: ok.yaml}}]\n"
    history.commit(
        {
            ".qoslint.yaml": RULES + CLUSTERS,
            "base/kustomization.yaml": "resources: [a.yaml]\n",
            "base/a.yaml": make_deployment(),
            "prod/kustomization.yaml": patched,
            "prod/ok.yaml": patch,
            "stage/kustomization.yaml": OVERLAY,
        }
    )
    history.commit({"stage/kustomization.yaml": patched, "stage/ok.yaml": patch})
    assert [finding[:2] for finding in list_new_suppressions()] == [("stage/ok.yaml", 6)]


CHART = {
    "Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}\n",
    "values.yaml": "memory: 400\nok: ''\n",
    "templates/pod.yaml": (
        "apiVersion: v1\nkind: Pod\nmetadata:\n  name: web\n  annotations:\n"
        "    qoslint.dev/ignore: {{ .Values.ok | quote }}\nspec:\n  containers:\n    - name: app\n"
        "      image: x\n      resources:\n        requests:\n"
        "          memory: {{ .Values.memory }}\n"
    ),
}


@pytest.mark.slow
def test_reports_annotation_from_chart_values(history, list_new_suppressions):
    history.commit({".qoslint.yaml": RULES, **CHART})
    history.commit({"values.yaml": "memory: 400\nok: QOS701 the load test\n"})
    ((*_, message),) = list_new_suppressions()
    assert message.startswith("Since HEAD~1, this annotation suppresses 1 error: QOS701 on Pod")
    history.commit({"values.yaml": "memory: 300\nok: QOS701 the load test\n"})
    assert list_new_suppressions() == []


@pytest.mark.slow
def test_reports_chart_comments_at_their_source(history, list_new_suppressions):
    history.commit({".qoslint.yaml": RULES, **CHART})
    history.commit({"values.yaml": f"memory: 400 {IGNORE_COMMENT}\nok: ''\n"})
    assert [finding[:2] for finding in list_new_suppressions()] == [("values.yaml", 1)]
    template = CHART["templates/pod.yaml"].replace("name: app", f"name: app {IGNORE_COMMENT}")
    history.commit({"templates/pod.yaml": template, "values.yaml": CHART["values.yaml"]})
    assert [finding[:2] for finding in list_new_suppressions()] == [("templates/pod.yaml", 9)]


def test_exceptions_are_compared_by_object_name(history, list_new_suppressions, monkeypatch):
    """Comparing all pairs took minutes with thousands of unchanged exceptions."""
    calls = []
    original = matching._matches_object_pattern

    def record_call(pattern, name):
        calls.append((pattern, name))
        return original(pattern, name)

    names = [f"web{number}" for number in range(40)]
    config = make_exceptions_config(*(make_exception(f"shop/Deployment/{name}") for name in names))
    text = "---\n".join(make_deployment().replace("name: web", f"name: {name}") for name in names)
    history.commit({".qoslint.yaml": config, "a.yaml": text})
    history.commit({"a.yaml": f"{text}# The end.\n"})
    monkeypatch.setattr(matching, "_matches_object_pattern", record_call)
    assert list_new_suppressions() == []
    assert len(calls) == len(names)
