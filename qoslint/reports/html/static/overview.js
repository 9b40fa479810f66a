/** The overview of one cluster: errors, room and exposed workloads first, then everything else. */

import { html } from "lit-html";
import { renderGroupBadge, renderGroups } from "qoslint/groups";
import { classifyResource, getQosBlocks, RESOURCES } from "qoslint/kubelet";
import { formatWorkloadKey } from "qoslint/links";
import { renderRoom } from "qoslint/room";
import { bind, data, getCluster, isListed, state, update } from "qoslint/state";
import {
  formatBlock,
  formatCount,
  hasClusters,
  isError,
  paginate,
  renderBadge,
  renderOversized,
  renderProse,
  renderSegment,
  renderSource,
  selectFindings,
} from "qoslint/widgets";

const STATUSES = ["Guaranteed", "Burstable", "BestEffort", "Rejected", "Unknown"];

/** @type {[title: string, getValue: (workload: Workload) => string | number | null][]} */
const COLUMNS = [
  ["Workload", ({ name }) => name],
  ["QoS class", ({ status }) => status],
  ["Namespace", ({ namespace }) => namespace],
  ["Kind", ({ kind }) => kind],
  ["Priority", ({ priority }) => priority],
  ["Eviction", ({ eviction }) => eviction?.group ?? null],
];

export function renderOverview() {
  const cluster = getCluster();
  const workloads = data.workloads.filter((workload) => isListed(workload, cluster));
  const findings = selectFindings(cluster);
  const errors = findings.filter(isError);
  const others = findings.filter((finding) => !isError(finding));
  const pods = html`${renderOversized(workloads)}${renderGroups(workloads)}
    ${renderNamespaces(workloads)}${renderWorkloads(cluster)}`;
  const empty = html`<p class="notice">
    No pods were found. Run <code>qoslint check -v</code> to see which files were read.
  </p>`;
  return html`${renderOtherErrors(errors.length)}
    ${renderFindings("errors", "error", errors, 3)}
    ${renderRoom(cluster)}
    ${workloads.length ? pods : empty}
    ${renderCaveats("unchecked", "Not checked", data.unchecked, Infinity)}
    ${renderCaveats("assumptions", "Assumptions", data.assumptions, 5)}
    ${renderFindings("findings", "other finding", others, 20)}`;
}

/** @param {number} shown The number of errors in the selected cluster. */
function renderOtherErrors(shown) {
  const hidden = data.findings.filter(isError).length - shown;
  return hidden
    ? html`<p class="notice">Other clusters have ${formatCount(hidden, "error")} that this one does not.</p>`
    : "";
}

/** @param {Workload[]} workloads */
function countStatuses(workloads) {
  return STATUSES.map((status) => ({
    status,
    count: workloads.filter((workload) => workload.status === status).length,
  })).filter(({ count }) => count);
}

/** @param {Workload[]} clusterWorkloads */
function renderNamespaces(clusterWorkloads) {
  const groups = [...Map.groupBy(clusterWorkloads, (workload) => workload.namespace)];
  groups.sort((a, b) => b[1].length - a[1].length);
  const { visible, more } = paginate("namespaces", groups, 8);
  const rows = visible.map(([namespace, workloads]) => {
    const counts = countStatuses(workloads);
    const labels = counts.map(({ status, count }) => `${count} ${status}`);
    const segments = counts.map(({ status, count }, i) =>
      renderSegment(status, count / groups[0][1].length, labels[i]),
    );
    return html`<span>${namespace}</span>
      <span class="bar" role="img" aria-label=${labels.join(", ")}>${segments}</span>
      <span>${workloads.length}</span>`;
  });
  const legend = countStatuses(clusterWorkloads).map(
    ({ status, count }) => html`<span><i class=${status}></i>${count} ${status}</span>`,
  );
  return html`<section>
    <h2>QoS classes by namespace</h2>
    <p class="legend">${legend}</p>
    <div class="meters">${rows}</div>${more}
  </section>`;
}

