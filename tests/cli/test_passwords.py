"""A mistake beside a password does not put the password in any report.

QOSLINT_TEST_PASSWORD_SEEDS sets the number of random mistakes for each place.
"""

import json
import os
import random
import string
import subprocess
from pathlib import Path
from textwrap import indent

import pytest

from qoslint.reports.check.registry import FORMATS
from tests.builders import pod
from tests.places import layouts
from tests.places.layouts import nest

MARKER = "Zq7marker9X"
SEEDS = range(int(os.environ.get("QOSLINT_TEST_PASSWORD_SEEDS", "6")))
CHART = {
    "chart/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    "chart/templates/pod.yaml": pod("web"),
}
APPLICATION = """\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: web, namespace: argocd}
spec:
  destination: {name: prod, namespace: shop}
  source:
    repoURL: https://git.example/fleet.git
    path: chart
    helm:
      values: |
        db:
"""
PATCH = """\
resources: [pod.yaml]
patches:
- target: {kind: Pod}
  patch: |
    metadata:
      labels:
"""
PLACES = {
    "manifest": lambda block: {
        "pod.yaml": pod("web") + "      env:\n      -\n" + indent(block, " " * 8)
    },
    "defaults": lambda block: {**CHART, "chart/values.yaml": "db:\n" + indent(block, "  ")},
    "values": lambda block: {**CHART, "chart/values-prod.yaml": "db:\n" + indent(block, "  ")},
    "application": lambda block: {**CHART, "app.yaml": APPLICATION + indent(block, " " * 10)},
    "patch": lambda block: {
        "pod.yaml": pod("web"),
        "kustomization.yaml": PATCH + indent(block, " " * 8),
    },
}
MISTAKES = (
    "KEY: @VALUE",
    "KEY: `VALUE",
    "KEY: %VALUE",
    "KEY: *VALUE",
    "KEY: VALUE: more",
    'KEY: "VALUE',
    "KEY: 'VALUE",
    'KEY: "VALUE\\q"',
    "KEY: 'VALUE' more",
    "KEY: [VALUE",
    "KEY: {VALUE",
    "KEY: |VALUE",
    "KEY: - VALUE",
    "KEY:VALUE",
    "KEY VALUE",
    "KEY = VALUE",
    " KEY: VALUE",
    "\tKEY: VALUE",
    "- KEY: VALUE",
    'other: "open\nKEY: VALUE',
    "other: [open\nKEY: VALUE",
    "other\nKEY: VALUE",
    "KEY: VALUE\n other: deeper",
    "<<<<<<< HEAD\nKEY: VALUE\n=======\nKEY: other\n>>>>>>> main",
)


def make_block(rng):
    """Return three entries of a mapping. The second has the marker and a syntax error."""

    def make_text(alphabet, shortest):
        return "".join(rng.choices(alphabet, k=rng.randint(shortest, 8)))

    alphabet = string.ascii_letters + string.digits + "!#$%&()*+,-./;=?@^_~"
    value = (
        rng.choice(string.ascii_letters) + make_text(alphabet, 0) + MARKER + make_text(alphabet, 0)
    )
    key = rng.choice(["value", "password", "dsn", make_text(string.ascii_lowercase, 2)])
    mistake = rng.choice(MISTAKES).replace("KEY", key).replace("VALUE", value)
    return f"first: one\n{mistake}\nlast: two\n"


def collect_reports(qoslint, directory, *arguments):
    """Return the text of every format. A pull request's comment is the Markdown."""
    directory.mkdir(exist_ok=True)
    outputs = [f"--output={name}:{directory / name}" for name in FORMATS]
    result = qoslint("check", "-v", "--output=text", *outputs, *arguments)
    assert result.returncode in (0, 1), result.stderr
    page = qoslint("report", "--output=-", *arguments)
    reports = {name: (directory / name).read_text() for name in FORMATS}
    return {**reports, "console": result.stdout + result.stderr, "html": page.stdout + page.stderr}


