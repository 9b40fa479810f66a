/** The eviction groups of a cluster, and its exposed workloads. */

import { html } from "lit-html";
import { formatBytes, formatExplainCommand, paginate, renderSegment } from "qoslint/widgets";

/** @type {Record<Eviction["group"], string>} */
const GROUP_NAMES = {
  exposed: "exposed",
  withinRequest: "within request",
  neverEvicted: "never evicted",
};

const LONG_RUNNING_KINDS = new Set(["StatefulSet", "Deployment", "DaemonSet"]);

/** @typedef {Workload & {eviction: Eviction}} RankedWorkload */

/** @param {Eviction["group"]} group */
export const renderGroupBadge = (group) =>
  html`<span class="badge ${group}">${GROUP_NAMES[group]}</span>`;

/** @param {Workload[]} workloads */
export function renderGroups(workloads) {
  const ranked = /** @type {RankedWorkload[]} */ (workloads.filter(({ eviction }) => eviction));
  if (!ranked.length) return "";
  const groups = Map.groupBy(ranked, ({ eviction }) => /** @type {string} */ (eviction.group));
  const counts = Object.entries(GROUP_NAMES).map(([group, name]) => {
    const count = groups.get(group)?.length ?? 0;
    return { group, count, label: `${count} ${name}` };
  });
  const segments = counts.map(({ group, count }) => renderSegment(group, count / ranked.length));
  const legend = counts.map(
    ({ group, label }) => html`<span><i class=${group}></i>${label}</span>`,
  );
  const unranked = workloads.length - ranked.length;
  const exposed = groups.get("exposed") ?? [];
  return html`<section id="exposed">
    <h2>Exposed to eviction: ${exposed.length} of ${ranked.length} workloads</h2>
    <p class="muted">
      The kubelet evicts a pod that is over its memory request before all pods that are not,
      whatever their priorities.
      ${unranked ? `Not ranked: ${unranked} (hooks, and pods that are unknown or do not run).` : ""}
    </p>
    <div class="bar" role="img" aria-label=${counts.map(({ label }) => label).join(", ")}>${segments}</div>
    <p class="legend">${legend}</p>
    ${exposed.length ? renderExposed(exposed) : ""}
  </section>`;
}

/**
 * Follow the kubelet, as `qoslint rank` does. Among ties, put stateful workloads first and Jobs last.
 * @type {(a: RankedWorkload, b: RankedWorkload) => number}
 */
function compareRank(a, b) {
  return (
    Number(a.priority) - Number(b.priority) ||
    getOverage(b.eviction) - getOverage(a.eviction) ||
    Number(isStateful(b)) - Number(isStateful(a)) ||
    Number(LONG_RUNNING_KINDS.has(b.kind)) - Number(LONG_RUNNING_KINDS.has(a.kind))
  );
}

/** @param {RankedWorkload} workload */
const isStateful = ({ eviction }) => eviction.concerns.includes("stateful");

/** @param {Eviction} eviction */
const getOverage = ({ peak, limit, request }) =>
  (peak ?? limit ?? Number.MAX_SAFE_INTEGER) - request;

/** @param {RankedWorkload[]} exposed */
function renderExposed(exposed) {
  const ordered = exposed.toSorted(compareRank);
  const { visible, more } = paginate("exposed", ordered, 8);
  const hidden = ordered.slice(visible.length).filter(isStateful);
  const hiddenNames = hidden.map(({ namespace, name }) => `${namespace}/${name}`).join(", ");
  const hasPeaks = exposed.some(({ eviction }) => eviction.peak !== null);
  const rows = visible.map(({ namespace, name, kind, priority, eviction }) => {
    const { request, limit, peak, concerns } = eviction;
    return html`<tr>
      <td class="name">${namespace}/${name}
        ${concerns.map((concern) => html` <span class="badge warning">${concern}</span>`)}
      </td>
      <td>${kind}</td>
      <td>${priority ?? "-"}</td>
      <td>${request ? formatBytes(request) : "none"}</td>
      <td>${limit === null ? "no limit" : formatBytes(limit)}</td>
      ${hasPeaks ? html`<td>${peak === null ? "-" : formatBytes(peak)}</td>` : ""}
    </tr>`;
  });
  return html`<div class="scroll"><table>
      <thead><tr>
        <th>Workload</th><th>Kind</th><th>Priority</th><th>Request</th><th>Limit</th>
        ${hasPeaks ? html`<th>Peak</th>` : ""}
      </tr></thead>
      <tbody>${rows}</tbody>
    </table></div>${more}
    ${hidden.length ? html`<p>Further down and <span class="badge warning">stateful</span>: ${hiddenNames}</p>` : ""}
    <p class="muted">For the smallest change that protects a workload, run a command like this:</p>
    <pre>${formatExplainCommand(visible[0])}</pre>`;
}
