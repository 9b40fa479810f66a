"""Installation diagnostics: renderers, config, plugins and versions."""

from __future__ import annotations

import platform
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from qoslint import __version__
from qoslint.config.loader import Config, load_config
from qoslint.config.lookup import find_project
from qoslint.config.overrides import Options, override_fetch, resolve_cache_dir
from qoslint.core.errors import ConfigError, PluginError
from qoslint.core.system.confinement import detect_confinement
from qoslint.k8s.api.features import DEFAULT_VERSION, SUPPORTED_VERSIONS
from qoslint.project.plugin_loader import diagnose_plugins, load_plugins
from qoslint.renderers.options import RenderOptions
from qoslint.rendering.renderers import describe_path_programs, describe_renderers
from qoslint.reports.doctor.document import ConfigFileJson, DoctorDocument, RendererJson

SCHEMA_VERSION: Final = 1


def diagnose(paths: Sequence[str], options: Options) -> DoctorDocument:
    """Build the `doctor` document, described by `schemas/doctor.schema.json`.

    Config and plugin errors are reported in the document instead of being raised.

    Raises:
        UsageError: A path does not exist, or the cache directory is not allowed.
    """
    config = _try_load_config(paths, options.get("config"))
    root, rendering = Path.cwd(), RenderOptions()
    if isinstance(config, Config):
        root, rendering = config.root, config.rendering
    mode = options.get("renderer") or rendering.renderer
    fetch = override_fetch(rendering.fetch, options, root)
    cache_dir = resolve_cache_dir(options, root)
    renderers = [
        RendererJson(
            target=status.what,
            source=status.engine,
            program=status.program,
            version=status.version,
            path=status.at,
            problem=status.problem,
        )
        for status in describe_renderers(rendering._replace(renderer=mode, fetch=fetch), root)
    ]
    confinement = detect_confinement()
    return {
        "schemaVersion": SCHEMA_VERSION,
        "version": __version__,
        "python": f"{platform.python_implementation()} {platform.python_version()}",
        "platform": platform.platform(),
        "renderer": mode,
        "renderers": renderers,
        "confinement": {
            "files": confinement.files,
            "tcp": confinement.tcp,
            "reason": confinement.reason,
        },
        "cache": None if cache_dir is None else str(cache_dir),
        "programs": [
            {"path": program.path, "version": program.version, "problem": program.problem}
            for program in describe_path_programs(root)
        ],
        "kubernetes": {
            "supported": list(map(str, SUPPORTED_VERSIONS)),
            "verified": list(map(str, SUPPORTED_VERSIONS)),
            "default": str(DEFAULT_VERSION),
        },
        "root": str(root),
        "config": _describe_config_file(config),
        "plugins": [{"name": name, "problem": problem} for name, problem in diagnose_plugins()],
    }


def _try_load_config(
    paths: Sequence[str], config_path: str | None
) -> Config | ConfigError | PluginError:
    try:
        return load_config(find_project(paths, config_path), load_plugins())
    except (ConfigError, PluginError) as error:
        return error


def _describe_config_file(config: Config | ConfigError | PluginError) -> ConfigFileJson:
    if isinstance(config, Config):
        return {"file": config.file.name if config.file else None, "problem": ""}
    return {"file": None, "problem": str(config)}
