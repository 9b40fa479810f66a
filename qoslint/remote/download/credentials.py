"""The user's Helm and Docker credentials."""

from __future__ import annotations

import base64
import json
import os
import sys
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from qoslint.core.fields import Fields, as_mapping, get_field, get_str, iter_mappings
from qoslint.core.system.process import ProcessLimits, ProcessResult, start_process
from qoslint.core.system.programs import find_on_path
from qoslint.core.system.user_environment import build_user_environment, is_in_work_tree
from qoslint.remote.causes import FetchCause
from qoslint.remote.download.errors import FetchError
from qoslint.remote.download.transfers import get_progress
from qoslint.source.document import load_yaml
from qoslint.source.syntax.loader import YamlError

_DOCKER_HUB = "https://index.docker.io/v1/"


def run_as_user(
    command: list[str],
    root: Path,
    limits: ProcessLimits,
    stdin: bytes = b"",
    variables: Mapping[str, str] | None = None,
    *,
    summary: str = "",
    destination: Path | None = None,
) -> ProcessResult:
    """Run a program with the user's environment. `destination` is the directory that it fills.

    Raises:
        FetchError: The program is not on the PATH outside `root`, or the download is abandoned.
    """
    name, *arguments = command
    program = next((item for item in find_on_path(name, root) if isinstance(item, Path)), None)
    if program is None:
        raise FetchError(
            f"{name} is not on the PATH", FetchCause.ENVIRONMENT, advice=f"install {name}"
        )
    with (
        get_progress().writing(),
        start_process(
            [str(program), *arguments],
            stdin=stdin,
            cwd=Path("/"),
            environment={**build_user_environment(root), **(variables or {})},
            limits=limits._replace(is_isolated=False),
            summary=summary,
        ) as process,
    ):
        return get_progress().wait_for_process(process, destination)


def load_helm_repositories(root: Path) -> list[Fields]:
    """Return the entries that `helm repo add` has written."""
    config = _read_config(_find_helm_file("HELM_REPOSITORY_CONFIG", "repositories.yaml"), root)
    return list(iter_mappings(config.get("repositories")))


def list_helm_registries(root: Path) -> list[str]:
    """Return the URLs of the registries that the file of `helm registry login` names."""
    config = _read_config(_find_helm_file("HELM_REGISTRY_CONFIG", "registry/config.json"), root)
    names = [*as_mapping(config.get("auths")), *as_mapping(config.get("credHelpers"))]
    return [name if "://" in name else f"https://{name}" for name in map(str, names)]


def find_registry_login(registry: str, root: Path) -> str:
    """Return the Authorization header from `helm registry login` or `docker login`, or ""."""
    keys = [registry, f"https://{registry}", f"https://{registry}/v1/"]
    if registry == "registry-1.docker.io":
        keys = [_DOCKER_HUB, "docker.io", *keys]
    for file in (
        _find_helm_file("HELM_REGISTRY_CONFIG", "registry/config.json"),
        f"{os.environ.get('DOCKER_CONFIG') or '~/.docker'}/config.json",
    ):
        config = _read_config(file, root)
        for key in keys:
            entry = get_field(config, "auths", key)
            # With a credential store, `helm registry login` leaves no entry in `auths`.
            store = get_str(config, "credsStore")
            if helper := get_str(config, "credHelpers", key) or store:
                command = [f"docker-credential-{helper}", "get"]
                # A missing or failing helper must not prevent anonymous access.
                with suppress(FetchError, ValueError):
                    result = run_as_user(command, root, ProcessLimits(), key.encode())
                    login = json.loads(result.stdout)
                    if secret := get_str(login, "Secret"):
                        return _encode_login(get_str(login, "Username"), secret)
            if token := get_str(entry, "identitytoken"):
                return _encode_login("<token>", token)
            if encoded := get_str(entry, "auth"):
                return f"Basic {encoded}"
            if user := get_str(entry, "username"):
                return _encode_login(user, get_str(entry, "password"))
    return ""


def _encode_login(user: str, password: str) -> str:
    # `az acr login` stores an identity token, which Azure accepts as the password of this user.
    user = "00000000-0000-0000-0000-000000000000" if user == "<token>" else user
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def _find_helm_file(variable: str, name: str) -> str:
    default = "~/Library/Preferences" if sys.platform == "darwin" else "~/.config"
    base = os.environ.get("XDG_CONFIG_HOME") or default
    home = os.environ.get("HELM_CONFIG_HOME") or f"{base}/helm"
    return os.environ.get(variable) or f"{home}/{name}"


def _read_config(file: str, root: Path) -> Fields:
    """Read a file of the user. One in the checked repository at `root` counts as empty."""
    try:
        path = Path(file).expanduser()
        if is_in_work_tree(path, root):
            return {}
        return as_mapping(load_yaml(path.read_text("utf-8") or "{}"))
    except (OSError, RuntimeError, ValueError, YamlError):
        return {}
