"""QOS504 for the `maxmemory` of Redis and Valkey: precedence, mounts, privacy and the gate."""

import json
import re
from textwrap import indent

import pytest

from qoslint.core.heap_flags import parse_max_memory, read_heap_settings
from qoslint.source.document import load_yaml
from tests.builders import deployment
from tests.renderers.builders import CANARY, assert_second_run_is_cached, make_cached_runner
from tests.usage.snapshot.builders import memory

FILE = "/conf/redis.conf"
BIG, SMALL = "maxmemory 2gb", "maxmemory 100mb"


def server(command=("redis-server", FILE), volume=None, mount=None, **fields):
    """Return a Deployment with a limit of 1Gi, which mounts the ConfigMap `conf`."""
    obj = json.loads(json.dumps(load_yaml(deployment(resources=memory(1024, 1024)))))
    spec = obj["spec"]["template"]["spec"]
    spec["volumes"] = [{"name": "v", **(volume or {"configMap": {"name": "conf"}})}]
    mounts = [{"name": "v", "mountPath": "/conf", **(mount or {})}]
    spec["containers"][0].update({"command": list(command), "volumeMounts": mounts, **fields})
    return json.dumps(obj, indent=1) + "\n"


def redis_conf(line):
    return f"requirepass {CANARY}\n{line}\nmasterauth {CANARY}\n"


def config_map(line=BIG):
    head = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: conf, namespace: shop}\n"
    return f"{head}data:\n  redis.conf: |\n{indent(redis_conf(line), '    ')}"


def find_caches(repository, app, line=BIG):
    report = repository.write({"app.yaml": app, "conf.yaml": config_map(line)}).check()
    assert not report.failed_checks
    return [item for item in report.findings if item.rule == "QOS504"]


@pytest.mark.parametrize(
    ("config", "size"),
    [
        ("maxmemory 1g", 1000**3),
        ("maxmemory 1gb", 1024**3),
        ("maxmemory 5m", 5 * 1000**2),
        ("maxmemory 5k", 5000),
        ("maxmemory 5kb", 5120),
        ("maxmemory 500", 500),
        ("maxmemory 500b", 500),
        ('  MAXMEMORY\t"5MB" \r\n', 5 * 1024**2),
        ("maxmemory 1\nmaxmemory 2\nmaxmemory-samples 3\n# maxmemory 4", 2),
        ("include base.conf\nmaxmemory 2\nrequirepass ${PASSWORD}", 2),
        pytest.param("# a comment\n" * 10_000 + "maxmemory 2", 2, id="long"),
        ("maxmemory 2\nmaxmemory 0", None),
        ("maxmemory 2\ninclude more.conf", None),
        ("maxmemory 2\n${MORE}", None),
        ("maxmemory 2\nmaxmemory ${SIZE}", None),
        ("maxmemory 1Gi", None),
        ("maxmemory 1.5gb", None),
        pytest.param("maxmemory " + "9" * 5000, None, id="digits"),
    ],
)
def test_size_is_read_as_redis_reads_it(config, size):
    limit = parse_max_memory(config)
    assert (limit and limit.bytes) == size


