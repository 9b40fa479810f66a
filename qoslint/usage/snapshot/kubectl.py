"""Read-only requests to the API server, through the user's kubectl and its credentials."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote, urlencode

from qoslint.core.errors import SnapshotError
from qoslint.core.schema import Json
from qoslint.core.system.process import MIB, ExceededLimit, ProcessLimits, run_process
from qoslint.core.system.programs import find_on_path
from qoslint.core.text import truncate
from qoslint.source.files.git_metadata import find_git_root

UNREADABLE = ("Forbidden", "NotFound")
_PAGE_SIZE = 500
_STATUS_REASON = re.compile(r"Error from server \((\w+)\)")
_MAX_MESSAGE_LENGTH = 300


class RequestError(SnapshotError):
    """A failed kubectl command."""

    def __init__(self, stderr: str) -> None:
        """Keep the last line; the earlier ones are warnings and log messages."""
        message = stderr.strip().rpartition("\n")[2].removeprefix("error: ") or "no output"
        super().__init__(f"kubectl failed: {truncate(message, _MAX_MESSAGE_LENGTH)}")
        match = _STATUS_REASON.search(stderr)
        self.reason = match[1] if match else ""
        """The reason of the server's Status, such as `Forbidden`; empty if there is none."""


@dataclass(frozen=True)
class Kubectl:
    """A connection to one cluster. All methods raise SnapshotError."""

    timeout: int
    """Seconds per request."""
    context: str | None = None
    kubeconfig: str | None = None

    def get(self, path: str) -> Json:
        """Return the object at a URL path, such as `/version`."""
        try:
            response = json.loads(self._run("get", "--raw", path))
        except ValueError:
            response = None
        if not isinstance(response, dict):
            raise SnapshotError(f"the response for {path} is not from a Kubernetes API server")
        return response

    def list_objects(self, api_version: str, resource: str, namespace: str = "") -> Iterator[Json]:
        """Yield the objects of a namespace, or of the cluster. Only one page is in memory."""
        prefix = "apis" if "/" in api_version else "api"
        scope = f"/namespaces/{quote(namespace)}" if namespace else ""
        query = {"limit": _PAGE_SIZE}
        while True:
            page = self.get(f"/{prefix}/{api_version}{scope}/{resource}?{urlencode(query)}")
            yield from page.get("items") or ()
            if not (token := page.get("metadata", {}).get("continue")):
                return
            query["continue"] = token

    def may_serve(self, api_version: str, resource: str) -> bool:
        """Return False if API discovery shows that the cluster lacks a resource of a group."""
        try:
            served = self.get(f"/apis/{api_version}").get("resources") or ()
        except RequestError as error:
            if error.reason not in UNREADABLE:
                raise
            return error.reason == "Forbidden"
        return any(item["name"] == resource for item in served)

    def find_default_namespace(self) -> str:
        """Return the namespace of the kubeconfig context."""
        output = self._run("config", "view", "--minify", "-o", "jsonpath={..namespace}")
        return output.decode().strip() or "default"

    def _run(self, *arguments: str) -> bytes:
        # No --request-timeout: with it, kubectl ignores the service account of a pod it runs in.
        command = [_find_program(), *arguments]
        if self.context:
            command.append(f"--context={self.context}")
        if self.kubeconfig:
            command.append(f"--kubeconfig={self.kubeconfig}")
        limits = ProcessLimits(self.timeout, memory=4096 * MIB, output=256 * MIB, is_isolated=False)
        result = run_process(
            command,
            cwd=Path.cwd(),
            environment=os.environ,
            limits=limits,
            summary=" ".join(arguments),
        )
        if result.exceeded is ExceededLimit.TIME:
            raise SnapshotError(f"kubectl did not answer in {self.timeout} s (see --timeout)")
        if result.status:
            raise RequestError(result.exceeded or result.stderr.decode(errors="replace"))
        return result.stdout


def _find_program() -> str:
    """Return the first kubectl on the PATH that is not in the current repository, if any."""
    problem = "kubectl is not on the PATH"
    for found in find_on_path("kubectl", find_git_root(Path.cwd()) or Path(os.devnull)):
        if isinstance(found, Path):
            return str(found)
        problem = str(found)
    raise SnapshotError(problem)
