"""Worker script that renders charts with the Helm SDK.

It is run by file path, so qoslint is not imported. Its argument is the directory containing
`helm_python`. It reads a JSON list of requests and writes JSON lines: the version, then one
response per request.

It calls only SDK functions that work offline, which the tests enforce.
"""

from __future__ import annotations

import importlib
import json
import sys
import time
from types import ModuleType
from typing import Any


def _write_response(value: object) -> None:
    sys.stdout.write(json.dumps(value) + "\n")
    sys.stdout.flush()


def _render_chart(native: ModuleType, request: dict[str, Any]) -> dict[str, Any]:
    """Load and render a chart. Rendering mutates the handle, so it cannot be reused."""
    handle = native.HANDLE(native.call_handle("helm_chart_load", request["directory"]))
    try:
        options = {
            "name": request["release"],
            "namespace": request["namespace"],
            "kube_version": request["kubernetes"],
            "api_versions": request["api_versions"],
        }
        rendered = native.call_string("helm_render", handle, request["values"], json.dumps(options))
        # Read CRDs after rendering, which removes the disabled subcharts.
        crds = native.call_string("helm_chart_crds", handle) if request["crds"] else "[]"
    finally:
        native.call_status("helm_chart_free", handle)
    return {
        "templates": json.loads(rendered),
        "crds": {crd["filename"]: crd["data"] for crd in json.loads(crds) or ()},
    }


def main() -> None:
    """Process the requests on standard input."""
    sys.path.append(sys.argv[1])
    native = importlib.import_module("helm_python._native")
    errors = importlib.import_module("helm_python.errors")
    _write_response({"version": native.helm_sdk_version()})
    for request in json.load(sys.stdin.buffer):
        start_time = time.process_time()
        try:
            response = _render_chart(native, request)
        except errors.HelmError as error:
            response = {"error": str(error)}
        _write_response({**response, "seconds": time.process_time() - start_time})


if __name__ == "__main__":
    main()
