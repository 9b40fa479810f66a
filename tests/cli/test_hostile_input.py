"""Hostile files are reported and never cause a crash, a hang or the loss of other files."""

import json
import os

import pytest

pytestmark = pytest.mark.slow

# ruff: noqa: E501 - hostile inputs are long single lines


NEIGHBOR = """
apiVersion: v1
kind: Pod
metadata: {name: neighbour}
spec:
  containers: [{name: app, image: x}]
"""
POD = "apiVersion: v1\nkind: Pod\nmetadata: {{name: {name}}}\nspec: {spec}\n"


def make_pod_with_spec(spec, name="hostile"):
    return POD.format(name=name, spec=spec)


def make_pod_with_resources(resources):
    return make_pod_with_spec(f"{{containers: [{{name: c, image: x, resources: {resources}}}]}}")


ALIAS_BOMB = "\n".join(
    ["a0: &a0 [x, x, x, x, x, x, x, x, x]"]
    + [f"a{n}: &a{n} [{', '.join([f'*a{n - 1}'] * 9)}]" for n in range(1, 12)]
    + ["kind: Pod", "spec: {containers: *a11}"]
)
BROKEN_MIDDLE_DOCUMENT = "\n---\n".join(
    [
        make_pod_with_spec("{containers: [{name: a, image: x}]}", "one"),
        "kind: Pod\nspec: {containers: [",
        make_pod_with_spec("{}", "three"),
    ]
)

HOSTILE_MANIFESTS = {
    "brackets": "kind: Pod\nspec: " + "[" * 100_000,
    "mappings": "kind: Pod\nspec:\n" + "".join(f"{' ' * n}k:\n" for n in range(1, 10_001)),
    "flow-mappings": "kind: Pod\nspec: " + "{a: " * 10_000,
    "aliases": ALIAS_BOMB,
    "merge-bomb": "kind: Pod\nbase: &b {a: 1}\nspec:\n"
    + "  <<: ["
    + ", ".join(["*b"] * 100_000)
    + "]\n",
    "tabs": "kind: Pod\nspec:\n\tcontainers: []\n",
    "three": BROKEN_MIDDLE_DOCUMENT,
    "exponent": make_pod_with_resources("{requests: {memory: 1e2147483650}}"),
    "negative-exponent": make_pod_with_resources("{requests: {memory: 1e-2147483650}}"),
    "nan": make_pod_with_resources("{requests: {memory: NaN}}"),
    "yaml-nan": make_pod_with_resources("{requests: {memory: .nan}}"),
    "digits": make_pod_with_resources("{requests: {memory: " + "9" * 10_000 + "}}"),
    "containers-null": make_pod_with_spec("{containers: null}"),
    "containers-mapping": make_pod_with_spec("{containers: {a: b}}"),
    "containers-text": make_pod_with_spec("hello"),
    "resources-list": make_pod_with_resources("[]"),
    "resources-text": make_pod_with_resources("much"),
    "requests-number": make_pod_with_resources("{requests: 5}"),
    "many": make_pod_with_spec(
        "{containers: [" + ", ".join(f"{{name: c{n}, image: x}}" for n in range(5_000)) + "]}"
    ),
    "ansi": make_pod_with_spec(
        r'{containers: [{name: "\e[31mred\a\u202e", image: "x"}]}', r'"\e]0;title\a"'
    ),
    "deep-selector": (
        "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: d}\nspec: {selector: 7, "
        "template: []}\n"
    ),
    "limit-range-types": (
        "apiVersion: v1\nkind: LimitRange\nmetadata: {name: l}\nspec: {limits: {type: 5}}\n"
    ),
    "limit-range-text": (
        "apiVersion: v1\nkind: LimitRange\nmetadata: {name: l}\nspec: {limits: [7, {max: x}]}\n"
    ),
    "list-of-nothing": (
        "apiVersion: v1\nkind: List\nitems: [null, 5, [], {kind: 7}, {kind: Pod, spec: 1}]\n"
    ),
    "kind-list": (
        "apiVersion: [v1]\nkind: Pod\nmetadata: []\nspec: {containers: [{name: {}, image: []}]}\n"
    ),
    "replicas": (
        "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: d}\nspec: {replicas: 1e999}\n"
    ),
    "huge-int": "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: d}\nspec: {replicas: "
    + "9" * 5_000
    + "}\n",
    "empty-keys": "kind: Pod\n? \n: \n'': {'': }\nspec: {containers: [{'': ''}]}\n",
    "surrogate": 'apiVersion: v1\nkind: Pod\nmetadata: {name: "\\ud800"}\nspec: {containers: [{name: a}]}\n',
    "priority": make_pod_with_spec(
        "{priority: 99999999999999999999, containers: [{name: a, image: x}]}"
    ),
    "long-line": "kind: Pod\nmetadata: {name: "
    + "x" * 1_000_000
    + "}\nspec: {containers: [{name: a, image: x}]}\n",
    "placeholders": make_pod_with_resources(
        '{requests: {cpu: "' + "{{" * 50_000 + '", memory: "' + "${" * 50_000 + '"}}'
    ),
    "conflicting-limit-ranges": "---\n".join(
        [
            "apiVersion: v1\nkind: LimitRange\nmetadata: {{name: l{}}}\nspec: {{limits: "
            "[{{type: Container, default: {{{}}}}}]}}\n".format(
                n, ", ".join(f"x.y/r{r}: {n + 1}" for r in range(n, n + 30))
            )
            for n in range(100)
        ]
        + [make_pod_with_spec("{containers: [{name: c, image: x}]}")]
    ),
    "object-in-names": make_pod_with_spec(
        "{containers: [{name: '" + "{object}" * 1_300 + "', image: x}]}", "n" * 1_000_000
    ),
    "shared-spec": (
        "base: &s {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: "
        "b}}, spec: {containers: [{name: c, image: x}]}}}\nkind: List\napiVersion: v1\n"
        "items:\n"
    )
    + "".join(
        f"- {{apiVersion: apps/v1, kind: Deployment, metadata: {{name: d{n}}}, spec: *s}}\n"
        for n in range(4_000)
    ),
    "many-classes": "---\n".join(
        [
            "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {name: "
            f"{'x' * 60}{n}}}\nvalue: {n}\n"
            for n in range(200)
        ]
        + [
            make_pod_with_spec(
                "{priorityClassName: " + "x" * 60 + "y, containers: [{name: c, image: x}]}",
                f"p{n}",
            )
            for n in range(200)
        ]
    ),
    "unicode-breaks": make_pod_with_spec('{containers: [{name: "a\\u2028b\\x85c", image: x}]}'),
}


