// Shows the tree of branches, and creates and deletes them through the API. Names and statements are inserted as text, never as HTML.
"use strict";

const byId = (id) => document.getElementById(id);
const WAITS = { commits: "Waiting for commits", storage_reads: "Waiting for storage reads", locks: "Waiting for locks" };
let chosen = "main";
let shownBranches = "";
// The error of the user's last action, which stays until the next one.
let actionError = "";

function element(name, className, ...children) {
  const made = document.createElement(name);
  if (className) made.className = className;
  made.append(...children);
  return made;
}

function table(id, headings, rows, empty) {
  const cell = (content, at) => {
    const made = content instanceof HTMLTableCellElement ? content : element("td", "", content ?? "");
    made.dataset.name = headings[at];
    return made;
  };
  const head = element("thead", "", element("tr", "", ...headings.map((name) => element("th", "", name))));
  const body = element("tbody", "", ...rows.map((cells) => element("tr", "", ...cells.map(cell))));
  byId(id).replaceChildren(...(rows.length ? [head, body] : [element("caption", "soft", empty)]));
}

function bytes(count) {
  if (count == null) return "";
  const unit = Math.max(0, Math.min(4, Math.ceil(Math.log2((count + 1) / 10000) / 10)));
  return `${Math.round(count / 1024 ** unit)}\u00a0${["B", "KiB", "MiB", "GiB", "TiB"][unit]}`;
}

const seconds = (count) => (count < 1 ? `${(count * 1000).toPrecision(3)}\u00a0ms` : `${count.toFixed(1)}\u00a0s`);

async function call(method, path, body) {
  const token = sessionStorage.getItem("token");
  const headers = { "content-type": "application/json", ...(token ? { authorization: `Bearer ${token}` } : {}) };
  const answer = await fetch(`api/v1/branches${path}`, { method, headers, body: body && JSON.stringify(body) });
  byId("ask").hidden = answer.status !== 401;
  const value = await answer.json();
  if (!answer.ok) throw new Error(value.error);
  return value;
}

function button(className, text, action) {
  const made = element("button", className, text);
  made.addEventListener("click", action);
  return made;
}

async function act(action) {
  actionError = await action().then(() => "", (error) => error.message);
  await refresh();
}

function branchRow(branch) {
  const name = button("name", branch.name, () => act(async () => { chosen = branch.name; }));
  if (branch.name === chosen) name.setAttribute("aria-current", "true");
  const label = element("span", "", branch.depth ? "└\u00a0" : "", name);
  label.style.paddingLeft = `${Math.max(0, branch.depth - 1) * 1.25}rem`;
  const remove = button("delete", "Delete", () => {
    if (confirm(`Permanently delete the branch "${branch.name}"?`)) act(() => call("DELETE", `/${encodeURIComponent(branch.name)}`));
  });
  remove.setAttribute("aria-label", `Delete ${branch.name}`);
  const range = branch.restorable_from ? `${branch.restorable_from.slice(0, 19)} to ${branch.restorable_to.slice(0, 19)}` : "nothing archived yet";
  return [label, branch.state, branch.created, bytes(branch.own_bytes), range, branch.expires,
    branch.protected ? "protected" : branch.is_branch ? remove : ""];
}

function showBranches(branches) {
  // Replacing unchanged rows would take the focus from their buttons.
  const state = JSON.stringify([chosen, branches.map((branch) => ({ ...branch, age_s: 0 }))]);
  if (state === shownBranches) return;
  shownBranches = state;
  table("branches", ["Name", "State", "Created (UTC)", "Own size", "Restorable (UTC)", "Expires (UTC)", "Action"], branches.map(branchRow),
    "There is no volume.");
  const parent = byId("from").value || "main";
  byId("from").replaceChildren(...branches.map(({ name }) => new Option(name, name, false, name === parent)));
}

function showStatements(branch, { statements, waits_s: waits }) {
  byId("chosen").textContent = `Top statements and waits of ${branch.name}`;
  byId("url").textContent = branch.url ?? "";
  byId("figures").replaceChildren(...Object.entries(waits).sort((a, b) => b[1] - a[1])
    .map(([kind, time]) => element("div", "card", WAITS[kind] ?? kind, element("b", "", seconds(time)))));
  table("statements", ["Total time", "Calls", "Mean time", "Rows", "Database", "Statement"], statements.map((one) => [
    seconds(one.total_ms / 1000), one.calls, seconds(one.total_ms / 1000 / one.calls), one.rows, one.database, element("td", "code", one.query)]),
  branch.state === "running" ? "No statement has run since the engine started." : "No engine is running.");
}

async function refresh() {
  let problem = actionError;
  try {
    const branches = await call("GET", "");
    const branch = branches.find(({ name }) => name === chosen) ?? branches[0];
    chosen = branch?.name;
    showBranches(branches);
    if (branch?.id != null) showStatements(branch, await call("GET", `/${encodeURIComponent(branch.name)}/statements`));
  } catch (error) {
    problem ||= error.message;
  }
  byId("trouble").hidden = !problem;
  byId("trouble").textContent = problem;
}

async function poll() {
  if (byId("ask").hidden && !document.hidden) await refresh();
  setTimeout(poll, 3000);
}

byId("ask").addEventListener("submit", (event) => {
  event.preventDefault();
  sessionStorage.setItem("token", byId("token").value);
  refresh();
});
byId("create").addEventListener("submit", (event) => {
  event.preventDefault();
  const given = (id) => byId(id).value.trim() || undefined;
  const at = given("at") === "now" ? undefined : given("at");
  act(async () => {
    chosen = (await call("POST", "", { name: given("name"), from: given("from"), at, expires: given("expires") })).name;
    byId("name").value = "";
  });
});
poll();
