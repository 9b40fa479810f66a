/** The page frame and the render loop. */

import { html, render } from "lit-html";
import { renderExplorer } from "qoslint/explorer";
import { renderOverview } from "qoslint/overview";
import { data, isLinkInvalid, loadState, state, update } from "qoslint/state";

const VIEWS = { overview: "Overview", nodes: "Node explorer" };

function renderPage() {
  const current = state.get("view") ?? "overview";
  const tabs = Object.entries(VIEWS).map(
    ([view, title]) =>
      html`<button aria-current=${view === current} @click=${() => update({ view })}>${title}</button>`,
  );
  const warning = html`<p class="notice" role="alert">
    The link is damaged or belongs to another report. Showing the initial state.
  </p>`;
  render(
    html`<header><h1>qoslint <span class="muted">${data.title}</span></h1><nav>${tabs}</nav></header>
      <main>${isLinkInvalid ? warning : ""}${current === "nodes" ? renderExplorer() : renderOverview()}</main>`,
    document.body,
  );
}

function openLink() {
  loadState();
  renderPage();
}

addEventListener("statechange", renderPage);
addEventListener("hashchange", openLink);
openLink();
