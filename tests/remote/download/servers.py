"""Servers on the loopback interface: a chart repository, Git over HTTPS, and an OCI registry."""

import base64
import gzip
import hashlib
import io
import json
import os
import re
import select
import socket
import ssl
import subprocess
import tarfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import requests
import trustme

from tests.programs import require_program

USER, PASSWORD = "robot", "hunter2-secret"
LOGIN = base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()
_HTPASSWD = "robot:$2y$04$iTb5m6H.TzoxYzTqU3C6eeoLBSjX572k0wIVXU29qoi6cOy1b6EtW"
CHART_TYPES = (
    "application/vnd.cncf.helm.config.v1+json",
    "application/vnd.cncf.helm.chart.content.v1.tar+gzip",
)
FLUX_TYPES = (
    "application/vnd.cncf.flux.config.v1+json",
    "application/vnd.cncf.flux.content.v1.tar+gzip",
)


def digest(content):
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


def pack(files):
    """Build a .tgz. A (type, target) pair in place of a text is a link or special file."""
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, content in files.items():
            member, data = tarfile.TarInfo(name), b""
            if isinstance(content, tuple):
                member.type, member.linkname = content
            else:
                data = content.encode()
            member.size = len(data)
            archive.addfile(member, io.BytesIO(data))
    return gzip.compress(buffer.getvalue(), mtime=0)


def build_oci_manifest(content, types):
    config, layer = (
        {"mediaType": media_type, "digest": digest(blob), "size": len(blob)}
        for media_type, blob in zip(types, (b"{}", content), strict=True)
    )
    return json.dumps({"schemaVersion": 2, "config": config, "layers": [layer]}).encode()


def create_certificate(directory):
    """Write tls.key and tls.crt. The latter includes the CA, so that clients can trust the file."""
    authority = trustme.CA()
    issued = authority.issue_cert("localhost", "127.0.0.1")
    issued.private_key_pem.write_to_path(directory / "tls.key")
    chain = (*issued.cert_chain_pems, authority.cert_pem)
    (directory / "tls.crt").write_bytes(b"".join(pem.bytes() for pem in chain))
    return directory / "tls.crt"


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        path, _, query = self.path.partition("?")
        self.server.requests.append((path, self.headers["Authorization"]))
        route = self.server.routes.get(path)
        if callable(route):
            route(self)
        elif self.server.is_private and self.headers["Authorization"] != f"Basic {LOGIN}":
            self.reply(401, headers={"WWW-Authenticate": 'Basic realm="test"'})
        elif ".git/" in path:
            self._run_git_backend(path, query)
        else:
            self.reply(404 if route is None else 200, route or b"")

    do_POST = do_GET

    def do_CONNECT(self):
        """Act as a proxy that sends every host name to the loopback interface."""
        self.server.requests.append((self.path, self.headers["Proxy-Authorization"]))
        with socket.create_connection(("127.0.0.1", self.path.rpartition(":")[2])) as upstream:
            self.reply(200)
            peers = {upstream: self.connection, self.connection: upstream}
            while data := (ready := select.select(peers, [], [])[0][0]).recv(1 << 16):
                peers[ready].sendall(data)

    def reply(self, status, body=b"", headers=()):
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **dict(headers)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def _run_git_backend(self, path, query):
        variables = {
            "PATH": os.environ["PATH"],
            "GIT_PROJECT_ROOT": self.server.directory,
            "GIT_HTTP_EXPORT_ALL": "1",
            "GIT_PROTOCOL": self.headers.get("Git-Protocol", ""),
            "REQUEST_METHOD": self.command,
            "CONTENT_TYPE": self.headers.get("Content-Type", ""),
            "PATH_INFO": path,
            "QUERY_STRING": query,
        }
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        result = subprocess.run(
            ["git", "http-backend"], input=body, env=variables, capture_output=True
        )
        head, _, body = result.stdout.partition(b"\r\n\r\n")
        headers = dict(line.split(": ", 1) for line in head.decode().splitlines())
        self.reply(int(headers.pop("Status", "200")[:3]), body, headers)

    def log_message(self, *_):
        pass