@pytest.mark.parametrize(
    ("command", "file"),
    [
        (["redis-server", FILE], "conf.yaml"),
        (["tini", "--", "/usr/bin/valkey-server", FILE, "--requirepass", "$(PW)"], "conf.yaml"),
        (["redis-server", FILE, "--maxmemory-policy", "allkeys-lru"], "conf.yaml"),
        (["redis-server", "--maxmemory", "1gb"], "app.yaml"),
        (["redis-server", "--save", "", "--maxmemory 1gb"], "app.yaml"),
        (["redis-server", "$(CONF)", "--maxmemory", "1mb", "--maxmemory", "1gb"], "app.yaml"),
        (["sh", "-ec", f"# It's up.\npgrep redis-server\nexec redis-server '{FILE}'"], "conf.yaml"),
        (["sh", "-c", 'redis-server \\\n --maxmemory "1gb" > /dev/null'], "app.yaml"),
        (["redis-server", "--maxmemory", "1g"], None),
        (["redis-server", "--maxmemory=2gb"], None),
        (["redis-server"], None),
        (["sh", "-c", "cat <<EOF\nredis-server --maxmemory 2gb\nEOF\nsleep 1"], None),
        (["sh", "-c", "cat <<'EOF'\nhello\nEOF\nredis-server --maxmemory 2gb"], "app.yaml"),
        (["redis-server", "/data/redis.conf"], None),
        (["redis-server", "--dir", FILE], None),
        (["redis-server", FILE, "--maxmemory", "100mb"], None),
        (["redis-server", FILE, "--maxmemory", "0"], None),
        (["redis-server", FILE, "--maxmemory", "$(SIZE)"], None),
        (["redis-server", FILE, "--include", "/more.conf"], None),
        (["redis-server", FILE, "--sentinel"], None),
        (["sh", "-c", f"redis-server {FILE} --port 1 $MORE"], None),
        (["sh", "-c", f"redis-server {FILE} --requirepass $(a | b) --maxmemory 1mb"], None),
        (["sh", "-c", f"[ $A ] && redis-server {FILE} || redis-server --maxmemory 1mb"], None),
        (["sh", "-c", f"# redis-server {FILE}\necho 'redis-server {FILE}'"], None),
        (["sh", "-c", "redis-server; backup --maxmemory 2gb"], None),
        (["cp", FILE, "/data"], None),
        (["backup", "--maxmemory", "2gb"], None),
    ],
)
def test_command_decides_which_size_counts(repository, command, file):
    found = find_caches(repository, server(command))
    assert [item.location.file for item in found] == ([file] if file else [])


@pytest.mark.parametrize(
    ("image", "args", "is_reported"),
    [
        ("redis:8", ["--maxmemory", "2gb"], True),
        ("mirror.example/valkey/valkey:9", [FILE], True),
        ("own:1", ["redis-server", FILE], True),
        ("redis/other:1", [FILE], False),
        ("redis:8", ["cat", FILE], False),
    ],
)
def test_official_image_needs_no_command(repository, image, args, is_reported):
    assert bool(find_caches(repository, server((), image=image, args=args))) == is_reported


RENAMED = {"configMap": {"name": "conf", "items": [{"key": "redis.conf", "path": "a/b.conf"}]}}
OWN_MOUNTS = [{"name": "v", "mountPath": "/conf"}, {"name": "other", "mountPath": FILE}]


@pytest.mark.parametrize(
    ("file", "fields", "is_reported"),
    [
        ("/etc/r.conf", {"mount": {"mountPath": "/etc/r.conf", "subPath": "redis.conf"}}, True),
        (FILE, {"mount": {"mountPath": "/conf/"}}, True),
        ("redis.conf", {"workingDir": "/conf"}, True),
        ("/conf/a/b.conf", {"volume": RENAMED}, True),
        ("/conf/b.conf", {"volume": RENAMED, "mount": {"subPath": "a"}}, True),
        ("/conf/a/b.conf", {"volume": {"projected": {"sources": [RENAMED]}}}, True),
        (FILE, {"volume": RENAMED}, False),
        (FILE, {"volume": {"secret": {"secretName": "conf"}}}, False),
        (FILE, {"volume": {"configMap": {"name": "missing"}}}, False),
        (FILE, {"mount": {"subPathExpr": "$(POD)"}}, False),
        (FILE, {"mount": {"mountPath": "/con"}}, False),
        (FILE, {"volumeMounts": OWN_MOUNTS}, False),
        (FILE, {"resources": {"requests": {"memory": "1Gi"}}}, False),
        ("redis.conf", {}, False),
    ],
)
def test_file_is_followed_through_its_mount(repository, file, fields, is_reported):
    assert bool(find_caches(repository, server(["redis-server", file], **fields))) == is_reported


def test_percent_applies_to_a_cache(repository):
    assert not find_caches(repository, server(), "maxmemory 1000mb")
    repository.write({".qoslint.yaml": "rules: {options: {QOS504: {percent: 90}}}\n"})
    (finding,) = find_caches(repository, server(), "maxmemory 1000mb")
    assert finding.message.endswith("97% of its memory limit 1Gi (maxmemory 1000mb).")


