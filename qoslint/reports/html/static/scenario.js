/** The pods of a node with their edits and usage, and what the kubelet and the kernel do to them. */

import { applyEdits } from "qoslint/edits";
import { distributeMemory, rankForOomKill, rankPodsForOomKill, sumUsage } from "qoslint/kernel";
import {
  computeEvictionRequest,
  computeMaxUsage,
  computeRequest,
  listRunningContainers,
  RESOURCES,
  rankForEviction,
  selectEvictions,
} from "qoslint/kubelet";
import {
  formatDaemonsKey,
  formatPodKey,
  formatSelectionKey,
  formatUsageKey,
  formatWorkloadKey,
} from "qoslint/links";
import { data, state } from "qoslint/state";
import { formatWorkload, MIB } from "qoslint/widgets";

/** @typedef {ReturnType<typeof buildScenario>} Scenario */

/** @type {(key: string) => number | undefined} */
const getBytes = (key) => (state.has(key) ? Number(state.get(key)) * MIB : undefined);

/**
 * Return the resources of which `pods` together request more than is allocatable.
 * @param {{requests: Record<string, number>}[]} pods
 * @param {Record<string, number>} allocatable
 */
export function findExcesses(pods, allocatable) {
  return Object.entries(allocatable)
    .map(([resource, available]) => ({
      resource,
      available,
      requested: sumRequests(pods, resource),
    }))
    .filter(({ requested, available }) => requested > available);
}

/** @type {(pods: {requests: Record<string, number>}[], resource: string) => number} */
export const sumRequests = (pods, resource) =>
  pods.reduce((sum, { requests }) => sum + (requests[resource] ?? 0), 0);

/**
 * Return a pod at the usage that the commands assume: its limit, its measurement or its request.
 * @param {Member} member
 * @param {Pod} pod
 * @param {NodeProfile} node
 * @param {boolean} isWorstCase
 * @param {number} unrequestedUsage The commands exceed the request by one byte, but the page shows more.
 * @returns {RunningPod}
 */
export function runPod(member, pod, node, isWorstCase, unrequestedUsage = 1) {
  const workload = data.workloads[member.workload];
  const isEdited = pod !== workload.pod;
  const requests = { ...member.requests };
  if (isEdited) {
    for (const resource of RESOURCES) requests[resource] = computeRequest(pod, resource);
  }
  const admitted = { ...pod, static: pod.static || member.isStatic };
  const measured = isWorstCase ? null : member.measured;
  const request = Number(computeEvictionRequest(pod, node) / 1000n);
  const assumed =
    request < node.minPlausibleRequest ? Math.max(request + 1, unrequestedUsage) : request;
  const demand = isWorstCase ? Infinity : (measured?.total ?? assumed);
  const usage = Math.min(demand, computeMaxUsage(pod, node), node.maxUsage);
  const parts = listRunningContainers(admitted, node).map((container, i) => ({
    ...container,
    weight: measured?.weights?.[i] ?? Math.max(1, container.request),
  }));
  const shares = distributeMemory(usage, parts);
  return {
    ...member,
    key: formatPodKey(workload, member.replica),
    name: `${formatWorkload(workload)}${member.replica > 1 ? ` #${member.replica}` : ""}`,
    pod: admitted,
    isEdited,
    requests,
    measured,
    usage,
    containers: parts.map((part, i) => ({ ...part, usage: shares[i], demand: shares[i] })),
    fillsNode: isWorstCase && usage === node.maxUsage,
  };
}

/**
 * Give each container the usage of its slider or its measurement, as far as the limits allow.
 * @param {RunningPod} running
 * @param {NodeProfile} node
 * @param {boolean} isWorstCase
 * @param {Member["measured"]} measurement
 */
