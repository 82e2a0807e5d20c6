// Calls a service by name in several lanes, and prints a `Call` for each attempt. It sets no timeout, so a
// lane whose connection hangs prints nothing more.
import { once } from "node:events";
import { Agent, get } from "node:http";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { Pool } from "pg";
import {
  type Call,
  type ClientKind,
  LANES,
  monotonicMs,
  REDIS_PASSWORD,
} from "./route-client-calls.ts";

const PAUSE_MS = 100;
const HOST_NAME = "current_setting('test.host') AS name";

/** Makes one attempt after the other, for ever. */
type Lane = (report: (startMs: number, outcome: string) => void) => Promise<never>;

const print = (call: Call) => process.stdout.write(`${JSON.stringify(call)}\n`);
const codeOf = (error: NodeJS.ErrnoException) => error.code ?? error.message;

/** Like an application's transactions, these keep a connection whose statement has failed. */
function pooled(host: string, statement: string): Lane {
  const pool = new Pool({ host, user: "postgres", max: LANES, idleTimeoutMillis: 0 });
  pool.on("connect", (client) =>
    client.on("error", (error) => print({ startMs: monotonicMs(), outcome: codeOf(error) })),
  );
  // The listener above has reported it.
  pool.on("error", () => undefined);
  return async (report) => {
    for (;;) {
      const startMs = monotonicMs();
      const client = await pool.connect().catch((error) => report(startMs, codeOf(error)));
      if (client) {
        const answer = client.query<{ name: string }>(statement);
        report(startMs, await answer.then(({ rows }) => rows[0]?.name ?? "no row", codeOf));
      }
      // Holding the connection gives each lane one of its own.
      await sleep(PAUSE_MS);
      if (client) client.release();
    }
  };
}

/** Node replaces an idle connection silently when it is reset, so that is reported as `reconnected`. */
function http(keepAlive: boolean): Lane {
  return async (report) => {
    const agent = new Agent({ keepAlive, maxSockets: 1 });
    for (let isFirst = true; ; isFirst = false) {
      const startMs = monotonicMs();
      const request = get("http://api.shop.ringwall.internal:8080/", { agent });
      const answer = once(request, "response").then(([response]) => text(response));
      report(startMs, await answer.catch(codeOf));
      if (keepAlive && !isFirst && !request.reusedSocket) report(startMs, "reconnected");
      await sleep(PAUSE_MS);
    }
  };
}

/** Keeps its connection until that ends. Each host's Redis has a file that is named after the host. */
const redis: Lane = async (report) => {
  const write = `AUTH ${REDIS_PASSWORD}\r\nINCR writes\r\nCONFIG GET dbfilename\r\n`;
  for (;;) {
    let startMs = monotonicMs();
    const socket = connect(6379, "cache.shop.ringwall.internal");
    let refusal: string | undefined;
    try {
      socket.write(write);
      for await (const line of createInterface({ input: socket })) {
        if (line.startsWith("-")) refusal = line.slice(1).split(" ")[0];
        if (!line.endsWith(".rdb")) continue;
        report(startMs, refusal ?? line.slice(0, -".rdb".length));
        await sleep(PAUSE_MS);
        [startMs, refusal] = [monotonicMs(), undefined];
        socket.write(write);
      }
      report(startMs, "closed");
    } catch (error) {
      // The cast is safe: only the socket throws.
      report(startMs, codeOf(error as NodeJS.ErrnoException));
    }
    socket.on("error", () => undefined).destroy();
    await sleep(PAUSE_MS);
  }
};

const KINDS: Readonly<Record<ClientKind, () => Lane>> = {
  writer: () =>
    pooled("db.shop.ringwall.internal", `INSERT INTO writes DEFAULT VALUES RETURNING ${HOST_NAME}`),
  reader: () => pooled("replica.shop.ringwall.internal", `SELECT ${HOST_NAME}`),
  "http-fresh": () => http(false),
  "http-kept": () => http(true),
  redis: () => redis,
};

// The cast is safe: route-client.ts passes this type.
const run = KINDS[process.argv[2] as ClientKind]();
for (let lane = 0; lane < LANES; lane += 1)
  void run((startMs, outcome) => void print({ lane, startMs, outcome }));
process.stdin.resume().once("end", () => process.exit(0));
