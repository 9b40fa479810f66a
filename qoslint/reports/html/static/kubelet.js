/**
 * QoS class, oom_score_adj and memory ranking: pure ports of the functions in `qoslint.k8s`, which
 * cite the Kubernetes source. Quantities are bigint thousandths; usage is a number of bytes.
 */

const PAGE_SIZE = 4096;
const SYSTEM_CRITICAL_PRIORITY = 2e9;
const QUANTITY = /^\+?(?=\.?\d)(\d*)\.?(\d*)(?:([KMGTPE])i|([numkMGTPE])|[eE]([+-]?\d\d?))?$/;

/** @type {readonly Resource[]} */
export const RESOURCES = ["cpu", "memory"];

/** @type {(values: bigint[]) => bigint} */
const sum = (values) => values.reduce((a, b) => a + b, 0n);
/** @type {(millis: bigint) => bigint} */
const toBytes = (millis) => (millis + 999n) / 1000n;
/** @type {(block: Block | null, list: ResourceList, resource?: Resource) => bigint} */
const getAmount = (block, list, resource = "memory") =>
  parseQuantity(block?.[list][resource] ?? "0") ?? 0n;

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
 * Return the containers' peak memory request (`AggregateContainerRequests`).
 * @param {Pod} pod
 */
function aggregateRequests(pod, sidecarsKeepRunning = true) {
  let running = 0n;
  let peak = 0n;
  for (const container of pod.containers) {
    const total = running + getAmount(container, "requests");
    if (total > peak) peak = total;
    if (container.type === "container" || (container.type === "sidecar" && sidecarsKeepRunning)) {
      running = total;
    }
  }
  return peak;
}

/**
 * Return the container with the smallest memory request that its vertical autoscaler may set.
 * @param {Block} container
 */
function applyLeastRequest(container) {
  const memory = container.leastRequest;
  return memory ? { ...container, requests: { ...container.requests, memory } } : container;
}

/**
 * Return the memory request that eviction compares usage with (`GetResourceRequestQuantity`).
 * @param {Pod} pod
 * @param {NodeProfile} node
 */
export function computeEvictionRequest(pod, node) {
  const worstCase = { ...pod, containers: pod.containers.map(applyLeastRequest) };
  const block = node.podLevelResources && node.minor >= 34 ? pod.podLevel : null;
  const request = Object.keys({ ...block?.requests, ...block?.limits }).length
    ? getAmount(block, "requests")
    : aggregateRequests(worstCase, node.minor >= 34);
  return request && request + (parseQuantity(pod.overhead) ?? 0n);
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

/** @type {(block: Block | null) => number} */
const getLimitBytes = (block) => Number(toBytes(getAmount(block, "limits"))) || Infinity;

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
  return Math.max(1, Number((limit + (parseQuantity(pod.overhead) ?? 0n)) / 1000n));
}

/**
 * Sort pods into eviction order (`rankMemoryPressure`). Ties share a rank. `decidedBy` is the index
 * of the sort key that puts a pod before the next one, or -1 for a tie or the last pod.
 * Pods that each fill the node tie within a priority, and are listed as in `qoslint rank`.
 * @template {RunningPod & {fillsNode?: boolean, isJob?: boolean}} T
 * @param {T[]} pods
 * @param {NodeProfile} node
 */
export function rankForEviction(pods, node) {
  const rows = pods.map((entry) => {
    const request = computeEvictionRequest(entry.pod, node);
    const overage = BigInt(entry.usage) * 1000n - request;
    const growth = entry.fillsNode ? overage + request : overage;
    const keys = [overage > 0n ? 0n : 1n, BigInt(entry.pod.priority), -growth];
    return { ...entry, request: Number(request) / 1000, keys, rank: 1, decidedBy: -1 };
  });
  /** @type {(a: bigint[], b: bigint[]) => number} */
  const findDifference = (a, b) => a.findIndex((key, i) => key !== b[i]);
  rows.sort((a, b) => {
    const i = findDifference(a.keys, b.keys);
    if (i >= 0) return Number(a.keys[i] - b.keys[i]);
    if (!a.fillsNode || !b.fillsNode) return 0;
    return (
      Number(a.isJob) - Number(b.isJob) ||
      Number(a.request > 0) - Number(b.request > 0) ||
      b.request - a.request
    );
  });
  rows.slice(1).forEach((row, i) => {
    rows[i].decidedBy = findDifference(rows[i].keys, row.keys);
    row.rank = rows[i].decidedBy < 0 ? rows[i].rank : i + 2;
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

/**
 * Sort running containers by the kernel's `oom_badness`, highest first. Each is assumed to be one
 * process that uses a share of the pod's memory in proportion to its request, up to its limit.
 * @template {RunningPod} T
 * @param {T[]} pods
 * @param {NodeProfile} node
 */
export function rankForOomKill(pods, node) {
  const thousandth = Math.floor(node.memory / PAGE_SIZE / 1000);
  /** @param {Block} block */
  const getWeight = (block) => (block.type === "init" ? 0n : getAmount(block, "requests") || 1n);
  const rows = pods.flatMap((entry) => {
    const scores = computeOomScores(entry.pod, node);
    const total = sum(entry.pod.containers.map(getWeight));
    return entry.pod.containers.map((container, i) => {
      const share = Number((BigInt(entry.usage) * getWeight(container)) / total);
      const pages = Math.floor(Math.min(share, getLimitBytes(container)) / PAGE_SIZE);
      return { entry, container, score: scores[i], badness: pages + scores[i] * thousandth };
    });
  });
  return rows.filter((row) => row.container.type !== "init").sort((a, b) => b.badness - a.badness);
}
