/** The node explorer: memory usage, eviction order and OOM order on one node. */

import { html } from "lit-html";
import { createPodLookup, renderEditor } from "qoslint/editor";
import {
  computeMaxUsage,
  computeQos,
  isCritical,
  rankForEviction,
  rankForOomKill,
  selectEvictions,
} from "qoslint/kubelet";
import { bind, data, getCluster, reset, state, update } from "qoslint/state";
import {
  formatBytes,
  formatNode,
  MIB,
  paginate,
  renderBadge,
  renderSegment,
} from "qoslint/widgets";

const MAX_NAMED_EVICTIONS = 4;
const MAX_BAR_PODS = 120;

/** @typedef {ReturnType<typeof buildScenario>} Scenario */

/** @param {NodeProfile} node */
function buildScenario(node) {
  const getPod = createPodLookup();
  const replicas = new Map();
  const isWorstCase = state.get("worst") === "1";
  const members = node.members.map(([workload, initialUsage, isSelected], id) => {
    const { namespace, name, eviction } = data.workloads[workload];
    const replica = (replicas.get(workload) ?? 0) + 1;
    replicas.set(workload, replica);
    const pod = getPod(workload);
    const maxUsage = Math.min(computeMaxUsage(pod, node), node.memory);
    const usage = getBytes(`usage.${id}`, isWorstCase ? maxUsage : initialUsage);
    return {
      id,
      workload,
      name: `${namespace}/${name}${replica > 1 ? ` #${replica}` : ""}`,
      pod,
      maxUsage,
      // A running pod uses some memory, so one without a request always exceeds it.
      usage: Math.max(1, Math.min(usage, maxUsage)),
      fillsNode: isWorstCase && Math.min(usage, maxUsage) >= node.memory,
      isJob: eviction?.isJob ?? false,
      isSelected: Boolean(Number(state.get(`on.${id}`) ?? isSelected)),
    };
  });
  const daemons = Math.min(getBytes("daemons", node.daemons), node.memory);
  const ranked = rankForEviction(
    members.filter((member) => member.isSelected),
    node,
  );
  const used = ranked.reduce((bytes, member) => bytes + member.usage, daemons);
  const current = members[Number(state.get("pod"))] ?? members.find((member) => member.isSelected);
  return {
    node,
    isWorstCase,
    members,
    daemons,
    ranked,
    used,
    current,
    ...selectEvictions(ranked, node, daemons),
  };
}

/** @type {(key: string, initial: number) => number} */
const getBytes = (key, initial) => (state.has(key) ? Number(state.get(key)) * MIB : initial);

/**
 * Put every pod at its limit, or back at its initial usage. Other edits stay.
 * @param {boolean} isOn
 */
function setWorstCase(isOn) {
  const sliders = [...state.keys()].filter((key) => key.startsWith("usage."));
  update({ ...Object.fromEntries(sliders.map((key) => [key, null])), worst: isOn ? 1 : null });
}

export function renderExplorer() {
  const nodes = data.nodes.filter(({ cluster }) => cluster === getCluster());
  if (!nodes.length) {
    return html`<p class="notice">
      The explorer needs a Linux node profile. Run <code>qoslint report --node m6i.2xlarge</code>
      with your instance type, or add <code>nodes</code> to the configuration.
    </p>`;
  }
  const chosen = data.nodes[Number(state.get("node"))];
  const [busiest] = nodes.toSorted((a, b) => b.members.length - a.members.length);
  const scenario = buildScenario(nodes.includes(chosen) ? chosen : busiest);
  const { node, isWorstCase, daemons, ranked } = scenario;
  /** @param {{target: HTMLSelectElement}} event */
  const selectNode = ({ target }) =>
    reset({ node: data.nodes.indexOf(nodes[target.selectedIndex]) });
  const options = nodes.map(
    (other) => html`<option .selected=${other === node}>${formatNode(other)}</option>`,
  );
  const empty = html`<p class="notice">No pods are on this node.</p>`;
  return html`<section>
      <div class="toolbar">
        <h2>Node memory</h2>
        <select aria-label="Node profile" @change=${selectNode}>${options}</select>
        <button aria-pressed=${isWorstCase} @click=${() => setWorstCase(!isWorstCase)}>Worst case</button>
        <button @click=${() => reset({ node: data.nodes.indexOf(node) })}>Reset</button>
      </div>
      ${renderMemoryBar(scenario)}
      ${renderSlider("System daemons", "daemons", daemons, node.memory)}
      ${renderOutcome(scenario)}
    </section>
    <div class="columns explorer">
      ${ranked.length ? [renderCurrentPod(scenario), renderRanking(scenario), renderOomOrder(scenario)] : empty}
    </div>
    ${renderMembers(scenario)}`;
}

