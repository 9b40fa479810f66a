"""QOS504 for heaps that ConfigMaps set: precedence, locations, the cache and the gate."""

import json

import pytest

from qoslint.source.document import load_yaml
from tests.builders import build_object, deployment
from tests.renderers.builders import CANARY, assert_second_run_is_cached, make_cached_runner
from tests.usage.snapshot.builders import memory

BIG, SMALL = "-Xmx3g", "-Xmx1g"
FROM_A = "envFrom: [{configMapRef: {name: a}}]"
FROM_BOTH = "envFrom: [{configMapRef: {name: a}}, {configMapRef: {name: b}}]"
KEY_OF_A = "{name: %s, valueFrom: {configMapKeyRef: {name: a, key: %s}}}"


def config_map(name="a", namespace="shop", **data):
    return f"---\n{json.dumps(build_object('ConfigMap', name, namespace, data=data))}\n"


def app(*fields):
    return deployment(resources=memory(2048, 2048)) + "".join(f"{'':10}{item}\n" for item in fields)


def locate_heaps(report):
    assert not report.failed_checks
    found = (item.location for item in report.findings if item.rule == "QOS504")
    return [f"{location.file}:{location.span.start.line}" for location in found]


@pytest.mark.parametrize(
    ("fields", "a", "b", "files"),
    [
        ([FROM_A], {"OPTS": BIG}, {}, ["a.yaml"]),
        ([], {"OPTS": BIG}, {}, []),
        ([FROM_BOTH], {"OPTS": SMALL}, {"OPTS": BIG}, ["b.yaml"]),
        ([FROM_BOTH], {"OPTS": BIG}, {"OPTS": "-ea"}, []),
        ([FROM_BOTH.replace("b}}", "b}, prefix: B_}")], {"OPTS": BIG}, {"OPTS": ""}, ["a.yaml"]),
        ([FROM_A, "env: [{name: OPTS, value: -ea}]"], {"OPTS": BIG}, {}, []),
        ([FROM_A, f"env: [{{name: OPTS, value: {BIG}}}]"], {"OPTS": SMALL}, {}, ["app.yaml"]),
        ([FROM_A, "env: [{name: OPTS, value: $(OPTS) -ea}]"], {"OPTS": BIG}, {}, ["a.yaml"]),
        (
            [FROM_A, "env: [{name: OPTS, valueFrom: {secretKeyRef: {name: a, key: OPTS}}}]"],
            {"OPTS": BIG},
            {},
            [],
        ),
        ([f"env: [{KEY_OF_A % ('OPTS', 'java.opts')}]"], {"java.opts": BIG}, {}, ["a.yaml"]),
        ([f"env: [{KEY_OF_A % ('OPTS', 'other')}]"], {"OPTS": BIG}, {}, []),
        ([f"env: [{KEY_OF_A % ('GOMEMLIMIT', 'go')}]"], {"go": "3GiB"}, {}, ["a.yaml"]),
        ([FROM_A], {"CACHE": "3GiB"}, {}, []),
        ([FROM_A], {"jvm.options": f"# {BIG}"}, {}, []),
        ([FROM_A], {"OPTS": BIG + " ${MORE}"}, {}, []),
        ([FROM_BOTH], {"OPTS": BIG}, {"OPTS": "ENC[AES256_GCM,data:Zm9v,type:str]"}, []),
        ([FROM_A.replace("configMapRef", "secretRef")], {"OPTS": BIG}, {}, []),
        ([FROM_A.replace("name: a", "name: missing")], {"OPTS": BIG}, {}, []),
    ],
)
def test_variables_follow_the_precedence_of_kubernetes(repository, fields, a, b, files):
    manifests = {"a.yaml": config_map(**a), "b.yaml": config_map("b", **b)}
    report = repository.write({**manifests, "app.yaml": app(*fields)}).check()
    assert [place.partition(":")[0] for place in locate_heaps(report)] == files


