// What all pages of the console share: the navigation, requests with the token, and tables. Text is inserted as text, never as HTML.

/** @typedef {Node | string | number} Content */

/** @param {string} id @returns {HTMLElement} */
export function byId(id) {
  const found = document.getElementById(id);
  if (!found) throw new Error(`the page has no element ${id}`);
  return found;
}

/** @param {string} name @param {string} className @param {...Content} children @returns {HTMLElement} */
export function element(name, className, ...children) {
  const made = document.createElement(name);
  if (className) made.className = className;
  made.append(...children.map((child) => (child instanceof Node ? child : String(child))));
  return made;
}

/**
 * Fills a table, or shows the text `empty` if there are no rows.
 * @param {string} id @param {string[]} headings @param {(Content | null | undefined)[][]} rows @param {string} empty
 */
export function table(id, headings, rows, empty) {
  const head = element("thead", "", element("tr", "", ...headings.map((name) => element("th", "", name))));
  const body = element("tbody", "", ...rows.map((cells) => element("tr", "", ...cells.map((cell, at) => {
    const made = cell instanceof HTMLTableCellElement ? cell : element("td", "", cell ?? "");
    made.dataset.name = headings[at];
    return made;
  }))));
  byId(id).replaceChildren(...(rows.length ? [head, body] : [element("caption", "soft", empty)]));
}

/** @param {number | null} count @returns {string} */
export function bytes(count) {
  if (count == null) return "";
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let unit = 0;
  for (; count >= 10000 && unit < 4; unit += 1) count /= 1024;
  return `${Math.round(count)}\u00a0${units[unit]}`;
}

/** Shows a problem, or none if `text` is empty. @param {string} text */
export function trouble(text) {
  byId("trouble").hidden = !text;
  byId("trouble").textContent = text;
}

/**
 * Sends a request with the token, and asks for the token if it is refused. An answer with an error is thrown.
 * @param {string} url @param {string} method @param {object} [body] @returns {Promise<any>}
 */
export async function request(url, method = "GET", body = undefined) {
  const token = sessionStorage.getItem("token");
  const headers = { "content-type": "application/json", ...(token ? { authorization: `Bearer ${token}` } : {}) };
  const answer = await fetch(url, { method, headers, body: body && JSON.stringify(body) }).catch((error) => {
    throw new Error(`The console's server does not answer: ${error.message}. What is below is old.`);
  });
  byId("ask").hidden = answer.status !== 401;
  const value = await answer.json();
  if (!answer.ok) throw new Error(value.error);
  return value;
}

/** Draws the navigation. Only a controller has branches, and it serves this script under `cluster/`. @param {string} page */
function showNavigation(page) {
  const pages = [["Cluster", "./"], ["Load", "load"]];
  if (import.meta.url.endsWith("/cluster/site.js")) pages.push(["Branches", "../"], ["API", "../api/v1/openapi.json"]);
  byId("pages").replaceChildren(...pages.map(([name, path]) => {
    const link = element("a", "", name);
    link.setAttribute("href", new URL(path, import.meta.url).href);
    if (name === page) link.setAttribute("aria-current", "page");
    return link;
  }));
}

/**
 * Starts a page, which `refresh` draws again every few seconds and after the token is entered.
 * @param {string} page @param {number} seconds @param {() => Promise<void>} refresh
 */
export function start(page, seconds, refresh) {
  showNavigation(page);
  byId("ask").addEventListener("submit", (event) => {
    event.preventDefault();
    sessionStorage.setItem("token", /** @type {HTMLInputElement} */ (byId("token")).value);
    refresh();
  });
  const poll = async () => {
    if (byId("ask").hidden && !document.hidden) await refresh();
    setTimeout(poll, seconds * 1000);
  };
  poll();
}