def list_leaks(reports, marker=MARKER):
    return [name for name, text in reports.items() if marker in text]


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("place", PLACES)
def test_syntax_error_prints_no_value(qoslint, repository, tmp_path_factory, place, seed):
    block = make_block(random.Random(f"{place} {seed}"))
    repository.write({"other.yaml": pod("other"), **PLACES[place](block)})
    reports = collect_reports(qoslint, tmp_path_factory.mktemp("reports"))
    assert "QOS901" in reports["concise"] or "Not checked" in reports["concise"], block
    assert list_leaks(reports) == [], reports["console"]


SHAPES = ("blorfy", "notarealword", "fake.pass1", "fake/pass1", "fake-otter-lamp", "9fc0ffee7bad")
"""These also look like names. The other shapes are passwords under any key."""
OTHER_SHAPES = (MARKER, "48151623429a!", "w!Rj3mock#5&q", "Made Up, Really!")
KEYS = ("password", "dsn", "pw", "username", "host")
NAME_KEYS = ("name", "tag", "image", "path")
FAILURES = {
    "schema": ("'VALUE'", "chart/values.schema.json", '{"properties": {"KEY": {"pattern": "^$"}}}'),
    "range": ("'VALUE'", "chart/templates/a.yaml", "{{ range .Values.KEY }}{{ end }}"),
    "tpl": ("'VALUE{{ .Release.Name }'", "chart/templates/a.yaml", "# {{ tpl .Values.KEY . }}"),
    "fail": ("'VALUE'", "chart/templates/a.yaml", '{{ fail (cat "weak" .Values.KEY) }}'),
    "alias": ("*VALUE", "chart/templates/a.yaml", ""),
    "syntax": ("@VALUE", "chart/templates/a.yaml", ""),
}
LOCAL_CHART = (
    "chart: {spec: {chart: chart, sourceRef: "
    "{kind: GitRepository, name: flux-system, namespace: flux-system}}}\n"
)


def build_release(fields, more=""):
    release = layouts.format_release(LOCAL_CHART + fields)
    return {**layouts.build_flux("apps"), "apps/web.yaml": release + more}


def build_secret(values):
    data = nest("stringData:", nest("values.yaml: |", values))
    return build_release(layouts.FROM_SECRET, layouts.format_object("v1", "Secret", data))


HOLDERS = {
    "defaults": lambda values: {"chart/values.yaml": values},
    "release": lambda values: build_release(nest("values: ", values)),
    "secret": build_secret,
}


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("failure", FAILURES)
@pytest.mark.parametrize("holder", HOLDERS)
def test_failure_prints_no_value_of_any_shape_or_key(
    qoslint, repository, tmp_path_factory, holder, failure, seed
):
    rng = random.Random(f"{holder} {failure} {seed}")
    key, marker = rng.choice(KEYS + NAME_KEYS), rng.choice(SHAPES + OTHER_SHAPES)
    if failure == "fail" and holder != "secret" and key in NAME_KEYS:
        marker = rng.choice(OTHER_SHAPES)  # A chart may print a name.
    value, file, text = FAILURES[failure]
    values = f"small: &small 1\n{key}: {value.replace('VALUE', marker)}\n"
    files = {file: text.replace("KEY", key), **HOLDERS[holder](values)}
    repository.write({"other.yaml": pod("other"), **CHART, **files})
    reports = collect_reports(qoslint, tmp_path_factory.mktemp("reports"))
    assert "QOS901" in reports["concise"] or "Not checked" in reports["concise"], values
    assert list_leaks(reports, marker) == [], reports["console"]


def collect_comparisons(qoslint):
    """Return the reports of the uncommitted change, which also show what it edits."""
    commands = {
        "diff": ("diff", "-v"),
        "diff as JSON": ("diff", "--output=json"),
        "summary": ("check", "--since=HEAD", "--output=markdown"),
    }
    results = {name: qoslint(*arguments) for name, arguments in commands.items()}
    assert {result.returncode for result in results.values()} <= {0, 1}
    return {name: result.stdout + result.stderr for name, result in results.items()}