@pytest.mark.parametrize(
    "files",
    [
        {"other/a.yaml": config_map(OPTS=BIG)},
        {"a.yaml": config_map(namespace="other", OPTS=BIG)},
        {"a.yaml": config_map(OPTS=BIG), "rival.yaml": config_map(OPTS="-ea")},
        {"a.yaml": config_map(OPTS=BIG).replace("ConfigMap", "Secret")},
    ],
    ids=["target", "namespace", "rival", "secret"],
)
def test_only_the_one_config_map_of_the_target_counts(repository, files):
    assert locate_heaps(repository.write({**files, "app.yaml": app(FROM_A)}).check()) == []


def test_helper_that_shares_the_config_map_is_skipped(repository):
    helper = f"        - {{name: log, image: log, {FROM_A}, resources: {memory(64, 64)}}}\n"
    files = {"a.yaml": config_map(OPTS=SMALL), "app.yaml": app(FROM_A) + helper}
    assert locate_heaps(repository.write(files).check()) == []


@pytest.mark.parametrize("paths", [(), ("app.yaml", "a.yaml"), ("app.yaml",)])
@pytest.mark.parametrize(
    ("own", "heap", "image", "other", "limit", "is_reported"),
    [
        (FROM_A, BIG, "image: jvm-", FROM_A, 4096, False),
        (FROM_A, BIG, "image: ", FROM_A, 4096, True),
        (f"{FROM_A}\n{'':10}command: [sleep]", BIG, "image: ", FROM_A, 4096, False),
        (FROM_A, BIG, "image: jvm-", FROM_A, 2500, False),
        (FROM_A, BIG, "image: jvm-", FROM_A, 64, True),
        (FROM_A, BIG, "image: jvm-", FROM_A, None, True),
        (FROM_A, "-Xmx8g", "image: jvm-", FROM_A, None, False),
        (FROM_A, BIG, "image: jvm-", "tty: true", 4096, True),
        (f"env: [{KEY_OF_A % ('OPTS', 'OPTS')}]", BIG, "image: jvm-", FROM_A, 4096, True),
    ],
)
def test_heap_of_another_program_is_skipped(
    history, paths, own, heap, image, other, limit, is_reported
):
    jvm = deployment("jvm", memory(limit, limit)).replace("image: ", image) + f"{'':10}{other}\n"
    history.repository.write(
        {"a.yaml": config_map(OPTS=heap), "app.yaml": app(own), "jvm.yaml": jvm}
    )
    findings = json.loads(history.run("check", "-o", "json", *paths).stdout)["findings"]
    heaps = [item for item in findings if item["rule"] == "QOS504"]
    assert ("Deployment shop/web" in str(heaps)) == is_reported


def test_advice_leaves_a_shared_config_map_alone(repository):
    large = deployment("large", memory(4096, 4096)) + f"{'':10}{FROM_A}\n"
    files = {"a.yaml": config_map(OPTS=BIG), "app.yaml": app(FROM_A), "large.yaml": large}
    (finding,) = repository.write(files).check().findings
    assert "leave it as it is: copy OPTS to this container's `env`" in finding.help
    repository.write({"app.yaml": app(FROM_A, "env: [{name: OPTS, value: -Xmx1536m}]")})
    assert not repository.check().findings


@pytest.mark.parametrize(
    ("name", "command", "is_reported"),
    [
        ("JAVA_OPTS", "[start.sh]", True),
        ("JAVA_OPTS", "[/usr/bin/java, -jar, a.jar]", False),
        ("JAVA_OPTS", "[java, $(JAVA_OPTS), -jar, a.jar]", True),
        ("JAVA_OPTS", "[sh, -c, 'exec java ${JAVA_OPTS} -jar a.jar']", True),
        ("JAVA_OPTS", "[sh, -c, 'exec java $OTHER -jar a.jar']", False),
        ("JAVA_TOOL_OPTIONS", "[java, -jar, a.jar]", True),
        ("MAVEN_OPTS", "[]", False),
        ("MAVEN_OPTS", "[./mvnw, verify]", True),
        ("GRADLE_OPTS", "[mvn, verify]", False),
    ],
)
def test_variable_counts_only_if_the_program_may_read_it(repository, name, command, is_reported):
    files = {"a.yaml": config_map(**{name: BIG}), "app.yaml": app(FROM_A, f"command: {command}")}
    assert bool(locate_heaps(repository.write(files).check())) == is_reported


