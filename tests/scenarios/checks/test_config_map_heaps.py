"""QOS504 for heaps that ConfigMaps set: precedence, locations, the cache and the gate."""

import json

import pytest

from tests.render.cache_helpers import CANARY, assert_second_run_is_cached, make_cached_runner
from tests.usage.snapshot.manifests import build_object, deployment, memory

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
    ("own", "image", "other", "limit", "is_reported"),
    [
        (FROM_A, "image: jvm-", FROM_A, 4096, False),
        (FROM_A, "image: ", FROM_A, 4096, True),
        (FROM_A, "image: jvm-", FROM_A, 2500, True),
        (FROM_A, "image: jvm-", FROM_A, None, True),
        (FROM_A, "image: jvm-", "tty: true", 4096, True),
        (f"env: [{KEY_OF_A % ('OPTS', 'OPTS')}]", "image: jvm-", FROM_A, 4096, True),
    ],
)
def test_heap_of_another_image_is_skipped(history, paths, own, image, other, limit, is_reported):
    jvm = deployment("jvm", memory(limit, limit)).replace("image: ", image) + f"{'':10}{other}\n"
    history.repository.write(
        {"a.yaml": config_map(OPTS=BIG), "app.yaml": app(own), "jvm.yaml": jvm}
    )
    assert ("QOS504" in history.run("check", *paths).stdout) == is_reported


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