def read_cache():
    files = Path(os.environ["XDG_CACHE_HOME"]).rglob("*")
    return "".join(file.read_text(errors="replace") for file in files if file.is_file())


URLS = (
    "https://SECRET@git.example/team/a.git",
    "https://ci:SECRET@git.example/team/a.git",
    "https://ci:ab/SECRET@git.example/team/a.git",
    "https://ci:SECRET/ab+@git.example/team/a.git",
    "https://git.example/team/a.yaml?token=SECRET",
    "https://git.example/team/a.yaml?ref=main&private_token=SECRET&a=b",
    "git@git.example:team/a.git?ref=v1&token=SECRET",
    "oauth2:SECRET@git.example/team/a.git",
)
DEPENDENCY = "dependencies:\n- name: db\n  version: 1.0.0\n  repository: ADDRESS\n"
SOURCE = APPLICATION.partition("    helm:")[0]
FLUX_SOURCE = """\
apiVersion: source.toolkit.fluxcd.io/v1
kind: KIND
metadata: {name: a, namespace: shop}
spec:
  url: ADDRESS
---
metadata: {name: a, namespace: shop}
"""
FLUX_KUSTOMIZATION = """\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
spec: {path: ./elsewhere, sourceRef: {kind: GitRepository, name: a}}
"""
FLUX_RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
spec: {chart: {spec: {chart: db, sourceRef: {kind: HelmRepository, name: a}}}}
"""
URL_PLACES = {
    "base": {"kustomization.yaml": "resources:\n- ADDRESS\n"},
    "component": {"kustomization.yaml": "components: ['ADDRESS']\n"},
    "dependency": {**CHART, "chart/Chart.yaml": CHART["chart/Chart.yaml"] + DEPENDENCY},
    "repository": {"app.yaml": SOURCE.replace("https://git.example/fleet.git", "ADDRESS")},
    "Flux source": {"a.yaml": FLUX_SOURCE.replace("KIND", "GitRepository") + FLUX_KUSTOMIZATION},
    "Flux chart": {"a.yaml": FLUX_SOURCE.replace("KIND", "HelmRepository") + FLUX_RELEASE},
    "values file": {
        **CHART,
        "app.yaml": SOURCE + "    helm:\n      valueFiles:\n      - ADDRESS\n",
    },
}


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("place", URL_PLACES)
def test_url_prints_no_login_or_token(qoslint, repository, tmp_path_factory, place, seed):
    rng = random.Random(f"{place} {seed}")
    padding = "".join(rng.choices(string.ascii_letters + "-_.~!$*", k=rng.randint(0, 6)))
    url = rng.choice(URLS).replace("SECRET", f"a{padding}{MARKER}{padding}")
    files = {name: text.replace("ADDRESS", url) for name, text in URL_PLACES[place].items()}
    repository.write({"other.yaml": pod("other"), **files})
    reports = collect_reports(qoslint, tmp_path_factory.mktemp("reports"))
    assert "git.example" in reports["console"], url
    assert list_leaks(reports) == [], reports["console"]
    # Fetching needs the query, and Kustomize takes a URL without a scheme for a path.
    if "://" in url and "?" not in url:
        assert MARKER not in read_cache(), url


DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  labels:
    app: web
    # object
spec:
  selector:
    matchLabels:
      app: web
      # selector
  template:
    metadata:
      labels:
        app: web
        # pod
    spec:
      containers: [{name: a, image: a}]
      nodeSelector:
        pool: apps
        # node selector
"""


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("place", ["object", "selector", "pod", "node selector"])
def test_setting_among_labels_prints_no_value(qoslint, repository, tmp_path_factory, place, seed):
    rng = random.Random(f"{place} {seed}")
    key, symbol = rng.choice(["adminPassword", "dsn", "pw"]), rng.choice("!#%&()*,;=?@^~")
    repository.write({"web.yaml": DEPLOYMENT}).commit()
    setting = f"{key}: 'a{symbol}{MARKER}'"
    repository.write({"web.yaml": DEPLOYMENT.replace(f"# {place}", setting)})
    reports = collect_reports(qoslint, tmp_path_factory.mktemp("reports"))
    assert "QOS21" in reports["concise"], setting
    assert list_leaks(reports | collect_comparisons(qoslint)) == [], reports["console"]


