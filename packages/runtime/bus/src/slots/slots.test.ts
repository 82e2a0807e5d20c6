import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fromBinary } from "@bufbuild/protobuf";
import { eventually, type NatsServer, startNats } from "@ringwall/test-server";
import { WorkloadPolicySchema } from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { type Bus, connectBus } from "../index.ts";

interface Writer {
  readonly child: ChildProcess;
  readonly name: string;
  owned: string[];
  readonly ended: Promise<number | null>;
}

let nats: NatsServer;
let bus: Bus;
let writers: Writer[] = [];

beforeEach(async () => {
  nats = await startNats();
  bus = await connectBus({ ...nats.access, name: "test" });
});
afterEach(async () => {
  for (const { child } of writers) {
    child.kill("SIGCONT");
    child.kill("SIGKILL");
  }
  await Promise.all(writers.map(({ ended }) => ended));
  writers = [];
  await bus.close();
  await nats.stop();
});

function startWriter(name: string): Writer {
  const script = join(import.meta.dirname, "../testing/slot-writer.ts");
  const child = spawn(process.execPath, [script, ...nats.flags, "--instance", name], {
    stdio: ["ignore", "pipe", "inherit"],
    env: { ...process.env, RINGWALL_LOG_LEVEL: "warn" },
  });
  const ended = new Promise<number | null>((resolve) => child.once("exit", resolve));
  const writer: Writer = { child, name, owned: [], ended };
  createInterface({ input: child.stdout }).on("line", (line) => {
    const said: unknown = JSON.parse(line);
    if (typeof said === "object" && said !== null && "owned" in said) {
      writer.owned = said.owned as string[]; // slot-writer.ts prints this shape.
    }
  });
  writers.push(writer);
  return writer;
}

const owns = (writer: Writer, count: number) =>
  eventually(
    `${writer.name} owning ${count}`,
    () => writer.owned.length,
    (owned) => owned === count,
  );

/** Looks at both writers at once, because each can briefly own four slots while they rebalance. */
const shareEvenly = (one: Writer, two: Writer) =>
  eventually(
    "four different slots for each writer",
    () => [one.owned, two.owned],
    (both) => both.every(({ length }) => length === 4) && new Set(both.flat()).size === 8,
  );

/** Reads all counters of the log and checks that each follows the one before it. */
async function checkCounters(): Promise<Map<string, string[]>> {
  const counters = new Map<string, bigint>();
  const by = new Map<string, string[]>();
  const { state } = await bus.jsm.streams.info("rw-VERSIONS");
  for (let seq = state.first_seq; seq <= state.last_seq; seq += 1) {
    const message = await bus.jsm.streams.getMessage("rw-VERSIONS", { seq });
    if (message === null) throw new Error(`message ${seq} is missing`);
    const { version } = fromBinary(WorkloadPolicySchema, message.data);
    expect(version).toBe((counters.get(message.subject) ?? 0n) + 1n);
    counters.set(message.subject, version);
    by.set(message.subject, [...(by.get(message.subject) ?? []), message.header.get("By")]);
  }
  return by;
}

describe("slots", () => {
  it("all go to a single fresh instance", async () => {
    const one = startWriter("one");
    await owns(one, 8);
  });

  it("are split evenly, taken over after a kill, and have one writer at a time", async () => {
    const one = startWriter("one");
    await owns(one, 8);
    const two = startWriter("two");
    await shareEvenly(one, two);
    one.child.kill("SIGKILL");
    await owns(two, 8);
    await checkCounters();
  });

  it("are handed over when an instance is told to stop", async () => {
    const [one, two] = [startWriter("one"), startWriter("two")];
    await shareEvenly(one, two);
    one.child.kill("SIGTERM");
    expect(await one.ended).toBe(0);
    await owns(two, 8);
    await checkCounters();
  });

  it("are taken from a frozen instance, which corrupts nothing when it resumes", {
    tags: "core",
  }, async () => {
    const [one, two] = [startWriter("one"), startWriter("two")];
    await shareEvenly(one, two);
    one.child.kill("SIGSTOP");
    await owns(two, 8);
    one.child.kill("SIGCONT");
    await owns(two, 4);
    await owns(one, 4);
    const by = await checkCounters();
    expect(by.size).toBe(8);
  });

  it("are reassigned after a server restart loses the leases", async () => {
    const [one, two] = [startWriter("one"), startWriter("two")];
    await shareEvenly(one, two);
    await nats.kill();
    await eventually("both giving up", () => one.owned.length + two.owned.length === 0);
    await nats.restart();
    await bus.whenConnected(60_000);
    await shareEvenly(one, two);
    await checkCounters();
  });
});
