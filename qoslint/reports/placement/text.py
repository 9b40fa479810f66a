"""The sentences that say why a source is in its cluster, and how to correct that."""

from __future__ import annotations

from qoslint.cluster.membership.router import PlacementRule
from qoslint.cluster.names import STANDALONE, describe_place
from qoslint.config.corrections import Correction, format_corrections
from qoslint.core.schema import Json
from qoslint.reports.placement.records import (
    CONTEXT_RULE,
    CorrectionsJson,
    Deployment,
    EnvironmentSource,
    ListingJson,
    PlaceJson,
    PlacementJson,
)

_DEPLOYMENTS = {
    Deployment.DEPLOYED: "By {deployer}, from the entry point {source}.",
    Deployment.ENTRY_POINT: "With the entry point {source}, which qoslint assumes to be applied.",
    Deployment.SYNCED: "qoslint assumes that Flux syncs {evidence}, which contains {source}.",
    Deployment.DECLARED: "By {deployer}, if something applies {start}.",
    Deployment.NO_CLUSTER: (
        "{deployer} declares it, but as far as qoslint can tell, nothing deploys {start} to a "
        "cluster."
    ),
    Deployment.CONFIGURED: "",
    Deployment.OMITTED: "{tool} does not deploy {source}, because {omission}.",
    Deployment.LEFT_OUT: "qoslint assumes that nothing deploys {source}, because {reason}.",
    Deployment.UNRENDERED: "Perhaps by {deployer}, which qoslint could not render.",
    Deployment.INPUT: (
        "As far as qoslint can tell, {tool} does not deploy it in this form, "
        "although {deployer} reads {source}."
    ),
    Deployment.UNREACHED: (
        "As far as qoslint can tell, {tool} does not deploy {source}, but a script may."
    ),
    Deployment.UNKNOWN: "qoslint found no Argo CD or Flux object for it. A script may apply it.",
    Deployment.GIVEN: "qoslint checks it as it was given, and does not know what deploys it.",
    Deployment.EXPORTED: "{source} is an export of a cluster, and does not show what deploys it.",
}
_UNDEPLOYED = (
    Deployment.NO_CLUSTER,
    Deployment.OMITTED,
    Deployment.LEFT_OUT,
    Deployment.INPUT,
    Deployment.UNREACHED,
)
_DECLARE_CLUSTER = "A cluster that Argo CD or Flux does not name needs an entry under `clusters`."
_STATED = (EnvironmentSource.DEPLOYER, EnvironmentSource.CONFIGURATION)
_ENVIRONMENTS = {
    EnvironmentSource.PATH: "its path suggests the environment {name}",
    EnvironmentSource.VALUES: "the path of {at} suggests the environment {name}",
    EnvironmentSource.DEPLOYER: "{at} names the environment {name}",
    EnvironmentSource.CONFIGURATION: "{at} lists it for the environment {name}",
}


def describe_placement(placement: PlacementJson, cluster: str) -> str:
    """Say what deploys a source, and then what puts it into a cluster or environment."""
    sentences = _describe_deployment(placement), _describe_rule(placement, describe_place(cluster))
    return " ".join(filter(None, sentences))


def describe_undeployed(placement: PlacementJson) -> str:
    """Say why Argo CD or Flux does not deploy a source. Return "" if they do, or may."""
    return _describe_deployment(placement) if placement["deployment"] in _UNDEPLOYED else ""


def describe_corrections(placement: PlacementJson) -> str:
    """Say how to list a source that is in no cluster, and how to exclude it. May return ""."""
    corrections = placement["corrections"]
    if corrections is None or placement["rule"] != PlacementRule.STANDALONE:
        return ""
    sentences = _advise_listing(placement, corrections), _advise_removal(placement, corrections)
    return " ".join(filter(None, sentences))


def describe_entry_exclusion(placement: PlacementJson) -> str:
    """Say how to exclude the entry point of a source that is in a cluster. May return ""."""
    corrections = placement["corrections"]
    if not corrections or corrections["sharesChart"] or not corrections["exclude"]:
        return ""
    edit = _format_exclusion(corrections["exclude"], corrections)
    return f"If nothing applies {placement['source']['file']}, {edit}."


def _describe_deployment(placement: PlacementJson) -> str:
    deployment, deployer = Deployment(placement["deployment"]), placement["deployer"]
    template, source = _DEPLOYMENTS[deployment], placement["source"]["file"]
    is_own_start = deployer is not None and deployer["at"]["file"] == source
    if deployment is Deployment.DEPLOYED and is_own_start:
        template = "By {deployer}."
    evidence = _format_place(placement["evidence"])
    if placement["evidenceIsKustomization"]:
        omission = f"{evidence} does not list it"
    else:
        omission = f"what it deploys from {'the root' if evidence == '.' else evidence} omits it"
    return template.format(
        deployer=f"{deployer['name']} ({_format_place(deployer['at'])})" if deployer else "",
        source=source,
        start="that file" if is_own_start else source,
        tool=placement["tool"],
        evidence=evidence,
        omission=omission,
        reason=placement["reason"],
    )