def test_valid_label_under_the_key_of_a_password_is_not_compared(qoslint, repository):
    repository.write({"web.yaml": DEPLOYMENT}).commit()
    edited = DEPLOYMENT.replace("# node selector", f"adminPassword: {MARKER}")
    edited = edited.replace("image: a}", "image: a, resources: {requests: {cpu: 1}}}")
    repository.write({"web.yaml": edited.replace("pool: apps", "pool: batch")})
    reports = collect_comparisons(qoslint)
    assert "nodeSelector.pool: apps → batch" in reports["diff"]
    assert list_leaks(reports) == []


def test_number_under_the_key_of_a_password_is_not_compared(qoslint, repository):
    repository.write({"web.yaml": DEPLOYMENT}).commit()
    edited = DEPLOYMENT.replace("# node selector", "adminPassword: 987654321012")
    repository.write({"web.yaml": edited})
    reports = collect_comparisons(qoslint)
    assert "nodeSelector.adminPassword: none → ***" in reports["diff"]
    assert list_leaks(reports, "987654321012") == []


def test_setting_in_a_node_selector_is_hidden_if_no_node_matches(
    qoslint, repository, tmp_path_factory
):
    config = "nodes: [{name: small, capacity: {cpu: 4, memory: 8Gi}, labels: {pool: apps}}]\n"
    edited = DEPLOYMENT.replace("# node selector", f"adminPassword: {MARKER}")
    repository.write({".qoslint.yaml": config, "web.yaml": edited})
    reports = collect_reports(qoslint, tmp_path_factory.mktemp("reports"))
    assert "its nodeSelector requires adminPassword: ***" in reports["concise"]
    assert list_leaks(reports | {"explain": qoslint("explain", "web", "-v").stdout}) == []


@pytest.mark.parametrize(
    ("values", "shown"),
    [
        ("storage: {driver: filesytem}", "<storage.driver>"),
        ("storage: {driver: filesytem}\nbackup: filesytem", "<storage.driver or backup>"),
        ("storage: {driver: filesytem}\nall: [filesytem, filesytem, filesytem]", "***"),
    ],
)
def test_message_of_a_chart_names_the_key_of_a_hidden_value(qoslint, repository, values, shown):
    template = '{{ fail (cat "unknown driver" .Values.storage.driver) }}'
    repository.write({**CHART, "chart/values.yaml": values, "chart/templates/a.yaml": template})
    output = " ".join(qoslint("check", "-v").stdout.split())
    assert f"unknown driver {shown}" in output
    assert "filesytem" not in output


@pytest.mark.parametrize(
    ("generator", "entry", "shown"),
    [
        ("configMapGenerator", "nginxConfig", "prod/nginxConfig"),
        ("configMapGenerator", f"pw={MARKER}", "prod/***"),
        ("secretGenerator", MARKER, "prod/***"),
    ],
)
def test_missing_file_is_named_for_a_config_map(qoslint, repository, generator, entry, shown):
    text = f"resources: [pod.yaml]\n{generator}:\n- name: a\n  files: [{entry}]\n"
    repository.write({"prod/pod.yaml": pod("web"), "prod/kustomization.yaml": text})
    output = qoslint("check", "-v").stdout
    assert shown in output
    assert MARKER not in output


SCHEMA = {"properties": {"dsn": {"pattern": "^[a-z]+$"}}}
VALUES = {**CHART, "chart/values.yaml": f"dsn: {MARKER}\n"}
LOOP = "{{ range .Values.dsn }}{{ end }}"
JSON_PATCH = f"patches:\n- patch: |\n    - {{op: add, path: /spec/dsn, value: {MARKER}}}\n"


