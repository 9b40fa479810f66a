"""A real Argo CD on loopback, with its Redis and a Git server.

The `argocd` program contains all of Argo CD, and the variable ARGOCD_BINARY_NAME selects a part.
The parts run outside the cluster, and reach the API server through a kubeconfig file.
"""

import os
import secrets
import socket
import subprocess
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.builders import build_object
from tests.control_plane.servers import find_free_ports

API_VERSION = "argoproj.io/v1alpha1"
NAMESPACE = "argocd"
REFRESH = "argocd.argoproj.io/refresh"
"""The annotation that makes Argo CD read an Application again. Argo CD then removes it."""

_ARGUMENTS = {
    "git-daemon": """
        --listen=127.0.0.1 --port={git} --base-path=repositories --export-all --max-connections=0
    """,
    "redis-server": "--bind 127.0.0.1 --port {redis}",
    "argocd-repo-server": """
        --address=127.0.0.1 --port={repo} --metrics-address=127.0.0.1 --metrics-port=0
        --redis=127.0.0.1:{redis} --loglevel=warn
    """,
    # It has no option for the address of its metrics, which it serves on all interfaces.
    "argocd-application-controller": """
        --repo-server=127.0.0.1:{repo} --repo-server-timeout-seconds={timeout}
        --redis=127.0.0.1:{redis} --metrics-port=0 --loglevel=warn
    """,
    "argocd-applicationset-controller": """
        --argocd-repo-server=127.0.0.1:{repo} --repo-server-timeout-seconds={timeout}
        --metrics-addr=0 --probe-addr=0 --webhook-addr=127.0.0.1:0 --loglevel=warn
    """,
}
_TIMEOUT_SECONDS = 600
_CLOSED_PORT = "http://127.0.0.1:1"
# No pod runs in this cluster, so a sync would wait forever for its hooks and waves.
_SETTINGS = {
    f"resource.customizations.health.{kind}": 'return {status = "Healthy"}'
    for kind in ("apps_Deployment", "batch_Job")
}


class ArgoCD:
    """The processes of Argo CD. They end when `stack` is closed."""

    def __init__(self, server, programs, home, stack):
        self._server, self._home, self._stack = server, home, stack
        self._ports = find_free_ports("git", "redis", "repo")
        self._processes = {}
        # `git daemon` would start git-daemon as a child, which outlives it when it is killed.
        git_programs = subprocess.check_output(["git", "--exec-path"], text=True).strip()
        self._environment = {
            "PATH": os.pathsep.join((programs, git_programs, os.environ["PATH"])),
            "HOME": str(home),
            "TMPDIR": str(home),
            "KUBECONFIG": str(server.write_kubeconfig(server.token, NAMESPACE)),
            "ARGOCD_ASK_PASS_SOCK": "ask-pass.sock",
            "ARGOCD_EXEC_TIMEOUT": f"{_TIMEOUT_SECONDS}s",
            "ARGOCD_FAKE_IN_CLUSTER": "true",
            "ARGOCD_GPG_ENABLED": "false",
            "GIT_CONFIG_NOSYSTEM": "1",
            # A scenario that tries to download something fails on every machine.
            "HTTP_PROXY": _CLOSED_PORT,
            "HTTPS_PROXY": _CLOSED_PORT,
        }

    def start(self):
        """Start the servers, and then the controllers, which would record a failure to connect."""
        for name in ("git-daemon", "redis-server", "argocd-repo-server"):
            self._start_process(name)
        ports = [self._ports[name] for name in ("git", "redis", "repo")]
        self.wait_until(lambda: all(map(_is_listening, ports)), "the servers")
        self._start_process("argocd-application-controller")
        self._start_process("argocd-applicationset-controller")

    def _start_process(self, name):
        program = "argocd" if name.startswith("argocd-") else name
        arguments = _ARGUMENTS[name].format(timeout=_TIMEOUT_SECONDS, **self._ports).split()
        environment = self._environment | {"ARGOCD_BINARY_NAME": name}
        with (self._home / f"{name}.log").open("w") as log:
            process = subprocess.Popen(
                [program, *arguments], cwd=self._home, env=environment, stdout=log, stderr=log
            )
        self._processes[name] = self._stack.enter_context(process)
        self._stack.callback(process.kill)

    def locate_repository(self, name):
        """Return the directory of a repository, and the URL at which it is served."""
        url = f"git://127.0.0.1:{self._ports['git']}/{name}"
        return self._home / "repositories" / name, url

    def list_objects(self, plural):
        return self._server.request("GET", f"/apis/{API_VERSION}/{plural}")["items"]

    def refresh(self, application):
        name = application["metadata"]["name"]
        path = f"/apis/{API_VERSION}/namespaces/{NAMESPACE}/applications/{name}"
        patch = {"metadata": {"annotations": {REFRESH: "normal"}}}
        result = self._server.request("PATCH", path, patch)
        assert result["kind"] != "Status", result["message"]

    def wait_until(self, condition, description):
        """Return the first true result of `condition`. Fail at once if a process ends."""
        deadline = time.monotonic() + _TIMEOUT_SECONDS
        while not (result := condition()):
            for name, process in self._processes.items():
                assert process.poll() is None, (self._home / f"{name}.log").read_text()[-2000:]
            assert time.monotonic() < deadline, f"timed out: {description}; see {self._home}"
            time.sleep(0.5)
        return result


@contextmanager
def run_argo_cd(server, programs, home):
    """Install Argo CD in the API server, start it from the directory `programs`, and yield it."""
    _install(server)
    (home / "repositories").mkdir()
    with ExitStack() as stack:
        argo = ArgoCD(server, str(Path(programs).resolve()), home, stack)
        argo.start()
        yield argo


def _install(server):
    server.create(build_object("Namespace", NAMESPACE, None))
    secret = build_object(
        "Secret", "argocd-secret", NAMESPACE, stringData={"server.secretkey": secrets.token_hex()}
    )
    for obj in (secret, build_object("ConfigMap", "argocd-cm", NAMESPACE, data=_SETTINGS)):
        obj["metadata"]["labels"] = {"app.kubernetes.io/part-of": "argocd"}
        server.create(obj)
    for kind in ("Application", "ApplicationSet", "AppProject"):
        server.create(build_definition(kind))
        server.wait_until(
            lambda kind=kind: f"'{kind}'" in str(server.request("GET", f"/apis/{API_VERSION}"))
        )
    anything = {
        "sourceRepos": ["*"],
        "destinations": [{"server": "*", "namespace": "*"}],
        "clusterResourceWhitelist": [{"group": "*", "kind": "*"}],
    }
    server.create(build_object("AppProject", "default", NAMESPACE, API_VERSION, spec=anything))


def build_definition(kind):
    """Return the CustomResourceDefinition of one of Argo CD's kinds, without a schema."""
    plural = f"{kind.lower()}s"
    schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    version = {"name": "v1alpha1", "served": True, "storage": True}
    if kind == "ApplicationSet":
        version["subresources"] = {"status": {}}
    spec = {
        "group": "argoproj.io",
        "scope": "Namespaced",
        "names": {"kind": kind, "plural": plural},
        "versions": [version | {"schema": {"openAPIV3Schema": schema}}],
    }
    name = f"{plural}.argoproj.io"
    return build_object(
        "CustomResourceDefinition", name, None, "apiextensions.k8s.io/v1", spec=spec
    )


def _is_listening(port):
    with socket.socket() as connection:
        return connection.connect_ex(("127.0.0.1", port)) == 0
