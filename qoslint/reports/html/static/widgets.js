/** Formatting and small templates that both views use. */

import { html } from "lit-html";
import { bind, data, state, update } from "qoslint/state";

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

/** @type {(label: string, key: string, bytes: number, maximum: number) => unknown} */
export const renderSlider = (label, key, bytes, maximum) =>
  html`<label>${label}: <b>${formatBytes(bytes)}</b>
    <input type="range" max=${Math.floor(maximum / MIB)} .value=${String(Math.round(bytes / MIB))}
      aria-valuetext=${formatBytes(bytes)} @input=${bind(key)}>
  </label>`;

/**
 * Render a button that opens a pod in the editor.
 * @param {RunningPod} pod
 */
export function renderPodLink({ key, name }) {
  const open = () => {
    update({ pod: key });
    const heading = /** @type {HTMLElement} */ (document.querySelector("#editor h2"));
    heading.focus({ preventScroll: true });
    document.getElementById("editor")?.scrollIntoView({ block: "nearest" });
    heading.scrollIntoView({ block: "nearest" });
  };
  return html`<button class="link" @click=${open}>${name}</button>`;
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
  const button = html`<button class="more" @click=${() => update({ [`rows.${name}`]: 4 * count || size })}>
    Show more (${items.length - count} hidden)
  </button>`;
  return { visible: items.slice(0, count), more: items.length > count ? button : "" };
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
    ({ namespace, name, oversize }) =>
      html`<p>${namespace}/${name} cannot run and is not ranked, because ${oversize}.</p>`,
  );
  return html`<div class="notice">${lines}${more}</div>`;
}
