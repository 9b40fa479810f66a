"""The complaints of a chart's values schema, and whether they may be due to unknown values.

    - at '/replicas': got string, want integer              excused if the value is `${COUNT}`
    - at '/auth': missing property 'password'               excused if a Secret may supply it
    - at '/image': additional properties 'tga' not allowed  never excused

The schema is dropped only if every complaint is excused. Since Helm 3.18.5, complaints are nested,
and under `oneOf` or `anyOf` one excused alternative is enough.
"""

from __future__ import annotations

import re
from bisect import insort
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from operator import attrgetter

from qoslint.renderers.helm.charts import ChartTree, walk_charts
from qoslint.renderers.helm.templates.steps import Key

SCHEMA_ERROR_PREFIX = "values don't meet the specifications of the schema"

_COMPLAINT = re.compile(
    r"(?P<indent> {0,200})- (?:at '(?P<pointer>.*?)'|(?P<dotted>\S+)): (?P<text>.*)"
)
_MISSING_PROPERTIES = re.compile(r"missing propert(?:y|ies) (.*)|([\w-]+) is required")
_UNKNOWN_PROPERTIES = re.compile(r"[Aa]dditional propert(?:y|ies) (.*?)(?: is)? not allowed")
_WRONG_VALUE = re.compile(r"got \w+, want |Invalid type|\S+ must be one of")
_EMPTY_VALUE = re.compile(r"got null|minLength: got 0|.*given: null|String length .* to 1$")
_ALTERNATIVES = re.compile(r"'?(?:oneOf|anyOf)'? failed")
_DUPLICATE_ITEMS = re.compile(r"items at \d+ and \d+ are equal|array items\S* must be unique")


@dataclass
class Complaint:
    """One line of a schema error, with the lines that are nested under it."""

    line: str
    key: Key = ()
    """The key in the values of the release."""
    text: str = ""
    children: list[Complaint] = field(default_factory=list)

    @property
    def missing_keys(self) -> list[Key]:
        """The values that it asks for, if it is about their absence."""
        if match := _MISSING_PROPERTIES.match(self.text):
            return [(*self.key, name) for name in re.findall(r"[\w.-]+", match[1] or match[2])]
        return [self.key] if self.key and _EMPTY_VALUE.match(self.text) else []


def parse_schema_error(error: str, tree: ChartTree) -> Complaint:
    """Return a complaint whose children are the charts, and have the complaints about each."""
    prefixes: Mapping[str, Key] = {
        f"{node.name}:": tuple(node.path.split("/")[2::2])
        for node in reversed([*walk_charts(tree)])
    }
    heading, *lines = error.splitlines()
    root = Complaint(heading)
    open_complaints: list[tuple[int, Complaint]] = []
    for line in map(_sort_unknown_properties, filter(None, lines)):
        match = _COMPLAINT.fullmatch(line)
        if match is None or not root.children:
            root.children.append(Complaint(line, prefixes.get(line, ())))
            open_complaints = [(-1, root.children[-1])]
            continue
        complaint = Complaint(line, (*root.children[-1].key, *_parse_key(match)), match["text"])
        indent = len(match["indent"])
        while open_complaints[-1][0] >= indent:
            open_complaints.pop()
        # Earlier versions of Helm put this summary beside the complaints that it summarizes.
        if not complaint.text.startswith("Must validate "):
            # Helm's own order differs from run to run.
            insort(open_complaints[-1][1].children, complaint, key=attrgetter("line"))
            open_complaints.append((indent, complaint))
    return root


def _sort_unknown_properties(line: str) -> str:
    """Helm's order differs from run to run, and the first name decides where the finding is."""
    match = _UNKNOWN_PROPERTIES.search(line)
    if match is None:
        return line
    names = ", ".join(sorted(match[1].split(", ")))
    return line[: match.start(1)] + names + line[match.end(1) :]


def _parse_key(match: re.Match[str]) -> list[str]:
    if match["dotted"]:
        return [] if match["dotted"] == "(root)" else match["dotted"].split(".")
    return [step.replace("~1", "/").replace("~0", "~") for step in match["pointer"].split("/")[1:]]


@dataclass(frozen=True)
class UnknownValues:
    """What is not known about the values of a release."""

    placeholders: Collection[Key]
    may_be_incomplete: bool
    """Whether an unset value may be supplied when the release is deployed."""

    def excuse(self, complaint: Complaint) -> list[Complaint]:
        """Return the innermost complaints if the real values may remove them all, or else none."""
        if self._concerns_placeholder(complaint):
            return [complaint]
        if not complaint.children:
            return [complaint] if self.may_be_incomplete and complaint.missing_keys else []
        excuses = [self.excuse(child) for child in complaint.children]
        if _ALTERNATIVES.match(complaint.text):
            return min(filter(None, excuses), key=_count_missing_keys, default=[])
        if not all(excuses):
            return []
        return [inner for excuse in excuses for inner in excuse]

    def iter_unexcused_lines(self, complaint: Complaint) -> Iterator[str]:
        """Yield the lines of the error that the real values would not remove."""
        if not self.excuse(complaint):
            yield complaint.line
            for child in complaint.children:
                yield from self.iter_unexcused_lines(child)

    def iter_invalid_keys(self, root: Complaint) -> Iterator[Key]:
        """Yield the keys that the schema does not allow, or not with their type or value."""
        # Other values may disable a subchart, or satisfy another alternative.
        pending = [chart for chart in root.children if not chart.key]
        while pending:
            complaint = pending.pop()
            if self.excuse(complaint) or _ALTERNATIVES.match(complaint.text):
                continue
            pending += complaint.children
            if match := _UNKNOWN_PROPERTIES.match(complaint.text):
                yield from ((*complaint.key, name.strip("'")) for name in match[1].split(", "))
            elif _WRONG_VALUE.match(complaint.text):
                yield complaint.key

    def _concerns_placeholder(self, complaint: Complaint) -> bool:
        # Encrypted items look equal, and a variable can also be part of a key.
        if _DUPLICATE_ITEMS.match(complaint.text) or "${" in complaint.text:
            return any(key[: len(complaint.key)] == complaint.key for key in self.placeholders)
        # Earlier versions of Helm do not escape the dots in a key.
        return ".".join(complaint.key) in map(".".join, self.placeholders)


def _count_missing_keys(complaints: list[Complaint]) -> int:
    return sum(len(complaint.missing_keys) for complaint in complaints)
