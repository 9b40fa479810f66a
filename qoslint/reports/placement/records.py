"""The JSON of a placement: what deploys a source, what puts it in its cluster, and corrections."""

from collections.abc import Sequence
from enum import StrEnum
from typing import Annotated, Protocol, TypedDict

from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.membership.router import PlacementRule
from qoslint.discovery.targets import TargetStatus
from qoslint.reports.common.documents import Choices

CONTEXT_RULE = "context"
"""In place of a `PlacementRule`, for a pod that the cluster has only as context."""


class Deployment(StrEnum):
    """What is known about the deployment of a source."""

    DEPLOYED = "deployed"
    """Its deployer leads back to an entry point."""
    ENTRY_POINT = "entry-point"
    """It has no deployer, but is written or built together with an entry point."""
    SYNCED = "synced"
    """It is in a directory that Flux is assumed to sync, although no bootstrap is in Git."""
    DECLARED = "declared"
    """It has a deployer that needs no entry point, such as a helmfile, or the project has none."""
    NO_CLUSTER = "no-cluster"
    """It has a deployer of Argo CD or Flux, and nothing shows to which cluster that is applied."""
    CONFIGURED = "configured"
    """It has no deployer, and the configuration states that it is deployed."""
    OMITTED = "omitted"
    """A directory around it is deployed without it."""
    LEFT_OUT = "left-out"
    """A guess takes its entry point for unused."""
    UNRENDERED = "unrendered"
    """A deployer that did not render may deploy it."""
    INPUT = "input"
    """A deployer reads its file, but for another build or with other values."""
    UNREACHED = "unreached"
    """Argo CD or Flux deploys other sources, and no deployer of this one was found."""
    UNKNOWN = "unknown"
    """The project has no entry point, and no deployer of this source was found."""
    GIVEN = "given"
    """It is standard input, or a release of the command line."""
    EXPORTED = "exported"
    """It is an export of a cluster."""


class EnvironmentSource(StrEnum):
    """What names the environment of a source."""

    PATH = "path"
    VALUES = "values"
    """The path of a values file."""
    DEPLOYER = "deployer"
    """A helmfile or a Fleet bundle."""
    CONFIGURATION = "configuration"


class PlaceJson(TypedDict):
    """A file or directory, and a line if one is known."""

    file: str
    line: int | None


class DeployerJson(TypedDict):
    """An object that deploys a source, such as Kustomization flux-system/apps."""

    name: str
    at: PlaceJson


class EnvironmentJson(TypedDict):
    """The environment of a source."""

    name: str
    source: Annotated[str, Choices(*EnvironmentSource)]
    """What names it. `path` and `values` are guesses."""
    at: PlaceJson


class ListingJson(TypedDict):
    """The setting that puts a source into a cluster, which is only an example."""

    cluster: str
    paths: list[str]
    """Relative to the configuration file."""
    into: Annotated[str, Choices("file", "clusters", "entry", "paths")]
    """Where it goes: the top level, the list of clusters, the cluster's entry, or its `paths`."""
    at: PlaceJson | None
    """The cluster's entry, if it has one."""
    needsIncomplete: bool
    """Whether to add `complete: false` too, so that a class outside Git is still no error."""
    needsDestination: bool
    """Whether to add `destination` too, so that the entry's settings still reach its releases."""
    needsStandalone: bool
    """Whether to add the entry `standalone` too, so that all other sources are still checked."""
    needsStandaloneEnvironment: bool
    """Whether to add the entry `standalone/CLUSTER` too, so that the cluster adopts no source."""


class CorrectionsJson(TypedDict):
    """The edits to the configuration that correct a placement."""

    listing: ListingJson | None
    """None in a cluster, and if only the name of its environment can choose the cluster."""
    needsPods: bool
    """Whether there is no `listing` because the source would be in a cluster without pods."""
    exclude: list[str]
    """The patterns that remove the source, and no other. Empty if there are none."""
    sharesChart: bool
    """Whether it is one of several renders of a chart, which only `charts` can tell apart."""
    excludeChart: list[str]
    """With `sharesChart`, the patterns that remove all renders, if no cluster has any of them."""
    hasExclude: bool
    """Whether the configuration already has the key `exclude`."""


class PlacementJson(TypedDict):
    """What deploys a source, and what puts it into its cluster or environment."""

    source: PlaceJson
    """The manifest, chart, kustomization or entry point at which its deployment starts."""
    deployment: Annotated[str, Choices(*Deployment)]
    """What is known about its deployment. A script may apply a source whatever this says."""
    tool: str
    """What the entry points of the project are for: Argo CD, Flux, GitOps for both, or ""."""
    deployer: DeployerJson | None
    """The object that deploys it; for `unrendered` and `input`, the one that reads its files."""
    evidence: PlaceJson | None
    """For `omitted`, the kustomization or directory that omits it. For `synced`, the directory."""
    evidenceIsKustomization: bool
    reason: str | None
    """For `left-out`, the reason for the guess."""
    rule: Annotated[str, Choices(*PlacementRule, CONTEXT_RULE)]
    """The rule that puts it into its cluster, or `standalone` if none does."""
    guessed: bool
    """Whether a guess chooses the cluster of its entry point."""
    configuredAt: PlaceJson | None
    """The line of the configuration that the rule rests on."""
    listedPath: str | None
    """The path that this line lists."""
    environment: EnvironmentJson | None
    """None if it has no environment, or if that does not decide its place."""
    corrections: CorrectionsJson | None
    """None if the run has no project, or if the configuration already places the source."""


class Placements(Protocol):
    """The placements of one revision, which `project.placement` works out for the reports."""

    def describe_object(self, obj: KubeObject, cluster: Cluster) -> PlacementJson:
        """Return the placement of a workload in one of its clusters."""

    def describe_target(self, target: TargetStatus, cluster: Cluster) -> PlacementJson:
        """Return the placement of a chart, a kustomization or what a deployer names."""

    def describe_files(self, files: Sequence[str], cluster: Cluster) -> PlacementJson:
        """Return the placement of the first of some manifests, with corrections for them all."""
