"""Measure `qoslint snapshot` against a real API server and Prometheus, and its cost to `check`.

Needs kubectl, prometheus and promtool on PATH. Times are CPU seconds, the least of several runs.
"""

import argparse
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from resource import struct_rusage

import requests
from generate import NAMESPACES, generate_plain_files
from run import write_files

from qoslint.source.document import load_yaml
from tests.builders import build_object
from tests.control_plane.servers import APIServer, History, run_control_plane, run_prometheus
from tests.usage.snapshot.builders import live_pod

GAUGES = (
    ("container_memory_total_active_file_bytes", {}, [2**20] * 40),
    ("kube_pod_container_status_restarts_total", {}, [0] * 40),
)


def populate(server: APIServer, files: dict[str, str]) -> Iterator[History]:
    """Create the objects, with a pod and autoscaler per Deployment, and yield fitting usage."""
    texts = [text for content in files.values() for text in content.split("---\n") if text.strip()]
    for number in range(NAMESPACES):
        server.create(build_object("Namespace", f"team-{number}", None))
    for text in texts:
        obj = load_yaml(text)
        server.create(obj)
        if obj["kind"] == "Deployment":
            namespace = obj["metadata"]["namespace"]
            pod = live_pod(obj["metadata"]["name"], namespace)
            pod["spec"] = obj["spec"]["template"]["spec"]
            server.create(pod)
            name = obj["metadata"]["name"]
            target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}
            spec = {"scaleTargetRef": target, "maxReplicas": 5}
            server.create(
                build_object(
                    "HorizontalPodAutoscaler", name, namespace, "autoscaling/v1", spec=spec
                )
            )
            labels = {"namespace": namespace, "pod": pod["metadata"]["name"]}
            for container in pod["spec"]["containers"]:
                own = {**labels, "container": container["name"]}
                yield History(own, [25] * 40, 0.008, gauges=GAUGES)


def run_qoslint(directory: Path, *arguments: str) -> struct_rusage:
    command = [sys.executable, "-m", "qoslint", *arguments]
    process = subprocess.Popen(command, cwd=directory, stdout=subprocess.DEVNULL)
    _, process.returncode, usage = os.wait4(process.pid, 0)
    if process.returncode:
        sys.exit(f"failed: {' '.join(command)}")
    return usage


def sum_counter(metrics: str, pattern: str) -> int:
    return sum(map(int, re.findall(rf"(?m)^{pattern}.* (\d+)$", metrics)))


def count_lists(server: APIServer) -> int:
    server.connection.close()  # The server drops an idle one; the next request reconnects.
    return sum_counter(server.request("GET", "/metrics"), 'apiserver_request_total.*verb="LIST"')


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("control_plane", help="directory with etcd and kube-apiserver")
    parser.add_argument("--workloads", type=int, default=5000)
    parser.add_argument("--runs", type=int, default=5)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        home, files = Path(temporary), generate_plain_files(options.workloads)
        root, file = write_files(home / "repository", files), home / "snapshot.yaml"
        with (
            run_control_plane(options.control_plane, home) as server,
            run_prometheus(home, list(populate(server, files))) as url,
        ):
            os.environ["KUBECONFIG"] = str(server.write_kubeconfig(server.token))
            lists = count_lists(server)
            usage = run_qoslint(root, "snapshot", f"--prometheus={url}", f"--output={file}")
            metrics = requests.get(f"{url}/metrics").text
            queries = sum_counter(metrics, "prometheus_http_requests_total.*/api/v1/query")
            print(f"{count_lists(server) - lists} list requests, {queries} Prometheus queries")
        print(
            f"File: {file.stat().st_size / 1e6:.2f} MB; memory: {usage.ru_maxrss >> 10} MiB",
            flush=True,
        )
        check = ("check", "--fail-on=never", "--no-cache")
        plain, measured = [], []
        for _ in range(options.runs):
            plain.append(run_qoslint(root, *check).ru_utime)
            measured.append(run_qoslint(root, *check, f"--snapshot={file}").ru_utime)
        print(f"check: {min(plain):.2f} s, with the snapshot {min(measured):.2f} s")


if __name__ == "__main__":
    main()
