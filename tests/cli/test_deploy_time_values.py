"""Helm values that qoslint cannot see, because a pipeline passes them or git-crypt locks them."""

import json
import re

import pytest

from qoslint.source.document import load_yaml
from tests.builders import deployment
from tests.usage.snapshot.builders import memory

pytestmark = pytest.mark.slow

CONFIG = ".qoslint.yaml"
VALUES = "chart/values.yaml"
WEB = deployment("web", memory(100))
LOCKED = "\0GITCRYPT\0ciphertext"
NEEDS_KEY = {"chart/templates/key.yaml": '{{ $_ := required "Pass the key" .Values.signingKey }}'}


def build_chart(template=WEB, values="tier: a"):
    return {
        "chart/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
        VALUES: values,
        "chart/templates/web.yaml": template,
    }


def leave_to_pipeline(*keys):
    environment = {"set": {key: f"${{{key}}}" for key in keys}}
    entry = {"path": "chart", "environments": {"prod": environment}}
    return {CONFIG: json.dumps({"charts": [entry]})}


def add_worker(condition, request=100):
    worker = deployment("worker", memory(request, 200))
    return {"chart/templates/worker.yaml": f"{{{{ if {condition} }}}}\n{worker}{{{{ end }}}}\n"}


@pytest.fixture
def list_pods(qoslint, repository):
    """Return a function that writes files, requires a passing check, and names the known pods."""

    def run(files):
        repository.write(files)
        result = qoslint("check")
        assert result.returncode == 0, result.stdout + result.stderr
        clusters = json.loads(qoslint("facts").stdout)["clusters"]
        return sorted(pod["name"] for item in clusters for pod in item["pods"] if pod["qosClass"])

    return run


@pytest.mark.parametrize("values", ["{}", "image: {}", "image: {tag: ''}", "image: {tag: null}"])
def test_pod_that_needs_a_key_of_the_pipeline_is_guarded(repository, gate, values):
    files = build_chart(values=values) | add_worker(".Values.image.tag")
    repository.write(files | leave_to_pipeline("image.tag")).commit()
    status, output = gate(add_worker(".Values.image.tag", request=300))
    assert status == 1
    assert "QOS201" in output


@pytest.mark.parametrize("value", ["v1", "false", "0"])
def test_value_that_is_set_stays(list_pods, value):
    files = build_chart(values=f"tag: {value}") | leave_to_pipeline("tag")
    worker = add_worker(f'eq (toString .Values.tag) "{value}"')
    assert list_pods(files | worker) == ["web", "worker"]


def test_other_keys_are_not_served_from_the_cache(list_pods):
    files = build_chart() | add_worker(".Values.tag")
    assert list_pods(files | leave_to_pipeline("other")) == ["web"]
    assert list_pods(leave_to_pipeline("tag")) == ["web", "worker"]


@pytest.mark.parametrize(
    "use",
    [
        "# {{ with .Values.extra }}{{ .host }}{{ end }}",
        "# {{ range .Values.extra }}{{ . }}{{ end }}",
        '# {{ semverCompare ">1" (.Values.extra | default "2.0.0") }}',
        '# {{ (required "extra" .Values.extra).host }}',
        "          args: [{{ .Values.extra }}]",
        "          env: {{ toJson .Values.extra }}",
        "          ports:\n          - containerPort: {{ .Values.extra | default 80 }}",
        "          ports:\n          - containerPort: {{ .Values.extra | default 80 | int }}",
        "      terminationGracePeriodSeconds: {{ .Values.extra | default 30 }}",
    ],
)
def test_key_that_is_not_a_string_loses_no_pod(list_pods, use):
    files = build_chart(WEB + use) | add_worker(".Values.tag")
    assert list_pods(files | leave_to_pipeline("extra", "tag")) == ["web", "worker"]


@pytest.mark.parametrize(("name", "length"), [("name: web", 7), ("app: a", 7), ("app: a", -7)])
def test_placeholder_that_a_template_shortens_is_not_rejected(list_pods, name, length):
    key, value = name.split()
    commit = f'{{{{ .Values.commit | default "" | trunc {length} }}}}'
    template = WEB.replace(name, f'{key} "{value}{commit}"')
    files = build_chart(template) | add_worker(".Values.commit")
    assert len(list_pods(files | leave_to_pipeline("commit"))) == 2


