"""Recording of the processes, files and connections of a qoslint run."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
SYSCALLS = "execve,execveat,open,openat,openat2,creat,connect,sendto,mkdir,mkdirat,rename,unlink"
_STRING = re.compile(r'"((?:[^"\\]|\\.)*)"')
_WRITE_FLAGS = re.compile(r"O_WRONLY|O_RDWR|O_CREAT")
_AUDIT_SCRIPT = """
import json, os, sys
record = os.open(sys.argv.pop(1), os.O_WRONLY | os.O_APPEND)
def hook(event, arguments):
    if event == "open" and isinstance(arguments[0], (str, bytes)):
        kind, what = ("made" if (arguments[2] or 0) & 3 else "opened"), [arguments[0]]
    elif event == "subprocess.Popen":
        kind, what = "started", [arguments[0]]
    elif event in ("os.exec", "os.posix_spawn", "os.system"):
        kind, what = "started", [arguments[0]]
    elif event in ("socket.connect", "socket.getaddrinfo"):
        kind, what = "reached", [repr(arguments[1:])]
    else:
        return
    line = json.dumps([kind, [os.fsdecode(each) for each in what]]) + "\\n"
    os.write(record, line.encode("utf-8", "replace"))
sys.addaudithook(hook)
import runpy
runpy.run_module("qoslint", run_name="__main__", alter_sys=True)
"""


class RecordedRun(NamedTuple):
    """The result and side effects of a run. strace records only successful calls."""

    status: int
    report: dict
    errors: str
    started: list
    opened: set
    written: set
    connections: list


def find_strace():
    """Return the path of strace, or None if it is missing or not allowed to trace."""
    program = shutil.which("strace")
    if program is None:
        return None
    probe = subprocess.run(
        [program, "-f", "--seccomp-bpf", "true"], capture_output=True, check=False
    )
    return program if probe.returncode == 0 else None


def record_check(root, scratch, paths=()):
    """Record `qoslint check`, run with an empty PATH and an unreachable proxy.

    Without strace, an audit hook records the Python process only.
    """
    strace = find_strace()
    record = scratch / "record"
    record.touch()
    temporary = scratch / "tmp"
    home = scratch / "home"
    for directory in (temporary, home):
        directory.mkdir()
    if strace:
        command = [strace, "-f", "--seccomp-bpf", "-qq", "-s", "4096", "-e", f"trace={SYSCALLS}"]
        command = [*command, "-o", record, sys.executable, "-m", "qoslint"]
    else:
        command = [sys.executable, "-c", _AUDIT_SCRIPT, record]
    dead_proxy = "http://127.0.0.1:9"
    process = subprocess.run(
        [*map(str, command), "check", "--format", "json", *paths],
        cwd=root,
        capture_output=True,
        text=True,
        encoding="utf-8",
        check=False,
        env={
            "PATH": "",
            "HOME": str(home),
            "PYTHONPATH": str(ROOT),
            "TMPDIR": str(temporary),
            "PYTHONDONTWRITEBYTECODE": "1",
            "http_proxy": dead_proxy,
            "https_proxy": dead_proxy,
            "CANARY": "canary-of-the-environment",
        },
    )
    parse_log = _parse_strace_log if strace else _parse_audit_log
    report = json.loads(process.stdout) if process.returncode in (0, 1) else {}
    leftovers = sorted(path.name for path in temporary.iterdir())
    assert leftovers == [], leftovers
    return RecordedRun(
        process.returncode, report, process.stderr, *parse_log(record.read_text("utf-8", "replace"))
    )


def _parse_audit_log(text):
    events = {"started": [], "opened": set(), "made": set(), "reached": []}
    for line in text.splitlines():
        kind, [argument] = json.loads(line)
        if kind in ("opened", "made"):
            events[kind].add(os.path.normpath(argument))
        else:
            events[kind].append(argument)
    return events.values()


def _parse_strace_log(text):
    started, opened, written, connections = [], set(), set(), []
    for line in text.splitlines():
        call, _, rest = line.partition(" ")[2].lstrip().partition("(")
        paths = _STRING.findall(rest)
        if "= -1 " in rest or not paths:
            continue
        if call.startswith("exec"):
            started.append(paths[0])
        elif call in ("connect", "sendto"):
            if "AF_INET" in rest:
                connections.append(rest)
        elif call.startswith("open") and not _WRITE_FLAGS.search(rest):
            opened.add(os.path.normpath(paths[0]))
        elif not call.startswith("open") or _WRITE_FLAGS.search(rest):
            written.add(os.path.normpath(paths[0]))
    return started, opened, written, connections