/** @param {string} cluster */
function renderWorkloads(cluster) {
  const search = state.get("search") ?? "";
  const sort = Number(state.get("sort") ?? 0); // The column number, negative if descending.
  const words = search.toLowerCase().split(/[\s/]+/);
  const matches = data.workloads.filter((workload) => {
    const text = COLUMNS.map(([, getValue]) => getValue(workload)).join(" ");
    return isListed(workload, cluster) && words.every((word) => text.toLowerCase().includes(word));
  });
  const getKey = COLUMNS[Math.abs(sort) - 1]?.[1];
  if (getKey) {
    matches.sort((a, b) => Math.sign(sort) * compare(getKey(a), getKey(b)));
  }
  const headers = COLUMNS.map(([title], i) => {
    const order = Math.abs(sort) !== i + 1 ? "none" : sort > 0 ? "ascending" : "descending";
    const toggle = () => update({ sort: sort === i + 1 ? -sort : i + 1 });
    return html`<th aria-sort=${order}><button class="link" @click=${toggle}>${title}</button></th>`;
  });
  const opened = matches.findIndex((item) => formatWorkloadKey(item) === state.get("workload"));
  const { visible, more } = paginate("workloads", matches, Math.max(25, opened + 1));
  return html`<section id="workloads">
    <div class="toolbar">
      <h2>All workloads</h2>
      <input type="search" aria-label="Search workloads" placeholder="Search"
        .value=${search} @input=${bind("search")}>
    </div>
    <div class="scroll"><table>
      <thead><tr>${headers}</tr></thead>
      <tbody>${visible.map(renderWorkload)}</tbody>
    </table></div>
    ${matches.length ? more : html`<p class="muted">No workload matches the search.</p>`}
    ${renderCopies(cluster)}
  </section>`;
}

/** @param {string} cluster */
function renderCopies(cluster) {
  const copies = data.workloads.filter(
    (workload) => workload.isCopy && workload.isListed && workload.cluster === cluster,
  );
  if (!copies.length) return "";
  return html`<p class="muted">
    Not shown: ${formatCount(copies.length, "repeated definition")}. To list them, run
    <code>qoslint rank -v</code>.
  </p>`;
}

/** @type {(a: string | number | null, b: string | number | null) => number} */
function compare(a, b) {
  if (a === b) return 0;
  return b === null || (a !== null && a > b) ? 1 : -1;
}

/** @param {Workload} workload */
function renderWorkload(workload) {
  const key = formatWorkloadKey(workload);
  const isOpen = state.get("workload") === key;
  const toggle = () => update({ workload: isOpen ? null : key });
  const blocks = workload.pod ? getQosBlocks(workload.pod) : [];
  const derivation = html`<tr class="selected"><td id="derivation" colspan=${COLUMNS.length}>
    <p>${workload.status}: ${renderProse(workload.reason)}</p>
    <div class="blocks">${blocks.map((block) => renderBlock(block, workload))}</div>
  </td></tr>`;
  return html`<tr class=${isOpen ? "selected" : ""}>
    <td><button class="link" aria-expanded=${isOpen} @click=${toggle}>${workload.name}</button>${renderSource(workload)}</td>
    <td>${renderBadge(workload.status)}</td>
    <td>${workload.namespace}</td>
    <td>${workload.kind}</td>
    <td>${workload.priority ?? "-"}</td>
    <td>${workload.eviction ? renderGroupBadge(workload.eviction) : "-"}</td>
  </tr>${isOpen ? derivation : ""}`;
}

/**
 * @param {Block} block
 * @param {Workload} workload
 */
function renderBlock(block, workload) {
  const usage = workload.usage[block.name];
  const rows = RESOURCES.map(
    (resource) => html`<tr>
      <td>${resource}</td>
      <td>${block.requests[resource] ?? "-"}</td>
      <td>${block.limits[resource] ?? "-"}</td>
      ${usage && html`<td>${usage[resource] ?? "-"}</td>`}
      <td>${renderBadge(classifyResource(block, resource))}</td>
    </tr>`,
  );
  return html`<div>
    <h3>${formatBlock(block)}</h3>
    <table><tbody><tr><th>Resource</th><th>Request</th><th>Limit</th>
      ${usage && html`<th>Usage</th>`}<th>Counts as</th></tr>${rows}</tbody></table>
    ${usage?.oomKilled ? html`<small>OOM-killed recently</small>` : ""}
    ${Object.entries(block.sources).map(([field, source]) => html`<small>${field} from ${source}</small>`)}
  </div>`;
}

/** @type {(id: string, title: string, lines: string[], pageSize: number) => unknown} */
function renderCaveats(id, title, lines, pageSize) {
  if (!lines.length) return "";
  const { visible, more } = paginate(id, lines, pageSize);
  return html`<section id=${id}>
    <h2>${title}${hasClusters ? " (all clusters)" : ""}</h2>
    <ul>${visible.map((line) => html`<li>${renderProse(line)}</li>`)}</ul>${more}
  </section>`;
}

/**
 * @param {string} id
 * @param {string} noun
 * @param {Finding[]} all
 * @param {number} pageSize
 */
function renderFindings(id, noun, all, pageSize) {
  if (!all.length) return "";
  const { visible, more } = paginate(id, all, pageSize);
  const findings = visible.map(
    (finding) => html`<article>
      <p>${renderBadge(finding.severity)} <b>${finding.rule}</b> ${renderProse(finding.message)}</p>
      <pre><small>${finding.location}</small>${finding.excerpt}</pre>
      <p class="muted">${renderProse(finding.help)}</p>
    </article>`,
  );
  return html`<section id=${id}>
    <h2>${formatCount(all.length, noun)}</h2>${findings}${more}
  </section>`;
}