/** @type {(label: string, key: string, bytes: number, maximum: number) => unknown} */
const renderSlider = (label, key, bytes, maximum) =>
  html`<label>${label}: <b>${formatBytes(bytes)}</b>
    <input type="range" max=${Math.ceil(maximum / MIB)} .value=${String(Math.round(bytes / MIB))}
      aria-valuetext=${formatBytes(bytes)} @input=${bind(key)}>
  </label>`;

/** @param {Scenario} scenario */
function renderMemoryBar({ node, isWorstCase, daemons, ranked, used }) {
  const scale = Math.max(node.memory, used);
  const shown = ranked.slice(0, MAX_BAR_PODS).sort((a, b) => a.id - b.id);
  const others = shown.reduce((bytes, { usage }) => bytes - usage, used - daemons);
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
  const summary = isWorstCase
    ? `Every pod at its limit on a node with ${formatBytes(node.memory)}`
    : `${formatBytes(used)} of ${formatBytes(node.memory)} used`;
  return html`<div class="bar memory" role="img" aria-label=${summary}>
      ${renderSegment("daemons", daemons / scale, "System daemons")}${pods}
      ${renderSegment("note", others / scale, "Other pods")}
      <i class="threshold" ?hidden=${threshold > scale} .style=${`left:${(100 * threshold) / scale}%`}></i>
    </div>
    <p class="legend">
      <b>${summary}</b>
      <span><i class="daemons"></i>System daemons</span>
      ${["Guaranteed", "Burstable", "BestEffort"].map((qos) => html`<span><i class=${qos}></i>${qos}</span>`)}
      <span><i class="over"></i>Over request</span>
      <span><i class="threshold"></i>${threshold > scale ? "No eviction threshold" : `Eviction above ${formatBytes(threshold)}`}</span>
    </p>`;
}

/** @param {Scenario} scenario */
function renderOutcome({ node, isWorstCase, ranked, used, evicted, met, isResolved }) {
  const names = evicted.slice(0, MAX_NAMED_EVICTIONS).map(({ name }) => name);
  if (evicted.length > names.length) names.push(`${evicted.length - names.length} more`);
  const hasTie = evicted.some((row) => row.decidedBy < 0 && row !== ranked.at(-1));
  const caveats = [
    hasTie ? "Some of these pods are tied, so this is one possible order." : "",
    met.length
      ? ""
      : `Raise the usage of the daemons${isWorstCase ? "" : " or a pod, or try the worst case"}.`,
    isResolved ? "" : "Eviction cannot relieve the pressure.",
  ];
  if (used > node.memory) {
    caveats.push(
      isWorstCase
        ? "The pods cannot all peak at once, so those that can fill the node tie: whichever grows most goes first."
        : "If usage grows faster than the kubelet evicts, the OOM killer acts first.",
    );
  }
  return html`<p class="outcome ${met.length ? "error" : "Guaranteed"}" role="status">
    <b>${names.length ? `The kubelet evicts ${names.join(", then ")}.` : "No pod is evicted."}</b>
    ${caveats.join(" ")}
  </p>`;
}

