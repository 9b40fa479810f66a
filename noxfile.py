"""CI steps. `nox -l` lists them and `nox -s NAME` runs one, in the active environment."""

import os
import platform
import shutil
import tempfile
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import nox

nox.options.default_venv_backend = "none"

TOOLS = Path(".nox/tools").resolve()
FRONTEND_TOOLS = ("@biomejs/biome@2.6.11", "axe-core@4.14.1", "lit-html@3.3.3", "typescript@7.1.2")
DEPLOYERS = ("helmfile ==1.5.2", "kubernetes-helm ==4.2.0", "jsonnet ==0.22.0", "python 3.11.*")
FLUX = "flux ==2.8.8"
GIT = "git 2.56.*"
WORKFLOW_LINTERS = ("actionlint ==1.7.12", "shellcheck")
ACT = "act ==0.2.87"
GITEA = "gitea ==1.25.5"
GECKODRIVER = "geckodriver ==0.37.1"
OLDEST_PYTHON = "python 3.11.*"
NEWEST_PYTHON = "python 3.15.*"
CONTROL_PLANE = ("kubernetes-server ==1.34.3", "etcd")
ARGO_CD = ("argocd-cli ==3.4.3", "redis-server", "kubernetes-helm ==3.19.0", "kustomize ==5.8.1")
RENDERERS = {
    "helm-3": "kubernetes-helm ==3.19.0",
    "helm-4": "kubernetes-helm ==4.2.0",
    "kubectl-1.32": "kubernetes-client ==1.32.3",
    "kubectl-1.34": "kubernetes-client ==1.34.3",
}
SHARDS = {
    "servers": ("tests/argocd", "tests/control_plane", "tests/remote"),
    "delivery": ("tests/bench", "tests/delivery", "tests/reports"),
    "commands": ("tests/cli", "tests/fixing", "tests/project"),
}
"""The parts of the slow tier that GitHub runs as separate jobs. One more job has all the rest."""


@nox.session
def lint(session: nox.Session) -> None:
    """Check style and formatting."""
    session.run("ruff", "check")
    session.run("ruff", "format", "--check")


@nox.session
def types(session: nox.Session) -> None:
    """Check types."""
    session.run("mypy")


@nox.session
def layers(session: nox.Session) -> None:
    """Check that imports follow the layers in pyproject.toml, and that no modules form a cycle."""
    import grimp  # It comes with import-linter, which other sessions do not need.

    session.run("lint-imports", "--no-cache", silent=True)
    # The graph includes imports in functions and under TYPE_CHECKING. The package itself exports
    # the public API lazily.
    graph = grimp.build_graph("qoslint", cache_dir=None)
    imports = {name: graph.find_modules_directly_imported_by(name) for name in graph.modules}
    try:
        TopologicalSorter(imports | {"qoslint": set()}).prepare()
    except CycleError as error:
        session.error(f"import cycle: {' <- '.join(error.args[1])}")


@nox.session
def frontend(session: nox.Session) -> None:
    """Lint and type-check the front end of the HTML report. Needs npm."""
    programs = _install_npm(session, "frontend", *FRONTEND_TOOLS) / ".bin"
    session.chdir("qoslint/reports/html")
    session.run(programs / "biome", "check", "--error-on-warnings")
    session.run(programs / "tsc")


@nox.session
def workflows(session: nox.Session) -> None:
    """Validate and audit the hooks, the Action and the workflows."""
    files = [*Path(".github/workflows").glob("*.yml"), *Path("docs/workflows").glob("*.yml")]
    session.run("pre-commit", "validate-manifest", ".pre-commit-hooks.yaml")
    linters = _install_conda(session, "actionlint", *WORKFLOW_LINTERS)
    session.run(linters / "actionlint", f"-shellcheck={linters / 'shellcheck'}", *files)
    session.run(
        "zizmor",
        "--quiet",
        "--offline",
        "--persona=pedantic",
        "--config=.github/zizmor.yml",
        "action.yml",
        *files,
    )
    for schema, paths in {
        "github-actions": ["action.yml"],
        "github-workflows": files,
        "dependabot": [".github/dependabot.yml"],
    }.items():
        session.run("check-jsonschema", "--builtin-schema", f"vendor.{schema}", *paths)


@nox.session(default=False)
def pins(session: nox.Session) -> None:
    """Pin what the Action installs. Add `-- --upgrade` to take newer versions."""
    session.run(
        *("uv", "pip", "compile", "pyproject.toml", "--group=action", "--quiet"),
        *("--universal", "--python-version=3.11", "--generate-hashes", "--no-annotate"),
        "--custom-compile-command=nox -s pins",
        "--output-file=.github/action-requirements.txt",
        *session.posargs,
    )


@nox.session(default=False)
def docs(session: nox.Session) -> None:
    """Build the documentation site into site/."""
    session.run("mkdocs", "build", "--strict")


