/** The form that edits a pod's usage, priority, resources and containers. */

import { html } from "lit-html";
import { applyEdits, getScope, NO_CLASS } from "qoslint/edits";
import { computeQos, RESOURCES } from "qoslint/kubelet";
import {
  formatFieldKey,
  formatSelectionKey,
  formatSettingKey,
  formatUsageKey,
  LISTS,
  listBlocks,
} from "qoslint/links";
import { listPodProblems } from "qoslint/outcome";
import { bind, data, state, update } from "qoslint/state";
import { renderWhatIf } from "qoslint/whatif";
import { formatBlock, renderBadge, renderSlider } from "qoslint/widgets";

/** @import { Scenario } from "qoslint/scenario" */

/** @param {Scenario} scenario */
export function renderEditor(scenario) {
  const { node, ranking, current } = scenario;
  const workload = data.workloads[current.workload];
  const edit = applyEdits(workload);
  const rank = ranking.find(({ key }) => key === current.key)?.rank;
  const sidecarKey = formatSettingKey("sidecar", workload);
  const offNode = html`<p class="notice">This pod is off the node, so it uses none of its memory.
    <button @click=${() => update({ [formatSelectionKey(node, current.key)]: 1 })}>Put it on the node</button>
  </p>`;
  const errors = edit.errors.map(
    (error) => html`<p class="notice" role="alert">${error} The edits are not applied.</p>`,
  );
  return html`<section id="editor">
    <h2 tabindex="-1">${current.name} ${renderBadge(computeQos(current.pod))}</h2>
    <p class="muted">
      <b id="rank">${rank ? `Rank ${rank} of ${ranking.length + node.stopped.length}.` : "Not ranked."}</b>
      To edit another pod, select it in an order.
    </p>
    ${current.isOn ? "" : offNode}
    ${listPodProblems(current, node).map((text) => html`<p class="outcome error">${text}</p>`)}
    ${renderPriority(workload, edit.pod)}
    ${listBlocks(edit.pod).map((block, i) => renderBlock(scenario, block, i))}
    <label class="check">
      <input type="checkbox" .checked=${state.get(sidecarKey) === "1"} @change=${bind(sidecarKey)}>
      Add a sidecar without resources
    </label>
    ${errors.length ? errors : renderWhatIf(scenario, edit)}
  </section>`;
}

/**
 * @param {Workload} workload
 * @param {Pod} pod
 */
function renderPriority(workload, pod) {
  const key = formatSettingKey("priority", workload);
  const classes = getScope(workload).priorityClasses;
  const chosen = classes.find(
    ([name, value]) => name === pod.priorityClass && value === pod.priority,
  );
  const text = state.get(key);
  const isClassName = classes.some(([name]) => (name || NO_CLASS) === text);
  const options = classes.map(
    (item) =>
      html`<option value=${item[0] || NO_CLASS} .selected=${item === chosen}>${item[0] || NO_CLASS}: ${item[1]}</option>`,
  );
  return html`<fieldset>
    <label>PriorityClass
      <select @change=${bind(key)}>
        <option disabled .selected=${!chosen}>(not in the cluster)</option>${options}
      </select>
    </label>
    <label>Priority
      <input spellcheck="false" .value=${text === undefined || isClassName ? String(pod.priority) : text} @input=${bind(key)}>
    </label>
  </fieldset>`;
}

/**
 * @param {Scenario} scenario
 * @param {Block} block The block with the edits, and with the defaults for what they removed.
 * @param {number} position
 */
function renderBlock({ node, isWorstCase, current }, block, position) {
  const workload = data.workloads[current.workload];
  const original = listBlocks(/** @type {Pod} */ (workload.pod)).at(position);
  const fields = RESOURCES.flatMap((resource) =>
    LISTS.map((list) => {
      const key = formatFieldKey(workload, block, list, resource);
      return html`<label>${list}.${resource}
        <input placeholder=${block[list][resource] ?? "unset"} spellcheck="false"
          .value=${state.get(key) ?? original?.[list][resource] ?? ""} @input=${bind(key)}>
      </label>`;
    }),
  );
  const container = current.containers.find(({ name }) => name === block.name);
  let usage = null;
  if (container) {
    const key = formatUsageKey(node, current.key, container.name, isWorstCase);
    const maximum = Math.max(container.demand, Math.min(container.limit, node.maxUsage));
    usage = html`<div class="wide">
      <small>oom_score_adj <span class="score">${container.score}</span></small>
      ${renderSlider("Memory usage", key, container.demand, maximum)}
    </div>`;
  }
  return html`<fieldset><legend>${formatBlock(block)}</legend>${usage}${original ? fields : ""}</fieldset>`;
}
