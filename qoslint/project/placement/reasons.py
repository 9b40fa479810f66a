"""The reason for each placement, from the rule of the router and the records of discovery.

Two questions have separate answers, because a cluster can list what GitOps leaves out:

    apps/prod/wiki    What deploys it?      omitted, by apps/prod/kustomization.yaml
                      Why is it there?      standalone, in the environment of its path

Only `explain` and `clusters` ask, so a check computes nothing of this.
"""

from __future__ import annotations

import posixpath
from collections.abc import Mapping, Sequence
from fnmatch import fnmatchcase
from functools import cached_property
from typing import NamedTuple

from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.membership.router import PlacementRule
from qoslint.core.grouping import group_by
from qoslint.discovery.inference.entry_points import UnusedCause
from qoslint.discovery.inference.graph import ARGO_KINDS
from qoslint.discovery.layout import CHART_FILE
from qoslint.discovery.targets import TargetStatus
from qoslint.project.placement.corrections import Corrections
from qoslint.project.state import ProjectState
from qoslint.renderers.kustomize.references import walk_includes, walk_paths
from qoslint.reports.placement.records import (
    CONTEXT_RULE,
    DeployerJson,
    Deployment,
    EnvironmentJson,
    EnvironmentSource,
    PlaceJson,
    PlacementJson,
)
from qoslint.source.document import Route
from qoslint.source.files.paths import find_enclosing, is_under_any, iter_parents
from qoslint.source.files.worktree import STDIN

_BY_ENVIRONMENT = (
    PlacementRule.ADOPTED,
    PlacementRule.STATED_ENVIRONMENT,
    PlacementRule.STANDALONE,
)


class _Status(NamedTuple):
    """The fields of `PlacementJson` that say what deploys a source."""

    deployment: Deployment
    deployer: DeployerJson | None = None
    evidence: str | None = None
    reason: str | None = None