def test_advice_removes_the_finding(repository):
    (finding,) = find_caches(repository, server())
    size = re.search(r"\((\w+)\)", finding.help)[1]
    assert size == "768mb"
    assert not find_caches(repository, server(), f"maxmemory {size}")
    assert not find_caches(repository, server(["redis-server", FILE, "--maxmemory", size]))
    assert not find_caches(repository, server().replace("1024Mi", "3Gi"))


def test_comment_above_the_key_suppresses_it(repository):
    conf = config_map().replace("  redis", "  # qoslint: ignore[QOS504] It stays small.\n  redis")
    assert not repository.write({"app.yaml": server(), "conf.yaml": conf}).check().findings


@pytest.mark.parametrize("output", ["text", "markdown", "json", "sarif", "rdjson", "github"])
@pytest.mark.parametrize(
    "manifest",
    [
        f"{server()}---\n{config_map()}",
        json.dumps(
            {
                "apiVersion": "v1",
                "kind": "List",
                "items": [*map(load_yaml, (server(), config_map()))],
            }
        ),
        server(["sh", "-c", f"redis-server --requirepass {CANARY} --{BIG}"]),
    ],
    ids=["block", "one line", "script"],
)
def test_output_shows_no_other_line(history, manifest, output):
    history.repository.write({"app.yaml": manifest})
    text = history.run("check", "-v", "-o", output).stdout
    assert "2gb" in text
    assert CANARY not in text


PLAIN = {"web/app.yaml": server(), "web/conf.yaml": config_map(SMALL)}
IN_BASE = {**PLAIN, "web/kustomization.yaml": "resources: [app.yaml, conf.yaml]\n"}
GENERATED = {
    "web/app.yaml": server(),
    "web/redis.conf": redis_conf(SMALL),
    "web/kustomization.yaml": (
        "namespace: shop\nresources: [app.yaml]\n"
        "configMapGenerator: [{name: conf, files: [redis.conf]}]\n"
    ),
}
CHART = {
    "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 0.1.0\n",
    "web/values.yaml": f"config: |\n{indent(redis_conf(SMALL), '  ')}",
    "web/templates/app.yaml": server(),
    "web/templates/conf.yaml": (
        config_map().partition("|")[0] + "|{{ .Values.config | nindent 4 }}\n"
    ),
}
IMAGE_ONLY = {**PLAIN, "web/app.yaml": server((), image="valkey:9", args=[FILE])}
RENDERED = [
    pytest.param(IN_BASE, "web/conf.yaml", 7, id="resource"),
    pytest.param(GENERATED, "web/redis.conf", 2, id="generator"),
    pytest.param(CHART, "web/values.yaml", 3, id="chart"),
]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "file", "line"),
    [
        pytest.param(PLAIN, "web/conf.yaml", 7, id="plain"),
        pytest.param(IMAGE_ONLY, "web/conf.yaml", 7, id="image"),
        *RENDERED,
    ],
)
def test_hook_reports_an_edit_of_only_the_file(history, files, file, line):
    history.commit(files)
    assert "QOS504" not in history.run("check").stdout
    history.repository.write({file: files[file].replace(SMALL, BIG)})
    history.git("add", "-A")
    cold, warm = (history.run("check", "--staged", "-o", "json").stdout for _ in range(2))
    assert cold == warm
    (finding,) = json.loads(warm)["findings"]
    assert (finding["rule"], finding["at"]["file"], finding["at"]["line"]) == ("QOS504", file, line)
    assert CANARY not in warm + history.run("check", "--staged", "-v").stdout


@pytest.mark.slow
@pytest.mark.parametrize(("files", "file", "line"), RENDERED)
def test_cache_keeps_only_the_size(repository, tmp_path_factory, files, file, line):
    repository.write({**files, file: files[file].replace(SMALL, BIG)})
    run = make_cached_runner(repository, tmp_path_factory.mktemp("cache"))
    (finding,) = assert_second_run_is_cached(run).report.findings
    assert (finding.location.file, finding.location.span.start.line) == (file, line)
    cached = b"".join(file.read_bytes() for file in run.directory.iterdir())
    assert BIG.encode() in cached
    assert CANARY.encode() not in cached


