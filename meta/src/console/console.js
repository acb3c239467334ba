// Polls /console/state every two seconds and renders it. User-supplied strings (names, statements) are inserted as text, never as HTML.

import { byId, bytes, element, request, start, table, trouble } from "./site.js";

const lines = { commits: [], log: [] };
let before = null;

// Formats a duration so that the number and its unit stay on one line.
function time(seconds) {
  if (seconds == null) return "";
  if (seconds < 1) return `${Math.round(seconds * 1000)}\u00a0ms`;
  if (seconds < 120) return `${Math.round(seconds)}\u00a0s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)}\u00a0min` : `${Math.round(seconds / 3600)}\u00a0h`;
}

function figure(name, value, className, line) {
  const card = element("div", "card", name, element("b", className, value));
  if (line && line.length > 1) {
    const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
    const most = Math.max(...line, 1);
    const path = document.createElementNS("http://www.w3.org/2000/svg", "polyline");
    svg.setAttribute("viewBox", `0 0 ${line.length - 1} 1`);
    svg.setAttribute("preserveAspectRatio", "none");
    svg.setAttribute("aria-hidden", "true");
    path.setAttribute("points", line.map((value, at) => `${at},${1 - value / most}`).join(" "));
    svg.append(path);
    card.append(svg);
  }
  return card;
}

// Returns the state of each copy as reported by the writers, grouped by storage node.
function copiesByNode(state) {
  const copies = new Map();
  for (const volume of state.view.volumes) {
    const groups = state.writers[volume.id]?.health?.volume?.groups ?? [];
    for (const placed of volume.pgs) {
      const group = groups.find((group) => group.pg === placed.pg);
      for (const { node, created } of placed.members) {
        const member = group?.members.find((member) => member.node === node);
        const lag = member ? Math.max(0, group.pgcl - member.scl) : 0;
        // A volume without a writer has no reports on its copies, so a copy that receives no log is idle, not faulty.
        const isIdle = !volume.writer && state.view.nodes.some((known) => known.id === node && known.alive);
        const kind = isIdle ? "idle" : !member ? "away" : member.live ? "live" : member.catching_up ? "behind" : "away";
        const words = { live: "accepts log writes", behind: "is catching up", away: "is unreachable, or its engine is",
          idle: created ? "has no engine" : "is created when the volume is first opened" }[kind];
        const text = `${volume.name}, group ${placed.pg}: ${words}, ${bytes(lag)} behind`;
        copies.set(node, [...(copies.get(node) ?? []), { kind, lag, text }]);
      }
    }
  }
  return copies;
}

function showNode(node, copies, health, worst) {
  const state = !node.alive ? ["bad", `silent for ${time(node.silent_ms / 1000)}`]
    : worst ? worst
    : node.draining ? ["busy", copies.length ? "being drained" : "drained"]
    : node.maintenance_s != null ? ["busy", "under maintenance"] : ["good", "up"];
  const lag = Math.max(0, ...copies.map((copy) => copy.lag));
  const squares = copies.slice(0, 96).map((copy) => {
    const square = element("i", `copy ${copy.kind}`);
    square.title = copy.text;
    square.setAttribute("role", "img");
    square.setAttribute("aria-label", copy.text);
    return square;
  });
  const space = health ? `log ${bytes(health.log_bytes ?? 0)}, pages ${bytes(health.page_bytes ?? 0)}` : "";
  return element("div", "card", `Node ${node.id} `, element("span", state[0], state[1]),
    element("div", "soft", node.addr), element("div", "", ...squares),
    element("div", "soft", copies.length ? `copies: ${copies.length}, ${bytes(lag)} behind` : node.draining ? "draining: no copies" : "spare: no copies"),
    element("div", "soft", space));
}

function showZones(state) {
  const copies = copiesByNode(state);
  const zones = [...new Set(state.view.nodes.map((node) => node.az))].sort();
  byId("zones").replaceChildren(...zones.map((zone) => element("div", "zone", element("h3", "", `Zone ${zone}`),
    ...state.view.nodes.filter((node) => node.az === zone)
      .map((node) => showNode(node, copies.get(node.id) ?? [], state.nodes[node.id], worstAbout(state, `storage node ${node.id} `))))));
}

// The metadata leader's health check decides what is wrong. The page has no rules of its own.
const findings = (state) => state.health?.findings ?? [];
const colours = { critical: "bad", warning: "busy", notice: "soft" };

// Returns the colour and the text of the most severe finding whose subject starts with `who`.
function worstAbout(state, who) {
  const found = findings(state).find((finding) => finding.who.startsWith(who));
  return found && [colours[found.severity], found.what];
}

function runbookLink(address) {
  const link = element("a", "", address);
  link.href = `console/runbooks/${encodeURIComponent(address.split("#")[1])}`;
  return link;
}