def run_check(run, *arguments):
    result = run("check", "--format", "json", *arguments)
    assert result.returncode in (0, 1), result.stderr
    assert result.stderr == ""
    report = json.loads(result.stdout)
    coverage = report["coverage"]
    unread = sum(coverage["skipped"].values()) + sum(coverage["notUnderstood"].values())
    assert coverage["files"] == coverage["read"] + unread
    assert "Pod default/neighbour" in {
        name for item in report["findings"] for name in item["objects"]
    }
    return report


@pytest.mark.parametrize("name", HOSTILE_MANIFESTS)
def test_hostile_file_does_not_affect_others(qoslint_process, repository, name):
    repository.write({"neighbour.yaml": NEIGHBOR})
    (repository.root / "hostile.yaml").write_text(HOSTILE_MANIFESTS[name], "utf-8")
    report = run_check(qoslint_process)
    findings = [item for item in report["findings"] if item["at"]["file"] == "hostile.yaml"]
    unread = report["coverage"]["read"] < 2
    may_be_silent = name in ("list-of-nothing", "merge-bomb", "empty-keys")
    assert findings or unread or may_be_silent


@pytest.mark.parametrize("format_name", ["text", "json", "sarif"])
def test_control_characters_in_names_are_escaped(qoslint, repository, format_name):
    repository.write({"neighbour.yaml": NEIGHBOR})
    (repository.root / "hostile\x1b[2J.yaml").write_text(HOSTILE_MANIFESTS["ansi"], "utf-8")
    result = qoslint("check", "--format", format_name)
    assert result.returncode in (0, 1)
    assert not {"\x1b", "\x07", "\u202e"} & set(result.stdout)


def test_invalid_document_does_not_hide_others_in_file(qoslint, repository):
    repository.write({"neighbour.yaml": NEIGHBOR})
    (repository.root / "hostile.yaml").write_text(BROKEN_MIDDLE_DOCUMENT, "utf-8")
    findings = [
        item for item in run_check(qoslint)["findings"] if item["at"]["file"] == "hostile.yaml"
    ]
    assert {"Pod default/one", "Pod default/three"} <= {
        n for item in findings for n in item["objects"]
    }
    assert "QOS901" in {item["rule"] for item in findings}


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        (b"\x00\x01kind: Pod\n", "binary"),
        (b"kind: Pod\nmetadata: {name: \xff\xfe}\n", "not UTF-8 text"),
        (b"kind: Pod\n#" + b"x" * 50_000_000, "larger than 20 MiB"),
        (b"\x00GITCRYPT\x00secret kind: Pod", "encrypted with git-crypt"),
        (
            b"apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: ENC}\nspec: ENC[AES256_GCM,x]\nsops: {version: '3'}\n",
            "encrypted with SOPS",
        ),
    ],
)
def test_non_text_file_is_counted_by_reason(qoslint_process, repository, content, reason):
    repository.write({"neighbour.yaml": NEIGHBOR})
    (repository.root / "hostile.yaml").write_bytes(content)
    coverage = run_check(qoslint_process)["coverage"]
    assert {**coverage["skipped"], **coverage["notUnderstood"]} == {reason: 1}


