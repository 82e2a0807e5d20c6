/**
 * Estimates a lower bound for the `peer1000` case of the `peer` benchmark, without services or
 * agents. It stores one record, then one per partition (64) twice, as for RENDERED and VERSIONS;
 * each stage starts when the previous one has been read. It then sends a plain message to 1,000
 * receivers, 20 of which add an nftables set element (needs root). Nothing is computed, decoded,
 * checked or synced. The bound is approximate, because stages could overlap and replies are
 * awaited.
 */
import { spawn } from "node:child_process";
import { setTimeout } from "node:timers/promises";
import { type Bus, connectBus } from "@ringwall/bus";
import { PARTITIONS } from "@ringwall/streams";
import { accessTo, startNats } from "@ringwall/testkit";
import { Fleet } from "./fanout/fleet.ts";
import { plainRound } from "./fanout/plain.ts";
import { plainSubjects } from "./fanout/protocol.ts";
import { percentiles, report, reportMachine } from "./harness.ts";

const PLACES = 1000;
const KERNELS = 20;
const ROUNDS = 20;
const SETTLE_MS = 100;
/** Roughly the size of one partition's record. */
const RECORD = new Uint8Array(1000);

/** Runs the benchmark and prints one line. */
export async function bench(): Promise<void> {
  reportMachine("peer-floor");
  const server = await startNats();
  const bus = await connectBus({ ...server.access, name: "bench" });
  const agents = await connectBus({ ...(await accessTo(server.url, "agents")), name: "plain" });
  const fleet = new Fleet();
  const kernels = Array.from({ length: KERNELS }, (_, place) => kernel(agents, place));
  try {
    await fleet.order({ kind: "start", url: server.url, agents: PLACES, connections: PLACES / 50 });
    await fleet.order({ kind: "plain" });
    const logs = [await log(bus, "a", 1), await log(bus, "b"), await log(bus, "c")];
    const times: number[] = [];
    const logged: number[] = [];
    for (let round = 0; round < ROUNDS; round += 1) {
      await setTimeout(SETTLE_MS);
      const stepped = kernels.map(({ next }) => next());
      const sinceMs = performance.now();
      for (const pass of logs) await pass();
      logged.push(performance.now() - sinceMs);
      await Promise.all([plainRound(agents, PLACES, "bare"), ...stepped]);
      times.push(performance.now() - sinceMs);
    }
    const [p50, best, logsP50] = [
      percentiles(times).p50,
      Math.min(...times),
      percentiles(logged).p50,
    ];
    report({
      bench: "peer-floor",
      case: "peer1000",
      unit: "ms",
      samples: ROUNDS,
      p50: Math.round(p50),
      best: Math.round(best),
      logsP50: Math.round(logsP50),
    });
  } finally {
    for (const { stop } of kernels) stop();
    fleet.stop();
    await Promise.all([bus.close(), agents.close()]);
    await server.stop();
  }
}

/**
 * Creates a stream. Returns a function that stores records in it and waits until they are consumed.
 */
async function log({ nc, jsm }: Bus, name: string, records = PARTITIONS) {
  const [subject, inbox] = [`bench.${name}`, `bench-read.${name}`];
  await jsm.streams.add({ name: `bench-${name}`, subjects: [`${subject}.*`] });
  let read: () => void = () => undefined;
  nc.subscribe(inbox, { callback: () => read() });
  await jsm.consumers.add(`bench-${name}`, { deliver_subject: inbox, ack_policy: "none" });
  return () =>
    new Promise<void>((resolve) => {
      let open = records;
      read = () => {
        open -= 1;
        if (open === 0) resolve();
      };
      for (let each = 0; each < records; each += 1) nc.publish(`${subject}.${each}`, RECORD);
    });
}

/** Starts nft in a new network namespace. Each message to receiver `place` adds a set element. */
function kernel({ nc }: Bus, place: number) {
  const nft = spawn("unshare", ["--net", "nft", "-i"], {
    env: { ...process.env, HOME: "/dev/null" },
  });
  nft.stdin.write("add table inet t; add set inet t s { type ipv4_addr; }\n");
  let members = 0;
  nc.subscribe(plainSubjects("bare", place).down, {
    callback: () => {
      members += 1;
      // The output of `describe` signals that the preceding command has finished.
      nft.stdin.write(`add element inet t s { 10.0.0.${members} }\ndescribe ip ttl\n`);
    },
  });
  const next = () =>
    new Promise((resolve, reject) => {
      nft.stdout.removeAllListeners("data").once("data", resolve);
      nft.stderr.removeAllListeners("data").once("data", (words) => reject(new Error(`${words}`)));
    });
  return { next, stop: () => nft.stdin.end() };
}
