/** `qoslint explain` commands that read the same input as the report. */

import { html } from "lit-html";
import { formatWorkloadKey } from "qoslint/links";
import { data } from "qoslint/state";
import { hasClusters, joinWithAnd, renderProse } from "qoslint/widgets";

/** @type {(word: string) => string} */
const quoteForShell = (word) =>
  /^[\w./:=,-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

/**
 * Return the paths under which a command finds a workload, or null if there are none.
 * @param {Workload} workload
 */
export function findPaths({ isListed, isContext }) {
  if (isListed) return data.arguments.paths;
  return isContext ? null : data.arguments.projectPaths;
}

/**
 * Render a command, and what the user has to add to it.
 * @param {Workload} workload
 * @param {string[]} options
 */
export function renderCommand(workload, options) {
  const { cluster } = workload;
  const paths = findPaths(workload) ?? [];
  const operands = [formatWorkloadKey(workload), ...paths];
  const flags = [...data.arguments.options];
  if (hasClusters && data.namedClusters.includes(cluster)) flags.push("--cluster", cluster);
  flags.push(...options);
  // A namespace or a path must not act as an option.
  const hasDash = operands.some((word) => /^-./.test(word));
  const words = hasDash ? [...flags, "--", ...operands] : [...operands, ...flags];
  const notes = data.arguments.omitted.map(
    (flag) =>
      `Add the \`${flag}\` options that the report was written with. The page omits their values, which may be private.`,
  );
  if (data.arguments.permissions.length) {
    const names = joinWithAnd(data.arguments.permissions.map((flag) => `\`${flag}\``));
    notes.push(`The report was written with ${names}. Add that only if you trust the repository.`);
  }
  if (paths.includes("-")) notes.push("Pipe in the manifests that the report was written from.");
  // Each word is a box, so that no line ends at the hyphens of an option.
  const boxes = words.map((word) => html` <span>${quoteForShell(word)}</span>`);
  return html`<pre class="command">qoslint explain${boxes}</pre>
    ${notes.map((note) => html`<p class="notice">${renderProse(note)}</p>`)}`;
}
