"""Realistic mistakes in the lines of a YAML file.

Each function edits the lines around a setting, or raises IndexError if it does not apply there.
"""

import random
import re
from typing import NamedTuple

WRONG_UNITS = {
    "Mi": ["m", "MB", "mi", "Gi", ""],
    "Gi": ["Mi", "GB", "gi", "g"],
    "m": ["M", "Mi", ""],
}
SIBLING_KEYS = {"limits": "requests", "requests": "limits", "cpu": "memory", "memory": "cpu"}


class Site(NamedTuple):
    """A line with an `amount`, a `priority`, a `limit-range` amount or a `template` expression."""

    file: str
    line: int
    """0-based."""
    kind: str


def get_depth(line):
    """Return the column of a line's key, after any dash."""
    return len(re.match(r"(\s*- )*\s*", line)[0])


def is_code(line):
    return bool(line.strip()) and not line.lstrip().startswith(("#", "{{"))


def find_parent(lines, index):
    depth = get_depth(lines[index])
    return [n for n in range(index) if is_code(lines[n]) and get_depth(lines[n]) < depth][-1]


def find_end(lines, index):
    """Return the line after the last child of a key."""
    last = index
    for number in range(index + 1, len(lines)):
        if is_code(lines[number]):
            if get_depth(lines[number]) <= get_depth(lines[index]):
                break
            last = number
    return last + 1


def list_children(lines, index):
    inside = [n for n in range(index + 1, find_end(lines, index)) if is_code(lines[n])]
    return [n for n in inside if get_depth(lines[n]) == get_depth(lines[inside[0]])]


def list_levels(lines, site):
    """Return the line of a setting, and those of its parents up to `resources` or `default`."""
    levels = [site.line]
    if site.kind in ("amount", "limit-range"):
        outermost = r"\s*(- )?(\w*[rR]esources|default\w*|max|min):"
        while len(levels) < 3 and not re.match(outermost, lines[levels[-1]]):
            levels.append(find_parent(lines, levels[-1]))
    return levels


def shift(lines, columns):
    if columns > 0:
        return [" " * columns + line for line in lines]
    return [re.sub(rf"^ {{0,{-columns}}}", "", line) for line in lines]


def substitute(lines, index, pattern, replacement):
    lines[index], count = re.subn(pattern, replacement, lines[index], count=1)
    if not count:
        raise IndexError


def misspell(word, generator):
    """Leave out a letter, or swap two."""
    index = generator.randrange(1, len(word) - 1)
    swapped = word[:index] + word[index + 1] + word[index] + word[index + 2 :]
    return generator.choice([word[:index] + word[index + 1 :], swapped])


def shift_block(lines, site, generator):
    start = generator.choice(list_levels(lines, site)[-2:])
    end = find_end(lines, start)
    lines[start:end] = shift(lines[start:end], generator.choice([-2, 2]))


def shift_line(lines, site, generator):
    index = generator.choice(list_levels(lines, site))
    lines[index : index + 1] = shift([lines[index]], generator.choice([-2, 2]))


def misspell_key(lines, site, generator):
    index = generator.choice(list_levels(lines, site))
    substitute(lines, index, r"\w{3,}(?=:)", lambda key: misspell(key[0], generator))


def shorten_key(lines, site, generator):
    substitute(lines, generator.choice(list_levels(lines, site)), r"(s|Name):", ":")


def repeat_key(lines, site, generator):
    """Give a key the name of its sibling, or repeat it further down with nothing in it."""
    index = generator.choice(list_levels(lines, site))
    key = lines[index].strip().partition(":")[0]
    if key in SIBLING_KEYS:
        substitute(lines, index, key, SIBLING_KEYS[key])
    else:
        empty = '""' if site.kind == "priority" else "{}"
        lines.insert(find_end(lines, index), f"{' ' * get_depth(lines[index])}{key}: {empty}\n")


def move_under_other_key(lines, site, generator):
    """Make the block the last child of one of the three nearest other mappings."""
    start = list_levels(lines, site)[-1]
    end, mappings = find_end(lines, start), []
    for number, line in enumerate(lines):
        is_mapping = re.match(r"\s*[\w-]+:\s*$", line) and lines[number + 1].lstrip()[:1] != "-"
        if is_mapping and not start <= number < end and list_children(lines, number):
            mappings.append(number)
    parent = generator.choice(sorted(mappings, key=lambda number: abs(number - start))[:3])
    column = get_depth(lines[list_children(lines, parent)[0]])
    block = shift(lines[start:end], column - get_depth(lines[start]))
    position = find_end(lines, parent)
    lines[start:end] = [""] * (end - start)
    lines[position:position] = block


def use_wrong_unit(lines, site, generator):
    pattern = r"(?<=\d)(Mi|Gi|m)\b"
    substitute(lines, site.line, pattern, lambda unit: generator.choice(WRONG_UNITS[unit[0]]))


def swap_sections(lines, site, generator):
    keys = list_children(lines, list_levels(lines, site)[-1])
    requests = [number for number in keys if "requests:" in lines[number]]
    limits = [number for number in keys if "limits:" in lines[number]]
    substitute(lines, requests[0], "requests", "limits")
    substitute(lines, limits[0], "limits", "requests")


def delete_line(lines, site, generator):
    del lines[generator.choice(list_levels(lines, site))]


def delete_block(lines, site, generator):
    start = list_levels(lines, site)[-1]
    del lines[start : find_end(lines, start)]


def set_to_null(lines, site, generator):
    start = generator.choice(list_levels(lines, site))
    lines[start : find_end(lines, start)] = [lines[start].partition(":")[0] + ": null\n"]


def misspell_class(lines, site, generator):
    substitute(lines, site.line, r"[\w-]{3,}(?=\W*$)", lambda name: misspell(name[0], generator))


def shift_expression(lines, site, generator):
    substitute(lines, site.line, r"(?<=indent )\d+", lambda width: str(int(width[0]) - 2))


def misspell_expression(lines, site, generator):
    substitute(lines, site.line, r"(?<=\.)resources\b", "resource")


MISPLACING = [shift_block, shift_line, misspell_key, shorten_key, repeat_key, move_under_other_key]
MISTAKES = {
    "amount": [*MISPLACING, use_wrong_unit, swap_sections, delete_line, delete_block, set_to_null],
    "priority": [*MISPLACING, misspell_class, delete_line, set_to_null],
    "limit-range": [shift_block, misspell_key, use_wrong_unit, delete_line],
    "template": [shift_expression, misspell_expression],
}


def apply_mistake(mistake, text, site, seed):
    """Return the text with a mistake. The same seed makes the same mistake in a marked copy."""
    lines = (text.rstrip("\n") + "\n").splitlines(keepends=True)
    mistake(lines, site, random.Random(seed))
    return "".join(lines)