class WebServer(ThreadingHTTPServer):
    """Serves `routes` (content or a handler, by path) and the Git repositories in `directory`."""

    def __init__(self, directory, certificate):
        super().__init__(("127.0.0.1", 0), _Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, certificate.with_suffix(".key"))
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.host = f"127.0.0.1:{self.server_port}"
        self.url = f"https://{self.host}"
        self.directory, self.routes, self.requests, self.is_private = directory, {}, [], False
        self._charts = {}
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def handle_error(self, *_):
        pass  # Clients disconnect on purpose.

    def stop(self):
        self.shutdown()
        self.server_close()

    def redirect(self, path, url):
        self.routes[path] = lambda request: request.reply(302, headers={"Location": url})

    def add_chart(self, name, version, content):
        file = f"{name}-{version}.tgz"
        self.routes[f"/{file}"] = content
        self._charts.setdefault(name, {})[version] = (
            f"  - digest: '{digest(content)[7:]}'\n"
            f"    name: {name}\n    urls:\n    - {file}\n    version: {version}\n"
        )
        entries = (f"  {key}:\n{''.join(items.values())}" for key, items in self._charts.items())
        self.routes["/index.yaml"] = f"apiVersion: v1\nentries:\n{''.join(entries)}".encode()

    def commit(self, name, files, tag):
        """Commit and tag files in the repository `org/NAME.git`, and return the commit."""
        root = self.directory / "org" / f"{name}.git"
        for file, text in files.items():
            (root / file).parent.mkdir(parents=True, exist_ok=True)
            (root / file).write_text(text)
        git = ["git", "-c", "user.name=Test", "-c", "user.email=test@example.com"]
        for command in ("init -qb main", "add -A", "commit -qm x", f"tag -f {tag}", "rev-parse @"):
            result = subprocess.run(
                [*git, *command.split()], cwd=root, check=True, capture_output=True
            )
        return result.stdout.decode().strip()


class Registry:
    """The `docker-registry` program, with TLS and password authentication."""

    def __init__(self, directory, certificate):
        (directory / "htpasswd").write_text(_HTPASSWD)
        tls = {"certificate": certificate, "key": certificate.with_suffix(".key")}
        config = {
            "version": "0.1",
            "storage": {"filesystem": {"rootdirectory": directory}},
            "http": {"addr": "127.0.0.1:0", "tls": tls},
            "auth": {"htpasswd": {"realm": "test", "path": directory / "htpasswd"}},
        }
        (directory / "config.yaml").write_text(json.dumps(config, default=str))
        self._certificate = str(certificate)
        self._process = subprocess.Popen(
            [require_program("docker-registry"), "serve", directory / "config.yaml"],
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            text=True,
        )
        matches = (re.search(r"listening on ([\d.:]+)", line) for line in self._process.stderr)
        self.host = next(filter(None, matches))[1]
        self._reader = threading.Thread(target=self._process.communicate, daemon=True)
        self._reader.start()

    def stop(self):
        self._process.kill()
        self._reader.join()

    def push(self, name, tag, content, types=CHART_TYPES):
        """Upload an artifact, and return the digest of its manifest."""
        base, manifest = f"https://{self.host}/v2/{name}", build_oci_manifest(content, types)
        with requests.Session() as session:
            session.auth, session.verify = (USER, PASSWORD), self._certificate
            session.trust_env = False
            for blob in (b"{}", content):
                url = session.post(f"{base}/blobs/uploads/").headers["Location"]
                session.put(url, blob, params={"digest": digest(blob)}).raise_for_status()
            headers = {"Content-Type": "application/vnd.oci.image.manifest.v1+json"}
            session.put(f"{base}/manifests/{tag}", manifest, headers=headers).raise_for_status()
        return digest(manifest)

    def push_index(self, name, tag, digests):
        """Upload an image index that lists manifests of the same repository."""
        url = f"https://{self.host}/v2/{name}/manifests"
        image, index = (
            f"application/vnd.oci.image.{kind}.v1+json" for kind in ("manifest", "index")
        )
        with requests.Session() as session:
            session.auth, session.verify = (USER, PASSWORD), self._certificate
            session.trust_env = False
            entries = []
            for item in digests:
                size = len(session.get(f"{url}/{item}", headers={"Accept": image}).content)
                entries.append({"mediaType": image, "digest": item, "size": size})
            body = json.dumps({"schemaVersion": 2, "mediaType": index, "manifests": entries})
            session.put(f"{url}/{tag}", body, headers={"Content-Type": index}).raise_for_status()
