"""One process with the embedded Helm, which serves all tests that run qoslint in this process.

Helm needs about 100 ms to start, and a few to render a small chart. So the tests send each request
to a process that stays. The same Helm and the same worker script still render every chart, and
nothing is cached. If that process dies or is slow, as on a hostile chart, qoslint starts its own.

The shared process is not confined. A test of confinement or limits uses `own_renderers`.
"""

import json
import select
import subprocess
import threading
from pathlib import Path

from qoslint.core.system import process
from qoslint.renderers.helm.renderers import EMBEDDED_SCRIPT, find_embedded_command

_SERVER = Path(__file__).with_name("helm_server.py")
_MAX_SECONDS = 10


class SharedHelm:
    """A replacement for `run_process`, which leaves all other programs to the real function."""

    def __init__(self, on_reuse):
        self.is_enabled = True
        self._on_reuse = on_reuse
        self._run_process = process.run_process
        self._command = find_embedded_command()
        self._server = None
        self._lock = threading.Lock()

    def run_process(self, command, **options):
        if self.is_enabled and tuple(command) == self._command:
            with self._lock:
                output = self._ask(command, options["cwd"], options["stdin"])
            if output and len(output) < options.get("limits", process.DEFAULT_LIMITS).output:
                return process.ProcessResult(0, output, b"")
        return self._run_process(command, **options)

    def _ask(self, command, directory, requests):
        """Return what the worker script prints, or None if the server does not answer in time."""
        if self._server is None:
            self._server = _start_server(command)
        else:
            self._on_reuse(command)
        server = self._server
        print(json.dumps([str(directory), requests.decode()]), file=server.stdin, flush=True)
        is_ready, _, _ = select.select([server.stdout], [], [], _MAX_SECONDS)
        if is_ready and (line := server.stdout.readline()).endswith("\n"):
            return json.loads(line).encode()
        self.stop()
        return None

    def stop(self):
        if self._server is not None:
            with self._server as server:
                server.kill()
            self._server = None


def _start_server(command):
    position = command.index(str(EMBEDDED_SCRIPT))
    return subprocess.Popen(
        [*command[:position], _SERVER, *command[position:]],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        env=dict.fromkeys(("http_proxy", "https_proxy"), process._DEAD_PROXY),
        encoding="utf-8",
    )
