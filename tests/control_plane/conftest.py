"""A real etcd and kube-apiserver on loopback.

QOSLINT_TEST_CONTROL_PLANE names a directory with both programs. `nox -s slow` sets it.
"""

import http.client
import json
import os
import secrets
import socket
import ssl
import subprocess
import time
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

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
        --service-account-signing-key-file=tls.key --service-cluster-ip-range=10.0.0.0/24
        --allow-privileged --disable-admission-plugins=ServiceAccount
    """,
}


class APIServer:
    """A minimal client. A rejected request returns an object of kind Status."""

    def __init__(self, connection, token):
        self.connection = connection
        self.headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}

    def request(self, method, path, body=None):
        self.connection.request(method, path, body and json.dumps(body), self.headers)
        text = self.connection.getresponse().read().decode()
        return json.loads(text) if text.startswith("{") else text

    def send(self, method, obj, suffix=""):
        version, namespace = obj["apiVersion"], obj["metadata"].get("namespace")
        plural = obj["kind"].lower() + ("es" if obj["kind"].endswith("s") else "s")
        scope = f"/namespaces/{namespace}" if namespace else ""
        name = "" if method == "POST" else f"/{obj['metadata']['name']}"
        path = f"/{'apis' if '/' in version else 'api'}/{version}{scope}/{plural}{name}{suffix}"
        return self.request(method, path, None if method == "DELETE" else obj)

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


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    if not (directory := os.environ.get("QOSLINT_TEST_CONTROL_PLANE")):
        pytest.skip("set QOSLINT_TEST_CONTROL_PLANE to a directory with etcd and kube-apiserver")
    home, token = tmp_path_factory.mktemp("control-plane"), secrets.token_hex()
    options = {"cwd": home, "env": {"PATH": f"{Path(directory).resolve()}:{os.environ['PATH']}"}}
    (home / "tokens.csv").write_text(f"{token},admin,1,system:masters\n")
    subprocess.run(["openssl", *CERTIFICATE_ARGUMENTS.split()], check=True, **options)
    with ExitStack() as stack:
        ports = {
            name: stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
            for name in ("peer", "etcd", "api")
        }
    with ExitStack() as stack, (home / "log").open("w") as log:
        processes = []
        for program, arguments in SERVER_ARGUMENTS.items():
            command = [program, *arguments.format(**ports).split()]
            processes.append(stack.enter_context(subprocess.Popen(command, stderr=log, **options)))
            stack.callback(processes[-1].kill)
        context = ssl.create_default_context(cafile=home / "tls.crt")
        connection = http.client.HTTPSConnection("127.0.0.1", ports["api"], context=context)
        client = APIServer(stack.enter_context(closing(connection)), token)
        client.wait_until(lambda: client.is_ready() or any(item.poll() for item in processes))
        assert client.is_ready(), (home / "log").read_text()[-2000:]
        yield client