function showFindings(state) {
  const cards = findings(state).map(({ severity, who, for_s, what, writes, data, todo, runbook }) => element("div", "card",
    element("strong", colours[severity], severity.toUpperCase()), ` ${who}${for_s ? ` for ${time(for_s)}` : ""}: ${what}`,
    element("div", "", `${writes}. ${data}. ${todo}.`), element("div", "soft", "Runbook: ", runbookLink(runbook))));
  if (!state.health) cards.push(element("p", "busy", "The metadata leader has no recent findings. Run sextant health."));
  else if (state.health.omitted) cards.push(element("p", "soft", `sextant health lists ${state.health.omitted} more.`));
  else if (findings(state).every(({ severity }) => severity === "notice")) cards.unshift(element("p", "good", "The cluster is healthy."));
  byId("findings").replaceChildren(...cards);
}

function archiveFigure(state) {
  if (!Object.values(state.nodes).some((health) => health?.archive)) return figure("Archive", "none", "");
  if (!state.health) return figure("Archive", "not checked", "");
  return state.health.backups_impaired ? figure("Archive", "has problems", "bad") : figure("Archive", "up to date", "good");
}

function showFigures(state) {
  const writers = Object.values(state.writers);
  const sum = (name) => writers.reduce((sum, writer) => sum + (writer[name] ?? 0), 0);
  const now = { at: Date.now(), commits: sum("commits"), log: writers.reduce((sum, writer) => sum + (writer.health?.vdl ?? 0), 0) };
  if (before) {
    const seconds = Math.max(0.1, (now.at - before.at) / 1000);
    for (const name of ["commits", "log"]) {
      // An engine's counters reset to zero when it restarts.
      lines[name].push(Math.max(0, (now[name] - before[name]) / seconds));
      if (lines[name].length > 60) lines[name].shift();
    }
  }
  before = now;
  const waits = Math.max(0, ...writers.map((writer) => writer.oldest_wait_s ?? 0));
  const nodes = state.view.nodes;
  const alive = nodes.filter((node) => node.alive).length;
  const members = state.view.members;
  const heard = members.filter((member) => (member.silent_ms ?? 0) < 3000).length;
  byId("figures").replaceChildren(
    figure("Commits a second", Math.round(lines.commits.at(-1) ?? 0), "", lines.commits),
    figure("Log a second", bytes(lines.log.at(-1) ?? 0), "", lines.log),
    figure("Oldest commit that waits", time(waits), waits > 1 ? "bad" : "good"),
    figure("Storage nodes", `${alive} of ${nodes.length}`, alive < nodes.length ? "bad" : "good"),
    figure("Metadata members", `${heard} of ${members.length}`, heard < members.length ? "bad" : "good"),
    archiveFigure(state));
}

function showTables(state) {
  table("volumes", ["Name", "Engine", "Standbys", "Epoch", "Groups", "Durable to", "Restorable (UTC)", "State"], state.view.volumes.map((volume) => {
    const health = state.writers[volume.id]?.health;
    const isUnopened = volume.pgs.every((group) => group.members.every((member) => !member.created));
    const worst = worstAbout(state, `volume "${volume.name}"`);
    const verdict = worst?.[0] === "bad" ? worst : volume.paused ? ["good", "paused until a client connects"]
      : !volume.writer ? ["soft", isUnopened ? "not opened yet" : "no engine has it open"]
      : state.health ? ["good", "can be written"] : ["soft", "not checked"];
    const span = state.health?.restorable.find(([name]) => name === volume.name)?.[1];
    const writer = volume.writer ? `${volume.writer.instance} at ${volume.writer.advertise}` : "";
    const standbys = state.view.standbys.filter((standby) => standby.volume === volume.id).map(({ instance, advertise }) => {
      const replica = health?.replicas?.find((replica) => replica.instance === instance);
      return `${instance} at ${advertise}${replica ? `, ${time(replica.lag_ms / 1000)} behind` : ""}`;
    });
    return [volume.name, writer, standbys.join("; "), volume.epoch, volume.pgs.length, health?.vdl ?? "",
      span ? `${span.from} to ${span.to}` : "", element("td", verdict[0], verdict[1])];
  }), "There is no volume.");
  const sessions = Object.values(state.writers).flatMap((writer) => writer.sessions ?? []);
  const refused = Object.values(state.writers).map((writer) => writer.sessions_error).find(Boolean);
  const order = { active: 0, "idle in transaction": 1, idle: 2 };
  sessions.sort((a, b) => order[a.state] - order[b.state] || b.state_s - a.state_s);
  table("statements", ["Session", "User", "Client", "State", "For", "Transaction", "Locks", "Statement"],
    sessions.slice(0, 100).map((session) => [session.pid, session.user, session.client, session.state, time(session.state_s),
      time(session.transaction_s), session.locks || "", element("td", "code", session.query ?? "")]),
    refused ?? "Nobody is connected.");
  table("events", ["Time", "What", "Now", "Before"], state.events.slice(-100).reverse().map((event) => [
    new Date(event.at_ms).toLocaleString(), event.subject, event.now ?? "gone", event.was]), "Nothing is recorded yet.");
}

function show(state) {
  byId("cluster").textContent = `cluster ${state.view.cluster}, led by metadata member ${state.view.leader}, term ${state.view.term}`;
  trouble("");
  showFindings(state);
  showFigures(state);
  showZones(state);
  showTables(state);
}

start("Cluster", 2, () => request("console/state").then(show).catch((error) => trouble(error.message)));
