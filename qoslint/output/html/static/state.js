/** The report data, and the user's choices, which are stored in the URL fragment. */

/** @type {ReportData} */
export const data = JSON.parse(document.getElementById("data")?.textContent ?? "");

/** @type {Map<string, string>} */
export const state = new Map();

export let isLinkInvalid = false;

const VALID_ENTRY =
  /^(view=(overview|nodes)|(node|workload|pod|daemons|usage\.\d+|rows\.\w+)=\d{1,15}|(on|sidecar)\.\d+=[01]|sort=-?\d|(search|filter|priority\.\d+|edit\.\d+\.\d+\.\w+\.\w+)=.*)$/;

let saveTimer = 0;

/** Replace the state with that of the URL. An invalid fragment gives the initial state. */
export function loadState() {
  const parameters = new URLSearchParams(location.hash.slice(1));
  isLinkInvalid =
    [...parameters].some((entry) => !VALID_ENTRY.test(entry.join("="))) ||
    (parameters.has("node") && !data.nodes[Number(parameters.get("node"))]);
  state.clear();
  for (const [key, value] of isLinkInvalid ? [] : parameters) state.set(key, value);
}

/**
 * Apply changes and render the page. A null value removes the key.
 * @param {Record<string, string | number | null>} changes
 */
export function update(changes) {
  for (const [key, value] of Object.entries(changes)) {
    if (value === null) state.delete(key);
    else state.set(key, String(value));
  }
  isLinkInvalid = false;
  // Browsers limit the rate of history updates, which a slider would exceed.
  clearTimeout(saveTimer);
  saveTimer = setTimeout(() => {
    history.replaceState(null, "", `#${new URLSearchParams([...state])}`);
  }, 150);
  dispatchEvent(new Event("statechange"));
}

/**
 * Return an event listener that stores the value of a form control.
 * @param {string} key
 */
export function bind(key) {
  return (/** @type {{target: HTMLInputElement}} */ { target }) =>
    update({ [key]: target.type === "checkbox" ? Number(target.checked) : target.value });
}
