// Each driver must give the same rows and errors as with `pg` over TCP. Only the last test changes a driver's setting.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Pool, neon, neonConfig } from "@neondatabase/serverless";
import { PrismaNeon, PrismaNeonHTTP } from "@prisma/adapter-neon";
import { PrismaPg } from "@prisma/adapter-pg";
import prisma from "@prisma/client";
import { createClient, createPool } from "@vercel/postgres";
import { eq } from "drizzle-orm";
import { drizzle as drizzleHttp } from "drizzle-orm/neon-http";
import { migrate as migrateHttp } from "drizzle-orm/neon-http/migrator";
import { drizzle as drizzleSocket } from "drizzle-orm/neon-serverless";
import { migrate as migrateSocket } from "drizzle-orm/neon-serverless/migrator";
import { drizzle as drizzleTcp } from "drizzle-orm/node-postgres";
import { integer, jsonb, numeric, pgTable, text, timestamp } from "drizzle-orm/pg-core";
import { Kysely, PostgresDialect } from "kysely";
import { NeonDialect } from "kysely-neon";
import pg from "pg";
import { overTcp, plainUrl, together, url, urlOf } from "./common.mjs";

const options = { timeout: 120_000 };
const config = { connectionString: url, allowExitOnIdle: true };
const item = { id: 1, name: 'é "😀" \\', price: "12.5", tags: ["a,b", "NULL", ""], doc: { k: [1, null] }, at: new Date(1e12) };
const other = { ...item, id: 2 };
const ERROR_FIELDS = "message code severity detail hint position internalPosition internalQuery where schema table column dataType constraint";

/** Returns what an application can learn from an error, which Drizzle wraps. @param {any} error @returns {object} */
const fieldsOf = (error) => (error.cause ? fieldsOf(error.cause) : Object.fromEntries(ERROR_FIELDS.split(" ").map((name) => [name, error[name] ?? null])));
/** @param {PromiseLike<unknown>} query */
const failure = (query) => query.then(() => assert.fail("the query must fail"), fieldsOf);

/**
 * Runs a scenario with each client on an empty table. All must have the result of the first.
 * @template T @param {(client: T) => Promise<unknown>} scenario @param {T[]} clients
 */
async function compare(scenario, clients) {
  const results = [];
  for (const client of clients) {
    await overTcp("delete from items");
    results.push([await scenario(client), await overTcp("select * from items order by id")]);
    assert.deepEqual(results.at(-1), results[0], `client ${results.length} differs from the first`);
  }
}

/** @typedef {(text: string, values: unknown[]) => Promise<any>} Query */
/** @param {Query} query */
async function statements(query) {
  const rows = async (/** @type {string} */ text, /** @type {unknown[]} */ ...values) => {
    const { command, rowCount, rows, fields } = await query(text, values);
    return { command, rowCount, rows, fields: fields.map((/** @type {object} */ field) => ({ ...field })) };
  };
  const insert = () => rows("insert into items values ($1, $2, $3, $4, $5, $6) returning *", ...Object.values(item));
  return [
    await insert(),
    // The driver within @vercel/postgres would send a Buffer as JSON.
    await rows("select $1::bytea a, $2::bool b, $3::int8 c, $4::int[] d, $5::text e", "\\x00ff", true, 2n ** 62n, [[1], [null]], null),
    await rows("select 'NaN'::float8 a, date '2024-02-29' b, interval '1 day 2 s'::text c, point(1, 2) d, chr(1) e, 1 twice, 2 twice"),
    await rows("select n, repeat('é', n) from generate_series(1, 1000) n"),
    await rows("update items set name = $1 where id = 0", ""),
    await rows("do $$ begin raise notice 'ignored'; end $$"),
    await failure(insert()),
    await failure(rows("insert into items (id) values (3)")),
    await failure(rows("select nme from items")),
    await failure(rows("select $1::int", "x")),
    await failure(rows("do $$ begin perform missing(); end $$")),
  ];
}

test("@neondatabase/serverless and @vercel/postgres have the rows and errors of pg", options, async () => {
  const pools = [new pg.Pool(config), new Pool(config), createPool({ connectionString: urlOf("main-pooler") })];
  const [vercel, client] = [createPool({ connectionString: urlOf("main-pooler") }), createClient({ connectionString: url })];
  await client.connect();
  /** @type {Query} */
  const tagged = (text, values) => {
    const parts = text.split(/\$\d/);
    return vercel.sql(Object.assign(parts, { raw: parts }), .../** @type {any[]} */ (values));
  };
  const sockets = [...pools, client].map((/** @type {any} */ one) => one.query.bind(one));
  await compare(statements, [...sockets, neon(url, { fullResults: true }).query, tagged]).finally(() => together(4, (n) => [...pools, client][n].end()));
});

test("a batch has its modes, and a wrong password its code", options, async () => {
  const sql = neon(url, { arrayMode: true });
  const shown = ["isolation", "read_only", "deferrable"].map((mode) => sql`select current_setting(${`transaction_${mode}`})`);
  assert.deepEqual((await sql.transaction(shown, { isolationLevel: "Serializable", readOnly: true, deferrable: true })).flat(2), ["serializable", "on", "on"]);
  const wrong = url.replace("@", "x@");
  const expected = await failure(overTcp("select", wrong));
  assert.deepEqual(await failure(neon(wrong)`select`), expected);
  assert.deepEqual(await failure(new Pool({ connectionString: wrong }).query("select")), expected);
});

