/**
 * A resolver and its clients, cheap enough to leave the processor to the agent. The first label of a
 * name is its address in hexadecimal digits. Usage: `traffic.ts MODE ARGUMENT…`; a client prints JSON.
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { encode } from "dns-packet";
import { percentiles } from "../../support/timing.ts";

const LABEL_OFFSET = 13;
/** An A record for the name in the question, with a TTL of 300, up to its address. */
const RECORD = Buffer.from("c00c000100010000012c0004", "hex");
/** 198.18.0.0/15 */
const [FIRST_ADDRESS, ADDRESS_COUNT] = [0xc6120000, 2 ** 17];
const LOST_AFTER_MS = 5000;
const SAMPLES = 2000;
const IN_FLIGHT = 64;
const LOAD_MS = 3000;

const allowed = encode({ questions: [{ type: "A", name: "00000000.allowed.test" }] });
const other = encode({ questions: [{ type: "A", name: "00000000.unruled.test" }] });
const waiting = new Map<number, () => void>();
const socket = createSocket("udp4", (answer) => waiting.get(answer.readUInt16BE())?.());
let serial = 0;

const KINDS = ["direct", "no rule", "known address", "new address"] as const;
const [mode, trusted = "", untrusted = ""] = process.argv.slice(2);

/** Returns the milliseconds until the answer, or infinity. A query is never repeated. */
function ask(kind: (typeof KINDS)[number]): Promise<number> {
  const id = ++serial & 0xffff;
  const query = Buffer.from(kind === "no rule" ? other : allowed);
  const address = FIRST_ADDRESS + (kind === "new address" ? serial % ADDRESS_COUNT : 0);
  query.writeUInt16BE(id);
  query.write(address.toString(16), LABEL_OFFSET);
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, LOST_AFTER_MS, Number.POSITIVE_INFINITY);
    const startMs = performance.now();
    waiting.set(id, () => {
      resolve(performance.now() - startMs);
      clearTimeout(timer);
      waiting.delete(id);
    });
    socket.send(query, 53, kind === "direct" ? untrusted : trusted);
  });
}

async function serve(): Promise<object[]> {
  for (const address of [trusted, untrusted]) {
    const server = createSocket("udp4", (query, from) => {
      const data = Buffer.from(query.toString("latin1", LABEL_OFFSET, LABEL_OFFSET + 8), "hex");
      const answer = Buffer.concat([query, RECORD, data]);
      answer.writeUInt16BE(0x8000, 2);
      answer.writeUInt16BE(1, 6);
      server.send(answer, from.port, from.address);
    });
    await once(server.bind(53, address), "listening");
  }
  process.stdout.write("\n");
  await once(process.stdin.resume(), "end");
  return [];
}

/** The kinds take turns, so that noise affects them alike. Each query finds the agent idle. */
async function latency(): Promise<object[]> {
  const series = KINDS.map((kind) => ({ kind, times: [] as number[] }));
  for (let n = 0; n < SAMPLES; n++) {
    for (const { kind, times } of series) {
      times.push(Math.round(1000 * (await ask(kind))));
      await sleep(1);
    }
  }
  const direct = percentiles(series[0]?.times ?? []).p50;
  return series.map(({ kind, times }) => {
    const { p50, p99 } = percentiles(times);
    return { kind, unit: "us", p50, p99, added: p50 - direct };
  });
}

async function throughput(): Promise<object[]> {
  const lines: object[] = [];
  for (const kind of KINDS) {
    const endMs = performance.now() + LOAD_MS;
    const counts = { answered: 0, lost: 0 };
    const keepAsking = async () => {
      while (performance.now() < endMs) {
        const outcome = Number.isFinite(await ask(kind)) ? "answered" : "lost";
        counts[outcome] += 1;
      }
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, keepAsking));
    lines.push({ kind, perSecond: Math.round((1000 * counts.answered) / LOAD_MS), ...counts });
  }
  return lines;
}

/** Asks about 500 times a second until the input ends. */
async function steady(): Promise<object[]> {
  const asked: Promise<number>[] = [];
  const timer = setInterval(() => asked.push(ask("known address")), 2);
  process.stdout.write("\n");
  await once(process.stdin.resume(), "end");
  clearInterval(timer);
  const times = (await Promise.all(asked)).filter(Number.isFinite);
  return [
    {
      queries: asked.length,
      lost: asked.length - times.length,
      over100Ms: times.filter((ms) => ms > 100).length,
      longestMs: Math.round(Math.max(...times)),
    },
  ];
}

await once(socket.bind(), "listening");
// After a hang, the answers of a whole second arrive together.
socket.setRecvBufferSize(1 << 22);
const run = [serve, latency, throughput, steady].find(({ name }) => name === mode);
process.stdout.write(JSON.stringify(await run?.()), () => process.exit());
