import { globSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Message } from "@ringwall/actor";
import type { Bus } from "@ringwall/bus";
import { eventually, type NatsServer } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { Readers } from "../../../packages/runtime/bus/src/driver/readers.ts";
import { allCurrent, leaderOf, NatsCluster } from "../../support/chaos/nats-cluster.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const COMMITS = 5;
const SEQUENCES = Array.from({ length: COMMITS }, (_, at) => at + 1);
/** NATS places each reader on a random replica. One run in 190,000 spares the damaged one. */
const READERS = 30;
const DEADLINE_MS = 120_000;

/** Stops a server, flips a bit in one commit on its disk, and starts it. */
async function damage(node: NatsServer, sequence: number, bus: Bus): Promise<void> {
  // After a crash, the server would check its store, and repair it from its Raft log.
  await node.shutDown();
  const [block = ""] = globSync(join(node.storeDir, "jetstream/*/streams/rw-CONFIG/msgs/1.blk"));
  const bytes = readFileSync(block);
  const at = bytes.indexOf(`change number ${sequence}`);
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  writeFileSync(block, bytes);
  await node.restart();
  await allCurrent(bus);
}

async function makeLeader(server: string, bus: Bus): Promise<void> {
  const request = JSON.stringify({ placement: { preferred: server } });
  const elect = async () => {
    if ((await leaderOf(bus, "rw-CONFIG")) === server) return true;
    await bus.nc.request("$JS.API.STREAM.LEADER.STEPDOWN.rw-CONFIG", request, { timeout: 5000 });
    return false;
  };
  await eventually("the election", () => elect().catch(() => false), Boolean, DEADLINE_MS);
}

/** Reads CONFIG with many readers. Returns the distinct results, and the skips that they reported. */
async function readOften(bus: Bus): Promise<{ results: string[]; skips: string[] }> {
  const seen: Message[] = [];
  const skips = new Set<string>();
  const deliver = (message: Message) => void seen.push(message);
  const readers = new Readers(bus, { full: false, deliver, whenRoom: (call) => call() }, "test", {
    skipped: (server, sequence) => skips.add(`${server} ${sequence}`),
  });
  const ids = Array.from({ length: READERS }, (_, at) => `reader-${at}`);
  try {
    for (const reader of ids) {
      readers.follow({ kind: "follow", reader, stream: "CONFIG", filters: [], from: "all" });
    }
    const countDone = () => seen.filter(({ kind }) => kind === "caught-up").length;
    await eventually("every reader's end", countDone, (done) => done === READERS, DEADLINE_MS);
  } finally {
    readers.close();
  }
  const records = seen.filter((each) => each.kind === "record");
  const results = ids.map((id) =>
    records.flatMap(({ reader, record }) => (reader === id ? [record.sequence] : [])).join(),
  );
  return { results: [...new Set(results)], skips: [...skips].sort() };
}

it("reads a commit that is damaged on one server from the others, and names that server", async () => {
  await using stack = new AsyncDisposableStack();
  const { nodes, url } = stack.adopt(await NatsCluster.start(), (each) => each.stop());
  const [first, second, third] = nodes as [NatsServer, NatsServer, NatsServer];
  const settings = { "control-plane": { args: ["--replicas", "3"] } };
  const plane = stack.use(await ControlPlane.start({ nats: first, url, settings }));
  const { bus, operator } = plane;
  const commit = (number: number) => {
    const text = `kind: Inventory\nname: all\nselector:\n  app: [a${number}]\nmode: visibility\n`;
    return operator.commit(
      [{ path: "policy/inventory/all/inventory.yaml", text }],
      `change number ${number}`,
    );
  };
  const doctor = async () => (await plane.ringwall(["doctor"])).stdout.replace(/\s+/g, " ");
  for (const number of SEQUENCES) await commit(number);
  await plane.stop();
  await allCurrent(bus);

  const server = `test-${third.port}`;
  await damage(third, 2, bus);
  await makeLeader(server, bus);
  expect(await readOften(bus)).toEqual({ results: [SEQUENCES.join()], skips: [`${server} 2`] });
  await plane.startAll();
  await plane.ready();
  await commit(COMMITS + 1);
  expect(await operator.commits()).toBe(COMMITS + 1);
  const advice = await doctor();
  expect(advice).toContain(`commit 2 is damaged on ${server}`);
  expect(advice).not.toContain("accept-state");

  await third.kill();
  renameSync(join(third.storeDir, "jetstream"), join(third.storeDir, "jetstream.damaged"));
  await third.restart();
  const isRepaired = (text: string) =>
    text.includes("3 of 3 servers are current") && !text.includes("not checked: the");
  await eventually("the repair", doctor, isRepaired, DEADLINE_MS);
  await plane.stop();

  // A commit that most servers lack must not block the readers for ever.
  for (const node of [first, second]) await damage(node, 3, bus);
  const { results } = await readOften(bus);
  expect(["1,2,3,4,5,6", "1,2,4,5,6"]).toEqual(expect.arrayContaining(results));
}, 600_000);
