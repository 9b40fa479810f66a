"""Each setting that qoslint prints loads, answers its question, and does nothing else."""

import os
import posixpath
import random
import re
from itertools import chain
from typing import NamedTuple

import pytest
from click.testing import CliRunner

from qoslint.api import Project
from qoslint.cli.main import cli
from qoslint.core.results.findings import Severity
from qoslint.k8s.admission.volume_claims import CLAIM_KIND
from tests.pasting import CONFIG, paste
from tests.project.placement.layouts import Layout

pytestmark = pytest.mark.slow

SEEDS = range(int(os.environ.get("QOSLINT_TEST_CORRECTION_SEEDS", "5")))
SETTING = re.compile(r"If [^`]*?, add `.*?(?:\.qoslint\.yaml(?::\d+)?|`clusters`)\.(?= |$)")
ENTRY = re.compile(r"^- (.*)\n  .*\n  help: ((?:.+\n)(?: {3,}.+\n)*)", re.MULTILINE)


class Member(NamedTuple):
    """A workload, claim, quota or LimitRange that is checked."""

    name: str
    source: str
    place: str
    is_in_cluster: bool


class Outcome(NamedTuple):
    members: frozenset[Member]
    context: frozenset[str]
    """The quotas and LimitRanges that apply without being checked."""
    rejected: frozenset[str]
    report: object

    @property
    def names(self):
        return {item.name for item in self.members}

    def select_deployed(self, *skipped_sources):
        deployed = (item for item in self.members if item.is_in_cluster)
        return {(i.name, i.place) for i in deployed if i.source not in skipped_sources}


def observe(repository):
    project = Project(repository.build_run_spec())
    report = project.check().report
    assert not report.failed_checks
    members, context, rejected = [], set(), set()
    for evaluated in project.state.all_clusters:
        cluster = evaluated.cluster
        for obj in (*cluster.objects, *cluster.list_own(CLAIM_KIND)):
            members.append(Member(obj.name, obj.route.file, cluster.name, cluster.variant is None))
        context.update(obj.name for obj in cluster.find_valid_context())
        rejected.update(i.workload.object.name for i in evaluated.workloads if i.admitted is False)
    assert [item.name for item in members].count("controller") <= 1
    return Outcome(frozenset(members), frozenset(context), frozenset(rejected), report)


class Trial:
    """One layout, into whose configuration each setting is pasted by itself."""

    def __init__(self, repository, files):
        self.repository, self.config = repository.write(files), files[CONFIG]
        self.before = observe(repository)
        self._outcomes = {}

    def run(self, *arguments):
        options = [str(self.repository.root), f"--cache-dir={self.repository.cache}", "-v"]
        result = CliRunner(env={"COLUMNS": "5000"}).invoke(cli, [*arguments, *options])
        assert result.exit_code == 0, result.output
        return result.stdout

    def follow(self, sentence):
        config = paste(self.config, sentence)
        if config not in self._outcomes:
            self._outcomes[config] = observe(self.repository.write({CONFIG: config}))
            self.repository.write({CONFIG: self.config})
        return self._outcomes[config]

    def assert_all_checked(self, after, sentence):
        assert self.before.names <= after.names | after.context, sentence

    def try_finding(self, finding, sentence):
        after = self.follow(sentence)
        self.assert_all_checked(after, sentence)
        assert self.before.select_deployed() <= after.select_deployed(), sentence
        assert finding.message not in {item.message for item in after.report.findings}, sentence
        if finding.message.endswith("the workload is rejected."):
            assert after.rejected - self.before.rejected, sentence

    def try_error_exclusion(self, sentence):
        before, after = self.before, self.follow(sentence)
        failing = {item.source for item in before.members if item.name in before.rejected}
        assert before.select_deployed(*failing) <= after.select_deployed(), sentence
        errors = [item for item in after.report.findings if item.severity is Severity.ERROR]
        assert all(item.rule != "QOS201" for item in errors), sentence

    def try_listing(self, sources, sentence):
        before, after = self.before, self.follow(sentence)
        cluster = re.search(r"such as (\S+),", sentence)[1]
        self.assert_all_checked(after, sentence)
        own = {(item.name, cluster) for item in before.members if item.source in sources}
        assert before.select_deployed() | own <= after.select_deployed(), sentence

        # Without GitOps, an environment becomes the cluster of its name as a whole.
        pods = (item for item in before.members if item.name.startswith(("pod", "bad")))
        staying = {(i.name, cluster) for i in pods if i.place != cluster} - own
        assert staying.isdisjoint(after.select_deployed() - before.select_deployed()), sentence

    def try_exclusion(self, sources, sentence):
        before, after = self.before, self.follow(sentence)
        assert not any(item.source in sources for item in after.members), sentence
        if sentence.startswith("If nothing applies"):
            self.assert_all_checked(after, sentence)  # What the file deploys may be in use.
        else:
            assert before.select_deployed() <= after.select_deployed(), sentence
        others = {item.name for item in before.members if item.source not in sources}
        assert others <= after.names, sentence

    def try_placement(self, sources, text):
        for sentence in SETTING.findall(text):
            if sentence.startswith("If it is deployed"):
                self.try_listing(sources, sentence)
            else:
                named = re.match(r"If nothing applies (\S+),", sentence)
                self.try_exclusion({named[1]} if named else sources, sentence)

    def find_sources(self, name):
        """Return the sources of an entry of `qoslint clusters`."""
        starts = {item.source for item in self.before.members if not item.is_in_cluster}
        if deployer := re.fullmatch(r"\w+ \S+/(\w+)", name):
            return {file for file in starts if file.endswith(f"/{deployer[1]}.yaml")}
        return {file for file in starts if (posixpath.dirname(file) or ".") == name}


@pytest.mark.parametrize("tool", ["flux", "argo", ""])
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.usefixtures("cached")
def test_printed_settings_do_no_harm(repository, tool, seed):
    chance = random.Random(f"{tool} {seed}")
    trial = Trial(repository, Layout(chance, tool).files)
    report = trial.before.report

    for finding in report.findings:
        if finding.rule in ("QOS216", "QOS803"):
            for sentence in SETTING.findall(finding.help):
                trial.try_finding(finding, sentence)
    for sentence in chain(*(SETTING.findall(item.message) for item in report.notices)):
        trial.try_error_exclusion(sentence)

    entries = ENTRY.findall(trial.run("clusters"))
    assert entries
    for name, text in entries:
        sources = trial.find_sources(name)
        assert sources, name
        trial.try_placement(sources, " ".join(text.split()))

    pods = [item for item in trial.before.members if item.name.startswith(("pod", "twice"))]
    loose = sorted(item for item in pods if not item.is_in_cluster)
    for pod in (chance.choice(loose), *[item for item in sorted(pods) if item.name == "twice"][:1]):
        text = trial.run("explain", pod.name, f"--cluster={pod.place}")
        trial.try_placement({pod.source}, " ".join(text.split()))
