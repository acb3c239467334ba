// The addresses of the cluster that .ci/web-clients has started, and helpers for all programs.
import { env } from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";
import ws from "ws";

// Edge runtimes have this class, and Node.js from version 22.
Object.assign(globalThis, { WebSocket: globalThis.WebSocket ?? ws });

/** Returns the URL for the host with this first label. @param {string} label */
export const urlOf = (label, user = "postgres") => `postgresql://${user}:${env.PASSWORD}@${label}.db.example.test/postgres?sslmode=verify-full`;
export const url = urlOf("main");
/** Returns a URL without TLS. @param {string} address */
export const plainUrl = (address) => `postgresql://postgres:${env.PASSWORD}@${address}/postgres`;

/** Runs one query on a TCP connection of its own, and returns its rows. @param {string} text */
export async function overTcp(text, connectionString = url) {
  const client = new pg.Client({ connectionString }).on("error", () => {});
  await client.connect();
  return (await client.query(text).finally(() => client.end())).rows;
}

/** Waits until `check` returns a true value without an error. @param {string} what @param {() => unknown} check */
export async function until(what, check) {
  let cause;
  for (const deadline = Date.now() + 90_000; Date.now() < deadline; await sleep(200)) {
    try {
      if (await check()) return;
    } catch (error) {
      cause = error;
    }
  }
  throw new Error(`timed out waiting for ${what}`, { cause });
}

/** Runs `count` tasks at once. @template T @param {number} count @param {(index: number) => PromiseLike<T>} task */
export const together = (count, task) => Promise.all(Array.from({ length: count }, (_, index) => task(index)));
