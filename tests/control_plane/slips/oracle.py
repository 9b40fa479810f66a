"""Random mistakes in a repository, what the real programs do with each, and what the hook says.

A second copy of the repository has a unique mark in place of each setting. The marks in its output
show which lines reach a pod, before and after a mistake. The effect is the first that applies:

    breaks-render    a program that succeeded now fails
    rejected         the API server refuses an object, or the pod of a workload
    unknown-field    it does so only with strict validation, which `kubectl apply` asks for
    setting-lost     a line that reached a pod is still written, but no longer reaches one
    amount-changed   the pods or LimitRanges differ, as the file says
    no-effect        they are the same

One in five mistakes in a `resources` block or a priority is made while that block is added.
"""

import json
import random
import re
import subprocess
from collections import Counter
from typing import NamedTuple

from tests.control_plane.slips.mistakes import (
    MISTAKES,
    Site,
    apply_mistake,
    delete_block,
    delete_line,
    set_to_null,
)
from tests.control_plane.slips.programs import Admission, Checkout, list_settings

MUST_FAIL = ("breaks-render", "rejected", "unknown-field", "setting-lost")
EFFECTS = (*MUST_FAIL, "amount-changed", "no-effect")
ANSWERS = ("error", "warning", "note", "silent")
SHARES = {"amount": 12, "priority": 3, "limit-range": 2, "template": 1}
SETTING = re.compile(
    r"""(?P<key>\b(?P<resource>cpu|memory): ["']?)\d[\d.]*\w*"""
    r"""|(?P<class>\bpriorityClassName: ["']?)\w[\w.-]*"""
)
MARK = re.compile(r"7\d{4}(?:m|Mi)\b|class7\d{4}")
EXPRESSION = re.compile(r"toYaml \S*\.resources\b.*indent")


class Slip(NamedTuple):
    """A mistake in one file, and its real effect."""

    mistake: str
    site: Site
    base: str
    """The text that is committed. It lacks the block if the mistake is made while adding that."""
    text: str
    is_added: bool
    effect: str