def start_script(*lines):
    """Return the ConfigMap `conf` with a script, a large size, a small one, and none."""
    script = "\n".join(("#!/bin/bash", f"PASSWORD={CANARY}", *lines))
    data = {
        "run.sh": script,
        "redis.conf": redis_conf(BIG),
        "small.conf": SMALL,
        "unlimited.conf": "maxmemory 0",
        "other.conf": "appendonly yes",
    }
    head = {"apiVersion": "v1", "kind": "ConfigMap"}
    return json.dumps(head | {"metadata": {"name": "conf", "namespace": "shop"}, "data": data})


def find_in_script(repository, command, *lines, image="redis:8"):
    files = {"app.yaml": server(command, image=image), "conf.yaml": start_script(*lines)}
    report = repository.write(files).check()
    assert not report.failed_checks
    return [item for item in report.findings if item.rule == "QOS504"]


START = 'exec redis-server "${ARGS[@]}"'
COPY = f"cp {FILE} /etc/redis.conf"
INCLUDE = 'ARGS+=("--include" "/etc/redis.conf")'


@pytest.mark.parametrize("is_mounted", [True, False], ids=["mounted", "inline"])
@pytest.mark.parametrize(
    ("lines", "is_reported"),
    [
        (['ARGS=("--maxmemory 2gb")', START], True),
        (['ARGS=("--maxmemory" "2gb" "--maxmemory-policy" "noeviction")', START], True),
        (["ARGS=(", "  --maxmemory", "  2gb", ")", START], True),
        (['OPTIONS="--port 1 --maxmemory 2gb"', "redis-server $OPTIONS"], True),
        (["SIZE=2gb", "redis-server --maxmemory ${SIZE}"], True),
        ([COPY, INCLUDE, START], True),
        ([COPY, INCLUDE, "ARGS+=(--include /conf/other.conf)", START], True),
        ([f"cp {FILE} /data/", "redis-server /data/redis.conf"], True),
        ([f'CONF="{FILE}"', 'redis-server "$CONF" --requirepass "$PASSWORD"'], True),
        (["DIR=/conf", "CONF=$DIR/redis.conf", 'redis-server "$CONF"'], True),
        (["cat > /r.conf <<EOF", BIG, "EOF", "redis-server /r.conf"], True),
        ([COPY, INCLUDE, '# ARGS+=("--maxmemory 1mb")', START], True),
        (['ARGS=("--maxmemory 2gb")', 'ARGS+=("--maxmemory 1mb")', START], False),
        (['ARGS=("--maxmemory 1mb")', 'ARGS+=("--maxmemory 2gb")', START], False),
        (['ARGS=("--port" "1")', '# ARGS+=("--maxmemory 2gb")', START], False),
        ([COPY, INCLUDE, "ARGS+=(--include /conf/small.conf)", START], False),
        ([COPY, INCLUDE, "ARGS+=(--include /conf/unlimited.conf)", START], False),
        ([COPY, INCLUDE, "ARGS+=(--include /secret/more.conf)", START], False),
        ([COPY, INCLUDE, "ARGS+=(--maxmemory $SIZE)", START], False),
        ([COPY, INCLUDE, f"{START} $MORE"], False),
        ([COPY, INCLUDE, f"{START} --sentinel"], False),
        ([COPY, INCLUDE, "cat >> /etc/redis.conf <<EOF", SMALL, "EOF", START], False),
        ([COPY, INCLUDE, "sed -i 's/^maxmemory .*//' /etc/redis.conf", START], False),
        (["SIZE=1mb", "[ $A ] && SIZE=2gb", "redis-server --maxmemory $SIZE"], False),
        ([f"cat {FILE}", "redis-server --port 1"], False),
        (['[ -z "$SIZE" ] && SIZE=2gb', "redis-server --maxmemory $SIZE"], False),
        ([f'OPTIONS="{FILE} $MORE"', "redis-server $OPTIONS"], False),
        ([f"CONF=${{CONF:-{FILE}}}", "redis-server $CONF"], False),
        ([COPY, INCLUDE, "ARGS+=(--port 1 $MORE)", START], False),
        ([COPY, INCLUDE, 'ARGS+=(--replicaof "$HOST" "$PORT")', START], True),
        ([COPY, INCLUDE, "cat /image/more.conf >> /etc/redis.conf", START], False),
        ([COPY, INCLUDE, "cp /conf/$ROLE.conf /etc/redis.conf", START], False),
        ([COPY, INCLUDE, "[ $A ] && redis-server /etc/redis.conf --sentinel", START], False),
        ([COPY, "pgrep redis-server"], False),
    ],
)
def test_start_script_counts_if_all_its_sizes_are_too_large(
    repository, is_mounted, lines, is_reported
):
    command = ["bash", "-ec", "/conf/run.sh" if is_mounted else "\n".join(lines)]
    assert bool(find_in_script(repository, command, *lines)) == is_reported


