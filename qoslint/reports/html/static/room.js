/** The room on the nodes and in the quotas. The figures and sentences come from `explain`. */

import { html } from "lit-html";
import { data } from "qoslint/state";
import { paginate, renderProse, renderSegment } from "qoslint/widgets";

/** @param {string} cluster */
function listBudgets(cluster) {
  return data.room.filter((budget) => budget.cluster === cluster);
}

/** @param {string} cluster */
export function renderRoom(cluster) {
  const budgets = listBudgets(cluster);
  const nodes = budgets.filter(({ profiles }) => profiles.length);
  const quotas = budgets.filter(({ profiles }) => !profiles.length);
  if (!budgets.length) return "";
  return html`<div class="columns">
    ${renderBudgets("node-room", "Room on the nodes", nodes)}
    ${renderBudgets("quota-room", "Room in the quotas", quotas)}
  </div>`;
}

/**
 * Render the sets of profiles that a node belongs to. No edit in the page changes them.
 * @param {NodeProfile} node
 */
export function renderNodeRoom({ cluster, name }) {
  const budgets = listBudgets(cluster).filter(
    ({ profiles, keys }) => keys.length && profiles.includes(name),
  );
  return renderBudgets("node-room", "Room on these nodes, before any edit", budgets);
}

/**
 * @param {string} id
 * @param {string} heading
 * @param {Budget[]} budgets
 */
function renderBudgets(id, heading, budgets) {
  if (!budgets.length) return "";
  const { visible, more } = paginate(id, budgets, 2);
  return html`<section id=${id}><h2>${heading}</h2>${visible.map(renderBudget)}${more}</section>`;
}

/** @param {Budget} budget */
function renderBudget({ title, problems, keys, notes }) {
  return html`<div class="budget">
    <h3>${title}</h3>
    ${problems.map((text) => html`<p class="notice">${text}</p>`)}
    <div class="meters">${keys.map(renderKey)}</div>
    ${notes.map((text) => html`<p class="muted">${renderProse(text)}</p>`)}
  </div>`;
}

/** @param {Budget["keys"][number]} figures */
function renderKey({ key, needed, recorded, total, limit, left, fullness, isExceeded }) {
  const rest = isExceeded ? left : `${recorded === null ? "at most" : "about"} ${left} left`;
  return html`<span>${key}</span>
    <span class="bar">${renderSegment(isExceeded ? "warning" : "note", fullness)}</span>
    <span>${total} of ${limit}, ${rest}
      <small>${recorded === null ? "" : `${needed} needed, ${recorded} recorded`}</small>
    </span>`;
}
