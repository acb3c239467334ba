// Requests meet the router's memory budget, an idle branch and killed writers.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { env, kill } from "node:process";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Pool, neon } from "@neondatabase/serverless";
import { overTcp, plainUrl, together, until, url, urlOf } from "./common.mjs";

const options = { timeout: 300_000 };
const MIB = 1 << 20;
/** The default of web_memory_bytes. */
const BUDGET = 256 * MIB;
const sql = neon(url);
const data = `${env.SCRATCH}/data`;
/** @param {string[]} words */
const sextant = (...words) => JSON.parse(execFileSync(`${env.SEXTANT}`, [...words, "--data", data, "--output", "json"], { encoding: "utf8" }));
/** Returns a size from the router's status, in bytes. @param {string} name */
const memory = (name) => 1024 * Number(readFileSync(`/proc/${env.ROUTER_PID}/status`, "utf8").match(`${name}:\\s*(\\d+)`)?.[1]);

test("a request wakes an idle branch over each transport", options, async () => {
  await overTcp("create table inherited as select 1 as one");
  sextant("branch", "create", "idle", "--idle", "1s");
  const pool = new Pool({ connectionString: urlOf("idle") });
  const query = "update inherited set one = one + 1 returning one";
  const overSocket = async () => (await pool.query(query).finally(() => pool.end())).rows;
  const overHttp = () => neon(urlOf("idle")).query(query);
  for (const [index, request] of [overHttp, overSocket, overHttp].entries()) {
    await until("the branch to stop", () => sextant("endpoint", "list")[0].state === "idle");
    assert.deepEqual(await request(), [{ one: index + 2 }]);
  }
  assert.deepEqual(await overTcp("table inherited"), [{ one: 1 }]);
});

test("large bodies, responses and errors stay within the memory budget", options, async (t) => {
  const before = memory("RssAnon");
  const large = "x".repeat(9 * MIB);
  await assert.rejects(sql`select ${large}::text, ${large}::text`, /status 413/);
  await assert.rejects(sql`create table unsent as select 1`.then(() => sql`delete from unsent returning repeat('x', ${11 * MIB})`), /status 507/);
  assert.equal((await overTcp("table unsent")).length, 1);
  const kinds = [
    async () => assert.ok((await sql`select ${large}::text as echo`)[0].echo === large),
    async () => assert.equal((await sql`select repeat('x', 1024) from generate_series(1, 9000)`).length, 9000),
    async () => assert.equal(await sql`select repeat('x', ${large.length})::int`.catch((error) => error.code ?? Promise.reject(error)), "22P02"),
  ];
  let refused = 0;
  const isRefused = (/** @type {Error} */ error) => (error.message.includes("status 503") ? ++refused : Promise.reject(error));
  for (const kind of kinds) {
    await together(32, async () => {
      while (await kind().catch(isRefused)) await sleep(1000);
    });
  }
  const grown = memory("VmHWM") - memory("RssFile") - before;
  t.diagnostic(`the router grew by ${Math.round(grown / MIB)} MiB of ${BUDGET / MIB}, and refused ${refused} requests`);
  assert.ok(grown <= BUDGET, "the router has exceeded its budget");
});

test("batches that wait for a row do not withhold memory from its owner", options, async () => {
  await overTcp("create table counter as select 0 as n");
  const fetchOptions = { signal: AbortSignal.timeout(30_000) };
  const rows = (/** @type {number} */ count) => sql`select repeat('x', 1000) from generate_series(1, ${count}::int)`;
  const owner = sql.transaction([sql`update counter set n = n + 1`, sql`select pg_sleep(4)`, rows(9000)], { fetchOptions });
  const others = sleep(1000).then(() => together(15, () => sql.transaction([rows(200), sql`update counter set n = n + 1`], { fetchOptions })));
  await Promise.all([owner, others]);
  assert.deepEqual(await overTcp("table counter"), [{ n: 16 }]);
});

/** Returns the process of the writer, if it has a replica that can take over. */
async function writer() {
  /** @type {{role: string, address: string, pid: number}[]} */
  const engines = JSON.parse(readFileSync(`${data}/cluster.json`, "utf8")).children.filter((/** @type {any} */ child) => child.role === "engine");
  const states = await together(2, (n) => overTcp("select pg_is_in_recovery() as follows", plainUrl(engines[n].address)));
  const writers = engines.filter((_, n) => !states[n][0].follows);
  return writers.length === 1 ? writers[0].pid : undefined;
}

test("a batch commits as its answer says while writers are killed", options, async (t) => {
  await overTcp("create table parts (batch int)");
  /** The numbers of rows that each outcome allows. @type {Record<string, number[]>} */
  const allowed = { committed: [3], 40001: [0], "57P03": [0], "08007": [0, 3] };
  /** @type {string[]} */
  const outcomes = [];
  let isDone = false;
  const clients = together(6, async () => {
    while (!isDone) {
      const batch = outcomes.push("") - 1;
      const insert = () => sql`insert into parts values (${batch})`;
      const sent = sql.transaction([insert(), sql`select pg_sleep(0.02)`, insert(), insert()]);
      outcomes[batch] = await sent.then(() => "committed", (error) => error.code ?? error.message);
    }
  });
  try {
    for (let kills = 0; kills <= 5; kills++) {
      const from = outcomes.length;
      await until("further commits", () => outcomes.slice(from + 20).includes("committed"));
      if (kills < 5) await until("a writer with a replica", () => writer().then((pid) => pid && kill(pid, "SIGKILL")));
    }
  } finally {
    isDone = true;
    await clients;
  }
  const counts = new Map((await overTcp("select batch, count(*)::int from parts group by 1")).map((row) => [row.batch, row.count]));
  t.diagnostic([...new Set(outcomes)].map((outcome) => `${outcome}: ${outcomes.filter((one) => one === outcome).length}`).join(", "));
  outcomes.forEach((outcome, batch) => {
    const count = counts.get(batch) ?? 0;
    assert.ok(allowed[outcome]?.includes(count), `batch ${batch} ended with "${outcome}", and has ${count} rows`);
  });
});
