"""A real Kubernetes control plane and Prometheus on loopback."""

import http.client
import json
import os
import secrets
import socket
import ssl
import subprocess
import time
from contextlib import ExitStack, closing, contextmanager, suppress
from itertools import accumulate
from pathlib import Path
from typing import NamedTuple

from tests.programs import require_variable

CERTIFICATE_ARGUMENTS = """
req -x509 -newkey rsa:2048 -nodes -keyout tls.key -out tls.crt
-subj /CN=test -addext subjectAltName=IP:127.0.0.1
"""
SERVER_ARGUMENTS = {
    "etcd": """
        --data-dir=etcd --unsafe-no-fsync --listen-peer-urls=http://127.0.0.1:{peer}
        --listen-client-urls=http://127.0.0.1:{etcd} --advertise-client-urls=http://127.0.0.1:{etcd}
    """,
    "kube-apiserver": """
        --etcd-servers=http://127.0.0.1:{etcd} --secure-port={api} --bind-address=127.0.0.1
        --advertise-address=127.0.0.1 --endpoint-reconciler-type=none
        --tls-cert-file=tls.crt --tls-private-key-file=tls.key --token-auth-file=tokens.csv
        --authorization-mode=RBAC --service-account-issuer=test --service-account-key-file=tls.key
        --service-account-signing-key-file=tls.key --service-cluster-ip-range=10.0.0.0/16
        --allow-privileged --disable-admission-plugins=ServiceAccount
    """,
}


def _pluralize(kind):
    if kind.endswith("y"):
        return f"{kind[:-1]}ies"
    return f"{kind}es" if kind.endswith("ss") else f"{kind.removesuffix('s')}s"


class APIServer:
    """A minimal client. A rejected request returns an object of kind Status."""

    def __init__(self, connection, token, home):
        self.token, self.home = token, home
        self.connection = connection
        self.headers = {"Authorization": f"Bearer {token}"}

    def request(self, method, path, body=None):
        content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = self.headers | {"Content-Type": content_type}
        self.connection.request(method, path, body and json.dumps(body), headers)
        text = self.connection.getresponse().read().decode()
        return json.loads(text) if text.startswith("{") else text

    def send(self, method, obj, suffix=""):
        version, namespace = obj["apiVersion"], obj["metadata"].get("namespace")
        plural = _pluralize(obj["kind"].lower())
        scope = f"/namespaces/{namespace}" if namespace else ""
        name = "" if method == "POST" else f"/{obj['metadata']['name']}"
        path = f"/{'apis' if '/' in version else 'api'}/{version}{scope}/{plural}{name}{suffix}"
        return self.request(method, path, None if method == "DELETE" else obj)

    def create(self, obj):
        """Create an object, including its status."""
        created = self.send("POST", obj)
        if created["kind"] != "Status" and "status" in obj:
            created["status"].update(obj["status"])
            created = self.send("PUT", created, "/status")
        assert created["kind"] != "Status", created["message"]

    def write_kubeconfig(self, token, namespace="default"):
        """Return the path of a new kubeconfig file."""
        cluster = {
            "server": f"https://127.0.0.1:{self.connection.port}",
            "certificate-authority": "tls.crt",
        }
        context = {"cluster": "test", "user": "test", "namespace": namespace}
        config = {
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": context}],
            "current-context": "test",
        }
        path = self.home / f"kubeconfig-{secrets.token_hex(4)}"
        path.write_text(json.dumps(config))
        return path

    def is_ready(self):
        try:
            return self.request("GET", "/readyz") == "ok"
        except OSError:
            self.connection.close()
            return False

    @property
    def version(self):
        return ".".join(self.request("GET", "/version")["gitVersion"][1:].split(".")[:2])

    @staticmethod
    def wait_until(condition):
        deadline = time.monotonic() + 180
        while not condition():
            assert time.monotonic() < deadline, "timed out waiting for the API server"
            time.sleep(0.05)


