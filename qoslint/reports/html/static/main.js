/** The page frame and the render loop. */

import { html, render } from "lit-html";
import { renderExplorer } from "qoslint/explorer";
import { renderOverview } from "qoslint/overview";
import { data, getCluster, linkProblem, loadState, state, update } from "qoslint/state";
import { formatCount, hasClusters, isError, selectFindings } from "qoslint/widgets";

const VIEWS = { overview: "Overview", nodes: "Node explorer" };

const listed = data.workloads.filter((workload) => workload.isListed && !workload.isCopy);
const clusterSizes = Map.groupBy(listed, (workload) => workload.cluster);
const CLUSTER_LABELS = data.clusters.map((name) => {
  const counts = [formatCount(clusterSizes.get(name)?.length ?? 0, "workload")];
  const errors = selectFindings(name).filter(isError).length;
  if (errors) counts.push(formatCount(errors, "error"));
  return `${data.clusterLabels[name]}: ${counts.join(", ")}`;
});

function renderClusterSelector() {
  /** @param {{target: HTMLSelectElement}} event */
  const select = ({ target }) =>
    update({ cluster: data.clusters[target.selectedIndex], node: null, pod: null, workload: null });
  const options = data.clusters.map(
    (name, i) => html`<option .selected=${name === getCluster()}>${CLUSTER_LABELS[i]}</option>`,
  );
  return html`<select aria-label="Cluster" @change=${select}>${options}</select>`;
}

function renderPage() {
  const current = state.get("view") ?? "overview";
  const tabs = Object.entries(VIEWS).map(
    ([view, title]) =>
      html`<button aria-current=${view === current} @click=${() => update({ view })}>${title}</button>`,
  );
  const warning = linkProblem ? html`<p class="notice" role="alert">${linkProblem}</p>` : "";
  render(
    html`<header><h1>qoslint <span class="muted">${data.title}</span></h1>
        ${hasClusters ? renderClusterSelector() : ""}<nav>${tabs}</nav></header>
      <main>${warning}${current === "nodes" ? renderExplorer() : renderOverview()}</main>`,
    document.body,
  );
}

function openLink() {
  loadState();
  renderPage();
  document.getElementById("derivation")?.scrollIntoView({ block: "center" });
}

addEventListener("statechange", renderPage);
addEventListener("hashchange", openLink);
openLink();
