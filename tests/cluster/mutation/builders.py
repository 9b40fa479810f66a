"""Builders of one-line manifests for policies and the workloads that they change."""

from __future__ import annotations

import json

DEFAULT_CPU = "resources: {requests: {+(cpu): 50m}}"
SET_PRIORITY = "Object{spec: Object.spec{priorityClassName: params.name}}"
GUARANTEED = "limits: {cpu: 1, memory: 1Gi}"


def flow_object(api_version, kind, spec, metadata=""):
    return (
        f"{{apiVersion: {api_version}, kind: {kind}, "
        f"metadata: {{name: p, namespace: shop, {metadata}}}, spec: {{{spec}}}}}"
    )


QUOTA = flow_object("v1", "ResourceQuota", "hard: {cpu: 8}")


def join(*documents):
    """Return a file with the documents and their Namespace."""
    label = "clusterresourceoverrides.admission.autoscaling.openshift.io/enabled: 'true'"
    namespace = f"apiVersion: v1\nkind: Namespace\nmetadata: {{name: shop, labels: {{{label}}}}}"
    return "\n---\n".join((namespace, *documents)) + "\n"


def flow_workload(resources="", kind="Deployment", extra=""):
    pod = f"containers: [{{name: app, image: i, resources: {{{resources}}}}}], {extra}"
    if kind == "Pod":
        return flow_object("v1", kind, pod)
    fields = f"metadata: {{labels: {{app: web}}}}, spec: {{{pod}}}"
    return flow_object(
        "apps/v1", kind, f"selector: {{matchLabels: {{app: web}}}}, template: {{{fields}}}"
    )


def patch(container=f"(name): '*', {DEFAULT_CPU}"):
    return f"patchStrategicMerge: {{spec: {{containers: [{{{container}}}]}}}}"


def kyverno(mutate="", extra="", metadata=""):
    rule = f"match: {{resources: {{kinds: [Pod]}}}}, mutate: {{{mutate or patch()}}}, {extra}"
    return flow_object("kyverno.io/v1", "ClusterPolicy", f"rules: [{{name: r, {rule}}}]", metadata)


def generate(kind, source, extra=""):
    target = "name: generated, namespace: '{{ request.object.metadata.name }}'"
    match = "match: {resources: {kinds: [Namespace]}}"
    rule = f"{match}, generate: {{kind: {kind}, {target}, {source}}}, {extra}"
    return flow_object("kyverno.io/v1", "ClusterPolicy", f"rules: [{{name: r, {rule}}}]")


def resource_rules(resource):
    return f"[{{apiGroups: ['*'], operations: [CREATE], resources: ['{resource}']}}]"


def cel_mutation(expression=SET_PRIORITY):
    return f"mutations: [{{applyConfiguration: {{expression: {json.dumps(expression)}}}}}]"


def admission_policy(resource, binding="", expression=SET_PRIORITY):
    version, kind = "admissionregistration.k8s.io/v1", "MutatingAdmissionPolicy"
    constraints = f"matchConstraints: {{resourceRules: {resource_rules(resource)}}}"
    constraints += f", {cel_mutation(expression)}"
    bound = flow_object(version, f"{kind}Binding", f"policyName: p, matchResources: {{{binding}}}")
    return f"{flow_object(version, kind, constraints)}\n---\n{bound}"


def template(obj):
    return (
        "apiVersion: template.openshift.io/v1\nkind: Template\nmetadata: {name: t}\n"
        f"parameters: [{{name: 'N', value: '50'}}, {{name: OTHER}}]\nobjects: [{obj}]"
    )
