// Shows the tree of branches, and creates and deletes them through the API. Names and statements are inserted as text, never as HTML.

import { byId, bytes, element, request, start, table, trouble } from "./cluster/site.js";

const WAITS = { commits: "Waiting for commits", storage_reads: "Waiting for storage reads", locks: "Waiting for locks" };
let chosen = "main";
let shownBranches = "";
// The error of the user's last action, which stays until the next one.
let actionError = "";

const seconds = (count) => (count < 1 ? `${(count * 1000).toPrecision(3)}\u00a0ms` : `${count.toFixed(1)}\u00a0s`);

const call = (method, path, body) => request(`api/v1/branches${path}`, method, body);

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
  trouble(problem);
}

byId("create").addEventListener("submit", (event) => {
  event.preventDefault();
  const given = (id) => byId(id).value.trim() || undefined;
  const at = given("at") === "now" ? undefined : given("at");
  act(async () => {
    chosen = (await call("POST", "", { name: given("name"), from: given("from"), at, expires: given("expires") })).name;
    byId("name").value = "";
  });
});
start("Branches", 3, refresh);