@pytest.mark.parametrize(
    ("files", "clue"),
    [
        pytest.param(VALUES | {"chart/values.schema.json": json.dumps(SCHEMA)}, "dsn", id="schema"),
        pytest.param(VALUES | {"chart/templates/loop.yaml": LOOP}, ".Values.dsn", id="range"),
        pytest.param({"kustomization.yaml": JSON_PATCH}, "/spec/dsn", id="patch without target"),
        pytest.param(
            {"kustomization.yaml": f"resources:\n- https://bot:{MARKER}@git.example/a.git//b\n"},
            "@git.example/a.git",
            id="token in a URL",
        ),
        pytest.param(
            {"kustomization.yaml": f"configMapGenerator:\n- name: a\n  files: [pw={MARKER}]\n"},
            "missing file of a ConfigMap or Secret generator",
            id="literal as a file",
        ),
        pytest.param(
            {"pod.yaml": pod("web", f"\n        limits:\n          dbPassword: {MARKER}")},
            "Move `dbPassword` out of `resources`",
            id="indented under limits",
        ),
    ],
)
def test_failure_says_where_but_not_the_value(qoslint, repository, tmp_path_factory, files, clue):
    repository.write(files)
    reports = collect_reports(qoslint, tmp_path_factory.mktemp("reports"))
    assert clue in reports["console"]
    assert list_leaks(reports) == []


def test_comma_in_a_value_of_set_does_not_print_the_rest(qoslint, repository):
    repository.write(CHART)
    result = qoslint("check", "chart", f"--set=dsn=a,{MARKER}")
    assert result.returncode == 2
    assert (
        result.stderr == "qoslint: --set has a comma that no KEY=VALUE follows; write it as `\\,`\n"
    )


@pytest.mark.parametrize(
    ("line", "column", "shown"),
    [
        ("password: @made-up", 11, "password: …"),
        ("dsn: made: up", 10, "dsn: ****…"),
    ],
)
def test_shortened_excerpt_points_at_the_column(qoslint, repository, line, column, shown):
    repository.write({"pod.yaml": f"{pod('web')}{line}\n"})
    assert (
        f"  --> pod.yaml:10:{column}\n10 | {shown}\n   | {'^'.rjust(column)}\n"
        in qoslint("check").stdout
    )


def test_second_hidden_file_of_a_generator_is_a_new_gap(qoslint, repository):
    text = "resources: [pod.yaml]\nsecretGenerator:\n- name: a\n  files: [pw=%s]\n"
    repository.write({"pod.yaml": pod("web"), "kustomization.yaml": text % MARKER}).commit()
    repository.write({"kustomization.yaml": text % "Kp4fake8Tw"})
    result = qoslint("check", "--since=HEAD", "--require-complete")
    assert result.returncode == 1
    assert "Kp4fake8Tw" not in result.stdout + result.stderr


def apply_diff(repository, diff):
    command = ["git", "apply"]
    return subprocess.run(command, cwd=repository.root, input=diff.encode(), check=False).returncode


def test_preview_narrows_its_context_and_still_applies(qoslint, repository):
    block = "\n        requests:\n          memory: 200m\n      env:\n      - value: "
    file = repository.write_file("pod.yaml", pod("web", block + MARKER))
    preview = qoslint("check", "--fix", "--dry-run")
    assert MARKER not in preview.stdout + preview.stderr
    assert apply_diff(repository, preview.stdout) == 0
    assert "memory: 200Mi" in file.read_text()


@pytest.mark.parametrize(
    "text",
    [
        pod("web", f"{{requests: {{memory: 200m}}}}\n      args: [--dsn={MARKER}]"),
        "apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec: {containers: [{name: a, "
        f"image: a, args: [{MARKER}], resources: {{requests: {{memory: 200m}}}}}}]}}\n",
    ],
    ids=["next line", "same line"],
)
def test_preview_with_a_masked_value_says_that_it_does_not_apply(qoslint, repository, text):
    repository.write({"pod.yaml": text})
    preview = qoslint("check", "--fix", "--dry-run")
    assert MARKER not in preview.stdout + preview.stderr
    assert "{memory: 200Mi}" in preview.stdout
    assert "so `git apply` rejects it" in preview.stderr
