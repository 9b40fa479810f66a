/** The usage of each container and the OOM killer's order: ports of `qoslint.eviction`. */

const PAGE_SIZE = 4096;

/** @type {(items: {usage: number}[]) => number} */
export const sumUsage = (items) => items.reduce((bytes, { usage }) => bytes + usage, 0);

/**
 * Split bytes by weight, within the limits (`distribute_memory`).
 * @param {number} total
 * @param {{weight: number, limit: number}[]} parts
 */
export function distributeMemory(total, parts) {
  const ratios = parts.map(({ limit, weight }) => limit / weight);
  const shares = parts.map(() => 0);
  let remaining = BigInt(total);
  let weights = parts.reduce((sum, { weight }) => sum + BigInt(weight), 0n);
  for (const i of [...parts.keys()].sort((a, b) => ratios[a] - ratios[b] || 0)) {
    const weight = BigInt(parts[i].weight);
    const share = Number((remaining * weight) / weights) || Math.min(Number(remaining), 1);
    shares[i] = Math.min(share, parts[i].limit);
    remaining -= BigInt(shares[i]);
    weights -= weight;
  }
  return shares;
}

/**
 * Return whether the pods fill their cgroup, while the node still has memory.
 * @type {(pods: RunningPod[], node: NodeProfile, daemons: number) => boolean}
 */
export function isCgroupFull(pods, node, daemons) {
  const used = sumUsage(pods);
  return used + daemons <= node.capacity && used > node.maxUsage;
}

/**
 * Sort the containers by `oom_badness`, highest first. Each is assumed to be one process.
 * @template {RunningPod} T
 * @param {T[]} pods
 * @param {NodeProfile} node
 * @param {number} daemons
 */
export function rankForOomKill(pods, node, daemons) {
  const total = isCgroupFull(pods, node, daemons) ? node.maxUsage : node.capacity;
  const thousandth = Math.floor(total / PAGE_SIZE / 1000);
  const rows = pods.flatMap((entry) =>
    entry.containers.map((container) => {
      const badness = Math.floor(container.usage / PAGE_SIZE) + container.score * thousandth;
      return { entry, container, badness };
    }),
  );
  return rows.filter(({ container }) => container.usage).sort((a, b) => b.badness - a.badness);
}

/**
 * Sort pods by their first container in the kernel's order (`rank_for_oom_kill`).
 * @template {RunningPod} T
 * @param {T[]} pods
 * @param {NodeProfile} node
 * @param {number} daemons
 */
export function rankPodsForOomKill(pods, node, daemons) {
  /** @type {Map<T, number>} */
  const worst = new Map();
  for (const { entry, badness } of rankForOomKill(pods, node, daemons)) {
    if (!worst.has(entry)) worst.set(entry, badness);
  }
  const values = [...worst.values()];
  return [...worst].map(([entry, badness]) => ({ ...entry, rank: values.indexOf(badness) + 1 }));
}
