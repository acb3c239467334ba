// Draws an engine's load history as a stacked chart, and lists the statements and blockers of the period that the user selects.

import { byId, element, request, start, table, trouble } from "./site.js";

/**
 * @typedef {Record<string, number>} Waits
 * @typedef {{ database: string, user: string, application: string, query: string } | null} Statement
 * @typedef {{ from: number, to: number, bar_s: number, bars: { start: number, waits: Waits }[],
 *   statements: { sessions: number, waits: Waits, statement: Statement }[],
 *   blockers: { sessions: number, pid: number, state: string | null, statement: Statement }[] }} Report
 */

const engines = /** @type {HTMLSelectElement} */ (byId("engine"));
const span = /** @type {HTMLSelectElement} */ (byId("span"));
/** The report that the chart shows. It stands still while a period is selected. @type {Report | null} */
let chart = null;
/** The bars at which the selection began and ends. @type {[number, number] | null} */
let selection = null;
/** The number of the latest refresh. The answer to an earlier one is dropped. */
let latest = 0;

/** @param {number} seconds */
const clock = (seconds) => new Date(seconds * 1000).toLocaleString();
/** @param {Waits} waits */
const total = (waits) => Object.values(waits).reduce((sum, sessions) => sum + sessions, 0);
/** @param {Report} report */
const barCount = (report) => Math.ceil((report.to - report.from) / report.bar_s);
/** @param {string} wait */
const colour = (wait) => `wait ${wait.split(":")[0].toLowerCase()}`;
/** @param {Waits} waits */
const listed = (waits) => Object.entries(waits).sort((a, b) => b[1] - a[1])
  .map(([wait, sessions]) => `${wait} ${sessions.toFixed(2)}`).join(", ");

/** @param {Report} report */
function showChart(report) {
  const peak = Math.max(0, ...report.bars.map((bar) => total(bar.waits)));
  const top = Math.max(1, Math.ceil(peak));
  const bars = Array.from({ length: barCount(report) }, () => element("div", ""));
  for (const { start: at, waits } of report.bars) {
    const bar = bars[(at - report.from) / report.bar_s];
    bar.title = `${clock(at)}: ${listed(waits)}`;
    for (const [wait, sessions] of Object.entries(waits)) {
      bar.appendChild(element("i", colour(wait))).style.height = `${(100 * sessions) / top}%`;
    }
  }
  byId("bars").replaceChildren(...bars);
  byId("peak").textContent = `The scale ends at ${top}, and a bar is ${report.bar_s} s. Click or drag to select a period.`;
  byId("axis").replaceChildren(element("span", "", clock(report.from)), element("span", "", clock(report.to)));
  const kinds = new Set(report.bars.flatMap((bar) => Object.keys(bar.waits).map((wait) => wait.split(":")[0])));
  byId("waits").replaceChildren(...[...kinds].sort().map((kind) => element("span", "", element("i", colour(kind)), ` ${kind} `)));
}

/** @param {Statement} statement @param {string} otherwise */
const cells = (statement, otherwise) => [statement?.user, statement?.application, statement?.database,
  statement ? element("td", "code", statement.query) : otherwise];

/** @param {Report} report */
function showPeriod(report) {
  const who = ["User", "Application", "Database"];
  byId("period").textContent = `Statements from ${clock(report.from)} to ${clock(report.to)}`;
  table("statements", ["Sessions", "Waits", ...who, "Statement"], report.statements.map(({ sessions, waits, statement }) => [
    sessions.toFixed(2), listed(waits), ...cells(statement, "other statements")]), "No session was active.");
  table("blockers", ["Blocked sessions", "Session", "State", ...who, "Last statement"], report.blockers.map(({ sessions, pid, state, statement }) => [
    sessions.toFixed(2), pid || "", state, ...cells(statement, "a prepared transaction or background work")]), "No session waited for a lock.");
}

async function listEngines() {
  /** @type {{ path: string, name: string }[]} */
  const all = await request("console/engines");
  if (all.map(({ path }) => path).join() === [...engines.options].map(({ value }) => value).join()) return;
  const chosen = engines.value;
  engines.replaceChildren(...all.map(({ path, name }) => new Option(name, path, false, path === chosen)));
}

async function refresh() {
  const own = ++latest;
  try {
    if (!selection) await listEngines();
    if (!engines.value) throw new Error("No engine is running. An engine keeps its load history in memory.");
    let [from, to] = [-Number(span.value), 0];
    if (selection && chart) {
      from = chart.from + Math.min(...selection) * chart.bar_s;
      to = chart.from + (Math.max(...selection) + 1) * chart.bar_s;
    }
    /** @type {Report} */
    const report = await request(`console/load/${engines.value}/${from}/${to}`);
    if (own !== latest) return;
    if (!selection) showChart((chart = report));
    showPeriod(report);
    trouble("");
  } catch (error) {
    if (own === latest) trouble(/** @type {Error} */ (error).message);
  }
}

/** @param {[number, number] | null} bars */
function select(bars) {
  latest += 1;
  selection = bars;
  byId("selection").hidden = !bars;
  byId("all").toggleAttribute("disabled", !bars);
  if (!bars || !chart) return;
  const percent = 100 / barCount(chart);
  byId("selection").style.left = `${Math.min(...bars) * percent}%`;
  byId("selection").style.width = `${(Math.abs(bars[1] - bars[0]) + 1) * percent}%`;
}

/** @param {Report} report @param {number} bar */
const within = (report, bar) => Math.max(0, Math.min(barCount(report) - 1, Math.floor(bar)));

/** @param {PointerEvent} event */
function drag(event) {
  const isStart = event.type === "pointerdown";
  if (!chart || !(isStart || byId("chart").hasPointerCapture(event.pointerId))) return;
  byId("chart").setPointerCapture(event.pointerId);
  const { left, width } = byId("bars").getBoundingClientRect();
  const bar = within(chart, ((event.clientX - left) / width) * barCount(chart));
  select([isStart || !selection ? bar : selection[0], bar]);
}

byId("chart").addEventListener("pointerdown", drag);
byId("chart").addEventListener("pointermove", drag);
byId("chart").addEventListener("pointerup", refresh);
byId("chart").addEventListener("keydown", (event) => {
  const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
  if (!chart || !step) return;
  const bar = within(chart, (selection?.[1] ?? barCount(chart)) + step);
  select([event.shiftKey && selection ? selection[0] : bar, bar]);
  refresh();
});
for (const [control, event] of /** @type {const} */ ([[engines, "change"], [span, "change"], [byId("all"), "click"]])) {
  control.addEventListener(event, () => {
    select(null);
    refresh();
  });
}
start("Load", 3, refresh);