function applyContainerUsage(running, node, isWorstCase, measurement) {
  const { key, pod, measured } = running;
  const sliders = running.containers.map(({ name }) =>
    getBytes(formatUsageKey(node, key, name, isWorstCase)),
  );
  const containers = running.containers.map((container, i) => {
    const needed = measurement?.containers[i] ?? 1;
    // The worst case must not hide that a limit is below the measurement.
    const initial = measured || needed > container.limit ? needed : container.usage;
    // A running container uses some memory, so one without a request always exceeds it.
    const demand = sliders[i] === 0 ? 1 : (sliders[i] ?? initial);
    return { ...container, demand, usage: Math.min(demand, container.limit) };
  });
  const overhead = measured?.overhead ?? running.usage - sumUsage(running.containers);
  const demand = sumUsage(containers) + overhead;
  const limit = computeMaxUsage(pod, node);
  const usage = Math.min(demand, limit, node.maxUsage);
  if (usage < demand) {
    const parts = containers.map(({ usage, limit }) => ({ weight: Math.max(1, usage), limit }));
    for (const [i, share] of distributeMemory(usage, parts).entries()) containers[i].usage = share;
  }
  const overLimit = containers.filter((container) => container.demand > container.limit);
  const isOverPodLimit = pod.podLevel !== null && demand > limit && !overLimit.length;
  return {
    ...running,
    containers,
    usage,
    fillsNode: running.fillsNode && usage === running.usage,
    hasSlider: sliders.some((bytes) => bytes !== undefined),
    /** What is OOM-killed at its own limit: containers, or the pod, which has no name. */
    overLimit: isOverPodLimit ? [{ name: "", demand, limit }] : overLimit,
  };
}

/**
 * Return the resources of which an edit made a pod request more than any node of the profile has.
 * @type {(pod: RunningPod, node: NodeProfile) => ReturnType<typeof findExcesses>}
 */
export const findOversize = (pod, node) =>
  pod.isEdited ? findExcesses([pod], node.maxAllocatable) : [];

/**
 * Rank the pods that can run as `qoslint rank` does: for the kubelet, or else for the kernel.
 * @template {RunningPod} T
 * @param {T[]} pods
 * @param {NodeProfile} node
 * @param {number} daemons
 */
export function rankPods(pods, node, daemons) {
  const runnable = pods.filter((pod) => !findOversize(pod, node).length);
  const rows = rankForEviction(runnable, node);
  if (!node.thresholds.length) return rankPodsForOomKill(rows, node, daemons);
  return rows.map((row) => ({ ...row, rank: row.rank + node.stopped.length }));
}

/**
 * A rank counts every pod that can run on the node, as in the commands. The selection decides only
 * which of them use its memory.
 * @param {NodeProfile} node
 */
export function buildScenario(node) {
  const isWorstCase = state.get("worst") === "1";
  // Only a few of possibly thousands of workloads have a key in the state.
  const keys = [...state.keys()].join("\n");
  const members = node.members.map((member) => {
    const workload = data.workloads[member.workload];
    const original = /** @type {Pod} */ (workload.pod);
    const pod = keys.includes(formatWorkloadKey(workload)) ? applyEdits(workload).pod : original;
    const running = runPod(member, pod, node, isWorstCase, node.unrequestedUsage);
    const isOn = Number(state.get(formatSelectionKey(node, running.key)) ?? member.isSelected);
    const used = applyContainerUsage(running, node, isWorstCase, member.measured);
    return { ...used, isOn: Boolean(isOn) };
  });
  const daemons = Math.min(getBytes(formatDaemonsKey(node)) ?? node.daemons, node.capacity);
  const ranking = rankPods(members, node, daemons);
  const onNode = ranking.filter(({ isOn }) => isOn);
  const used = sumUsage(onNode) + daemons;
  const isOverfull = used > node.capacity || used - daemons > node.maxUsage;
  const current =
    members.find(({ key }) => key === state.get("pod")) ??
    members.find(({ isSelected }) => isSelected) ??
    members[0];
  return {
    node,
    isWorstCase,
    members,
    daemons,
    ranking,
    onNode,
    oomOrder: rankForOomKill(onNode, node, daemons),
    used,
    /** Whether the kubelet has no time to evict, as in `simulate --scenario peak`. */
    isOomFirst: isWorstCase && onNode.length > 0 && isOverfull,
    current,
    ...selectEvictions(onNode, node, daemons),
  };
}
