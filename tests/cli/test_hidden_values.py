"""`facts`, an invalid quantity and the preview of a fix hide what may be a password."""

import json

import pytest

from qoslint.source.masking.excerpts import mask_for_diff
from qoslint.source.masking.labels import mask_annotations
from qoslint.source.masking.messages import hide_joined_entry
from tests.cli.test_passwords import apply_diff
from tests.places.layouts import format_object

PASSWORD = "Kp4fake8Tw"
HEAD = "spec:\n  containers:\n  - name: web\n    image: web\n    resources:\n"


def build_pod(resources):
    return format_object("v1", "Pod", HEAD + resources)


def test_facts_hide_labels_and_annotations(repository, qoslint):
    metadata = {
        "name": "web",
        "labels": {"app": "Web1b", "adminPassword": PASSWORD, "dsn": f"{PASSWORD}!"},
        "annotations": {"size": "192Mi", "agent": json.dumps({"pw": PASSWORD})},
    }
    spec = {"containers": [{"name": "web", "image": "web"}]}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}
    repository.write({"pod.yaml": json.dumps(pod)})
    output = qoslint("facts").stdout
    [facts] = json.loads(output)["clusters"][0]["pods"]
    assert facts["labels"] == {"app": "Web1b", "adminPassword": "***", "dsn": "***"}
    assert facts["annotations"] == {"size": "192Mi", "agent": "***"}
    assert PASSWORD not in output


@pytest.mark.parametrize(
    "value",
    [
        *("", "0.5", "134217728Ki", "true", "True", "istio-proxy", "v1.2.3", "RuntimeDefault"),
        *("oauth2-proxy", "k8s.example", "m6i.2xlarge", "gpu-a100", "TCP"),
    ],
)
def test_annotation_with_an_amount_or_a_name_is_shown_unless_its_key_is_private(value):
    shown = mask_annotations({"a.example/b": value, "a.example/api-Token": value})
    assert shown == {"a.example/b": value, "a.example/api-Token": "***"}


@pytest.mark.parametrize(
    "value",
    [
        *(PASSWORD, f"tkn-{PASSWORD}", "admin:hunter2", "two words", "https://a.example/b"),
        *("9f" * 16, "0123456789abcdef01234567", "550e8400-e29b-41d4-a716-446655440000"),
        *("sk_live_madeup1234567890abcd", "xoxb-1234567890-madeupabcdef", "12" * 10, "QZ" * 10),
    ],
)
def test_other_annotation_is_hidden(value):
    assert mask_annotations({"a.example/name": value}) == {"a.example/name": "***"}


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("10Gi hunter2", "10Gi ***"),
        ("2 correct horse", "2 ***"),
        ("64MB\nhunter2\n", "64MB\n***"),
        ("64 Mi hunter2", "64 Mi ***"),
        ("64Mi aHVudGVyMg==", "64Mi ***"),
        ("64Mi hunter2 pw:hunter3", "64Mi ***"),
        ("64Mi pw:hunter2", "64Mi pw:***"),
        ("64Mi 48151623429", "64Mi ***"),
    ],
)
def test_words_after_a_quantity_are_hidden(text, shown):
    assert hide_joined_entry(text) == shown


@pytest.mark.parametrize(
    "text", ["512 megabytes", "2 Cores", "1 GiB", "2 * 512Mi", "1Gi cpu:100m", "a lot of it"]
)
def test_words_that_explain_an_invalid_quantity_stay(text):
    assert hide_joined_entry(text) == text


@pytest.mark.parametrize(
    "block",
    [
        "      requests:\n        memory: 64Mi%s\n",
        "      requests:\n        memory: 64Mi%s\n        memory: 32Mi\n",
        "      requests:\n        cpu: 1%s\n        memory: 300m\n",
        "    limits:\n      memory: 64Mi%s\n",
        "  volumes:\n  - name: v\n    emptyDir:\n      sizeLimit: 1Gi%s\n",
    ],
    ids=["invalid", "repeated", "beside a fix", "misplaced", "volume"],
)
def test_no_report_has_a_joined_word(repository, qoslint, block):
    repository.write({"pod.yaml": build_pod(block % "")}).commit()
    repository.write({"pod.yaml": build_pod(block % f"\n          {PASSWORD}")})
    for command in ("check -o json", "check --fix --dry-run", "diff -o json"):
        result = qoslint(*command.split())
        assert result.returncode in (0, 1)
        assert PASSWORD not in result.stdout + result.stderr


