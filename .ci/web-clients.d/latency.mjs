// Prints the median time of a point select over HTTP and over TCP, both without TLS. To have the same overhead, each client writes
// prepared bytes to a kept socket, and reads until the answer ends. Both make the engine parse the query each time.
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { connect } from "node:net";
import pg from "pg";
import { overTcp, plainUrl } from "./common.mjs";

const [WARM_UP, ROUNDS] = [500, 5000];
const url = `${plainUrl("127.0.0.1:5432")}?options=-csextant.volume%3Dmain`;
const query = "select name from points where id = $1";
await overTcp("create table points (id int primary key, name text); insert into points select n, 'point ' || n from generate_series(1, 10000) n; analyze points");

/** Returns a function that times one exchange, in microseconds. @param {import("node:stream").Duplex} socket @param {Buffer} request @param {string} end */
function timer(socket, request, end) {
  return async () => {
    const start = performance.now();
    socket.write(request);
    let answer = "";
    while (!answer.endsWith(end)) answer += (await once(socket, "data"))[0].toString("latin1");
    const time = 1000 * (performance.now() - start);
    if (!answer.includes("point 7")) throw new Error(`unexpected answer: ${answer}`);
    return time;
  };
}

/** Returns a message of PostgreSQL's protocol with a body below 252 bytes. @param {string} tag @param {string} body */
const message = (tag, body) => `${tag}\0\0\0${String.fromCharCode(4 + body.length)}${body}`;
const messages = [message("P", `\0${query}\0\0\0`), message("B", "\0\0\0\0\0\x01\0\0\0\x017\0\0"), message("D", "P\0"), message("E", "\0\0\0\0\0"), message("S", "")];
const body = JSON.stringify({ query, params: ["7"] });
const headers = ["Host: localhost", `Neon-Connection-String: ${url}`, "Neon-Raw-Text-Output: true", "Neon-Array-Mode: true", `Content-Length: ${body.length}`];

// `pg` only logs in.
const client = new pg.Client({ connectionString: url }).on("error", () => {});
await client.connect();
const [tcp, http] = [client.connection.stream.removeAllListeners("data"), connect({ host: "127.0.0.1", port: 443, noDelay: true })];
const timers = [
  timer(http, Buffer.from(["POST /sql HTTP/1.1", ...headers, "", body].join("\r\n")), "}"),
  timer(tcp, Buffer.from(messages.join(""), "latin1"), message("Z", "I")),
];
/** @type {number[][]} */
const times = [[], []];
for (let round = 0; round < WARM_UP + ROUNDS; round++) {
  for (const n of [0, 1]) times[n].push(await timers[n]());
}
const [viaHttp, viaTcp] = times.map((all) => all.slice(WARM_UP).sort((a, b) => a - b)[ROUNDS / 2]);
console.log(`median of ${ROUNDS} point selects: HTTP ${viaHttp.toFixed(0)} µs, TCP ${viaTcp.toFixed(0)} µs, ratio ${(viaHttp / viaTcp).toFixed(2)}`);
tcp.destroy();
http.destroy();