@pytest.mark.parametrize(
    "template",
    [
        '{{ if eq (.Values.extra | default "a") "a" }}\n' + WEB + "{{ end }}",
        deployment("web", memory(100), namespace='{{ .Values.extra | default "shop" }}'),
        deployment("web", memory(100), replicas="{{ .Values.extra | default 2 | int }}"),
        deployment("web", '{{ index .Values (.Values.extra | default "small") | toJson }}'),
        WEB + '      nodeSelector: {pool: "{{ .Values.extra }}"}',
    ],
    ids=["pod", "namespace", "replicas", "requests", "node"],
)
def test_placeholder_takes_nothing_out_of_the_check(qoslint, repository, template):
    limits = {"limits": [{"type": "Container", "min": {"memory": "200Mi"}}]}
    policy = {"kind": "LimitRange", "metadata": {"name": "a", "namespace": "shop"}, "spec": limits}
    files = build_chart(template, f"small: {memory(100)}") | leave_to_pipeline("extra", "tag")
    repository.write(files | {"chart/templates/a.yaml": json.dumps({"apiVersion": "v1", **policy})})
    cold, warm = qoslint("check", "-v").stdout, qoslint("check", "-v").stdout
    assert cold == warm
    assert "error QOS203" in cold
    assert "checked without extra, because" in " ".join(cold.split())


def test_limit_that_the_pipeline_passes_is_not_taken_from_the_template(list_pods):
    resources = memory(300, 200).replace("200Mi", '{{ .Values.limit | default "200Mi" | quote }}')
    assert list_pods(build_chart(deployment("web", resources)) | leave_to_pipeline("limit")) == []


@pytest.mark.parametrize(("selector", "status"), [("app: b", 1), ("version: v1", 0)])
def test_placeholder_in_a_label_excuses_only_a_selector_of_it(repository, gate, selector, status):
    template = WEB.replace("{labels: {", '{labels: {version: "{{ .Values.tag }}", ')
    repository.write(build_chart(template) | leave_to_pipeline("tag")).commit()
    edited = template.replace("matchLabels: {app: a", f"matchLabels: {{{selector}")
    assert gate(build_chart(edited))[0] == status


def test_key_of_the_pipeline_does_not_excuse_an_unrelated_rejection(repository, gate):
    files = build_chart() | add_worker(".Values.tag") | leave_to_pipeline("tag")
    repository.write(files).commit()
    status, output = gate(build_chart(WEB.replace("name: web", "name: Web_1")))
    assert status == 1
    assert "QOS213" in output


@pytest.mark.parametrize("config", [{}, leave_to_pipeline("tag")], ids=["unlisted", "listed"])
@pytest.mark.parametrize(
    ("labels", "status"),
    [
        pytest.param('app: a, v: "{{ required `tag` .Values.tag }}"', 0, id="whole"),
        pytest.param('app: a, v: "{{ required `tag` .Values.tag | trunc 4 }}"', 0, id="shortened"),
        pytest.param('v: "{{ required `tag` .Values.tag }}"', 1, id="the selector differs"),
    ],
)
def test_missing_value_in_a_label_has_one_verdict_with_and_without_set(
    qoslint, repository, config, labels, status
):
    template = WEB.replace("{labels: {app: a", "{labels: {" + labels)
    repository.write(build_chart(template) | config)
    result = qoslint("check")
    assert result.returncode == status
    assert ("QOS213" in result.stdout) == bool(status)


def test_list_in_the_defaults_is_not_replaced(list_pods):
    template = "{{ range .Values.apps }}\n" + deployment("{{ .name }}", memory(100)) + "{{ end }}"
    files = build_chart(template, "apps: [{name: a}, {name: b}]")
    assert list_pods(files | leave_to_pipeline("apps[0].tag")) == ["a", "b"]


@pytest.mark.parametrize("message", ["No credentials", "Set auth.password or auth.secret"])
def test_key_of_the_pipeline_satisfies_a_chart_that_wants_one_of_two(repository, gate, message):
    repository.write(build_chart(values="auth: {}") | leave_to_pipeline("auth.password")).commit()
    condition = "{{ if not (or .Values.auth.password .Values.auth.secret) }}"
    status, output = gate(
        {"chart/templates/a.yaml": condition + '{{ fail "' + message + '" }}{{ end }}'}
    )
    assert status == 0, output


