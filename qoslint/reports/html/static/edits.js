/** A workload's pod with the user's edits, and the `--what-if` values that give the same pod. */

import {
  aggregateRequests,
  computeQos,
  getAmount,
  parseQuantity,
  RESOURCES,
} from "qoslint/kubelet";
import { ADDED_SIDECAR, formatFieldKey, formatSettingKey, LISTS, listBlocks } from "qoslint/links";
import { data, state } from "qoslint/state";
import { formatBlock, joinWithAnd } from "qoslint/widgets";

export const NO_CLASS = "(none)";
const EXAMPLES = { cpu: "500m or 2", memory: "512Mi or 1Gi" };

/**
 * @typedef {object} Edit
 * @property {Pod} pod The edited pod, or the original one if there are errors.
 * @property {string[]} errors
 * @property {string[]} assignments The values of `--what-if`.
 * @property {string[]} obstacles The reasons why `--what-if` would not give this pod.
 */

/** @type {(workload: Workload) => Admission} */
const getAdmission = (workload) => /** @type {Admission} */ (workload.admission);

/** @type {(workload: Workload) => Scope} */
export const getScope = (workload) => data.scopes[getAdmission(workload).scope];

/**
 * Apply the edits in the state. Without any, the result has the workload's own `pod`.
 * @param {Workload} workload
 * @returns {Edit}
 */
export function applyEdits(workload) {
  const original = /** @type {Pod} */ (workload.pod);
  /** @type {Edit} */
  const edit = { pod: structuredClone(original), errors: [], assignments: [], obstacles: [] };
  for (const block of listBlocks(edit.pod)) {
    for (const resource of RESOURCES) editResource(edit, workload, block, resource);
  }
  if (edit.pod.podLevel && edit.assignments.length) checkPodLevel(edit, edit.pod.podLevel);
  editPriority(edit, workload);
  if (state.get(formatSettingKey("sidecar", workload)) === "1") {
    const { defaults } = getScope(workload);
    edit.pod.containers.push({ name: ADDED_SIDECAR, type: "container", sources: {}, ...defaults });
    edit.obstacles.push("`--what-if` cannot add a container.");
  }
  const isEdited = edit.assignments.length > 0 || edit.obstacles.length > 0;
  if (!isEdited || edit.errors.length) return { ...edit, pod: original };

  const { policies, hasUnknownContainers } = getAdmission(workload);
  if (policies.length) {
    edit.obstacles.push(`It would apply ${joinWithAnd(policies)} again, which the page cannot do.`);
  }
  if (hasUnknownContainers && computeQos(edit.pod) !== computeQos(original)) {
    edit.obstacles.push("The new class depends on containers that an operator or a webhook adds.");
  }
  return edit;
}

/** @type {(block: Block, list: ResourceList, resource: Resource) => string} */
function formatAssignment(block, list, resource) {
  const prefix = block.type === "pod" ? "resources." : `${block.name}:`;
  return `${prefix}${list}.${resource}=${block[list][resource] ?? ""}`;
}

/** @type {(edit: Edit, workload: Workload, block: Block, resource: Resource) => void} */
function editResource(edit, workload, block, resource) {
  const changed = [];
  for (const list of LISTS) {
    const before = block[list][resource] ?? "";
    const text = state.get(formatFieldKey(workload, block, list, resource))?.trim() ?? before;
    if (text === before) continue;
    if (text && parseQuantity(text) === null) {
      edit.errors.push(`"${text}" is not a quantity. Use a value such as ${EXAMPLES[resource]}.`);
      return;
    }
    if (text) block[list][resource] = text;
    else delete block[list][resource];
    changed.push(list);
    if (edit.pod.podLevel && !(text && before)) {
      edit.obstacles.push("Adding or removing a value can change the pod-level defaults.");
    }
  }
  if (!changed.length) return;

  for (const list of LISTS) {
    // A default can depend on the other value, so the command states it too.
    if (changed.includes(list) || block.sources[`${list}.${resource}`]) {
      edit.assignments.push(formatAssignment(block, list, resource));
    }
  }
  applyDefaults(block, resource, getScope(workload));
  const limit = getAmount(block, "limits", resource);
  if (block.limits[resource] && getAmount(block, "requests", resource) > limit) {
    edit.errors.push(`${formatBlock(block)}: the ${resource} request exceeds the limit.`);
  }
  if (block.sources.container) {
    const origin = `${block.name} comes from the ${block.sources.container}`;
    edit.obstacles.push(`${origin}, and \`--what-if\` edits only the containers of the manifest.`);
  }
  if (block.leastRequest && resource === "memory" && changed.includes("limits")) {
    edit.obstacles.push("The smallest request of the vertical autoscaler depends on the limit.");
  }
}

/**
 * Fill in a missing request from the limit, and then missing values from the LimitRanges.
 * @type {(block: Block, resource: Resource, scope: Scope) => void}
 */
function applyDefaults(block, resource, { defaults }) {
  if (block.limits[resource]) block.requests[resource] ??= block.limits[resource];
  if (block.type === "pod") return;
  for (const list of LISTS) {
    if (defaults[list][resource]) block[list][resource] ??= defaults[list][resource];
  }
}

/**
 * Validate the containers against the pod's own resources, and state the defaults among those.
 * @type {(edit: Edit, podLevel: Block) => void}
 */
function checkPodLevel({ pod, errors, assignments }, podLevel) {
  for (const resource of RESOURCES) {
    const [request, limit] = LISTS.map((list) => getAmount(podLevel, list, resource));
    if (podLevel.requests[resource] && aggregateRequests(pod, resource) > request) {
      errors.push(`The containers request more ${resource} than the pod.`);
    }
    const limits = pod.containers.map((container) => getAmount(container, "limits", resource));
    if (podLevel.limits[resource] && limits.some((amount) => amount > limit)) {
      errors.push(`A container has a higher ${resource} limit than the pod.`);
    }
    const defaulted = LISTS.filter((list) => podLevel.sources[`${list}.${resource}`]);
    assignments.push(...defaulted.map((list) => formatAssignment(podLevel, list, resource)));
  }
}

/**
 * The state has the name of a class, `NO_CLASS`, or a number.
 * @type {(edit: Edit, workload: Workload) => void}
 */
function editPriority({ pod, errors, assignments, obstacles }, workload) {
  const text = state.get(formatSettingKey("priority", workload));
  if (text === undefined || text === String(pod.priority)) return;
  const classes = getScope(workload).priorityClasses;
  const named = classes.find(([name]) => (name || NO_CLASS) === text);
  const priority = named?.[1] ?? Number(text);
  if (!named && !(/^-?\d+$/.test(text) && priority >= -(2 ** 31) && priority < 2 ** 31)) {
    errors.push(`"${text}" is neither a PriorityClass nor an integer of at most 32 bits.`);
    return;
  }
  const match = named ?? classes.find(([, value]) => value === priority);
  if (named?.[0] === pod.priorityClass) return;
  pod.priority = priority;
  pod.priorityClass = match?.[0] ?? "";
  if (!match) {
    obstacles.push(`The cluster needs a PriorityClass with the value ${priority}, and has none.`);
  } else if (getAdmission(workload).hasPriorityField) {
    obstacles.push("The manifest sets `priority`, which `--what-if` cannot change.");
  } else {
    assignments.push(`priorityClassName=${match[0]}`);
  }
}
