/** The tables of the kubelet's eviction order and the kernel's OOM order. */

import { html } from "lit-html";
import { isCgroupFull } from "qoslint/kernel";
import { computeQos, findDecidingKey, isCritical } from "qoslint/kubelet";
import { formatBytes, paginate, renderBadge, renderPodLink } from "qoslint/widgets";

/** @import { Scenario } from "qoslint/scenario" */

const PAGE_SIZE = 20;
const MAX_NAMED_PODS = 3;

/** @param {Scenario} scenario */
export function renderRanking(scenario) {
  const { node, ranking, onNode, evicted, current } = scenario;
  const hasThreshold = node.thresholds.length > 0;
  const ranks = Map.groupBy(ranking, ({ rank }) => rank);
  const { visible, more } = paginate("ranking", onNode, PAGE_SIZE);
  const rows = visible.map((row, i) => {
    const next = onNode[i + 1];
    const decidedBy = hasThreshold && next ? findDecidingKey(row, next) : -1;
    const overage = row.usage - row.request;
    // A pod that fills the node is at the node's capacity, which says nothing about the pod.
    const keys = [
      overage > 0 ? "yes" : "no",
      row.pod.priority,
      row.fillsNode ? "no limit" : `${overage > 0 ? "+" : ""}${formatBytes(overage)}`,
    ];
    return html`<tr class=${row.key === current.key ? "selected" : ""}>
      <td>${row.rank}${ranks.get(row.rank)?.length === 1 ? "" : "="}</td>
      <td class="name">
        ${renderPodLink(row)} ${renderBadge(computeQos(row.pod))}
        ${row.isEdited ? renderBadge("edited") : ""}
        ${row.overLimit.length ? html`<span class="badge killed">OOM-killed</span>` : ""}
        ${evicted.includes(row) && !scenario.isOomFirst ? renderBadge("evicted") : ""}
        <small>${row.fillsNode ? "" : `${formatBytes(row.usage)} used, `}${formatBytes(row.request)} requested</small>
        <small>${isCritical(row.pod) ? "Critical: never evicted" : ""}</small>
      </td>
      ${keys.map((key, k) => html`<td>${k === decidedBy ? html`<mark>${key}</mark>` : key}</td>`)}
    </tr>`;
  });
  const method = hasThreshold
    ? html`Sorted by the last three columns. The <mark>marked</mark> key puts a pod before the next
      one. Ties (=) are evicted in any order.`
    : "The kubelet never evicts on this node, so each pod has the place of its first container in the kernel's order.";
  return html`<section id="ranking">
    <h2>${hasThreshold ? "Kubelet eviction order" : "Pods in the kernel's order"}</h2>
    <p class="muted">${method}</p>
    ${renderOffNode(scenario)}
    <div class="scroll"><table>
      <thead><tr>
        <th>#</th><th>Pod</th><th>Over request</th><th>Priority</th><th>Usage − request</th>
      </tr></thead>
      <tbody>${rows}</tbody>
    </table></div>${more}
  </section>`;
}

/**
 * Explain the gaps in the ranks, and name the first pods that are missing.
 * @param {Scenario} scenario
 */
function renderOffNode({ ranking }) {
  const offNode = ranking.filter(({ isOn }) => !isOn);
  if (!offNode.length) return "";
  const links = offNode
    .slice(0, MAX_NAMED_PODS)
    .map((row, i) => html`${i ? ", " : ""}${renderPodLink(row)} (#${row.rank})`);
  const rest = offNode.length - links.length;
  return html`<p class="notice" id="off-node">
    As in <code>qoslint rank</code>, the ranks also count the pods that are off the node:
    ${links}${rest ? ` and ${rest} more` : ""}.
  </p>`;
}

/** @type {(pod: RunningPod, container: RunningContainer) => string} */
const describeUsage = ({ fillsNode }, { limit, usage }) =>
  fillsNode && limit === Infinity ? "no limit" : `${formatBytes(usage)} used`;

/** @param {Scenario} scenario */
export function renderOomOrder({ node, onNode, daemons, oomOrder, current }) {
  const [full, other] = isCgroupFull(onNode, node, daemons)
    ? ["kubepods cgroup", "node"]
    : ["node", "kubepods cgroup"];
  const { visible, more } = paginate("oom", oomOrder, PAGE_SIZE);
  const rows = visible.map(
    ({ entry, container }, i) => html`<tr class=${entry.key === current.key ? "selected" : ""}>
      <td>${i + 1}</td>
      <td class="name">${renderPodLink(entry)}<small>${container.name}, ${describeUsage(entry, container)}</small></td>
      <td>${container.score}</td>
    </tr>`,
  );
  return html`<section id="oom">
    <h2>Kernel OOM order</h2>
    <p class="muted">
      Sorted by each container's memory plus its oom_score_adj, which counts in thousandths of the ${full}.
      This is the order if the ${full} runs out of memory. It can differ if the ${other} does first.
    </p>
    <table>
      <thead><tr><th>#</th><th>Container</th><th>oom_score_adj</th></tr></thead>
      <tbody>${rows}</tbody>
    </table>${more}
  </section>`;
}