WITH_PASSWORD = f"{BIG} -Dpw={CANARY}"
ONE_LINE = [
    build_object("Secret", "a", "shop", stringData={"key": CANARY}),
    build_object("ConfigMap", "a", "shop", data={"key": CANARY, "OPTS": WITH_PASSWORD}),
    load_yaml(app(FROM_A, f"env: [{{name: KEY, value: {CANARY}}}]")),
    load_yaml(deployment("empty", "{}") + f"{'':10}args: [{CANARY}]"),
    load_yaml(deployment("invalid", memory(2, 1)) + f"{'':10}args: [{CANARY}]"),
]


@pytest.mark.parametrize("output", ["text", "markdown", "json", "sarif", "rdjson", "github"])
@pytest.mark.parametrize(
    "manifest",
    [
        app(FROM_A) + "---\n" + json.dumps(ONE_LINE[1], indent=1),
        app(f"args:\n{'':12}- {WITH_PASSWORD}"),
        json.dumps({"apiVersion": "v1", "kind": "List", "items": ONE_LINE[:3]}),
        "\n---\n".join(map(json.dumps, ONE_LINE)),
    ],
    ids=["config map", "argument", "list", "compact"],
)
def test_output_shows_no_password_from_the_line(history, manifest, output):
    history.repository.write({"app.yaml": manifest})
    text = history.run("check", "-v", "-o", output).stdout
    assert BIG in text
    assert CANARY not in text


PLAIN = {"web/app.yaml": app(FROM_A), "web/a.yaml": config_map(OPTS=SMALL)}
CHART = {
    "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 0.1.0\n",
    "web/values.yaml": f"name: a\nopts: {SMALL} -Dpassword={CANARY}\n",
    "web/templates/app.yaml": app(FROM_A),
    "web/templates/a.yaml": config_map(OPTS="{{ .Values.opts }}", **{CANARY: CANARY}),
}
GENERATOR = "namespace: shop\nresources: [app.yaml]\nconfigMapGenerator:\n  - name: a\n    {}\n"
LITERAL = {
    "web/app.yaml": app(FROM_A),
    "web/kustomization.yaml": GENERATOR.format(f"literals:\n      - A=b\n      - OPTS={SMALL} -ea"),
}
ENV_FILE = {
    "web/app.yaml": app(FROM_A),
    "web/kustomization.yaml": GENERATOR.format("envs: [a.env]"),
    "web/a.env": f"# OPTS={BIG}\nOPTS={SMALL}\n",
}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "file", "line"),
    [
        (PLAIN, "web/a.yaml", 2),
        (CHART, "web/values.yaml", 2),
        (LITERAL, "web/kustomization.yaml", 7),
        (ENV_FILE, "web/a.env", 2),
    ],
    ids=["plain", "chart", "literal", "env file"],
)
def test_gate_reports_an_edit_of_only_the_config_map(history, files, file, line):
    history.commit(files)
    assert "QOS504" not in history.run("check").stdout
    history.commit({file: files[file].replace(SMALL, BIG)})
    cold, warm = (history.run("check", "--since=HEAD~1", "-o", "json").stdout for _ in range(2))
    assert cold == warm
    (finding,) = json.loads(warm)["findings"]
    assert (finding["rule"], finding["at"]["file"], finding["at"]["line"]) == ("QOS504", file, line)


@pytest.mark.slow
@pytest.mark.parametrize(("override", "expected"), [("A", ["web/values.yaml:2"]), ("OPTS", [])])
def test_cache_keeps_only_heap_settings(repository, tmp_path_factory, override, expected):
    files = {
        **CHART,
        "web/values.yaml": CHART["web/values.yaml"].replace(SMALL, BIG),
        "web/templates/app.yaml": app(FROM_BOTH) + config_map("b", **{override: CANARY}),
    }
    run = make_cached_runner(repository.write(files), tmp_path_factory.mktemp("cache"))
    assert locate_heaps(assert_second_run_is_cached(run).report) == expected
    cached = b"".join(file.read_bytes() for file in run.directory.iterdir())
    assert BIG.encode() in cached
    assert CANARY.encode() not in cached
