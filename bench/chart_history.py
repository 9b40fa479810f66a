"""Published charts, rebuilt from the release tags of their Git repositories.

The benchmarks then need no chart repository or registry, and old versions stay available.
"""

from __future__ import annotations

import io
import posixpath
import re
import subprocess
import tarfile
from functools import cache
from pathlib import Path

import qoslint
from qoslint.api import Project
from qoslint.core.fields import as_mapping, get_str
from qoslint.remote.download.errors import FetchError
from qoslint.remote.download.job import select_version
from qoslint.remote.lock import ResolvedSource
from qoslint.remote.store import SourceStore, StoredSource
from qoslint.renderers.helm.charts import parse_dependencies
from qoslint.source.document import load_yaml

PUBLISHERS = {
    "argoproj": "argoproj/argo-helm",
    "bitnami": "bitnami/charts",
    "bjw-s": "bjw-s-labs/helm-charts",
    "cloudnative-pg": "cloudnative-pg/charts",
    "grafana": "grafana/helm-charts",
    "hashicorp": "hashicorp/vault-helm",
    "influxdata": "influxdata/helm-charts",
    "ingress-nginx": "kubernetes/ingress-nginx",
    "longhorn": "longhorn/charts",
    "metrics-server": "kubernetes-sigs/metrics-server",
    "prometheus-community": "prometheus-community/helm-charts",
    "traefik": "traefik/traefik-helm-chart",
    "victoriametrics": "VictoriaMetrics/helm-charts",
}
"""The GitHub repository of the charts whose URL contains a word."""


@cache
def run_git(clone: Path, *arguments: str) -> bytes:
    return subprocess.run(["git", "-C", clone, *arguments], capture_output=True, check=False).stdout


def export_tree(clone: Path, tree: str, destination: Path) -> None:
    """Write the files of `REVISION:DIRECTORY` to a directory."""
    with tarfile.open(fileobj=io.BytesIO(run_git.__wrapped__(clone, "archive", tree))) as archive:
        archive.extractall(destination, [item for item in archive if item.isfile()])


def export_chart(clones: Path, url: str, name: str, constraint: str, destination: Path) -> bool:
    """Write the matching release of a chart with its dependencies. Return whether there is one."""
    publisher = next((path for word, path in PUBLISHERS.items() if word in url.lower()), None)
    tree = publisher and _find_release(clones / publisher, name, constraint or "*")
    if not tree:
        return False
    export_tree(clones / publisher, tree, destination)
    chart = destination / "Chart.yaml"
    # The dependencies are unpacked beside each other, wherever they were in the repository.
    chart.write_text(re.sub(r"file://[^\s\"']+", "https://example.com", chart.read_text()))
    for dependency in parse_dependencies(as_mapping(load_yaml(chart.read_text()))):
        directory = destination / "charts" / dependency.name
        source = url if "example.com" in dependency.repository else dependency.repository
        if not directory.exists():
            export_chart(clones, source, dependency.name, dependency.version, directory)
    return True


def _find_release(clone: Path, name: str, constraint: str) -> str | None:
    pattern = re.compile(rf"(?:(?:helm-)?{re.escape(name)}[-/])?(?:helm-chart-)?v?(\d+\.\d+\.\d+)")
    matches = filter(None, map(pattern.fullmatch, run_git(clone, "tag").decode().split()))
    # If both exist, the tag with the longer name is that of the chart.
    tags = {match[1]: match[0] for match in sorted(matches, key=lambda match: len(match[0]))}
    if any(not tag.startswith("v") for tag in tags.values()):
        tags = {version: tag for version, tag in tags.items() if not re.match(r"v\d", tag)}
    try:
        version = select_version(tags, constraint.removeprefix("v"))
    except FetchError:
        return None
    for file in run_git(clone, "ls-tree", "-r", "--name-only", tags[version]).decode().split("\n"):
        if file == "Chart.yaml" or file.endswith(f"{name}/Chart.yaml"):
            metadata = load_yaml(run_git(clone, "show", f"{tags[version]}:{file}").decode())
            if (get_str(metadata, "name"), get_str(metadata, "version")) == (name, version):
                return f"{tags[version]}:{posixpath.dirname(file)}"
    return None


def load_with_charts(clones: Path, path: Path, **options: object) -> Project:
    """Load a project after putting the remote charts that it needs into the cache."""
    project = qoslint.load(path, **options)
    store = SourceStore(project.config.rendering.fetch.directory, {})
    is_extended = False
    for source in project.state.discovery.plan.missing_sources:
        name = source.name if source.kind == "chart" else source.url.rpartition("/")[2]
        version = source.ref or source.range
        tree = store.add_tree(
            source.id,
            lambda to, s=source, n=name, v=version: export_chart(clones, s.url, n, v, to),
        )
        if source.kind != "git" and (tree / "Chart.yaml").exists():
            resolved = ResolvedSource(source.title, version, version, "", source.id)
            store.record(StoredSource(resolved, tree, is_pinned=True), is_latest=True)
            is_extended = True
    return qoslint.load(path, **options) if is_extended else project
