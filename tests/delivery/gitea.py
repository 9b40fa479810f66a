"""A real Gitea on loopback. Its API for comments has the same paths as GitHub's."""

import os
import pwd
import socket
import subprocess
import tempfile
import time
from contextlib import contextmanager, suppress
from pathlib import Path

import requests

PASSWORD = "correct-horse-1"
SETTINGS = """
RUN_USER = {user}
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = {port}
ROOT_URL = http://127.0.0.1:{port}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2_v1
[cron.update_checker]
ENABLED = false
"""


class Gitea:
    """A server with its data in `directory`. Gitea refuses to run as root."""

    def __init__(self, program, directory):
        account = pwd.getpwnam("nobody") if os.getuid() == 0 else pwd.getpwuid(os.getuid())
        with socket.create_server(("127.0.0.1", 0)) as listener:
            port = listener.getsockname()[1]
        self.url = f"http://127.0.0.1:{port}"
        self.api_url = f"{self.url}/api/v1"
        settings = directory / "app.ini"
        settings.write_text(SETTINGS.format(user=account.pw_name, port=port), "utf-8")
        for path in (directory, settings):
            os.chown(path, account.pw_uid, -1)
        self.command = [program, f"--work-path={directory}", f"--config={settings}"]
        path = f"{Path(program).parent}{os.pathsep}{os.defpath}"
        self.options = {
            "cwd": directory,
            "user": account.pw_uid,
            "env": {"HOME": str(directory), "USER": account.pw_name, "PATH": path},
        }

    def run(self, *arguments):
        command = [*self.command, *arguments]
        result = subprocess.run(
            command, capture_output=True, text=True, **self.options, check=False
        )
        assert result.returncode == 0, result.stdout + result.stderr

    def add_user(self, name):
        identity = f"--username={name}", f"--email={name}@example.org", f"--password={PASSWORD}"
        self.run("admin", "user", "create", *identity, "--must-change-password=false")

    def call(self, user, method, path, **data):
        """Call the API as a user, and return the answer."""
        response = requests.request(
            method, f"{self.api_url}/{path}", json=data or None, auth=(user, PASSWORD), timeout=60
        )
        assert response.ok, response.text
        return response.json()

    def get_clone_url(self, user, repository):
        return self.url.replace("//", f"//{user}:{PASSWORD}@") + f"/{repository}.git"

    def wait_for(self, path):
        """Wait until the API has a path. Gitea starts, and handles a push, in the background."""
        deadline = time.monotonic() + 120
        while time.monotonic() < deadline:
            with suppress(requests.RequestException):
                if requests.get(f"{self.api_url}/{path}", timeout=5).ok:
                    return
            time.sleep(0.2)
        raise TimeoutError(f"Gitea does not answer for {path}")


@contextmanager
def serve_gitea(program, *users):
    """Run a server that has these users."""
    # The temporary directories of pytest are closed to other users.
    with tempfile.TemporaryDirectory() as directory:
        gitea = Gitea(program, Path(directory))
        gitea.run("migrate")
        for name in users:
            gitea.add_user(name)
        command = [*gitea.command, "web"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, **gitea.options) as process:
            try:
                gitea.wait_for("version")
                yield gitea
            finally:
                process.kill()