def test_schema_validates_all_but_the_placeholder(repository, gate, list_pods):
    schema = {"properties": {"workers": {"type": "integer"}, "tier": {"enum": ["a"]}}}
    files = build_chart() | add_worker(".Values.workers") | leave_to_pipeline("workers")
    assert list_pods(files | {"chart/values.schema.json": json.dumps(schema)}) == ["web", "worker"]
    repository.commit()
    assert gate({VALUES: "tier: b"})[0] == 1


def test_loss_of_a_value_beside_a_key_of_the_pipeline_is_blocked(repository, gate):
    template = WEB.replace("app:1", '"{{ .Values.image.name }}:{{ .Values.image.tag }}"')
    files = build_chart(template, "image: {name: web}") | leave_to_pipeline("image.tag")
    repository.write(files).commit()
    status, output = gate({VALUES: "images: {name: web}"})
    assert status == 1
    assert "without image.name" in output


@pytest.mark.parametrize("config", [{}, leave_to_pipeline("tag")], ids=["unlisted", "listed"])
def test_remedy_for_a_new_secret_needs_no_default(qoslint, repository, list_pods, config):
    environments = {f"chart/values-{name}.yaml": "tier: b" for name in ("dev", "prod")}
    pods = list_pods(build_chart() | environments | config)
    repository.commit().write(NEEDS_KEY)
    error, *_ = json.loads(qoslint("check", "--since=HEAD", "-o", "json").stdout)["findings"]
    assert 'A secret must get no default, not even ""' in error["help"]

    [setting] = re.findall(r"`set: (.*?)`", error["help"])
    text = qoslint("init").stdout if "`qoslint init`" in error["help"] else config[CONFIG]
    [entry] = load_yaml(text)["charts"]
    for environment in entry["environments"].values():
        environment.setdefault("set", {}).update(load_yaml(setting))
    assert list_pods({CONFIG: json.dumps({"charts": [entry]})}) == pods
    assert qoslint("check", "--since=HEAD").returncode == 0


@pytest.mark.parametrize(
    "files",
    [
        {"chart/values-prod.yaml": LOCKED},
        {"chart/values/prod.yaml": LOCKED},
        {"env/prod/values.yaml": LOCKED},
        {"chart/secrets.yaml": LOCKED, "chart/values-prod.yaml": "tier: b"},
        {"chart/values-prod-secrets.yaml": LOCKED, "chart/values-production.yaml": "tier: b"},
    ],
)
def test_locked_values_may_set_a_new_key(repository, gate, files):
    repository.write(build_chart() | files).commit()
    status, output = gate(NEEDS_KEY)
    assert status == 0, output
    assert "without signingKey" in output
    assert gate({}, "--require-complete")[0] == 1


@pytest.mark.parametrize(
    "files",
    [
        {"other/values-prod.yaml": LOCKED, "other/Chart.yaml": "{name: other, version: 1.0.0}"},
        {"monitoring/values-prod.yaml": LOCKED},
        {"values-redis.yaml": LOCKED},
        {"secret.yaml": LOCKED},
        {"chart/tls-secret.yaml": LOCKED},
        {"chart/values-prod.yaml": LOCKED, "chart/values-dev.yaml": "tier: b"},
        {"chart/values-prod.yaml": LOCKED, **leave_to_pipeline("tag")},
    ],
)
def test_locked_file_of_another_release_excuses_nothing(repository, gate, files):
    repository.write(build_chart() | files).commit()
    status, output = gate(NEEDS_KEY)
    assert status == 1
    assert "without signingKey" in output


@pytest.mark.parametrize("template", ["{{ if }}", deployment("web", memory(300, 200))])
def test_locked_values_excuse_no_other_mistake(repository, gate, template):
    repository.write(build_chart() | {"chart/values-prod.yaml": LOCKED}).commit()
    assert gate(build_chart(template) | {"chart/values-prod.yaml": f"{LOCKED}2"})[0] == 1
