/** Edits to a workload's priority, resources and containers. */

import { html } from "lit-html";
import { parseQuantity, RESOURCES } from "qoslint/kubelet";
import { bind, data, state } from "qoslint/state";
import { formatBlock, formatExplainCommand } from "qoslint/widgets";

/** @type {readonly ResourceList[]} */
const LISTS = ["requests", "limits"];
/** @type {Block} */
const SIDECAR = { name: "added-sidecar", type: "container", requests: {}, limits: {}, sources: {} };

/** @type {(index: number) => Pod} */
const getPod = (index) => /** @type {Pod} */ (data.workloads[index].pod);
/** @type {(pod: Pod) => Block[]} */
const listBlocks = (pod) => (pod.podLevel ? [pod.podLevel, ...pod.containers] : pod.containers);

/** Return a function that gives a workload's pod with its edits applied. */
export function createPodLookup() {
  const keys = [...state.keys()].filter((key) => /^(edit|priority|sidecar)\./.test(key));
  const edited = new Set(keys.map((key) => Number(key.split(".")[1])));
  return (/** @type {number} */ index) =>
    edited.has(index) ? applyEdits(index).pod : getPod(index);
}

/**
 * Return the edited pod, or the original one if there are errors, and the `--what-if` values.
 * @param {number} index
 */
function applyEdits(index) {
  const pod = structuredClone(getPod(index));
  const errors = [];
  const assignments = [];
  for (const [position, block] of listBlocks(pod).entries()) {
    for (const resource of RESOURCES) {
      for (const list of LISTS) {
        const text = state.get(`edit.${index}.${position}.${list}.${resource}`)?.trim();
        if (text === undefined || text === (block[list][resource] ?? "")) continue;
        const prefix = block.type === "pod" ? "resources." : `${block.name}:`;
        assignments.push(`${prefix}${list}.${resource}=${text}`);
        if (!text) delete block[list][resource];
        else if (parseQuantity(text) !== null) block[list][resource] = text;
        else errors.push(`"${text}" is not a quantity. Use a value such as 500m or 512Mi.`);
      }
      const limit = block.limits[resource];
      if (!limit) continue;
      block.requests[resource] ??= limit;
      if (Number(parseQuantity(block.requests[resource])) > Number(parseQuantity(limit))) {
        errors.push(`${formatBlock(block)}: the ${resource} request exceeds the limit.`);
      }
    }
  }
  const priority = state.get(`priority.${index}`) ?? String(pod.priority);
  pod.priority = Number(priority);
  if (!/^-?\d+$/.test(priority) || pod.priority < -(2 ** 31) || pod.priority >= 2 ** 31) {
    errors.push("The priority must be an integer of at most 32 bits.");
  }
  if (state.get(`sidecar.${index}`) === "1") pod.containers.push(SIDECAR);
  return { pod: errors.length ? getPod(index) : pod, errors, assignments };
}

/** @param {number} index */
export function renderEditor(index) {
  const workload = data.workloads[index];
  const original = getPod(index);
  const { pod, errors, assignments } = applyEdits(index);
  if (pod.priority !== original.priority) {
    const peer = data.workloads.find(
      (other) => other.cluster === workload.cluster && other.pod?.priority === pod.priority,
    );
    assignments.push(`priorityClassName=${peer?.pod?.priorityClass ?? "CLASS"}`);
  }
  /** @type {(label: string, key: string, initial?: string) => unknown} */
  const renderField = (label, key, initial = "") =>
    html`<label>${label}
      <input placeholder="unset" spellcheck="false" .value=${state.get(key) ?? initial} @input=${bind(key)}>
    </label>`;
  const blocks = listBlocks(original).map((block, position) => {
    const fields = RESOURCES.flatMap((resource) =>
      LISTS.map((list) =>
        renderField(
          `${list}.${resource}`,
          `edit.${index}.${position}.${list}.${resource}`,
          block[list][resource],
        ),
      ),
    );
    return html`<fieldset><legend>${formatBlock(block)}</legend>${fields}</fieldset>`;
  });
  return html`${renderField("Priority", `priority.${index}`, String(original.priority))}${blocks}
    <label class="check">
      <input type="checkbox" .checked=${state.get(`sidecar.${index}`) === "1"} @change=${bind(`sidecar.${index}`)}>
      Add a sidecar without resources
    </label>
    ${errors.map((error) => html`<p class="notice" role="alert">${error} The edits are not applied.</p>`)}
    <p class="muted">
      Edits do not rerun admission, so LimitRanges and quotas are not applied to them. To rerun it
      with the edited resources and priority:
    </p>
    <pre>${formatExplainCommand(workload, assignments)}</pre>`;
}
