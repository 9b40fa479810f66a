/** The report data, and the user's choices, which are stored in the URL fragment. */

import { formatLink, parseLink } from "qoslint/links";

const SAVE_DELAY_MS = 150;

/** @type {ReportData} */
export const data = JSON.parse(document.getElementById("data")?.textContent ?? "");

/** @type {Map<string, string>} */
export const state = new Map();

/** What is wrong with the link that opened the page, or "". */
export let linkProblem = "";

let saveTimer = 0;
/** The key of the slider or text field that made the latest history entry, or "". */
let continuedKey = "";

/** Replace the state with that of the URL. */
export function loadState() {
  const { entries, problem } = parseLink(location.hash.slice(1), data);
  clearTimeout(saveTimer);
  continuedKey = "";
  linkProblem = problem;
  state.clear();
  for (const [key, value] of entries) state.set(key, value);
}

/** Return the name of the cluster that the page shows. */
export function getCluster() {
  return state.get("cluster") ?? data.clusters[0];
}

/** Return the node profiles of the cluster that the page shows. */
export function listNodes() {
  return data.nodes.filter(({ cluster }) => cluster === getCluster());
}

/**
 * Return the node that the explorer shows: by default, the one with the most pods.
 * @returns {NodeProfile | undefined}
 */
export function getNode() {
  const nodes = listNodes().sort((a, b) => b.members.length - a.members.length);
  return nodes.find(({ name }) => name === state.get("node")) ?? nodes[0];
}

/**
 * Return whether the overview of a cluster shows a workload. The others only share its nodes,
 * or repeat the definition of a workload that it shows.
 * @param {Workload} workload
 * @param {string} cluster
 */
export function isListed(workload, cluster) {
  return workload.isListed && !workload.isCopy && workload.cluster === cluster;
}

/** Forget all choices except for the view, the cluster and the node. */
export function reset() {
  const keys = [...state.keys()].filter((key) => !["view", "cluster", "node"].includes(key));
  update(Object.fromEntries(keys.map((key) => [key, null])));
}

/**
 * Apply changes, render the page and add a history entry. A null value removes the key.
 * @param {Record<string, string | number | null>} changes
 * @param {string} inputKey Consecutive changes with this key share one history entry.
 */
export function update(changes, inputKey = "") {
  const previous = formatLink(state);
  for (const [key, value] of Object.entries(changes)) {
    if (value === null) state.delete(key);
    else state.set(key, String(value));
  }
  // A later report can have other defaults, so the link names them.
  const node = getNode();
  if (data.clusters.length) state.set("cluster", getCluster());
  if (node && state.get("view") === "nodes") state.set("node", node.name);
  linkProblem = "";
  dispatchEvent(new Event("statechange"));
  saveState(previous, inputKey);
}

/** @type {(previous: string, inputKey: string) => void} */
function saveState(previous, inputKey) {
  const link = formatLink(state);
  if (link === previous) return;
  clearTimeout(saveTimer);
  if (inputKey && inputKey === continuedKey) {
    // Browsers limit the rate of history updates, which a slider would exceed.
    saveTimer = setTimeout(() => history.replaceState(null, "", link), SAVE_DELAY_MS);
    return;
  }
  if (continuedKey) history.replaceState(null, "", previous);
  history.pushState(null, "", link);
  continuedKey = inputKey;
}

/** Let the next change have its own history entry, as after a slider is released. */
export function finishInput() {
  if (!continuedKey) return;
  clearTimeout(saveTimer);
  history.replaceState(null, "", formatLink(state));
  continuedKey = "";
}

/**
 * Return an event listener that stores the value of a form control.
 * @param {string} key
 */
export function bind(key) {
  return (/** @type {{target: HTMLInputElement}} */ { target }) =>
    target.type === "checkbox"
      ? update({ [key]: Number(target.checked) })
      : update({ [key]: target.value }, key);
}