@pytest.mark.parametrize(
    "block",
    [
        "        # {0}\n        memory: 300m\n        cpu: 1\n",
        "        cpu: 1 # {0}\n        memory: 300m\n",
        "        memory: 300m\n      limits:\n        # {0}\n        memory: 300m\n",
    ],
    ids=["above", "at the end of the file", "between two edits"],
)
def test_preview_leaves_out_a_comment_and_applies(repository, qoslint, block):
    text = build_pod("      requests:\n" + block.format(PASSWORD))
    file = repository.write_file("pod.yaml", text)
    preview = qoslint("check", "--fix", "--dry-run")
    assert "#" not in preview.stdout
    assert "git apply" not in preview.stderr
    assert apply_diff(repository, preview.stdout) == 0
    assert file.read_text() == text.replace("300m", "300Mi")


@pytest.mark.parametrize("separator", [" ", "\n        "], ids=["same line", "next line"])
def test_preview_masks_a_comment_that_it_needs(repository, qoslint, separator):
    text = build_pod(f"      requests:\n        memory: 300m{separator}# {PASSWORD}\n")
    repository.write({"pod.yaml": text})
    preview = qoslint("check", "--fix", "--dry-run")
    assert PASSWORD not in preview.stdout
    assert "+        memory: 300Mi" in preview.stdout
    assert "`git apply` rejects it" in " ".join(preview.stderr.split())
    assert apply_diff(repository, preview.stdout) != 0


@pytest.mark.parametrize(
    ("text", "masked"),
    [
        ("a: 1 #old\r\n# own\r\n", "a: 1 #***\r\n# own\r\n"),
        ('a: "b # c"\n', 'a: "b # c"\n'),
        ("{{/*\nold\nold */}} a: b # old\n", "{{/*\n***\n*****/}} a: b # ***\n"),
    ],
)
def test_comments_are_masked_in_place(text, masked):
    assert mask_for_diff("templates/a.yaml", text, "# own") == masked


@pytest.mark.parametrize(
    "text",
    [
        "cpu: .5\n  %s\n",
        '"cpu": 100m\n\n  %s\nmemory: 1Gi\n',
        "cpu: &small 100 m\n  1\n  %s\n",
        'cpu: "100m\n  %s\n',
        "cpu:\n  100m\n  %s\n",
        "cpu:\n  100m\n    %s\n",
        "cpu: {{ .Values.cpu }}\n  %s\n",
        "cpu: 1\n{{- if .Values.a }}\n  %s\n{{- end }}\n",
        "requests: {memory: 300m, cpu: 100m\n  %s}\n",
        "requests: {\n  cpu: 100m\n  %s, memory: 300m\n}\n",
    ],
)
@pytest.mark.parametrize("words", [PASSWORD, f"pw:{PASSWORD}", f"a,{PASSWORD} b"])
def test_joined_words_are_masked_in_place(text, words):
    assert mask_for_diff("templates/a.yaml", text % words) == text % ("*" * len(words))


def test_item_is_joined_only_if_it_is_indented_under_the_quantity():
    text = "- cpu: 1\n    %s\n- other\n"
    assert mask_for_diff("templates/a.yaml", text % "- old") == text % "*****"


@pytest.mark.parametrize(
    "text",
    [
        "memory: 300m\n  {{- end }}\nlimits: {}\n",
        'memory: 300m\n  {{- include "a" (dict\n    "b" .) }}\n',
        "memory:\n{{- if .a }}\n  300m\n{{- else }}\n  1Gi\n{{- end }}\n",
        "requests: {\n  cpu: 1\n  , memory: 300m\n  }\n",
        '[{\n  "cpu": 1\n}, {\n  "cpu": 2\n}]\n',
        "memory: 300m\n<<: {a: b, c: d}\ncpu: 1\n---\n",
        "ports:\n- port: 80\n- {port: 81, name: web}\n",
    ],
)
def test_line_that_is_not_joined_stays(text):
    assert mask_for_diff("templates/a.yaml", text) == text


@pytest.mark.parametrize(
    ("file", "end"), [("pod.yaml", ""), ("pod.yaml", "*/}}"), ("templates/pod.yaml", "")]
)
def test_text_that_opens_no_comment_masks_no_other_line(file, end):
    text = f"apiVersion: v1\nworkingDir: /data/{{{{/*\nmemory: 300m\nsubPath: a{end}\n"
    assert mask_for_diff(file, text) == text
