"""The lines of the configuration that state where a source is deployed."""

from __future__ import annotations

import posixpath

from qoslint.config.loader import Config
from qoslint.core.fields import Fields, as_mapping
from qoslint.core.span import FieldPath
from qoslint.discovery.targets import TargetStatus
from qoslint.reports.placement.records import PlaceJson
from qoslint.source.document import Route


class ConfigEntries:
    """The entries of `clusters`, `charts` and `commands`."""

    def __init__(self, config: Config) -> None:
        """Index the declared clusters."""
        self._config = config
        pairs = zip(config.clusters, config.cluster_entries, strict=False)
        self._clusters = {spec.name: (spec, field) for spec, field in pairs if field}

    def get_fields(self, cluster: str | None = None) -> Fields:
        """Return the entry of a cluster, or else the top level. A missing one is empty."""
        file = self._config.file
        if file is None or (cluster is not None and cluster not in self._clusters):
            return {}
        return as_mapping(file.get_value(() if cluster is None else self._clusters[cluster][1]))

    def has_key(self, key: str) -> bool:
        """Return whether the top level has a key, which a correction must then extend."""
        return key in self.get_fields()

    def locate_cluster(self, name: str) -> PlaceJson | None:
        """Return the line of a cluster's entry, or None if it has none."""
        return self._locate(self._clusters[name][1]) if name in self._clusters else None

    def locate_path(self, cluster: str, path: str) -> PlaceJson | None:
        """Return the line at which a cluster lists a path, or matches it with `each`."""
        if cluster not in self._clusters:
            return None
        spec, field = self._clusters[cluster]
        if "each" in self.get_fields(cluster):
            return self._locate((*field, "each"))
        return self._locate((*field, "paths", spec.paths.index(path)))

    def locate_environment(self, route: Route, target: TargetStatus | None) -> PlaceJson | None:
        """Return the line under `charts` or `commands` that names the variant of a route."""
        options, directory = self._config.rendering, posixpath.dirname(route.file)
        for index, command in enumerate(options.commands):
            if (command.file, command.variant) == (route.file, route.variant):
                return self._locate(("commands", index, "cluster"))
        for release in options.remote_releases:
            is_named = (release.file, release.environment.name) == (route.file, route.variant)
            if is_named and release.declaration:
                return {"file": release.declaration.file, "line": release.declaration.line}

        fields = self._config.chart_fields.get(directory, ())
        releases = zip(options.charts.get(directory, ()), fields, strict=False)
        named = [(item, field) for item, field in releases if item.name == route.variant]
        # An environment can have several releases of one chart.
        own = [pair for pair in named if target and target.name.endswith(f"({pair[0].title})")]
        return self._locate((own or named)[0][1]) if named else None

    def _locate(self, field: FieldPath) -> PlaceJson | None:
        file = self._config.file
        return {"file": file.name, "line": file.find_line(field)} if file else None