@contextmanager
def run_control_plane(directory, home, feature_gates=""):
    """Start the etcd and kube-apiserver in `directory`, and yield a client."""
    token = secrets.token_hex()
    options = {"cwd": home, "env": {"PATH": f"{Path(directory).resolve()}:{os.environ['PATH']}"}}
    (home / "tokens.csv").write_text(f"{token},admin,1,system:masters\n")
    subprocess.run(["openssl", *CERTIFICATE_ARGUMENTS.split()], check=True, **options)
    ports = find_free_ports("peer", "etcd", "api")
    with ExitStack() as stack, (home / "log").open("w") as log:
        processes = []
        for program, arguments in SERVER_ARGUMENTS.items():
            command = [program, *arguments.format(**ports).split()]
            if feature_gates and program == "kube-apiserver":
                command.append(f"--feature-gates={feature_gates}")
            processes.append(stack.enter_context(subprocess.Popen(command, stderr=log, **options)))
            stack.callback(processes[-1].kill)
        context = ssl.create_default_context(cafile=home / "tls.crt")
        connection = http.client.HTTPSConnection("127.0.0.1", ports["api"], context=context)
        client = APIServer(stack.enter_context(closing(connection)), token, home)
        client.wait_until(lambda: client.is_ready() or any(item.poll() for item in processes))
        assert client.is_ready(), (home / "log").read_text()[-2000:]
        yield client


@contextmanager
def run_component(server, name, *arguments):
    """Run kube-controller-manager or kube-scheduler, without a port of its own."""
    command = [
        Path(require_variable("QOSLINT_TEST_CONTROL_PLANE"), name),
        f"--kubeconfig={server.write_kubeconfig(server.token)}",
        *("--leader-elect=false", "--secure-port=0", "--bind-address=127.0.0.1"),
        *("--kube-api-qps=1000", "--kube-api-burst=1000"),
        *arguments,
    ]
    log = server.home / f"{name}.log"
    with log.open("w") as stream, subprocess.Popen(command, stderr=stream) as process:
        try:
            yield
        finally:
            process.kill()


def find_free_ports(*names):
    with ExitStack() as stack:
        return {
            name: stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
            for name in names
        }


class History(NamedTuple):
    """The usage of one container, with a sample every two minutes."""

    labels: dict[str, str]
    mebibytes: list[float]
    cores: float | list[float]
    """A constant, or a value for each sample."""
    age: int = 0
    """Seconds since the last sample."""
    gauges: tuple[tuple[str, dict[str, str], list[float]], ...] = ()
    """Further series as (name, more labels, values). They end with the usage."""


def _format_open_metrics(histories):
    now, by_metric = int(time.time()), {}
    for history in histories:
        cores = history.cores
        if not isinstance(cores, list):
            cores = [cores] * len(history.mebibytes)
        counter = list(accumulate(120 * value for value in cores))
        for metric, labels, values in (
            ("container_memory_working_set_bytes", {}, [n * 2**20 for n in history.mebibytes]),
            ("container_cpu_usage_seconds_total", {}, counter),
            *history.gauges,
        ):
            start = now - history.age - 120 * len(values)
            by_metric.setdefault(metric, []).append(({**history.labels, **labels}, start, values))
    for metric, series in by_metric.items():
        for labels, start, values in series:
            text = ",".join(f'{key}="{value}"' for key, value in labels.items())
            for index, value in enumerate(values):
                yield f"{metric}{{{text}}} {value} {start + 120 * index}\n"
    yield "# EOF\n"


@contextmanager
def run_prometheus(home, histories):
    """Load the histories with promtool, start Prometheus and yield its URL."""
    with (home / "history").open("w") as stream:
        stream.writelines(_format_open_metrics(histories))
    load = "promtool tsdb create-blocks-from openmetrics --quiet history data"
    # Each block costs a pass over the file.
    subprocess.run([*load.split(), "--max-block-duration=500h"], cwd=home, check=True)
    (home / "prometheus.yml").write_text("{}")
    address = f"127.0.0.1:{find_free_ports('web')['web']}"
    command = (
        "prometheus --config.file=prometheus.yml --storage.tsdb.path=data --log.level=error "
        f"--storage.tsdb.retention.time=1y --web.listen-address={address}"
    )

    def is_ready():
        with closing(http.client.HTTPConnection(address)) as connection, suppress(OSError):
            connection.request("GET", "/-/ready")
            return connection.getresponse().status == 200

    with subprocess.Popen(command.split(), cwd=home) as process:
        try:
            APIServer.wait_until(lambda: process.poll() or is_ready())
            yield f"http://{address}"
        finally:
            process.kill()