@pytest.mark.parametrize(
    ("command", "is_reported"),
    [
        (["/conf/run.sh"], True),
        (["tini", "--", "/bin/sh", "/conf/run.sh"], True),
        (["sh", "-c", "ulimit -n 9\nexec /conf/run.sh --port 1"], True),
        (["/conf/run.sh", "--maxmemory", "1mb"], False),
        (["/conf/run.sh", "$(MORE)"], False),
        (["cp", "/conf/run.sh", "/data"], False),
        (["sleep", "1"], False),
    ],
)
def test_mounted_script_counts_only_if_it_runs(repository, command, is_reported):
    found = find_in_script(repository, command, f'exec redis-server {FILE} "$@"')
    assert bool(found) == is_reported


@pytest.mark.parametrize("others", [[], [{"secret": {"name": "more"}}]], ids=["none", "secret"])
def test_file_that_a_secret_may_provide_hides_the_size(repository, others):
    volume = {"projected": {"sources": [{"configMap": {"name": "conf"}}, *others]}}
    script = start_script(COPY, "cat /conf/more.conf >> /etc/redis.conf", INCLUDE, START)
    files = {"app.yaml": server(["/conf/run.sh"], volume, image="redis:8"), "conf.yaml": script}
    rules = [item.rule for item in repository.write(files).check().findings]
    assert ("QOS504" in rules) == (not others)


@pytest.mark.parametrize(
    "script",
    [
        f"curl https://config.example/{CANARY}/redis.conf > /r.conf; redis-server /r.conf",
        f"PASSWORD={CANARY}/a; wait_for redis-server $PASSWORD",
    ],
)
def test_no_password_is_kept_as_a_path(script):
    kept = read_heap_settings({"data": {"run.sh": script}})["run.sh"]
    assert "script start" in kept
    assert CANARY not in kept


def test_advice_for_a_script_removes_the_finding(repository):
    (finding,) = find_in_script(repository, ["/conf/run.sh"], "ARGS=(--maxmemory 2gb)", START)
    size = re.search(r"\((\w+)\)", finding.help)[1]
    assert "after its name" not in finding.help
    assert not find_in_script(repository, ["/conf/run.sh"], f"ARGS=(--maxmemory {size})", START)


SCRIPTED = {
    "web/Chart.yaml": CHART["web/Chart.yaml"],
    "web/values.yaml": f"flags:\n  - --requirepass {CANARY} --{SMALL}\n",
    "web/templates/app.yaml": server(["/conf/run.sh"], image="redis:8"),
    "web/templates/conf.yaml": config_map().partition("  redis")[0]
    + f"""\
  other.conf: appendonly yes
  run.sh: |
    ARGS=({{{{ index .Values.flags 0 }}}} --include /conf/other.conf)
    {START}
""",
}


@pytest.mark.slow
def test_hook_reports_a_flag_of_a_script_and_keeps_only_its_size(history, tmp_path_factory):
    cache = tmp_path_factory.mktemp("cache")
    history.commit(SCRIPTED)
    history.repository.write({"web/values.yaml": SCRIPTED["web/values.yaml"].replace(SMALL, BIG)})
    history.git("add", "-A")
    arguments = ("check", "--staged", f"--cache-dir={cache}")
    cold, warm = (history.run(*arguments, "-o", "json").stdout for _ in range(2))
    assert cold == warm
    (finding,) = json.loads(warm)["findings"]
    assert (finding["at"]["file"], finding["at"]["line"]) == ("web/values.yaml", 2)
    assert CANARY not in warm + history.run(*arguments, "-v").stdout
    cached = b"".join(file.read_bytes() for file in cache.rglob("*") if file.is_file())
    assert b"script size 2gb" in cached
    assert CANARY.encode() not in cached
