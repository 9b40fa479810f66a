/** The node explorer: the memory of one node, and the pods that share it. */

import { html } from "lit-html";
import { renderEditor } from "qoslint/editor";
import { sumUsage } from "qoslint/kernel";
import { computeQos } from "qoslint/kubelet";
import { formatDaemonsKey, formatSelectionKey } from "qoslint/links";
import { renderOomOrder, renderRanking } from "qoslint/orders";
import { describeOverflow, renderOutcome } from "qoslint/outcome";
import { renderNodeRoom } from "qoslint/room";
import { buildScenario, sumRequests } from "qoslint/scenario";
import { bind, data, getNode, listNodes, reset, state, update } from "qoslint/state";
import {
  formatAmount,
  formatBytes,
  formatCount,
  formatNode,
  paginate,
  renderName,
  renderOversized,
  renderSegment,
  renderSlider,
} from "qoslint/widgets";

/** @import { Scenario } from "qoslint/scenario" */

const MAX_BAR_PODS = 120;
const MEMBERS_PAGE_SIZE = 120;

/**
 * Put every pod at its limit, or back at its earlier usage. Other edits stay.
 * @param {boolean} isOn
 */
function setWorstCase(isOn) {
  const sliders = [...state.keys()].filter((key) => key.startsWith("peak "));
  update({ ...Object.fromEntries(sliders.map((key) => [key, null])), worst: isOn ? 1 : null });
}

export function renderExplorer() {
  const node = getNode();
  if (!node) {
    return html`<p class="notice">
      The explorer needs a Linux node profile. Run <code>qoslint report --node m6i.2xlarge</code>
      with your instance type, or add <code>nodes</code> to the configuration.
    </p>`;
  }
  const scenario = buildScenario(node);
  const { isWorstCase, daemons, members } = scenario;
  const nodes = listNodes();
  /** @param {{target: HTMLSelectElement}} event */
  const selectNode = ({ target }) => update({ node: nodes[target.selectedIndex].name });
  const options = nodes.map(
    (other) => html`<option .selected=${other === node}>${formatNode(other)}</option>`,
  );
  const pods = members.length
    ? html`<div class="columns explorer">
        ${renderRanking(scenario)}${renderOomOrder(scenario)}${renderEditor(scenario)}
      </div>`
    : "";
  return html`${renderNodeRoom(node)}
    <section>
      <div class="toolbar">
        <h2>Node memory</h2>
        <select aria-label="Node profile" @change=${selectNode}>${options}</select>
        <button aria-pressed=${isWorstCase} @click=${() => setWorstCase(!isWorstCase)}>Worst case</button>
        <button @click=${reset}>Reset</button>
      </div>
      ${renderMemoryBar(scenario)}
      ${renderSlider("System daemons", formatDaemonsKey(node), daemons, node.capacity)}
      ${renderOutcome(scenario)}
    </section>
    ${renderOversized(data.workloads.filter(({ cluster }) => cluster === node.cluster))}
    ${pods}${renderMembers(scenario)}`;
}

/** @param {Scenario} scenario */
function describeUsage({ node, isWorstCase, onNode, used }) {
  const capacity = formatBytes(node.capacity);
  if (!isWorstCase) return `${formatBytes(used)} of ${capacity} used`;
  const changed = onNode.filter(({ hasSlider }) => hasSlider).length;
  return changed
    ? `${formatCount(changed, "pod")} at the usage that you set, and the others at their limit, on a node with ${capacity}`
    : `Every pod at its limit on a node with ${capacity}`;
}

/** @param {Scenario} scenario */
function renderMemoryBar(scenario) {
  const { node, daemons, onNode, used } = scenario;
  const scale = Math.max(node.capacity, used);
  const shown = onNode
    .slice(0, MAX_BAR_PODS)
    .sort((a, b) => a.workload - b.workload || a.replica - b.replica);
  const pods = shown.map(({ name, pod, usage, request, workload }) => {
    const title = `${name}: uses ${formatBytes(usage)}, requests ${formatBytes(request)}`;
    return html`<span class=${computeQos(pod)} title=${title} .style=${`width:${(100 * usage) / scale}%`}>
      ${renderSegment("over", Math.max(0, 1 - request / usage), title)}
      <b>${data.workloads[workload].name}</b>
    </span>`;
  });
  const threshold = Math.min(
    ...node.thresholds.map((t) => t.capacity - t.level + (t.podsOnly ? daemons : 0)),
  );
  const summary = describeUsage(scenario);
  return html`<div class="bar memory" role="img" aria-label=${summary}>
      ${renderSegment("daemons", daemons / scale, "System daemons")}${pods}
      ${renderSegment("note", sumUsage(onNode.slice(MAX_BAR_PODS)) / scale, "Other pods")}
      <i class="threshold" ?hidden=${threshold > scale} .style=${`left:${(100 * threshold) / scale}%`}></i>
    </div>
    <p class="legend">
      <b>${summary}</b>
      <span><i class="daemons"></i>System daemons</span>
      ${["Guaranteed", "Burstable", "BestEffort"].map((qos) => html`<span><i class=${qos}></i>${qos}</span>`)}
      <span><i class="over"></i>Over request</span>
      <span><i class="threshold"></i>${threshold > scale ? "No eviction threshold" : `Eviction above ${formatBytes(threshold)}`}</span>
    </p>
    <p id="requests">${renderRequests(scenario)}</p>`;
}

/** @param {Scenario} scenario */
function renderRequests({ node, onNode }) {
  return html`Memory requests: <b>${formatAmount("memory", sumRequests(onNode, "memory"))}</b>
    of ${formatAmount("memory", node.allocatable.memory)} allocatable`;
}

/** @param {Scenario} scenario */
function renderMembers(scenario) {
  const { node, members, onNode } = scenario;
  const overflow = describeOverflow(scenario);
  const filter = state.get("filter") ?? "";
  const matches = members
    .filter(({ name }) => name.toLowerCase().includes(filter.trim().toLowerCase()))
    // The pods that start off the node come first. A click must not move a box.
    .sort((a, b) => Number(a.isSelected) - Number(b.isSelected));
  const { visible, more } = paginate("members", matches, MEMBERS_PAGE_SIZE);
  const boxes = visible.map(
    ({ key, name, isOn }) => html`<label class="check">
      <input type="checkbox" .checked=${isOn} @change=${bind(formatSelectionKey(node, key))}>
      <span>${renderName(name)}</span>
    </label>`,
  );
  /** @param {boolean} isOn */
  const selectMatches = (isOn) => {
    const changes = matches.map(({ key, isSelected }) => [
      formatSelectionKey(node, key),
      isOn === isSelected ? null : Number(isOn),
    ]);
    update(Object.fromEntries(changes));
  };
  const hasNoMatch = members.length > 0 && !matches.length;
  return html`<section id="members">
    <div class="toolbar">
      <h2>Pods on this node: ${onNode.length} of ${members.length}</h2>
      <input type="search" aria-label="Filter pods" placeholder="Filter" .value=${filter} @input=${bind("filter")}>
      <button @click=${() => selectMatches(true)}>Select all</button>
      <button @click=${() => selectMatches(false)}>Select none</button>
    </div>
    <p id="total" class="notice ${overflow ? "error" : ""}">${overflow || renderRequests(scenario)}</p>
    <div class="checks">${boxes}</div>${more}
    ${hasNoMatch ? html`<p>No pod matches the filter.</p>` : ""}
    <p class="muted">${node.assumptions.join(" ")}</p>
  </section>`;
}
