"""Precision and recall of QOS711, with `helm template` as the judge. Needs `helm` on the PATH.

    precision CLONES DIRECTORY...   confirm each finding in these repositories
    recall CLONES                   misplace the settings of popular charts
    replay CLONES                   check before and after each commit in ineffective_values.json

CLONES has Git clones at OWNER/NAME, for the repositories in `chart_history.PUBLISHERS` and in the
JSON file. Rebuilt charts are added to the cache, so set QOSLINT_CACHE_DIR to a scratch directory.
"""

from __future__ import annotations

import argparse
import json
import random
import re
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from chart_history import export_chart, export_tree, load_with_charts

import qoslint
from qoslint.api import Project
from qoslint.core.results.findings import Notice
from qoslint.core.span import FieldPath, format_field_path, get_at_path, walk_fields
from qoslint.discovery.result import UnreadValue
from qoslint.discovery.targets import TargetStatus
from qoslint.renderers.helm.charts import load_chart
from qoslint.renderers.helm.preparation import copy_chart, prepare_chart
from qoslint.renderers.helm.sourcemap.sentinels import ValueSentinel, apply_sentinels
from qoslint.renderers.helm.values import coalesce_values
from qoslint.renderers.kustomize.chart_releases import iter_chart_releases
from qoslint.renderers.records import ChartSpec
from qoslint.rendering.checkout import Checkout
from qoslint.source.files.remote import is_mounted

POPULAR_CHARTS = {
    "argoproj": ("argo-cd", "argo-workflows", "argo-rollouts"),
    "bitnami": ("redis", "postgresql", "rabbitmq", "kafka"),
    "cloudnative-pg": ("cloudnative-pg",),
    "grafana": ("grafana", "loki-distributed", "tempo-distributed"),
    "hashicorp": ("vault",),
    "influxdata": ("influxdb2",),
    "ingress-nginx": ("ingress-nginx",),
    "longhorn": ("longhorn",),
    "metrics-server": ("metrics-server",),
    "prometheus-community": ("kube-prometheus-stack", "prometheus"),
    "traefik": ("traefik",),
    "victoriametrics": ("victoria-metrics-cluster",),
}
MISPLACEMENTS_PER_CHART = 6


def run_helm(chart: Path, values: object, *options: str) -> Counter[str]:
    """Return the lines of `helm template`, or none if it fails."""
    command = ["helm", "template", *options, str(chart), "--kube-version=1.35.0", "--values=-"]
    result = subprocess.run(
        command, input=json.dumps(values), text=True, capture_output=True, check=False
    )
    return Counter(result.stdout.splitlines())


class Reference:
    """The output of a chart, without the lines that differ from one run to the next."""

    def __init__(self, chart: Path, values: object, *options: str) -> None:
        self.chart, self.options = chart, options
        first, second = (run_helm(chart, values, *options) for _ in range(2))
        self.lines, self.total = first & second, first.total()

    def is_unchanged_by(self, values: object) -> bool:
        lines = run_helm(self.chart, values, *self.options)
        return bool(lines) and self.lines <= lines and lines.total() == self.total


def measure_precision(clones: Path, directories: list[Path]) -> None:
    totals, remote_charts = Counter(), set()
    for directory in directories:
        state = load_with_charts(clones, directory).state
        checkout = Checkout(state.loader.tree.with_mounts(state.loader.fetcher.mounts.open))
        statuses = state.discovery.plan.targets
        releases = [item for item in statuses if not item.reason and list_charts(item, checkout)]
        for file in {file for item in releases for file in item.inputs if is_mounted(file)}:
            if re.fullmatch(r"[^/]+/[^/]+/Chart.yaml", file):
                remote_charts.add(re.search(r"(?m)^name: *(\S+)", checkout.read_text(file))[1])
        verdicts = {}
        for value in state.loader.scanner.find_unread_values(state.discovery, lambda _: True):
            if isinstance(value, Notice):
                totals["not checked"] += 1
            elif value.location not in verdicts:
                verdict = verdicts[value.location] = confirm(value, checkout)
                place = f"{value.location.file}:{value.location.span.start.line}"
                suggestions = ", ".join(map(format_field_path, value.unread.suggestions))
                print(
                    f"  {verdict}: {place} {format_field_path(value.unread.key)} -> {suggestions}"
                )
        counts = Counter([*verdicts.values(), *["releases"] * len(releases)])
        print(directory.name, dict(counts), flush=True)
        totals += counts
    print(dict(totals), f"{len(remote_charts)} remote charts:", *sorted(remote_charts))