test("Kysely has the same queries and tables", options, async () => {
  /** @param {import("kysely").Dialect} dialect */
  async function scenario(dialect) {
    const db = /** @type {Kysely<any>} */ (new Kysely({ dialect }));
    const insert = () => db.insertInto("items").values(item).returningAll().execute();
    const update = () => db.updateTable("items").set({ price: 3 }).where("id", "in", [1, 2]).execute();
    return [await insert(), await failure(insert()), await update(), await db.introspection.getTables()];
  }
  await compare(scenario, [new PostgresDialect({ pool: new pg.Pool(config) }), new NeonDialect({ neon: neon(url) })]);
});

test("Prisma has the same queries over both transports, and transactions over WebSocket", options, async () => {
  // The class is generated, so the linter does not know it.
  const { PrismaClient } = /** @type {any} */ (prisma);
  const clients = [new PrismaPg(config), new PrismaNeon(config), new PrismaNeonHTTP(url, {})].map((adapter) => new PrismaClient({ adapter }));
  const codeOf = (/** @type {{code: string}} */ error) => error.code;
  /** @param {any} db */
  async function queries(db) {
    const created = await db.items.create({ data: item });
    // The adapter for HTTP does not translate errors.
    assert.equal(await db.items.create({ data: item }).catch(codeOf), db === clients[2] ? "23505" : "P2002");
    return JSON.stringify([created, await db.items.findMany({ where: { tags: { has: "a,b" } } }), await db.items.aggregate({ _sum: { price: true } })]);
  }
  /** @param {any} db */
  async function transactions(db) {
    const create = (/** @type {object[]} */ ...all) =>
      db.$transaction((/** @type {any} */ tx) => Promise.all(all.map((data) => tx.items.create({ data }))), { maxWait: 60_000, timeout: 60_000 });
    await create(item);
    assert.equal(await create(other, item).catch(codeOf), "P2002");
  }
  await compare(queries, clients)
    .then(() => compare(transactions, clients.slice(0, 2)))
    .finally(() => together(3, (n) => clients[n].$disconnect()));
});

test("two roles that alternate find no state of earlier requests", options, async () => {
  for (let round = 0; round < 200; round++) {
    const user = round % 2 ? "ann" : "bob";
    const sql = neon(urlOf("main", user), { arrayMode: true });
    const found = await sql`select current_user, coalesce(current_setting('app.who', true), ''), to_regclass('mine'), set_config('app.who', ${user}, false)`;
    assert.deepEqual(found, [[user, "", null, user]]);
    if (round % 25 === 0) await sql`create temp table mine ()`;
  }
});

// Drizzle replaces the driver's parsers of dates for the whole process, so its tests follow the others.
test("Drizzle migrates once over each transport", options, async () => {
  const migrations = { migrationsFolder: "migrations" };
  const socket = drizzleSocket(new Pool(config));
  for (const migrate of [() => migrateSocket(socket, migrations), () => migrateHttp(drizzleHttp(url), migrations)]) {
    await overTcp("drop table if exists items; drop schema if exists drizzle cascade");
    await migrate();
    await migrate();
    assert.deepEqual(await overTcp("select count(*)::int, (select max(at) from items) from drizzle.__drizzle_migrations"), [{ count: 1, max: null }]);
  }
  await socket.$client.end();
});

test("Drizzle has the same queries, and its batches are transactions", options, async () => {
  const items = pgTable("items", { id: integer(), name: text(), price: numeric(), tags: text().array(), doc: jsonb(), at: timestamp({ withTimezone: true }) });
  /** @param {any} db */
  async function scenario(db) {
    /** @param {(db: any) => unknown[]} queries */
    const atomically = (queries) => db.batch?.(queries(db)) ?? db.transaction((/** @type {any} */ tx) => Promise.all(queries(tx)));
    return [
      await db.insert(items).values(item).returning(),
      await atomically((db) => [db.update(items).set({ price: "1" }).where(eq(items.id, 1)).returning(), db.select().from(items)]),
      await failure(atomically((db) => [db.insert(items).values(other), db.insert(items).values(item)])),
    ];
  }
  const socket = drizzleSocket(new Pool(config));
  await compare(scenario, [drizzleTcp(new pg.Pool(config)), drizzleHttp(url), socket]).finally(() => socket.$client.end());
});

test("the guide's settings reach the port of `sextant dev`", options, async () => {
  Object.assign(neonConfig, { fetchEndpoint: "http://127.0.0.1:5469/sql", wsProxy: "127.0.0.1:5469/v2", useSecureWebSocket: false });
  const local = plainUrl("localhost");
  const pool = new Pool({ connectionString: local });
  assert.deepEqual(await neon(local)`select 1 as one`, [{ one: 1 }]);
  assert.deepEqual((await pool.query("select 1 as one").finally(() => pool.end())).rows, [{ one: 1 }]);
});