@nox.session(default=False)
def package(session: nox.Session) -> None:
    """Build the source archive and the wheel, check their metadata, and try the wheel.

    The wheel is installed into a new environment, and checks the examples. With `-- DIRECTORY`,
    both files are kept there. The release workflow does that, and a slow test runs its job.
    """
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory)
        dist = Path(session.posargs[0]) if session.posargs else root / "dist"
        session.run("python", "-m", "build", "--outdir", dist, silent=True)
        # The upload to PyPI checks the files with Twine too, but only after a tag is pushed.
        session.run("python", "-m", "twine", "check", "--strict", *sorted(dist.glob("qoslint-*")))
        session.run("python", "-m", "venv", root / "venv")
        session.run(root / "venv/bin/pip", "install", *dist.glob("*.whl"), silent=True)
        # Hide the renderers on the PATH, so that --fetch has to install them.
        env = {"QOSLINT_RENDERER_PATH": "", "QOSLINT_CACHE_DIR": str(root / "cache")}
        for name, rule in {"gitops": "QOS801", "shop": "QOS701"}.items():
            example = shutil.copytree(Path("examples", name), root / name)
            command = (root / "venv/bin/qoslint", "check", "--fetch", example)
            output = session.run(*command, env=env, success_codes=[1], silent=True)
            if rule not in output or "no renderer" in output:
                session.error(f"examples/{name} must render and report {rule}:\n{output}")


@nox.session
def newest(session: nox.Session) -> None:
    """Run the fast tests with the newest Python and dependencies, and build the site."""
    python = _install_conda(session, "python", NEWEST_PYTHON) / "python"
    _test_source_archive(session, python, resolution="highest")


@nox.session
def lowest(session: nox.Session) -> None:
    """Run the fast tests with the oldest Python and dependencies, and build the site."""
    python = _install_conda(session, "oldest-python", OLDEST_PYTHON) / "python"
    _test_source_archive(session, python, resolution="lowest-direct")


def _test_source_archive(session: nox.Session, python: Path, resolution: str) -> None:
    """Unpack the source archive, and use only that, in a new environment.

    As on some contributors' machines, the path has a space, and Git is told to sign commits.
    """
    with tempfile.TemporaryDirectory(prefix="source archive ") as directory:
        root, venv = Path(directory), Path(directory, "venv")
        (root / ".gitconfig").write_text("[commit]\ngpgSign = true\n[gpg]\nprogram = false\n")
        session.run("uv", "build", "--quiet", "--sdist", f"--out-dir={root}")
        [archive] = root.glob("*.tar.gz")
        shutil.unpack_archive(archive, root, filter="data")
        session.run("uv", "venv", "--quiet", f"--python={python}", venv)
        with session.chdir(root / archive.name.removesuffix(".tar.gz")):
            install = (
                "uv",
                "pip",
                "install",
                "--quiet",
                f"--python={venv}",
                "--editable=.[embedded]",
            )
            session.run(
                *install, "--compile-bytecode", f"--resolution={resolution}", "--group=test"
            )
            session.run(
                venv / "bin/python", "-m", "pytest", "-q", *session.posargs, env={"HOME": directory}
            )
            # The generated reference pages have the help texts of the newest Click.
            session.run(*install, "--upgrade", "--group=docs")
            session.run(venv / "bin/python", "-m", "mkdocs", "build", "--strict")


@nox.session
def slow(session: nox.Session) -> None:
    """Run the slow tests, with real renderers, hooks and servers, and a current Git."""
    _run_slow_tests(session, *session.posargs)


@nox.session(default=False)
@nox.parametrize("name", [nox.param(name, id=name) for name in (*SHARDS, "rest")])
def shard(session: nox.Session, name: str) -> None:
    """Run one part of the slow tests."""
    rest = [f"--ignore={path}" for paths in SHARDS.values() for path in paths]
    _run_slow_tests(session, *SHARDS.get(name, rest), *session.posargs)


@nox.session(default=False)
def seeds(session: nox.Session) -> None:
    """Compare all generated inputs with a real control plane. `slow` tries only a sample."""
    session.env["QOSLINT_TEST_ALL_SEEDS"] = "1"
    _run_slow_tests(session, *session.posargs or ["tests/control_plane"])


def _run_slow_tests(session: nox.Session, *arguments: str) -> None:
    # An extra worker uses the time in which others wait for servers and time limits. By default,
    # files with few tests would run last, and some of those take longest.
    scheduling = (f"--numprocesses={(os.cpu_count() or 1) + 1}", "--no-loadscope-reorder")
    session.run(
        *("pytest", "-q", "-m", "slow and not corpus", *scheduling, *arguments),
        env=_install_tools(session),
    )


