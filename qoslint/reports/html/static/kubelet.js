/**
 * QoS class, oom_score_adj and memory ranking: pure ports of the functions in `qoslint.k8s`, which
 * cite the Kubernetes source. Quantities are bigint thousandths; usage is a number of bytes.
 */

const SYSTEM_CRITICAL_PRIORITY = 2e9;
const QUANTITY = /^\+?(?=\.?\d)(\d*)\.?(\d*)(?:([KMGTPE])i|([numkMGTPE])|[eE]([+-]?\d\d?))?$/;

/** @type {readonly Resource[]} */
export const RESOURCES = ["cpu", "memory"];

/** @type {(values: bigint[]) => bigint} */
const sum = (values) => values.reduce((a, b) => a + b, 0n);
/** @type {(millis: bigint) => bigint} */
const toBytes = (millis) => (millis + 999n) / 1000n;
/** @type {(block: Block | null, list: ResourceList, resource?: Resource) => bigint} */
export const getAmount = (block, list, resource = "memory") =>
  parseQuantity(block?.[list][resource] ?? "0") ?? 0n;
/** @type {(pod: Pod, resource?: Resource) => bigint} */
const getOverhead = (pod, resource = "memory") =>
  parseQuantity(pod.overhead[resource] ?? "0") ?? 0n;

/**
 * Parse a non-negative quantity, rounded up to thousandths. Return null if it is invalid.
 * @param {string} text
 */
export function parseQuantity(text) {
  const match = QUANTITY.exec(text);
  if (!match) return null;
  const [, whole, fraction, binary, decimal, exponent] = match;
  const shift = binary ? 10 * ("KMGTPE".indexOf(binary) + 1) : 0;
  const scale = decimal ? 3 * ("num kMGTPE".indexOf(decimal) - 3) : Number(exponent ?? 0);
  const power = scale + 3 - fraction.length;
  const digits = BigInt(whole + fraction) << BigInt(shift);
  const factor = 10n ** BigInt(Math.abs(power));
  return power < 0 ? (digits + factor - 1n) / factor : digits * factor;
}

/**
 * Return the class that one resource of one block allows.
 * @param {Block} block
 * @param {Resource} resource
 */
export function classifyResource(block, resource) {
  const request = getAmount(block, "requests", resource);
  if (request !== getAmount(block, "limits", resource)) return "Burstable";
  return request ? "Guaranteed" : "BestEffort";
}

/**
 * Return the blocks that determine the class.
 * @param {Pod} pod
 */
export function getQosBlocks(pod) {
  return pod.podLevel ? [pod.podLevel] : pod.containers;
}

/**
 * Return the QoS class of a valid pod (`ComputePodQOS`).
 * @param {Pod} pod
 */
export function computeQos(pod) {
  const classes = getQosBlocks(pod).flatMap((block) =>
    RESOURCES.map((resource) => classifyResource(block, resource)),
  );
  return new Set(classes).size === 1 ? classes[0] : "Burstable";
}

/** @param {Pod} pod */
export function isCritical(pod) {
  return pod.static || pod.priority >= SYSTEM_CRITICAL_PRIORITY;
}

/**
 * Return the containers' peak request (`AggregateContainerRequests`).
 * @param {Pod} pod
 * @param {Resource} resource
 */
export function aggregateRequests(pod, resource = "memory", sidecarsKeepRunning = true) {
  let running = 0n;
  let peak = 0n;
  for (const container of pod.containers) {
    const total = running + getAmount(container, "requests", resource);
    if (total > peak) peak = total;
    if (container.type === "container" || (container.type === "sidecar" && sidecarsKeepRunning)) {
      running = total;
    }
  }
  return peak;
}

/**
 * Return the thousandths that the scheduler reserves (`PodRequests`).
 * @param {Pod} pod
 * @param {Resource} resource
 */
export function computeRequest(pod, resource) {
  const request = pod.podLevel?.requests[resource]
    ? getAmount(pod.podLevel, "requests", resource)
    : aggregateRequests(pod, resource);
  return Number(request + getOverhead(pod, resource));
}

/**
 * Return the pod with the smallest memory requests that its vertical autoscaler may set.
 * @param {Pod} pod
 */
function applyLeastRequests(pod) {
  const containers = pod.containers.map((container) => {
    const memory = container.leastRequest;
    return memory ? { ...container, requests: { ...container.requests, memory } } : container;
  });
  return { ...pod, containers };
}

/**
 * Return the memory request that eviction compares usage with (`GetResourceRequestQuantity`).
 * @param {Pod} pod
 * @param {NodeProfile} node
 */
export function computeEvictionRequest(pod, node) {
  const block = node.podLevelResources && node.minor >= 34 ? pod.podLevel : null;
  const request = Object.keys({ ...block?.requests, ...block?.limits }).length
    ? getAmount(block, "requests")
    : aggregateRequests(pod, "memory", node.minor >= 34);
  return request && request + getOverhead(pod);
}

/**
 * Return the oom_score_adj of each container (`GetContainerOOMScoreAdjust`).
 * @param {Pod} pod
 * @param {NodeProfile} node
 */