/** @param {Scenario} scenario */
function renderRanking({ node, ranked, evicted, current }) {
  const { visible, more } = paginate("ranking", ranked, 20);
  const rows = visible.map((row, i) => {
    const overage = row.usage - row.request;
    // Such a pod is at the node's capacity, which says nothing about the pod.
    const isUnlimited = row.usage >= node.memory;
    const keys = [
      overage > 0 ? "yes" : "no",
      row.pod.priority,
      isUnlimited ? "no limit" : `${overage > 0 ? "+" : ""}${formatBytes(overage)}`,
    ];
    const isTied = [ranked[i - 1]?.rank, ranked[i + 1]?.rank].includes(row.rank);
    return html`<tr class=${row.id === current.id ? "selected" : ""}>
      <td>${row.rank}${isTied ? "=" : ""}</td>
      <td class="name">
        <button class="link" @click=${() => update({ pod: row.id })}>${row.name}</button>
        ${evicted.includes(row) ? renderBadge("evicted") : ""}
        <small>${isUnlimited ? "" : `${formatBytes(row.usage)} used, `}${formatBytes(row.request)} requested</small>
        <small>${isCritical(row.pod) ? "Critical: never evicted" : ""}</small>
      </td>
      <td>${renderBadge(computeQos(row.pod))}</td>
      ${keys.map((key, k) => html`<td>${k === row.decidedBy ? html`<mark>${key}</mark>` : key}</td>`)}
    </tr>`;
  });
  return html`<section id="ranking">
    <h2>Kubelet eviction order</h2>
    <p class="muted">
      Sorted by the last three columns. The <mark>marked</mark> key puts a pod before the next one.
      Ties (=) are evicted in any order.
    </p>
    <div class="scroll"><table>
      <thead><tr>
        <th>#</th><th>Pod</th><th>QoS class</th><th>Over request</th><th>Priority</th><th>Usage − request</th>
      </tr></thead>
      <tbody>${rows}</tbody>
    </table></div>${more}
  </section>`;
}

/** @param {Scenario} scenario */
function renderOomOrder({ node, ranked, current }) {
  const { visible, more } = paginate("oom", rankForOomKill(ranked, node), 20);
  const rows = visible.map(
    ({ entry, container, score }, i) => html`<tr class=${entry.id === current.id ? "selected" : ""}>
      <td>${i + 1}</td><td class="name">${entry.name}<small>${container.name}</small></td><td>${score}</td>
    </tr>`,
  );
  return html`<section id="oom">
    <h2>Kernel OOM order</h2>
    <p class="muted">Sorted by memory plus oom_score_adj. A pod's usage is split by container requests.</p>
    <table>
      <thead><tr><th>#</th><th>Container</th><th>oom_score_adj</th></tr></thead>
      <tbody>${rows}</tbody>
    </table>${more}
  </section>`;
}

/** @param {Scenario} scenario */
function renderCurrentPod({ current }) {
  return html`<section id="editor">
    <h2>${current.name} ${renderBadge(computeQos(current.pod))}</h2>
    <p class="muted">Select a pod in the eviction order to edit it.</p>
    ${renderSlider("Memory usage", `usage.${current.id}`, current.usage, current.maxUsage)}
    ${renderEditor(current.workload)}
  </section>`;
}

/** @param {Scenario} scenario */
function renderMembers({ node, members, ranked }) {
  const filter = state.get("filter") ?? "";
  const { visible, more } = paginate(
    "members",
    members.filter(({ name }) => name.toLowerCase().includes(filter.trim().toLowerCase())),
    40,
  );
  const boxes = visible.map(
    ({ id, name, isSelected }) => html`<label class="check">
      <input type="checkbox" .checked=${isSelected} @change=${bind(`on.${id}`)}>${name}
    </label>`,
  );
  return html`<section id="members">
    <div class="toolbar">
      <h2>Pods on this node: ${ranked.length} of ${members.length}</h2>
      <input type="search" aria-label="Filter pods" placeholder="Filter" .value=${filter} @input=${bind("filter")}>
    </div>
    <div class="checks">${boxes}</div>${more}
    <p class="muted">${node.assumptions.join(" ")}</p>
  </section>`;
}
