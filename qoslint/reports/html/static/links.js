/**
 * The keys of the page's state, which a link stores. They contain names instead of positions, so
 * that a link means the same in a later report:
 *
 *     #view=nodes&cluster=prod&node=data&edit+prod+shop/Deployment/api+app+limits.memory=1Gi
 */

import { RESOURCES } from "qoslint/kubelet";

/** @type {readonly ResourceList[]} */
export const LISTS = ["requests", "limits"];
export const ADDED_SIDECAR = "added-sidecar";

const SETTING =
  /^(view=(overview|nodes)|rows\.\w+=\d{1,15}|worst=[01]|sort=-?\d|(search|filter)=.*)$/;
const CHOICES = ["cluster", "node", "pod", "workload"];
/** The valid values for the first word of each key that names something. */
const EDITS = new Map([
  ["edit", /^/],
  ["priority", /^/],
  ["sidecar", /^[01]$/],
  ["on", /^[01]$/],
  ["usage", /^\d{1,9}$/],
  ["peak", /^\d{1,9}$/],
  ["daemons", /^\d{1,9}$/],
]);

/** @type {(workload: Workload) => string} */
export const formatWorkloadKey = ({ namespace, kind, name }) => `${namespace}/${kind}/${name}`;

/** @type {(workload: Workload, replica: number) => string} */
export const formatPodKey = (workload, replica) =>
  formatWorkloadKey(workload) + (replica > 1 ? `#${replica}` : "");

/** @type {(setting: "priority" | "sidecar", workload: Workload) => string} */
export const formatSettingKey = (setting, workload) =>
  `${setting} ${workload.cluster} ${formatWorkloadKey(workload)}`;

/** @type {(workload: Workload, block: Block, list: ResourceList, resource: Resource) => string} */
export const formatFieldKey = (workload, block, list, resource) =>
  `edit ${workload.cluster} ${formatWorkloadKey(workload)} ${block.name || "(pod)"} ${list}.${resource}`;

/**
 * The worst case has its own sliders, so that turning it off restores the others.
 * @type {(node: NodeProfile, podKey: string, container: string, isWorstCase: boolean) => string}
 */
export const formatUsageKey = (node, podKey, container, isWorstCase) =>
  `${isWorstCase ? "peak" : "usage"} ${node.cluster} ${podKey} ${container}`;

/** @type {(node: NodeProfile, podKey: string) => string} */
export const formatSelectionKey = (node, podKey) => `on ${node.cluster} ${node.name} ${podKey}`;

/** @type {(node: NodeProfile) => string} */
export const formatDaemonsKey = (node) => `daemons ${node.cluster} ${node.name}`;

/** @type {(pod: Pod) => Block[]} */
export const listBlocks = (pod) =>
  pod.podLevel ? [pod.podLevel, ...pod.containers] : pod.containers;

/**
 * Yield every key that names a node, pod or container of the report.
 * @param {ReportData} data
 */
function* listEditKeys(data) {
  for (const node of data.nodes) {
    yield formatDaemonsKey(node);
    for (const member of node.members) {
      const workload = data.workloads[member.workload];
      const pod = /** @type {Pod} */ (workload.pod);
      const podKey = formatPodKey(workload, member.replica);
      yield formatSelectionKey(node, podKey);
      yield formatSettingKey("priority", workload);
      yield formatSettingKey("sidecar", workload);
      for (const name of [...pod.containers.map(({ name }) => name), ADDED_SIDECAR]) {
        yield formatUsageKey(node, podKey, name, false);
        yield formatUsageKey(node, podKey, name, true);
      }
      for (const block of listBlocks(pod)) {
        for (const list of LISTS) {
          yield* RESOURCES.map((resource) => formatFieldKey(workload, block, list, resource));
        }
      }
    }
  }
}

/**
 * Return the valid values of each key in `CHOICES`.
 * @type {(data: ReportData, cluster: string) => Record<string, string[]>}
 */
function listChoices(data, cluster) {
  const nodes = data.nodes.filter((node) => node.cluster === cluster);
  const members = nodes.flatMap((node) => node.members);
  return {
    cluster: data.clusters,
    node: nodes.map(({ name }) => name),
    pod: members.map(({ workload, replica }) => formatPodKey(data.workloads[workload], replica)),
    workload: data.workloads.filter((item) => item.cluster === cluster).map(formatWorkloadKey),
  };
}

/** @param {[string, string]} entry */
const isWellFormed = ([key, value]) =>
  SETTING.test(`${key}=${value}`) ||
  CHOICES.includes(key) ||
  (key.includes(" ") && EDITS.get(key.split(" ")[0])?.test(value));

/**
 * Return the entries of a URL fragment that apply to the report, and a message about the others.
 * @param {string} fragment
 * @param {ReportData} data
 */
export function parseLink(fragment, data) {
  const entries = new Map(new URLSearchParams(fragment));
  if (![...entries].every(isWellFormed)) {
    return { entries: new Map(), problem: "The link is damaged. Showing the initial state." };
  }
  const choices = listChoices(data, entries.get("cluster") ?? data.clusters[0]);
  const editKeys = new Set(entries.size ? listEditKeys(data) : []);
  const missing = new Set();
  for (const [key, value] of entries) {
    if (CHOICES.includes(key) && !choices[key].includes(value)) {
      missing.add(`the ${key} ${value}`);
      entries.delete(key);
    } else if (key.includes(" ") && !editKeys.has(key)) {
      const [, , ...names] = key.split(" ");
      missing.add(`the change to ${names.join(", ")}`);
      entries.delete(key);
    }
  }
  const names = [...missing].join("; ");
  const problem = `The link names something that is not in this report. Ignored: ${names}.`;
  return { entries, problem: missing.size ? problem : "" };
}

/**
 * Return the URL fragment for a state. A fragment may contain slashes, which are easier to read.
 * @param {Map<string, string>} state
 */
export const formatLink = (state) =>
  `#${new URLSearchParams([...state]).toString().replaceAll("%2F", "/")}`;