def _describe_rule(placement: PlacementJson, cluster: str) -> str:
    rule, at = placement["rule"], _format_place(placement["configuredAt"])
    reason = ""
    if environment := placement["environment"]:
        template = _ENVIRONMENTS[EnvironmentSource(environment["source"])]
        reason = template.format(name=environment["name"], at=_format_place(environment["at"]))

    if rule == CONTEXT_RULE:
        return "It counts here only as context."
    if rule == PlacementRule.STANDALONE:
        if reason:
            return f"Its cluster is unknown, and {reason}."
        is_configured = placement["deployment"] == Deployment.CONFIGURED
        return "The configuration lists it, but names no cluster." if is_configured else ""
    if placement["listedPath"] is not None:
        listed = "the whole project" if placement["listedPath"] == "." else placement["listedPath"]
        return f"It is in cluster {cluster}, because {at} lists {listed}."
    if rule == PlacementRule.ADOPTED:
        return f"It is in cluster {cluster}, because {reason}, which {at} declares as a cluster."
    if reason:
        return f"It is in cluster {cluster}, because {reason}."
    if rule == PlacementRule.DESTINATION:
        return f"Its destination is the cluster at {at}."
    if placement["guessed"]:
        return "qoslint guesses that its entry point is applied, and to which cluster."
    return ""


def _advise_listing(placement: PlacementJson, corrections: CorrectionsJson) -> str:
    if listing := corrections["listing"]:
        edit = format_listing(listing)
        return f"If it is deployed to a cluster, such as {listing['cluster']}, {edit}."
    if corrections["needsPods"]:
        return (
            "If it is deployed to a cluster, list it under that cluster's `paths` together with "
            "the pods that it applies to."
        )
    environment = placement["environment"]
    if environment and environment["source"] in _STATED:
        return (
            f"If it is deployed to a cluster, give the environment {environment['name']} in "
            f"{_format_place(environment['at'])} the name of that cluster. {_DECLARE_CLUSTER}"
        )
    return (
        "If it is deployed to a cluster, copy the chart's entry under `charts` from the output of "
        "`qoslint init` to .qoslint.yaml, and give this environment the name of that cluster. "
        + _DECLARE_CLUSTER
    )


def format_listing(listing: ListingJson) -> str:
    """Return the clause that says what to add to the configuration, and where."""
    name, into, at = listing["cluster"], listing["into"], _format_place(listing["at"])
    fields: dict[str, Json] = {"paths": listing["paths"]}
    if listing["needsIncomplete"]:
        fields["complete"] = False
    if listing["needsDestination"]:
        fields["destination"] = name

    corrections, entries = [], []
    if into in ("paths", "entry"):
        for key, value in fields.items():
            corrections.append(Correction(key, value, extends=key == into, entry=at))
    else:
        entries.append({"name": name, **fields})
    if listing["needsStandalone"] and into != "paths":
        entries.append({"name": STANDALONE})
    if listing["needsStandaloneEnvironment"]:
        entries.append({"name": f"{STANDALONE}/{name}"})
    if entries:
        corrections.append(Correction("clusters", entries, extends=into != "file"))
    return format_corrections(corrections)


def _advise_removal(placement: PlacementJson, corrections: CorrectionsJson) -> str:
    environment, edits = placement["environment"], []
    source = environment["source"] if environment else None
    # No pattern excludes what the configuration lists, or one environment of several.
    is_listed = source == EnvironmentSource.CONFIGURATION
    is_declared = source == EnvironmentSource.DEPLOYER and not corrections["exclude"]
    if environment and (is_listed or is_declared):
        at = _format_place(environment["at"])
        edit = f"delete the environment {environment['name']} from {at}"
        edits.append(f"{edit} (the whole entry, if it has no other)" if is_listed else edit)
    elif placement["deployment"] == Deployment.CONFIGURED:
        edits.append("delete its entry from .qoslint.yaml")
    elif corrections["sharesChart"]:
        edits.append("list only the chart's other releases under `charts`")
    if corrections["exclude"]:
        edits.append(_format_exclusion(corrections["exclude"], corrections))

    sentences = [f"If it is not deployed, {', and '.join(edits)}."] if edits else []
    if corrections["excludeChart"] and not is_listed:
        edit = _format_exclusion(corrections["excludeChart"], corrections)
        sentences.append(f"If no release of the chart is deployed, only {edit}.")
    return " ".join(sentences)


def _format_exclusion(patterns: list[str], corrections: CorrectionsJson) -> str:
    return format_corrections([Correction("exclude", patterns, corrections["hasExclude"])])


def _format_place(place: PlaceJson | None) -> str:
    if place is None:
        return ""
    return f"{place['file']}:{place['line']}" if place["line"] else place["file"]