def list_charts(status: TargetStatus, checkout: Checkout) -> list[ChartSpec]:
    if status.definition and isinstance(status.definition.spec, ChartSpec):
        return [status.definition.spec]
    inflated = iter_chart_releases(status.inputs, lambda file: checkout.read_text(file) or "")
    return [target.spec for target in inflated]


def confirm(value: UnreadValue, checkout: Checkout) -> str:
    """Change every value under the reported key, and compare the output."""
    spec = next(
        item for item in list_charts(value.target, checkout) if item.release == value.release
    )
    checkout.add_chart(spec.directory)
    prepared = prepare_chart(load_chart(checkout.directory, spec.directory), spec)
    merged = coalesce_values(prepared.tree, prepared.values)
    changes = []
    for key, old in walk_fields(merged):
        if key[: len(value.unread.key)] == value.unread.key and isinstance(old, str | int | float):
            new = f"1{old}" if isinstance(old, str) else old + 1
            changes.append(ValueSentinel(key, new, "", old))
    with copy_chart(prepared, {}, keep_schema=False) as chart:
        apis = (f"--api-versions={name}" for name in spec.api_versions)
        reference = Reference(chart, prepared.values, spec.release, f"-n={spec.namespace}", *apis)
        if not reference.total or not changes:
            return "unconfirmed"
        is_same = reference.is_unchanged_by(apply_sentinels(prepared.values, merged, changes))
    return "true" if is_same else "FALSE"


def nest(key: FieldPath, value: object) -> object:
    return {key[0]: nest(key[1:], value)} if key else value


def build_setting(key: FieldPath) -> object:
    return "high" if key[-1] == "priorityClassName" else {"limits": {"memory": "777Mi"}}


def iter_misplacements(name: str, key: FieldPath) -> Iterator[tuple[str, FieldPath]]:
    *parents, last = key
    yield "under the chart's name", (name, *key)
    yield "misspelled", (*parents, "resource" if last == "resources" else "priorityClass")
    yield "under global", ("global", last)
    yield "one level too deep", (*parents, "deployment", last)
    if last == "resources":
        yield "without resources", tuple(parents)
    if parents:
        yield "at the top level", (last,)
        yield "parent left out", (*parents[:-1], last)
        yield "parent misspelled", (*parents[:-1], parents[-1][:-1], last)


def generate_cases(chart: Path, rng: random.Random) -> Iterator[tuple[str, FieldPath, FieldPath]]:
    """Yield (kind, right key, wrong key), where only the right key changes the output."""
    defaults = coalesce_values(load_chart(chart.parent, chart.name), {})
    keys = [
        key
        for key, value in walk_fields(defaults)
        if key[-1] in ("resources", "priorityClassName") and not isinstance(value, list)
        if all(isinstance(step, str) for step in key)
    ]
    cases = [(kind, key, to) for key in keys for kind, to in iter_misplacements(chart.name, key)]
    rng.shuffle(cases)
    reference, is_effective, seen = Reference(chart, {}), {}, set()
    for kind, key, wrong in cases:
        if key not in is_effective:
            lines = run_helm(chart, nest(key, build_setting(key)))
            is_effective[key] = any(re.search(r'777Mi|: "?high"?$', line) for line in lines)
        if (
            is_effective[key]
            and wrong not in seen
            and not isinstance(get_at_path(defaults, wrong), str)
        ):
            seen.add(wrong)
            if reference.is_unchanged_by(nest(wrong, build_setting(key))):
                yield kind, key, wrong


