// Shows the tree of branches, and creates, compares and deletes them through the API. Names and statements are inserted as text, never as HTML.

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
  const state = [branch.state, branch.masked && "masked", branch.schema_only && "schema only", branch.progress].filter(Boolean).join(", ");
  return [label, state, branch.created, bytes(branch.own_bytes), range, branch.expires,
    branch.protected ? "protected" : branch.is_branch ? remove : ""];
}

function showBranches(branches) {
  // Replacing unchanged rows would take the focus from their buttons.
  const state = JSON.stringify([chosen, branches.map((branch) => ({ ...branch, age_s: 0 }))]);
  if (state === shownBranches) return;
  shownBranches = state;
  table("branches", ["Name", "State", "Created (UTC)", "Own size", "Restorable (UTC)", "Expires (UTC)", "Action"], branches.map(branchRow),
    "There is no volume.");
  for (const [id, first] of [["from", "main"], ["compared", "main"], ["base", ""]]) {
    const selected = byId(id).value || first;
    byId(id).replaceChildren(...(first ? [] : [new Option("its parent", "")]),
      ...branches.map(({ name }) => new Option(name, name, false, name === selected)));
  }
}

/** Shows the outcome of an action: notes, and a table if there are headings. */
function showResult(title, notes = [], headings = [], rows = [], empty = "") {
  byId("result").hidden = false;
  byId("result-title").textContent = title;
  byId("result-notes").replaceChildren(...notes.map((note) => element("li", "", note)));
  table("result-rows", headings, rows, empty);
}

/** Runs an action that takes a while, and says so until it shows its own result. */
function actSlowly(title, action) {
  showResult(title);
  act(() => action().catch((error) => {
    byId("result").hidden = true;
    throw error;
  }));
}

function showReport(title, notes, report) {
  showResult(title, [...notes, ...report.problems.map((problem) => `Problem: ${problem}`), ...report.notes],
    ["Database", "Column", "Type", "Fate", "Rule or reason"],
    report.columns.map((one) => [one.database, one.column, one.type, one.fate, element("td", "code", one.detail)]));
}

function showDiff({ base, branch, changes }) {
  const details = ({ change, attributes }) => attributes.map((one) => (change === "changed"
    ? `${one.name}: ${one.base ?? "none"} → ${one.branch ?? "none"}` : `${one.name}: ${one.base ?? one.branch}`)).join("\n");
  showResult(`The schema of ${branch} compared with ${base}`, [], ["Database", "Change", "Object", "Details"],
    changes.map((one) => [one.database, one.change, one.object, element("td", "code", details(one))]), "The schemas are the same.");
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

const given = (id) => byId(id).value.trim() || undefined;
const time = (id) => (given(id) === "now" ? undefined : given(id));

function creation() {
  const masked = given("contents") === "masked";
  return { name: given("name") ?? "", from: given("from"), at: time("at"), expires: given("expires"), masked,
    schema_only: given("contents") === "schema", keep_unlabelled: masked && byId("unlabelled").checked };
}

function showMaskingOptions() {
  byId("unlabelled-option").hidden = byId("dry-run").hidden = given("contents") !== "masked";
}

byId("contents").addEventListener("change", showMaskingOptions);
byId("create").addEventListener("submit", (event) => {
  event.preventDefault();
  const asked = creation();
  actSlowly(`Creating ${asked.name}…`, async () => {
    const { name, url, password, report } = await call("POST", "", asked);
    chosen = name;
    byId("name").value = "";
    byId("result").hidden = true;
    const notes = password ? [`Its superusers have a new password, which is shown only now: ${url}`] : [];
    if (report) showReport(`Created ${name} with ${report.rows} ${report.rows === 1 ? "row" : "rows"}`, notes, report);
  });
});
byId("dry-run").addEventListener("click", () => {
  const asked = { ...creation(), dry_run: true };
  actSlowly("Checking the rules…", async () => showReport(`Dry run of masking ${asked.from}`, [], await call("POST", "", asked)));
});
byId("compare").addEventListener("submit", (event) => {
  event.preventDefault();
  const path = `/${encodeURIComponent(given("compared") ?? "")}/diff`;
  actSlowly("Comparing…", async () => showDiff(await call("POST", path, { base: given("base"), at: time("base-at") })));
});
showMaskingOptions();
start("Branches", 3, refresh);
