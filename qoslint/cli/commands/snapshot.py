"""`qoslint snapshot`: record a cluster's policies, node pools and usage in a file."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

import click

from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import complete_files
from qoslint.cli.output import write_output
from qoslint.cli.own_files import hide_from_deployers
from qoslint.cli.progress import show_progress
from qoslint.cli.streams import print_stderr
from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.config.overrides import configure
from qoslint.config.paths import format_relative_path
from qoslint.config.records import WORKLOAD_KIND, is_record
from qoslint.config.snapshot import Snapshot, build_default_name, parse_snapshot, read_snapshot
from qoslint.core.errors import ConfigError, QoslintError, UsageError
from qoslint.core.schema import Json
from qoslint.core.text import format_count, join_with_and
from qoslint.gitops.destinations import clean_cluster_name
from qoslint.project.plugin_loader import load_plugins

if TYPE_CHECKING:
    from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
    from qoslint.usage.snapshot.records import GitWorkload

_EVERYDAY_OPTIONS = {
    "--prometheus": "Read the history of usage from Prometheus.",
    "--cluster": "Name to record, from `qoslint clusters --names`.",
    "--kube-context": "kubeconfig context to use.",
    "--namespace": "Read only this namespace.",
    "--output": "File to write or refresh.",
}


@click.command("snapshot", cls=GroupedCommand, everyday_options=_EVERYDAY_OPTIONS)
@click.option(
    "-o",
    "--output",
    metavar="FILE",
    shell_complete=complete_files,
    help="File to write or refresh; - is standard output. Default: qoslint-snapshot.yaml, or "
    "qoslint-snapshot-NAME.yaml with --cluster, in the project root.",
)
@click.option(
    "--cluster",
    default="",
    metavar="NAME",
    help="Name to record, from `qoslint clusters --names`.",
)
@click.option("--kube-context", metavar="NAME", help="kubeconfig context to use.")
@click.option("--kubeconfig", metavar="FILE", help="kubeconfig file to use.")
@click.option(
    "-n",
    "--namespace",
    "namespaces",
    multiple=True,
    metavar="NAME",
    help="Read only this namespace. Repeatable. Default: all, or else that of the context.",
)
@click.option(
    "--prometheus",
    "url",
    metavar="URL",
    envvar="QOSLINT_PROMETHEUS_URL",
    show_envvar=True,
    help="Read usage from Prometheus instead of taking one sample from the metrics API. "
    "QOSLINT_PROMETHEUS_TOKEN sets a bearer token.",
)
@click.option(
    "--prometheus-header",
    "headers",
    multiple=True,
    metavar="NAME:VALUE",
    help="HTTP header to send, such as X-Scope-OrgID:prod. Repeatable.",
)
@click.option(
    "--prometheus-selector",
    "selector",
    default="",
    metavar="MATCHERS",
    help="Label matchers to add to each query, such as 'cluster=\"prod\"'.",
)
@click.option(
    "--window",
    default="14d",
    metavar="DURATION",
    help="Period of usage and OOM kills. Default: 14d.",
)
@click.option(
    "--timeout",
    type=click.IntRange(1, 86400),
    default=120,
    metavar="SECONDS",
    help="Time limit for each request. Default: 120.",
)
def command(
    output: str | None,
    cluster: str,
    kube_context: str | None,
    kubeconfig: str | None,
    namespaces: tuple[str, ...],
    url: str | None,
    headers: tuple[str, ...],
    selector: str,
    window: str,
    timeout: int,
) -> int:
    """Record a cluster's usage, nodes and LimitRanges in a file.

    The cluster is only read, through kubectl. The file has no secrets and is meant to be committed.
    Under its default name, other commands use it without an option.

    \b
    Examples:
      qoslint snapshot --prometheus http://localhost:9090
      qoslint snapshot --cluster prod --kube-context prod -n shop
    """
    # `qoslint --help` imports every command, and does not need an HTTP client.
    from qoslint.usage.snapshot.collection import collect_snapshot, format_snapshot
    from qoslint.usage.snapshot.kubectl import Kubectl
    from qoslint.usage.snapshot.prometheus import Prometheus

    if (headers or selector) and not url:
        raise UsageError("--prometheus-header and --prometheus-selector require --prometheus")
    prometheus = Prometheus(url, _build_headers(headers), selector, timeout) if url else None
    kubectl = Kubectl(timeout, kube_context, kubeconfig)
    default = _find_default_output(cluster)
    output = output or default
    previous = _read_previous(output)
    cluster = clean_cluster_name(cluster)
    recorded = clean_cluster_name(previous.file.data.get("cluster", "") if previous else "")
    if cluster and recorded not in ("", cluster):
        raise UsageError(f"{output} is of cluster {recorded!r}; choose another file with -o")
    with show_progress():
        collected = collect_snapshot(
            kubectl, prometheus, window, namespaces, previous, cluster or recorded
        )
    if previous:
        collected = collected.keep_pools(previous, _list_extended_pools(output))
    git = _load_git_workloads(format_snapshot(collected.data), default if output == "-" else output)
    data = collected.add_workloads(git)
    text = format_snapshot(data)
    if output != "-":
        _hide_from_deployers(Path(output), text)
    write_output(text, output)
    for note in collected.notes:
        print_stderr(f"qoslint: {note}")
    if cluster and not (kube_context or kubeconfig or previous):
        print_stderr(f"qoslint: Assuming the current context is {cluster}; see --kube-context.")
    if output != "-":
        print_stderr(f"Wrote {output}: {_describe_contents(data)}.")
        if previous is None:
            option = "" if output == default else f" --snapshot {output}"
            print_stderr(f"Next: qoslint check{option}")
    return 0


def _list_extended_pools(output: str) -> set[str]:
    """Return the pools of the existing snapshot to which the configuration gives a `maxCount`."""
    project = find_project([])
    name = format_relative_path(output, project.root)
    snapshot = read_snapshot(Path(output), name)
    try:
        # The configuration may already extend a pool that only the new snapshot has.
        config = load_config(project, load_plugins(), snapshot, lacks_snapshot=True)
    except QoslintError:  # `_load_git_workloads` reports it.
        return set()
    nodes = (node for spec in config.clusters for node in spec.nodes)
    return {node.name for node in nodes if node.max_count_ref and node.ref.object.source == name}


def _load_git_workloads(text: str, output: str) -> Mapping[EvaluatedWorkload, GitWorkload]:
    """Load the project as the other commands will with the new snapshot, but fetch nothing."""
    from qoslint.project.snapshot_sources import load_git_workloads

    project = find_project([])
    if project.directory is None:
        return {}
    name = format_relative_path(output, project.root)
    try:
        with show_progress():
            snapshot = parse_snapshot(text, name)
            config = configure(project, load_plugins(), {}, project.root, snapshot=snapshot)
            return load_git_workloads(config, name)
    except QoslintError as error:
        print_stderr(f"qoslint: The pods were not matched to the workloads in Git: {error}")
        return {}


def _hide_from_deployers(file: Path, text: str) -> None:
    project = find_project([])
    if project.directory is None:  # Outside a repository, the directory may hold anything.
        return
    plugins = load_plugins()
    try:
        config = configure(project, plugins, {}, project.root)
    except ConfigError:  # It may name the snapshot that is about to be written.
        config = configure(project._replace(file=None), plugins, {}, project.root)
    hide_from_deployers(config, {file: text}, "-o, and later with --snapshot")


def _find_default_output(cluster: str) -> str:
    project = find_project([])
    return os.path.relpath(project.root / (project.directory or ".") / build_default_name(cluster))


def _build_headers(arguments: Sequence[str]) -> dict[str, str]:
    headers = {}
    if token := os.environ.get("QOSLINT_PROMETHEUS_TOKEN", "").strip():
        headers["Authorization"] = f"Bearer {token}"
    for argument in arguments:
        name, colon, value = argument.partition(":")
        if not colon:
            raise UsageError("--prometheus-header must be NAME:VALUE")
        headers[name.strip()] = value.strip()
    return headers


def _read_previous(output: str) -> Snapshot | None:
    path = Path(output)
    if not path.parent.is_dir():
        raise UsageError(f"cannot write {output!r}: its directory does not exist")
    if output == "-" or not path.is_file() or not path.stat().st_size:
        return None
    try:
        return read_snapshot(path, output)
    except ConfigError as error:
        raise UsageError(f"{error}; delete the file, or choose another with -o") from error


def _describe_contents(data: Json) -> str:
    entries = data["usage"].values()
    counts = {
        "object": sum(not is_record(item) for item in data["objects"]),
        "workload": sum(item["kind"] == WORKLOAD_KIND for item in data["objects"]),
        "node pool": len(data["nodes"]),
        "measured container": sum("memory" in entry for entry in entries),
        "OOM kill": sum(entry.get("oomKills", 0) for entry in entries),
    }
    return join_with_and(format_count(count, noun) for noun, count in counts.items())
