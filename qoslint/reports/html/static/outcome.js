/** The sentences that say what happens on the node. */

import { html } from "lit-html";
import { findExcesses, findOversize } from "qoslint/scenario";
import {
  formatAmount,
  formatBytes,
  formatCount,
  joinWithAnd,
  renderPodLink,
} from "qoslint/widgets";

/** @import { Scenario } from "qoslint/scenario" */

const MAX_NAMED_EVICTIONS = 4;
const MAX_PROBLEMS = 4;

/** @param {ReturnType<typeof findExcesses>} excesses */
function describeExcesses(excesses) {
  const amounts = excesses.map(
    ({ resource, requested, available }) =>
      `${resource} (${formatAmount(resource, requested)} of ${formatAmount(resource, available)})`,
  );
  return `requests exceed the allocatable ${joinWithAnd(amounts)}`;
}

/**
 * Say why a pod cannot run, or which of its limits is below its usage.
 * @param {Scenario["current"]} pod
 * @param {NodeProfile} node
 */
export function listPodProblems(pod, node) {
  if (findOversize(pod, node).length) {
    const excesses = findExcesses([pod], node.allocatable);
    return [`${pod.name} does not fit on this node: its ${describeExcesses(excesses)}.`];
  }
  return pod.overLimit.map(({ name, demand, limit }) => {
    const subject = name ? `The container ${name} of ${pod.name}` : pod.name;
    return `${subject} is OOM-killed at its limit of ${formatBytes(limit)}, because it needs ${formatBytes(demand)}.`;
  });
}

/**
 * Say that the chosen pods do not fit together, or return "".
 * @param {Scenario} scenario
 */
export function describeOverflow({ node, onNode }) {
  const excesses = findExcesses(onNode, node.allocatable);
  return excesses.length
    ? `These pods do not fit on one node: their ${describeExcesses(excesses)}.`
    : "";
}

/**
 * Each problem of a pod links to the pod, since one that is too large is in no order.
 * @param {Scenario} scenario
 */
function listProblems(scenario) {
  const { node, members } = scenario;
  /** @type {unknown[]} */
  const problems = [];
  for (const pod of members.filter(({ isOn }) => isOn)) {
    const link = renderPodLink(pod, "Edit this pod");
    problems.push(...listPodProblems(pod, node).map((text) => html`${text} ${link}`));
  }
  const rest = problems.splice(MAX_PROBLEMS);
  if (rest.length) problems.push(`Other pods have ${rest.length} more such problems.`);
  const overflow = describeOverflow(scenario);
  return overflow ? [...problems, overflow] : problems;
}

/** @param {Scenario} scenario */
function describeEvictions(scenario) {
  const { node, isWorstCase, isOomFirst, onNode, used, evicted, met, isResolved } = scenario;
  const names = evicted.slice(0, MAX_NAMED_EVICTIONS).map(({ name }) => name);
  if (evicted.length > names.length) names.push(`${evicted.length - names.length} more`);
  const details = [];
  const ranks = Map.groupBy(onNode, ({ rank }) => rank);
  if (evicted.some(({ rank }) => ranks.get(rank)?.length !== 1)) {
    details.push("Some of these pods are tied, so this is one possible order.");
  }
  if (!met.length) {
    const more = isWorstCase ? "" : " or a container, or try the worst case";
    details.push(`Raise the usage of the daemons${more}.`);
  }
  if (!isResolved) details.push("Eviction cannot relieve the pressure.");
  if (onNode.filter(({ fillsNode }) => fillsNode).length > 1) {
    details.push(
      "The pods cannot all peak at once, so those that can fill the node tie: whichever grows most goes first.",
    );
  }
  const evictions = names.join(", then ");
  if (isOomFirst) {
    const [{ container, entry }] = scenario.oomOrder;
    if (evictions) details.unshift(`If usage grows slowly, the kubelet evicts ${evictions}.`);
    const headline = `Memory runs out, so the OOM killer acts first, and kills the container ${container.name} of ${entry.name}.`;
    return { headline, details, isBad: true };
  }
  if (used > node.capacity) {
    details.push("If usage grows faster than the kubelet evicts, the OOM killer acts first.");
  }
  return {
    headline: evictions ? `The kubelet evicts ${evictions}.` : "No pod is evicted.",
    details,
    isBad: met.length > 0,
  };
}

/** @param {Scenario} scenario */
function describeOomKill({ node, used, daemons, oomOrder: [first] }) {
  const isFull = used > node.capacity || used - daemons >= node.maxUsage;
  return {
    headline: isFull
      ? `The kernel kills the container ${first.container.name} of ${first.entry.name} first.`
      : "The node has enough memory.",
    details: ["It has no memory threshold, so the kubelet never evicts."],
    isBad: isFull,
  };
}

/**
 * Name the pods that the outcome does not count, since they may change it.
 * @param {Scenario} scenario
 */
function listOmissions({ node, members }) {
  const omissions = [];
  const offNode = members.filter(({ isOn }) => !isOn).length;
  if (offNode) omissions.push(`This leaves out ${formatCount(offNode, "pod")} off the node.`);
  const copies = Map.groupBy(members, ({ workload }) => workload);
  if (members.some(({ workload, replicas }) => replicas > (copies.get(workload)?.length ?? 0))) {
    const place = node.isOnlyNode ? "although they need this node too" : "but may share the node";
    omissions.push(`Further replicas of a workload are not counted, ${place}.`);
  }
  return omissions;
}

/** @param {Scenario} scenario */
export function renderOutcome(scenario) {
  if (!scenario.members.length) {
    return html`<div class="outcome warning" role="status"><b>No pod can run on this node.</b></div>`;
  }
  const omissions = listOmissions(scenario);
  const problems = listProblems(scenario);
  const isLeftToKernel = !scenario.node.thresholds.length && scenario.oomOrder.length > 0;
  const { headline, details, isBad } = (isLeftToKernel ? describeOomKill : describeEvictions)(
    scenario,
  );
  const calm = omissions.length ? "note" : "Guaranteed";
  return html`<div class="outcome ${isBad || problems.length ? "error" : calm}" role="status">
    ${problems.map((problem) => html`<div><b>${problem}</b></div>`)}
    <b>${headline}</b> ${isBad || !problems.length ? details.join(" ") : ""}
    ${omissions.join(" ")}
  </div>`;
}
