"""Every everyday promise holds in every place where `resources` can be written.

A new place is one entry of `layouts.PLACES`, and a new promise is one function with `@promise`.
By default, each place gets two of the promises. QOSLINT_TEST_ALL_PLACES=1 runs all pairs.
"""

import os
import re
import textwrap

import pytest

from qoslint.source.syntax import loader
from tests.places.layouts import CHART_URL, GIT_URL, PLACES, build_chart, nest
from tests.remote.download.servers import pack

pytestmark = pytest.mark.slow

BLOCK = """\
resources:
  requests:
    cpu: 120m
    memory: 200Mi
  limits:
    memory: 700Mi
"""
MISSPELLED = BLOCK.replace("resources", "resource")
USAGE = "NAMESPACE POD NAME CPU(cores) MEMORY(bytes)\nshop web-7d9c5b6f4d-x2k9p web 50m 400Mi\n"
_MARKER = re.compile(r"^( *)HERE\n", re.MULTILINE)
_PROMISES_PER_PLACE = 2


class Place:
    """A committed repository, whose block can be replaced."""

    def __init__(self, project, files):
        self.project = project
        [(self.file, self._text)] = [item for item in files.items() if _MARKER.search(item[1])]
        self._first_line = self._text[: _MARKER.search(self._text).start()].count("\n") + 1
        for name, text in files.items():
            project.write_file(name, text)
        self.write(BLOCK)
        project.commit().git("remote", "add", "origin", GIT_URL)

    def write(self, block):
        text = _MARKER.sub(lambda marker: textwrap.indent(block, marker[1]), self._text)
        self.project.write_file(self.file, text)
        return text

    def read(self):
        return (self.project.root / self.file).read_text()

    def run(self, *arguments):
        return self.project.run(*arguments, "--fetch")

    def run_hook(self, block=None):
        """Stage the files, and return the errors and warnings."""
        if block is not None:
            self.write(block)
        self.project.git("add", "--all")
        return self.check("--staged")

    def check(self, *arguments):
        findings = self.project.run_json("check", "--fetch", *arguments)["findings"]
        return [finding for finding in findings if finding["severity"] != "note"]

    def list_error_lines(self, findings):
        """Return the line of each error, counted from 1 within the block."""
        errors = [finding["at"] for finding in findings if finding["severity"] == "error"]
        assert {error["file"] for error in errors} == {self.file}
        return {error["line"] - self._first_line + 1 for error in errors}

    def read_memory(self, name):
        """Return the largest memory request of a workload in any environment, and its limit."""
        clusters = self.project.run_json("facts", "--fetch")["clusters"]
        pods = [pod for cluster in clusters for pod in cluster["pods"] if pod["name"] == name]
        return max(
            tuple(
                int(pod[key].get("memory", "0").removesuffix("Mi"))
                for key in ("requests", "limits")
            )
            for pod in pods
        )


PROMISES = {}


def promise(function):
    PROMISES[function.__name__] = function
    return function


@promise
def pod_gets_the_block(place):
    assert place.read_memory("web") == (200, 700)
    assert place.check() == []


@promise
def new_size_passes(place):
    assert place.run_hook(BLOCK.replace("200Mi", "256Mi")) == []


@promise
def wrong_unit_is_blocked_and_fixed(place):
    original = place.read()
    assert place.list_error_lines(place.run_hook(BLOCK.replace("200Mi", "200m"))) == {4}
    place.run("check", "--fix")
    assert place.read() == original


@promise
def request_above_limit_is_blocked(place):
    assert place.list_error_lines(place.run_hook(BLOCK.replace("200Mi", "2Gi"))) <= {4, 6}


@promise
def misspelled_key_is_blocked_until_accepted(place):
    assert place.list_error_lines(place.run_hook(MISSPELLED)) <= set(range(1, 7))
    report = " ".join(place.run("check", "--staged").stdout.split())
    [(comment, number)] = re.findall(r"`(# qoslint: [^`]+)` at the end of line (\d+)", report)
    lines = place.read().split("\n")
    lines[int(number) - 1] += f" {comment}"
    place.project.write_file(place.file, "\n".join(lines))
    assert [item for item in place.run_hook() if item["severity"] == "error"] == []


@promise
def new_block_under_a_wrong_key_is_blocked(place):
    place.write("")
    place.project.commit()
    assert place.list_error_lines(place.run_hook(MISSPELLED)) <= set(range(1, 7))