@nox.session(default=False)
def environment(session: nox.Session) -> None:
    """Create .nox/environment, in which CI runs the other sessions.

    The slow tests spend most of their time in Python. The build from conda-forge has profile-guided
    optimization, which the system's Python may lack.
    """
    python = _install_conda(session, "oldest-python", OLDEST_PYTHON) / "python"
    venv = ".nox/environment"
    session.run("uv", "venv", "--quiet", "--clear", "--seed", f"--python={python}", venv)
    session.run(
        *("uv", "pip", "install", "--quiet", "--compile-bytecode", f"--python={venv}"),
        *("--editable=.[embedded]", "--group=ci"),
    )


@nox.session(default=False)
def tools(session: nox.Session) -> None:
    """Install the programs that the slow tests use, without running the tests."""
    _install_tools(session)


@nox.session(default=False)
def corpus(session: nox.Session) -> None:
    """Run the tests on real repositories, which QOSLINT_CORPUS must point to."""
    session.run("pytest", "-q", "-m", "corpus", *session.posargs, env=_install_tools(session))


@nox.session(default=False)
def record(session: nox.Session) -> None:
    """Record the named scenarios of tests/kubelet on a real kubelet, in a QEMU guest."""
    if not session.posargs:
        session.error("name the scenarios, as in: nox -s record -- crash-loop")
    guest = Path(os.environ.get("QOSLINT_GUEST", ".nox/guest")).resolve()
    if not (guest / "disk.img").exists():
        session.run("bash", "tests/kubelet/build.sh", guest)
    for name in session.posargs:
        session.run("python", "-m", "tests.kubelet.record", name)


def _install_tools(session: nox.Session) -> dict[str, str]:
    """Install the programs that slow tests use, and return the variables that locate them."""
    renderers = TOOLS / "renderers"
    renderers.mkdir(parents=True, exist_ok=True)
    for name, spec in RENDERERS.items():
        if not (renderers / name).exists():
            (renderers / name).symlink_to(_install_conda(session, name, spec) / name.split("-")[0])
    # Only Git goes on the PATH, because its environment also has programs such as openssl.
    git = _link_alone(_install_conda(session, "git", GIT) / "git", "current-git")
    modules = _install_npm(session, "frontend", *FRONTEND_TOOLS)
    env = {
        "PATH": os.pathsep.join((str(git), os.environ["PATH"])),
        "QOSLINT_TEST_RENDERERS": str(renderers),
        "QOSLINT_TEST_DEPLOYERS": str(_install_conda(session, "deployers", *DEPLOYERS)),
        "QOSLINT_TEST_FLUX": str(_install_conda(session, "flux", FLUX)),
        "QOSLINT_TEST_AXE": str(modules / "axe-core/axe.min.js"),
    }
    if (platform.system(), platform.machine()) == ("Linux", "x86_64"):
        name = "@microsoft/sarif-multitool-linux"
        multitool = _install_npm(session, "sarif", f"{name}@5") / name / "Sarif.Multitool"
        multitool.chmod(0o755)
        env["QOSLINT_SARIF_MULTITOOL"] = str(multitool)
        env["QOSLINT_TEST_ACT"] = str(_install_conda(session, "act", ACT) / "act")
        env["QOSLINT_TEST_GITEA"] = str(_install_conda(session, "gitea", GITEA) / "gitea")
        driver = _install_conda(session, "geckodriver", GECKODRIVER) / "geckodriver"
        env["QOSLINT_TEST_GECKODRIVER"] = str(driver)
        env["QOSLINT_TEST_CONTROL_PLANE"] = str(
            _install_conda(session, "control-plane", *CONTROL_PLANE)
        )
        env["QOSLINT_TEST_ARGOCD"] = str(_install_conda(session, "argocd", *ARGO_CD))
        # Kustomize starts faster than the embedded kubectl, which the fast tests use.
        kustomize = _link_alone(TOOLS / "argocd/bin/kustomize", "only-kustomize")
        env["QOSLINT_RENDERER_PATH"] = str(kustomize)
    return env


def _link_alone(program: Path, name: str) -> Path:
    """Return a directory that has only one program."""
    link = TOOLS / name / program.name
    if not link.exists():
        link.parent.mkdir(exist_ok=True)
        link.symlink_to(program)
    return link.parent


def _install_conda(session: nox.Session, name: str, *specs: str) -> Path:
    """Install conda-forge packages once, and return their bin directory."""
    programs = TOOLS / name / "bin"
    if not programs.exists():
        session.run("python", ".ci/conda_install.py", programs.parent, *specs)
    return programs


def _install_npm(session: nox.Session, name: str, *specs: str) -> Path:
    """Install npm packages once, and return their node_modules directory."""
    modules = TOOLS / name / "node_modules"
    if not modules.exists():
        session.run("npm", "install", "--silent", "--no-save", "--prefix", modules.parent, *specs)
    return modules