export function computeOomScores(pod, node) {
  const qos = computeQos(pod);
  const isNodeCritical = isCritical(pod) && pod.priorityClass === "system-node-critical";
  if (isNodeCritical || qos === "Guaranteed") return pod.containers.map(() => -997);
  if (qos === "BestEffort") return pod.containers.map(() => 1000);

  const podRequest = node.podLevelResources ? toBytes(getAmount(pod.podLevel, "requests")) : 0n;
  const unassigned = podRequest && podRequest - toBytes(aggregateRequests(pod));
  const share = unassigned / BigInt(pod.containers.length);
  const scores = pod.containers.map((container) => {
    const bytes = toBytes(getAmount(container, "requests")) + share;
    return 1000 - Number((1000n * bytes) / BigInt(node.memory));
  });
  const sidecarCap = Math.max(...scores.filter((_, i) => pod.containers[i].type === "container"));
  return scores.map((score, i) => {
    const isCapped = pod.containers[i].type === "sidecar" && node.minor >= 32;
    return Math.max(3, Math.min(999, score, isCapped ? sidecarCap : score));
  });
}

/**
 * Return the containers that run after the pod has started. `limit` is in bytes, or Infinity.
 * @param {Pod} pod
 * @param {NodeProfile} node
 */
export function listRunningContainers(pod, node) {
  const scores = computeOomScores(pod, node);
  const podLimit = getAmount(node.podLevelResources ? pod.podLevel : null, "limits");
  const containers = pod.containers.map((container, i) => ({
    name: container.name,
    score: scores[i],
    request: Number(toBytes(getAmount(container, "requests"))),
    limit: Number(toBytes(getAmount(container, "limits") || podLimit)) || Infinity,
  }));
  return containers.filter((_, i) => pod.containers[i].type !== "init");
}

/**
 * Return the bytes that the pod's limits allow, or Infinity.
 * @param {Pod} pod
 * @param {NodeProfile} node
 */
export function computeMaxUsage(pod, node) {
  const running = pod.containers.filter((container) => container.type !== "init");
  const limits = running.map((container) => getAmount(container, "limits"));
  const total = limits.includes(0n) ? 0n : sum(limits);
  const podLimit = getAmount(node.podLevelResources ? pod.podLevel : null, "limits");
  const limit = podLimit && (!total || podLimit < total) ? podLimit : total;
  if (!limit) return Infinity;
  // The kernel rounds a limit down, so a fraction allows no further byte.
  return Math.max(1, Number((limit + getOverhead(pod)) / 1000n));
}

/**
 * Return the index of the first sort key in which two pods differ, or -1 if they tie.
 * @type {(a: {keys: bigint[]}, b: {keys: bigint[]}) => number}
 */
export const findDecidingKey = (a, b) => a.keys.findIndex((key, i) => key !== b.keys[i]);

/**
 * List tied pods as `qoslint rank` does (`get_tie_order`).
 * @type {(a: RunningPod & {request: number}, b: RunningPod & {request: number}) => number}
 */
function compareTied(a, b) {
  const [first, second] = [a, b].map((row) => (row.measured ? 0 : row.request));
  return (
    Number(a.isJob) - Number(b.isJob) ||
    Number(first > 0) - Number(second > 0) ||
    second - first ||
    Number(b.isStateful) - Number(a.isStateful)
  );
}

/**
 * Sort pods into eviction order (`rankMemoryPressure`). Ties share a rank, and pods that each fill
 * the node tie within a priority.
 * @template {RunningPod} T
 * @param {T[]} pods
 * @param {NodeProfile} node
 */
export function rankForEviction(pods, node) {
  const rows = pods.map((entry) => {
    const request = computeEvictionRequest(applyLeastRequests(entry.pod), node);
    const overage = BigInt(entry.usage) * 1000n - request;
    const growth = entry.fillsNode && overage > 0n ? overage + request : overage;
    const keys = [overage > 0n ? 0n : 1n, BigInt(entry.pod.priority), -growth];
    return { ...entry, request: Number(request) / 1000, keys, rank: 1 };
  });
  rows.sort((a, b) => {
    const i = findDecidingKey(a, b);
    return i < 0 ? compareTied(a, b) : Number(a.keys[i] - b.keys[i]);
  });
  rows.slice(1).forEach((row, i) => {
    row.rank = findDecidingKey(rows[i], row) < 0 ? rows[i].rank : i + 2;
  });
  return rows;
}

/**
 * Evict ranked pods until no threshold is met. `isResolved` is false if that is impossible.
 * @template {RunningPod} T
 * @param {T[]} ranked
 * @param {NodeProfile} node
 * @param {number} daemons
 */
export function selectEvictions(ranked, node, daemons) {
  let used = ranked.reduce((bytes, entry) => bytes + entry.usage, 0);
  /** @param {Threshold} threshold */
  const getAvailable = ({ capacity, podsOnly }) => capacity - used - (podsOnly ? 0 : daemons);
  const met = node.thresholds.filter((threshold) => getAvailable(threshold) < threshold.level);
  const isResolved = () => met.every((t) => getAvailable(t) >= t.level + t.minReclaim);
  const evicted = [];
  for (const entry of ranked.filter(({ pod }) => !isCritical(pod))) {
    if (isResolved()) break;
    evicted.push(entry);
    used -= entry.usage;
  }
  return { evicted, met, isResolved: isResolved() };
}