@promise
def repeated_key_is_blocked(place):
    findings = place.run_hook(BLOCK.replace("limits", "requests"))
    assert place.list_error_lines(findings) <= {2, 5}


@promise
def syntax_error_is_reported_at_its_line(place):
    findings = place.run_hook(BLOCK.replace("    memory: 200Mi", "     memory: 200Mi"))
    if "templates/" in place.file:  # Helm names only a line of the output.
        assert [item["edit"]["file"] for item in findings if item["severity"] == "error"] == [
            place.file
        ]
        return
    assert place.list_error_lines(findings) == {4}
    if "An ApplicationSet must be YAML" in findings[0]["help"]:
        # Only the base revision shows that the file is not a template.
        assert f"Not checked: {place.file}" in place.run("check").stdout
    else:
        assert place.list_error_lines(place.check()) == {4}


@promise
def usage_raises_only_that_request(place):
    usage = place.project.root.parent / f"{place.project.root.name}.txt"
    usage.write_text(USAGE)
    place.run("check", "--usage", usage, "--fix", "--unsafe-fixes")
    request, limit = place.read_memory("web")
    assert 400 <= request <= limit == 700
    assert place.read_memory("worker") == (48, 96)


@promise
def explain_names_the_file(place):
    assert place.file in place.run("explain", "shop/web").stdout


def list_pairs():
    """Deal the promises out to the places in turn."""
    names = list(PROMISES)
    count = len(names) if os.environ.get("QOSLINT_TEST_ALL_PLACES") else _PROMISES_PER_PLACE
    return [
        (place, names[(index * _PROMISES_PER_PLACE + offset) % len(names)])
        for index, place in enumerate(PLACES)
        for offset in range(count)
    ]


@pytest.fixture(autouse=True)
def chart_repository(project, server):
    server.add_chart("web", "1.0.0", pack(build_chart("web")))
    project.configure(allowHosts=["127.0.0.1"], mirrors={CHART_URL: server.url})


@pytest.mark.parametrize(("place", "name"), list_pairs())
def test_promise_holds(project, place, name):
    PROMISES[name](Place(project, PLACES[place]))


COPIES = 40


@pytest.fixture
def reads(monkeypatch):
    """Record each time that the list `[counted]` is parsed or walked."""
    reads, read_sequence = [], loader._YamlDecoder._read_sequence

    class CountedList(list):
        def __iter__(self):
            reads.append("walk")
            return super().__iter__()

        def __getitem__(self, index):
            reads.append("walk")
            return super().__getitem__(index)

    def read(decoder):
        items = read_sequence(decoder)
        if items != ["counted"]:
            return items
        reads.append("parse")
        return CountedList(items)

    monkeypatch.setattr(loader._YamlDecoder, "_read_sequence", read)
    return reads


def list_places_with_strings():
    places = ["element of a generator", "HelmRelease in a patch of Flux"]
    if os.environ.get("QOSLINT_TEST_ALL_PLACES"):
        places += [name for name, files in PLACES.items() if " |" in "".join(files.values())]
    return sorted(set(places))


@pytest.mark.parametrize("name", list_places_with_strings())
def test_copies_of_a_string_are_not_read(project, reads, name):
    place = Place(project, PLACES[name])
    text = f"a: [counted] # {name}\nlimits: {{memory: '${{SIZE:=1Gi}}'}}\n"
    strings = nest("patch: |", text) + nest("broken: |", f"{text}b: [\n")
    copies = nest("a: &a", strings) + f"b: [{'*a, ' * COPIES}]\n"
    findings = place.run_hook(BLOCK.replace("200Mi", "200m") + copies)
    assert place.list_error_lines(findings) == {4}
    assert len(reads) < COPIES


@pytest.mark.parametrize("name", ["inline patch", "inline JSON patch, Argo CD", "ConfigMap"])
def test_copies_of_a_list_entry_are_not_read(project, reads, name):
    files = {}
    for file, text in PLACES[name].items():
        text = re.sub(r"(?s)- (target: .*)", r"- &a\n    \1" + "  - *a\n" * COPIES, text)
        files[file] = re.sub(r"(?<=valuesFrom: \[)(.*})", r"&a \1" + ", *a" * COPIES, text)
    assert files != PLACES[name]
    place = Place(project, files)
    findings = place.run_hook(BLOCK.replace("200Mi", "200m") + "args: [counted]\n")
    assert place.list_error_lines(findings) == {4}
    assert 0 < len(reads) < COPIES
