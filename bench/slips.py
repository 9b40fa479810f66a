"""Make random mistakes in a repository, and compare the hook's answers with their real effects.

Each --cluster has the commands that print the objects of one cluster, separated by `;`:
`plain DIRECTORY`, `kustomize build DIRECTORY` or `helm template ...`. The Flux Kustomizations,
HelmReleases and Argo CD Applications in their output are rendered too, if their sources are in the
repository. Needs helm, kubectl, flux, etcd, kube-apiserver and openssl on the PATH.
"""

import argparse
import difflib
import shutil
import subprocess
import tempfile
from pathlib import Path

from tests.control_plane.servers import run_control_plane
from tests.control_plane.slips.oracle import Oracle, Slip, format_table, is_miss, run_hook


def print_miss(slip: Slip, answer: str) -> None:
    print(f"{slip.site.file}:{slip.site.line + 1}: {slip.mistake}: {slip.effect}, but {answer}")
    diff = difflib.unified_diff(slip.base.splitlines(), slip.text.splitlines(), lineterm="")
    print(*list(diff)[2:], sep="\n")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("repository", type=Path, help="a Git repository, which is not modified")
    parser.add_argument("--cluster", action="append", required=True, metavar="COMMANDS")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=30)
    parser.add_argument("--qoslint", default="qoslint", help="the program to test")
    options = parser.parse_args()
    server_program = shutil.which("kube-apiserver")
    if server_program is None:
        parser.error("kube-apiserver is not on the PATH")

    results = []
    with tempfile.TemporaryDirectory() as directory:
        home = Path(directory).resolve()
        clone = shutil.copytree(options.repository, home / "clone", symlinks=True)
        subprocess.run(["git", "-C", clone, "reset", "--quiet", "--hard"], check=True)
        with run_control_plane(Path(server_program).parent, home) as server:
            oracle = Oracle(clone, options.cluster, server, home)
            for slip in oracle.iter_slips(options.seed, options.count):
                answer = run_hook(clone, slip, [options.qoslint])
                results.append((slip, answer))
                if is_miss(slip, answer):
                    print_miss(slip, answer)
    print(format_table(results))
    return int(any(is_miss(*result) for result in results))


if __name__ == "__main__":
    raise SystemExit(main())