class PlacementReasons:
    """The placements of the sources of one revision."""

    def __init__(self, state: ProjectState) -> None:
        """Store the state, which has all clusters and variants, selected or not."""
        self._config, self._router = state.config, state.selector.router
        self._plan, self._graph = state.discovery.plan, state.discovery.plan.graph
        self._corrections = Corrections(state)
        self._entries = self._corrections.entries

    def describe_object(self, obj: KubeObject, cluster: Cluster) -> PlacementJson:
        """Return the placement of a workload in one of its clusters."""
        route, rendered = obj.route, obj.document.source.rendered
        named = (item for item in self._by_route.get(route, ()) if item.name == obj.target.name)
        target = next(named, None)
        if obj.is_exported:
            return self._describe([route], target, cluster, _Status(Deployment.EXPORTED))
        deployer = _name_deployer(target)
        # The sources of one Application have the same name and route, but their own lines.
        if deployer and rendered and rendered.declared_at:
            deployer["at"] = {"file": rendered.declared_at.file, "line": rendered.declared_at.line}
        return self._describe([route], target, cluster, self._find_status(route, target, deployer))

    def describe_target(self, target: TargetStatus, cluster: Cluster) -> PlacementJson:
        """Return the placement of a chart, a kustomization or what a deployer names."""
        status = self._find_status(target.route, target, _name_deployer(target))
        return self._describe([target.route], target, cluster, status)

    def describe_files(self, files: Sequence[str], cluster: Cluster) -> PlacementJson:
        """Return the placement of the first of some manifests, with corrections for them all."""
        routes = self._corrections.add_neighbors([Route(file) for file in files])
        return self._describe(routes, None, cluster, self._find_status(routes[0], None, None))

    def _describe(
        self,
        routes: Sequence[Route],
        target: TargetStatus | None,
        cluster: Cluster,
        status: _Status,
    ) -> PlacementJson:
        route = routes[0]
        assignment = self._router.assign(route)
        environment = self._find_environment(route, target)
        # The pods without an environment count in every environment.
        is_common = cluster.variant is not None and self._router.is_standalone(route)
        is_member = cluster.contains(route) or (is_common and not self._graph.variants.find(route))
        rule = str(assignment.rule) if is_member else CONTEXT_RULE

        configured_at, listed_path = self._find_setting(route, cluster.name, rule)
        is_configured = environment and environment["source"] == EnvironmentSource.CONFIGURATION
        # A chart of Applications can deploy to other clusters than that of its own environment.
        names_cluster = is_configured and route.variant == cluster.name and listed_path is None
        if rule not in _BY_ENVIRONMENT and not names_cluster:
            environment = None
        is_correctable = rule in (PlacementRule.STANDALONE, PlacementRule.ENTRY_POINT)
        corrections = None
        if is_correctable and status.deployment not in (Deployment.GIVEN, Deployment.EXPORTED):
            corrections = self._corrections.find(routes, environment["name"] if environment else "")
        destination = self._graph.resolve_destination(route.destination)
        has_destination = destination not in ("", self._graph.hub)
        is_guessed = not has_destination and not assignment.detected.isdisjoint(self._graph.guessed)
        evidence = status.evidence
        return {
            "source": _build_place(self._find_start(route, status)),
            "deployment": str(status.deployment),
            "tool": self._tool,
            "deployer": status.deployer,
            "evidence": None if evidence is None else _build_place(evidence),
            "evidenceIsKustomization": evidence in self._plan.layout.kustomization_files,
            "reason": status.reason,
            "rule": rule,
            "guessed": rule == PlacementRule.ENTRY_POINT and is_guessed,
            "configuredAt": configured_at,
            "listedPath": listed_path,
            "environment": environment,
            "corrections": corrections,
        }

    def _find_status(
        self, route: Route, target: TargetStatus | None, deployer: DeployerJson | None
    ) -> _Status:
        graph = self._graph
        if route.file == STDIN or (self._config.is_release and not deployer):
            return _Status(Deployment.GIVEN)
        if target and deployer:
            return self._find_deployer_status(route, target, deployer)
        if graph.routes.get(route.ends) and route.ends not in graph.failed_parents:
            return _Status(Deployment.ENTRY_POINT)
        if failed := self._find_failed_deployer(route):
            return _Status(Deployment.UNRENDERED, _name_deployer(failed))
        if graph.find_clusters(route):
            synced = find_enclosing(route.file, graph.directories)
            deployment = Deployment.ENTRY_POINT if synced is None else Deployment.SYNCED
            return _Status(deployment, None, synced)
        is_stated = bool(target and target.definition and target.definition.is_configured)
        if is_stated or (graph.is_deployed(route) and not self._router.is_standalone(route)):
            return _Status(Deployment.CONFIGURED)
        if reader := self._readers.get(route.file):
            return _Status(Deployment.INPUT, _name_deployer(reader))
        if graph.is_ignored(route):
            directory = find_enclosing(route.file, graph.managed.paths) or ""
            return _Status(Deployment.OMITTED, None, self._find_omitter(route.file, directory))
        return _Status(Deployment.UNREACHED if graph.evidence else Deployment.UNKNOWN)

    def _find_deployer_status(
        self, route: Route, target: TargetStatus, deployer: DeployerJson
    ) -> _Status:
        graph = self._graph
        if graph.find_clusters(route):
            return _Status(Deployment.DEPLOYED, deployer)
        unused = graph.unused.get(Route(route.file, route.variant))
        # Argo CD and Flux never run a helmfile or a Fleet bundle, so they cannot omit one.
        if unused and unused.cause is UnusedCause.OMITTED and target.declared_by:
            omitter = self._find_omitter(route.file, unused.directory)
            return _Status(Deployment.OMITTED, deployer, omitter)
        if self._router.assign(route).rule is PlacementRule.PATHS:
            return _Status(Deployment.DEPLOYED, deployer)
        if unused and unused.cause is UnusedCause.GUESSED:
            return _Status(Deployment.LEFT_OUT, deployer, reason=unused.reason)
        if failed := self._find_failed_deployer(route):
            return _Status(Deployment.UNRENDERED, _name_deployer(failed))
        is_unreached = graph.evidence and target.declared_by
        return _Status(Deployment.NO_CLUSTER if is_unreached else Deployment.DECLARED, deployer)

    def _find_start(self, route: Route, status: _Status) -> str:
        """Return the file at which a route starts, even if a failed build interrupts the route."""
        parents, entry = self._graph.failed_parents, Route(route.file, route.variant)
        if status.deployment is not Deployment.DEPLOYED or entry not in parents:
            return route.file

        def list_parents(file: str) -> list[str]:
            routes = parents.get(Route(file, route.variant), ())
            return [item.file for item in routes if self._graph.find_clusters(item)]

        files = walk_paths([route.file], list_parents)
        return next((file for file in files if not list_parents(file)), route.file)

    def _find_omitter(self, file: str, directory: str) -> str:
        """Return the kustomization in which the line for a file is missing, or else `directory`.

        That is the nearest one in use. The generated build of a Flux Kustomization has none.
        """
        layout = self._plan.layout
        for parent in iter_parents(file):
            own = self._kustomization_files.get(parent)
            if own and own != file and (own in self._readers or parent == directory):
                included = set(walk_includes([parent], layout.kustomizations))
                path = posixpath.dirname(file) if file in layout.kustomization_files else file
                return directory if path in included else own
            if parent == directory:
                break
        return directory

    def _find_failed_deployer(self, route: Route) -> TargetStatus | None:
        """Return a deployer in use whose output is unknown, and which may read a source."""
        directories = [route.file, *iter_parents(route.file)]
        for target in self._failed_deployers:
            is_named = target.directory is not None and is_under_any([target.directory], route.file)
            if is_named or route.file in target.inputs:
                return target
            for pattern in target.path_patterns:
                if any(fnmatchcase(path, pattern) for path in directories):
                    return target
        return None

    def _find_setting(
        self, route: Route, cluster: str, rule: str
    ) -> tuple[PlaceJson | None, str | None]:
        """Return the line of the configuration that a rule rests on, and the path that it lists."""
        if rule in (PlacementRule.DESTINATION, PlacementRule.ADOPTED):
            return self._entries.locate_cluster(cluster), None
        if rule in (PlacementRule.PATHS, PlacementRule.LISTED_DIRECTORY):
            start = route.file if rule == PlacementRule.PATHS else route.listed.path
            for spec, path in self._router.iter_entries(start):
                if spec.name == cluster:
                    return self._entries.locate_path(cluster, path), path
        return None, None

    def _find_environment(
        self, route: Route, target: TargetStatus | None
    ) -> EnvironmentJson | None:
        # The environment `default` is no variant, but the configuration has a line for it.
        if route.variant and (line := self._entries.locate_environment(route, target)):
            source = EnvironmentSource.CONFIGURATION
            return {"name": route.variant, "source": str(source), "at": line}
        name = self._graph.variants.find(route)
        if not name:
            return None
        if not route.variant:
            source, at = EnvironmentSource.PATH, _build_place(route.file)
        elif posixpath.basename(route.file) == CHART_FILE:
            # A deployer that the chart renders has the environment too, but other values.
            charts = self._by_route.get(Route(route.file, route.variant), ())
            own = [item for item in (target, *charts) if item and not _name_deployer(item)]
            layers = own[0].values_layers if own else ()
            source = EnvironmentSource.VALUES
            at = _build_place(layers[-1].file if layers else route.file)
        else:
            source, at = EnvironmentSource.DEPLOYER, _build_place(route.file)
        return {"name": name, "source": str(source), "at": at}

    @cached_property
    def _by_route(self) -> Mapping[Route, Sequence[TargetStatus]]:
        return group_by(self._plan.targets, lambda target: target.route)

    @cached_property
    def _deployers(self) -> list[TargetStatus]:
        """The targets that an entry point deploys."""
        targets = self._plan.targets
        return [i for i in targets if i.declared_by and self._graph.find_clusters(i.route)]

    @cached_property
    def _failed_deployers(self) -> list[TargetStatus]:
        return [target for target in self._deployers if target.reason and not target.is_partial]

    @cached_property
    def _readers(self) -> Mapping[str, TargetStatus]:
        """For each file, the first deployed target that reads it."""
        return {file: target for target in reversed(self._deployers) for file in target.inputs}

    @cached_property
    def _kustomization_files(self) -> Mapping[str, str]:
        return {posixpath.dirname(file): file for file in self._plan.layout.kustomization_files}

    @cached_property
    def _tool(self) -> str:
        kinds = (i.definition.deployer if i.definition else i.failed_kind for i in self._deployers)
        tools = {"Argo CD" if kind in ARGO_KINDS else "Flux" for kind in kinds if kind}
        if len(tools) == 1:
            return tools.pop()
        return "GitOps" if self._graph.evidence else ""


def _name_deployer(target: TargetStatus | None) -> DeployerJson | None:
    if target is None:
        return None
    if definition := target.definition:
        file, line = definition.declared_at
        at = PlaceJson(file=file, line=line)
        return {"name": target.name, "at": at} if definition.deployer else None
    if target.declared_by or target.failed_kind:
        return {"name": target.name, "at": _build_place(target.files[-1])}
    return None


def _build_place(path: str) -> PlaceJson:
    return {"file": path or ".", "line": None}