def export_installable_chart(clones: Path, publisher: str, name: str, destination: Path) -> None:
    """Write the latest release of a chart, without the dependencies that are not available."""
    with tempfile.TemporaryDirectory() as scratch:
        export_chart(clones, publisher, name, "", Path(scratch, name))
        spec = ChartSpec(name, name, "default", "1.35")
        prepared = prepare_chart(load_chart(Path(scratch), name), spec)
        with copy_chart(prepared, {}, keep_schema=True) as copy:
            shutil.copytree(copy, destination)


def measure_recall(clones: Path, seed: int) -> None:
    totals, rng = Counter(), random.Random(seed)
    for publisher, names in POPULAR_CHARTS.items():
        for name in names:
            with tempfile.TemporaryDirectory() as scratch:
                chart = Path(scratch, "vendor", name)
                export_installable_chart(clones, publisher, name, chart)
                generated = generate_cases(chart, rng)
                cases = dict(zip(range(MISPLACEMENTS_PER_CHART), generated, strict=False))
                releases = []
                for number, (_, key, wrong) in cases.items():
                    file = Path(scratch, f"{number}.yaml")
                    file.write_text(json.dumps(nest(wrong, build_setting(key))))
                    releases.append(
                        {"name": f"r{number}", "chart": f"./vendor/{name}", "values": [file.name]}
                    )
                Path(scratch, "helmfile.yaml").write_text(json.dumps({"releases": releases}))
                found = dict(list_findings(qoslint.load(scratch, select=["QOS711"])))
            for number, (kind, key, wrong) in cases.items():
                message = found.get(f"{number}.yaml", "")
                is_named = f"`{format_field_path(key)}" in message.partition(";")[2]
                totals.update(cases=1, found=bool(message), named=is_named)
                print(name, kind, format_field_path(key), format_field_path(wrong), sep=" | ")
                print("   ", message or "MISSED", flush=True)
    print(dict(totals))


def list_findings(project: Project) -> list[tuple[str, str]]:
    return [(item.location.file, item.message) for item in project.check().report.findings]


def replay_fixes(clones: Path) -> None:
    """A fix is caught if a finding names its key before the commit, and none does after it."""
    totals = Counter()
    for fix in json.loads(Path(__file__).with_suffix(".json").read_text()):
        counts = []
        for revision in (f"{fix['commit']}~", fix["commit"]):
            with tempfile.TemporaryDirectory() as scratch:
                chart = Path(scratch, fix["chart"])
                export_tree(clones / fix["repository"], f"{revision}:{fix['chart']}", chart)
                if "values" in fix:
                    (chart / "values-replay.yaml").write_text(json.dumps(fix["values"]))
                project = load_with_charts(clones, Path(scratch), select=["QOS711"])
                messages = [message for _, message in list_findings(project)]
                has_pods = any(cluster.workloads for cluster in project.state.clusters)
            counts.append(sum(item.startswith(f"`{fix['key']}") for item in messages))
            if not counts[0]:
                break
        if not counts[0]:
            verdict = "missed" if has_pods else "no pods"
        else:
            verdict = "caught" if counts[1] < counts[0] else "still reported"
        totals[verdict] += 1
        print(verdict, fix["repository"], fix["commit"], fix["key"], counts, flush=True)
    print(dict(totals))


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("mode", choices=("precision", "recall", "replay"))
    parser.add_argument("clones", type=Path)
    parser.add_argument("directories", type=Path, nargs="*")
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    if arguments.mode == "precision":
        measure_precision(arguments.clones, arguments.directories)
    elif arguments.mode == "recall":
        measure_recall(arguments.clones, arguments.seed)
    else:
        replay_fixes(arguments.clones)


if __name__ == "__main__":
    main()
