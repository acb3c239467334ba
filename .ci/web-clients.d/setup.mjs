// Waits for the router, creates the table of the drivers, and makes the volume ask for passwords.
import { readFileSync } from "node:fs";
import { env } from "node:process";
import { overTcp, until } from "./common.mjs";

await until("the router", () => overTcp("select"));
await overTcp(readFileSync("migrations/0000_items.sql", "utf8"));
await overTcp(["create role ann login", "create role bob login", "alter role postgres"].map((start) => `${start} password '${env.PASSWORD}'`).join(";"));
