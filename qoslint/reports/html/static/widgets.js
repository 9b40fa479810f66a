/** Formatting and small templates that both views use. */

import { html } from "lit-html";
import { bind, data, finishInput, state, update } from "qoslint/state";

export const MIB = 2 ** 20;
export const hasClusters = data.clusters.length > 1;

/** @param {number} bytes */
export function formatBytes(bytes) {
  const size = Math.abs(bytes);
  if (size >= 1024 * MIB) return `${Number((bytes / 1024 / MIB).toFixed(2))}Gi`;
  return size >= MIB ? `${Math.round(bytes / MIB)}Mi` : `${Math.round(bytes)}${size ? "B" : ""}`;
}

/** @type {(resource: string, millis: number) => string} */
export const formatAmount = (resource, millis) =>
  /memory|storage|hugepages/.test(resource) ? formatBytes(millis / 1000) : String(millis / 1000);

/** @type {(count: number, noun: string) => string} */
export const formatCount = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;

/** @type {(workload: Workload) => string} */
const identifyName = ({ cluster, namespace, name }) => `${cluster} ${namespace}/${name}`;
const namesakes = Map.groupBy(data.workloads, identifyName);

/**
 * Return `NAMESPACE/NAME`, after the kind if a workload of another kind has that name too.
 * @param {Workload} workload
 */
export function formatWorkload(workload) {
  const { kind, namespace, name } = workload;
  const isShared = namesakes.get(identifyName(workload))?.some((other) => other.kind !== kind);
  return isShared ? `${kind} ${namespace}/${name}` : `${namespace}/${name}`;
}

/** @type {(node: NodeProfile) => string} */
export const formatNode = (node) =>
  node.isGeneric ? `generic ${formatBytes(node.memory)} node` : node.name;

/**
 * Return the findings of a cluster, including those that belong to none.
 * @param {string} cluster
 */
export function selectFindings(cluster) {
  return data.findings.filter(
    ({ clusters }) =>
      clusters.includes(cluster) || !clusters.some((name) => data.clusters.includes(name)),
  );
}

/** @type {(finding: Finding) => boolean} */
export const isError = (finding) => finding.severity === "error";

/** @type {(block: Block) => string} */
export const formatBlock = ({ name, type }) =>
  type === "pod" ? "Pod-level resources" : type === "container" ? name : `${name} (${type})`;

/** @type {(items: string[]) => string} */
export const joinWithAnd = (items) => new Intl.ListFormat("en-GB").format(items);

/**
 * Render a message, in which backticks enclose code.
 * @param {string} text
 */
export const renderProse = (text) =>
  text.split(/`([^`]+)`/).map((part, i) => (i % 2 ? html`<code>${part}</code>` : part));

/**
 * Render a name that breaks after its namespace, rather than within a word.
 * @param {string} name
 */
export const renderName = (name) =>
  name.split(/(?<=\/)/).map((part, i) => (i ? html`<wbr>${part}` : part));

/**
 * Render a slider, and a field for the same amount in Mi.
 * @type {(label: string, key: string, bytes: number, maximum: number) => unknown}
 */
export function renderSlider(label, key, bytes, maximum) {
  const value = String(Math.round(bytes / MIB));
  /** @param {{target: HTMLInputElement}} event */
  const type = ({ target }) =>
    /^\d{1,9}$/.test(target.value) && update({ [key]: target.value }, key);
  return html`<div class="slider">
    <label>${label}: <b>${formatBytes(bytes)}</b>
      <input type="range" max=${Math.floor(maximum / MIB)} .value=${value}
        aria-valuetext=${formatBytes(bytes)} @input=${bind(key)} @pointerup=${finishInput} @blur=${finishInput}>
    </label>
    <span>
      <input type="number" min="0" .value=${value} aria-label="Amount in Mi" aria-description=${label}
        @input=${type} @blur=${finishInput}> Mi
    </span>
  </div>`;
}

/**
 * Render a button that opens a pod in the editor.
 * @param {RunningPod} pod
 * @param {string} text
 */
export function renderPodLink({ key, name }, text = name) {
  const open = () => {
    update({ pod: key });
    const heading = /** @type {HTMLElement} */ (document.querySelector("#editor h2"));
    heading.focus({ preventScroll: true });
    document.getElementById("editor")?.scrollIntoView({ block: "nearest" });
    heading.scrollIntoView({ block: "nearest" });
  };
  return html`<button class="link" @click=${open}>${renderName(text)}</button>`;
}

/** @param {string} status A QoS class, pod status or severity. */
export const renderBadge = (status) => html`<span class="badge ${status}">${status}</span>`;

/**
 * Render one part of a stacked bar.
 * @param {string} classes
 * @param {number} fraction
 */
export function renderSegment(classes, fraction, title = "") {
  return html`<span class=${classes} title=${title} .style=${`width:${100 * fraction}%`}></span>`;
}

/**
 * Return the visible part of a long list, and a button that shows more.
 * @template T
 * @param {string} name
 * @param {T[]} items
 * @param {number} size
 */
export function paginate(name, items, size) {
  const count = Number(state.get(`rows.${name}`) ?? size);
  /** @param {{target: HTMLElement}} event */
  const showMore = ({ target }) =>
    focusNewContent(target, () => update({ [`rows.${name}`]: 4 * count || size }));
  const button = html`<button class="more" @click=${showMore}>
    Show more (${items.length - count} hidden)
  </button>`;
  return { visible: items.slice(0, count), more: items.length > count ? button : "" };
}

/**
 * Move the focus to the first control that a button adds. The button itself may disappear.
 * @type {(button: HTMLElement, addContent: () => void) => void}
 */
function focusNewContent(button, addContent) {
  const parent = /** @type {HTMLElement} */ (button.parentElement);
  const listControls = () =>
    /** @type {HTMLElement[]} */ ([...parent.querySelectorAll("button, input")]);
  const before = new Set(listControls());
  addContent();
  const added = listControls().find((control) => !before.has(control));
  if (added) {
    added.focus();
  } else if (!button.isConnected) {
    parent.tabIndex = -1;
    parent.focus({ preventScroll: true });
  }
}

/**
 * Name the definition that counts, if a workload has others that would rank differently.
 * @param {Workload} workload
 */
export function renderSource({ source }) {
  return source ? html` <small class="muted">as in ${source}</small>` : "";
}

/**
 * Name the workloads that no node profile has room for.
 * @param {Workload[]} workloads
 */
export function renderOversized(workloads) {
  const oversized = workloads.filter(({ oversize }) => oversize);
  if (!oversized.length) return "";
  const { visible, more } = paginate("oversized", oversized, 3);
  const lines = visible.map(
    (workload) =>
      html`<p>${formatWorkload(workload)} cannot run and is not ranked, because ${workload.oversize}.</p>`,
  );
  return html`<div class="notice">${lines}${more}</div>`;
}