class Oracle:
    """The effects of mistakes in one repository."""

    def __init__(self, repository, clusters, server, home):
        """`clusters` has, for each cluster, the commands that print its objects, joined by `;`."""
        self._real = Checkout(repository, home / "real", clusters)
        self._marked = Checkout(repository, home / "marked", clusters)
        self._sites = self._write_marks()
        self._objects, self._failures = self._real.render()
        self._admission = Admission(server, self._objects)
        self._complaints = {
            validation: self._admission.list_complaints(self._objects, validation)
            for validation in ("Ignore", "Strict")
        }
        self._reached = self._list_marks()

    def _write_marks(self):
        sites = {}

        def mark(match):
            number = 70001 + len(sites)
            value, kind = f"class{number}", "priority"
            if match["resource"]:
                value = f"{number}{'m' if match['resource'] == 'cpu' else 'Mi'}"
                kind = "limit-range" if object_kind == "LimitRange" else "amount"
            sites[value] = Site(file, index, kind)
            return (match["key"] or match["class"]) + value

        for path in sorted(self._marked.root.rglob("*.y*ml")):
            file, object_kind = str(path.relative_to(self._marked.root)), ""
            lines = path.read_text(errors="replace").splitlines(True) if path.is_file() else []
            for index, line in enumerate(lines):
                object_kind = line[6:].strip() if line.startswith("kind: ") else object_kind
                lines[index] = SETTING.sub(mark, line)
                if EXPRESSION.search(line):
                    sites[f"{file}:{index}"] = Site(file, index, "template")
            if lines:
                path.write_text("".join(lines))
        return sites

    def _list_marks(self, *edit):
        clusters, _ = self._marked.render(*edit)
        return {
            (number, mark)
            for number, text in list_settings(clusters)
            for mark in MARK.findall(text)
        }

    def iter_slips(self, seed, count):
        """Yield distinct slips. There are fewer than `count` if the repository has few settings."""
        reached = {mark for _, mark in self._reached}
        sites = {}
        for mark, site in self._sites.items():
            if mark in reached or site.kind == "template":
                sites.setdefault(site.kind, []).append(site)
        generator, seen = random.Random(seed), set()
        for _ in range(50 * count if sites else 0):
            [kind] = generator.choices(list(sites), [SHARES[kind] for kind in sites])
            site, mistake = generator.choice(sites[kind]), generator.choice(MISTAKES[kind])
            is_added = kind in ("amount", "priority") and generator.random() < 0.2
            slip = self._make_slip(mistake, site, generator.random(), is_added)
            if slip and (site.file, slip.text) not in seen:
                seen.add((site.file, slip.text))
                yield slip
                if len(seen) == count:
                    return

    def _make_slip(self, mistake, site, seed, is_added):
        base = original = (self._real.root / site.file).read_text()
        try:
            text = apply_mistake(mistake, original, site, seed)
            marked = apply_mistake(mistake, (self._marked.root / site.file).read_text(), site, seed)
            if is_added:
                base = apply_mistake(delete_block, original, site, seed)
        except IndexError:
            return None
        if text.strip() in (original.strip(), base.strip()):
            return None
        if is_added and self._find_failure(*self._real.render(site.file, base)):
            return None  # The repository does not work without the block.
        effect = self._find_effect(site.file, text, marked, mistake)
        return Slip(mistake.__name__, site, base, text, is_added, effect)

    def _find_failure(self, objects, failures):
        if failures - self._failures:
            return "breaks-render"
        for effect, validation in (("rejected", "Ignore"), ("unknown-field", "Strict")):
            if self._admission.list_complaints(objects, validation) - self._complaints[validation]:
                return effect
        return None

    def _find_effect(self, file, text, marked, mistake):
        objects, failures = self._real.render(file, text)
        if failure := self._find_failure(objects, failures):
            return failure
        # A null, or a key that is left empty, says that it removes what another file sets.
        is_removal = mistake in (set_to_null, delete_line)
        for _, mark in self._reached - self._list_marks(file, marked):
            if mark in marked or (self._sites[mark].file != file and not is_removal):
                return "setting-lost"
        is_same = list_settings(objects) == list_settings(self._objects)
        return "no-effect" if is_same else "amount-changed"


def run_hook(repository, slip, qoslint):
    """Stage a slip in a clean, disposable clone, and return the highest severity of the hook."""

    def git(*arguments):
        identity = ("-c", "user.name=Test", "-c", "user.email=test@example.com")
        command = ["git", "-C", repository, *identity, *arguments]
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip()

    start, path = git("rev-parse", "HEAD"), repository / slip.site.file
    try:
        if slip.is_added:
            path.write_text(slip.base)
            git("commit", "--all", "--no-verify", "--no-gpg-sign", "--message=base")
        path.write_text(slip.text)
        git("add", slip.site.file)
        command = [*qoslint, "check", "--staged", "--format=json"]
        done = subprocess.run(command, cwd=repository, capture_output=True, text=True)
    finally:
        git("reset", "--hard", start)
    assert done.returncode in (0, 1), done.stderr
    severities = [finding["severity"] for finding in json.loads(done.stdout)["findings"]]
    return min(severities, key=ANSWERS.index, default="silent")


def is_miss(slip, answer):
    """Return whether the hook passes a harmful slip, or blocks one without effect."""
    if slip.effect == "no-effect":
        return answer == "error"
    return slip.effect in MUST_FAIL and answer != "error"


def format_table(results):
    """Return a Markdown table that counts pairs of a slip and the hook's answer."""
    counts = Counter((slip.effect, answer) for slip, answer in results)
    rows = [["Real effect", *ANSWERS], ["---", *["---:"] * len(ANSWERS)]]
    for effect in EFFECTS:
        rows.append([effect, *(str(counts[effect, answer]) for answer in ANSWERS)])
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)