def test_utf_16_is_read_or_reported(qoslint, repository):
    repository.write({"neighbour.yaml": NEIGHBOR})
    (repository.root / "hostile.yaml").write_bytes(
        NEIGHBOR.replace("neighbour", "wide").encode("utf-16")
    )
    report = run_check(qoslint)
    names = {name for item in report["findings"] for name in item["objects"]}
    assert "Pod default/wide" in names or report["coverage"]["notUnderstood"]


def test_a_hundred_thousand_documents_are_read(qoslint_process, repository):
    repository.write({"neighbour.yaml": NEIGHBOR})
    text = "---\nkind: ConfigMap\napiVersion: v1\nmetadata: {name: a}\n" * 100_000
    (repository.root / "hostile.yaml").write_text(text, "utf-8")
    report = run_check(qoslint_process)
    assert report["coverage"]["otherKinds"] == {"ConfigMap": 100_000}


def test_external_symlinks_and_fifos_are_not_read(qoslint_process, repository, tmp_path_factory):
    outside = tmp_path_factory.mktemp("outside")
    (outside / "secret.yaml").write_text(NEIGHBOR.replace("neighbour", "secret"), "utf-8")
    repository.write({"neighbour.yaml": NEIGHBOR})
    root = repository.root
    (root / "loop").symlink_to(root)
    (root / "out").symlink_to(outside)
    (root / "out.yaml").symlink_to(outside / "secret.yaml")
    (root / "dangling.yaml").symlink_to(root / "nowhere")
    os.mkfifo(root / "pipe.yaml")
    report = run_check(qoslint_process)
    assert report["coverage"]["files"] == 5
    assert "secret" not in json.dumps(report)


@pytest.mark.skipif(os.geteuid() == 0, reason="root can read every file")
def test_an_unreadable_file_is_counted(qoslint, repository):
    repository.write({"neighbour.yaml": NEIGHBOR, "hostile.yaml": NEIGHBOR})
    (repository.root / "hostile.yaml").chmod(0)
    assert run_check(qoslint)["coverage"]["notUnderstood"] == {"not readable": 1}


def test_facts_escapes_control_characters(qoslint, repository):
    name = r'"a\x9b31m\u202e\x7f\e[2J"'
    repository.write({"a.yaml": make_pod_with_spec("{containers: [{name: c, image: x}]}", name)})
    result = qoslint("facts")
    assert result.returncode == 0
    assert not {"\x9b", "\u202e", "\x7f", "\x1b"} & set(result.stdout)
    (cluster,) = json.loads(result.stdout)["clusters"]
    assert cluster["pods"][0]["name"] == "a\x9b31m\u202e\x7f\x1b[2J"


def test_facts_scales_linearly_with_containers(qoslint_process, repository):
    containers = ", ".join(f"{{name: c{n}, image: x}}" for n in range(3_000))
    limits = "{limits: [{type: Container, default: {memory: 1Gi}}]}"
    repository.write(
        {
            "a.yaml": make_pod_with_spec(f"{{containers: [{containers}]}}"),
            "l.yaml": f"apiVersion: v1\nkind: LimitRange\nmetadata: {{name: l}}\nspec: {limits}\n",
        }
    )
    (cluster,) = json.loads(qoslint_process("facts").stdout)["clusters"]
    assert len(cluster["pods"][0]["trace"]) >= 6_000


def test_exception_matching_is_not_quadratic(qoslint_process, repository):
    pods = [
        make_pod_with_spec("{containers: [{name: c, image: x}]}", f"p{n}") for n in range(6_000)
    ]
    exceptions = [f"{{rule: QOS103, object: '*/Pod/p{n}', reason: r}}" for n in range(1, 6_000)]
    config = f"rules: {{exceptions: [{', '.join(exceptions)}]}}\n"
    repository.write({"a.yaml": "---\n".join(pods), ".qoslint.yaml": config})
    report = json.loads(qoslint_process("check", "--format", "json").stdout)
    findings = [item["objects"] for item in report["findings"] if item["rule"] == "QOS103"]
    assert findings == [["Pod default/p0"]]


@pytest.mark.parametrize(
    "arguments",
    [
        ("--config", "ci/file.yaml"),
        ("--baseline", "ci/file.yaml"),
        ("--write-baseline", "ci/new.json"),
        ("--output", "text:ci/new.txt"),
    ],
)
@pytest.mark.parametrize("directory", ["outside", "outside/of-another"])
def test_rejects_file_argument_symlinked_outside_repository(
    qoslint, repository, tmp_path_factory, arguments, directory
):
    outside = tmp_path_factory.mktemp("any") / directory
    outside.mkdir(parents=True)
    if directory != "outside":
        (outside / ".git").mkdir()
    (outside / "file.yaml").write_text("secret: hunter2\n", "utf-8")
    repository.write({"pod.yaml": NEIGHBOR, ".git/HEAD": "ref: refs/heads/main\n"})
    (repository.root / "ci").symlink_to(outside)
    result = qoslint("check", *arguments, "pod.yaml")
    assert result.returncode == 2
    assert "points outside the repository" in result.stderr
    assert "secret" not in result.stderr
    assert {path.name for path in outside.iterdir()} <= {"file.yaml", ".git"}
