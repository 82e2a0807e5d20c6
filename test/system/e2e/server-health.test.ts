import { once } from "node:events";
import { globSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import type { Message } from "@ringwall/actor";
import { connectBus } from "@ringwall/bus";
import { keysIn } from "@ringwall/keys";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { Readers } from "../../../packages/runtime/bus/src/driver/readers.ts";
import { SmallDisk } from "../../support/chaos/small-disk.ts";
import { chained } from "../../support/vitest/chained.ts";
import { LoopbackCluster } from "./loopback-cluster.ts";

const WAIT = { timeout: 100_000, interval: 1000 };
const READERS = 12;
const LAST_MARKER = "the-last-commit";
const MARKER = "a-commit-that-gets-damaged";

describe("the health of three servers", { timeout: 400_000 }, () => {
  chained();

  const cluster = new LoopbackCluster();
  const { A, B, C } = cluster.hosts;
  const alerts: string[] = [];
  const unresolved = new Set<string>();
  const receiver = createServer(async (request, response) => {
    const { alertId, event, status, text } = Object(await json(request));
    alerts.push(`${event} ${status} ${text}`);
    if (status === "firing") unresolved.add(alertId);
    else unresolved.delete(alertId);
    response.end();
  });
  const sinkHost = () => `127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  const failures = async (flags?: string) =>
    (await cluster.doctor(flags)).filter(({ verdict }) => verdict === "fail");
  const findings = async (flags?: string) =>
    (await failures(flags)).map(({ found }) => found).join("\n");
  const check = async () => {
    const { code, stdout } = await cluster.shell.run("ringwall status --check --context monitor");
    return `${code} ${stdout.replaceAll(/\s+/g, " ")}`;
  };
  const commit = (name: string) => {
    const url = `http://${sinkHost()}/${name}`;
    const sink = { kind: "AlertSink", name: "pager", url };
    writeFileSync(join(cluster.shell.home, "sink.yaml"), JSON.stringify(sink));
    return cluster.retry(`ringwall apply -f sink.yaml -m ${name}`);
  };
  const startServices = (host: string) =>
    cluster.startServices(host, `RINGWALL_ALERT_DELAY_MS=1000 RINGWALL_ALERT_HOSTS=${sinkHost()}`);
  const damageOnC = (marker: string) => {
    // A replica that has caught up from the others can start with a later block.
    const blocks = globSync(
      join(cluster.directory, C, "data/jetstream/*/streams/rw-CONFIG/msgs/*.blk"),
    );
    const block = blocks.find((each) => readFileSync(each).includes(marker));
    if (block === undefined) throw new Error(`${C} lacks ${marker}; its blocks are [${blocks}]`);
    const bytes = readFileSync(block);
    const at = bytes.indexOf(marker);
    bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
    writeFileSync(block, bytes);
  };
  const emptyStoreOfC = async () => {
    await cluster.kill(C);
    rmSync(join(cluster.directory, C, "data"), { recursive: true });
    cluster.startNats(C);
    await cluster.healthy();
  };
  /** NATS places readers at random, so some of these start on the leader's own replica. */
  async function expectReadersReachEndUnder(leader: string): Promise<void> {
    const keys = keysIn(join(cluster.directory, "keys/admin"));
    const bus = await connectBus({ url: `nats://${A}:14222`, keys, name: "test" });
    onTestFinished(() => bus.close());
    const moveLeader = async () => {
      const { cluster: now } = await bus.streamInfo("rw-CONFIG");
      if (now?.leader !== leader) await bus.nc.request("$JS.API.STREAM.LEADER.STEPDOWN.rw-CONFIG");
      return now?.leader;
    };
    await expect.poll(moveLeader, { ...WAIT, timeout: 30_000 }).toBe(leader);
    const delivered = new Map<string, number>();
    const ends: (number | undefined)[] = [];
    const deliver = (message: Message) => {
      if (message.kind === "record") delivered.set(message.reader, message.record.sequence);
      if (message.kind === "caught-up") ends.push(delivered.get(message.reader));
    };
    const readers = new Readers(bus, { full: false, deliver, whenRoom: (call) => call() }, "test");
    onTestFinished(() => readers.close());
    for (let at = 0; at < READERS; at += 1)
      readers.follow({
        kind: "follow",
        reader: `${at}`,
        stream: "CONFIG",
        filters: [],
        from: "all",
      });
    await expect.poll(() => ends.length, WAIT).toBe(READERS);
    expect(new Set(ends)).toEqual(new Set([(await bus.streamInfo("rw-CONFIG")).state.last_seq]));
    readers.close();
  }

  beforeAll(async () => {
    await once(receiver.listen(0, "127.0.0.1"), "listening");
    await cluster.install();
    for (const host of [A, B, C]) cluster.startNats(host);
    for (const host of [A, B]) startServices(host);
    await cluster.must("ringwall operator add monitor --role monitor");
    for (const name of ["first", MARKER, "third"]) await commit(name);
  }, 400_000);

  afterAll(async () => {
    receiver.close();
    await cluster[Symbol.asyncDispose]();
  });

  it("stays green during writes", async () => {
    await cluster.healthy();
    const stop = cluster.shell.start("while :; do ringwall token create --id web-1 || :; done &");
    for (let round = 0; round < 3; round += 1) expect(await failures()).toEqual([]);
    await stop();
    await expect.poll(check, WAIT).toMatch(/^0 3 of 3 servers are current all /);
  });

  it("names a stopped server in doctor, status, a metric and an alert", async () => {
    await cluster.stopNats(C);
    const down = `${C} is down or unreachable`;
    const risk = "2 of 3 servers are current; one more failure would stop changes";
    await expect.poll(() => findings(), WAIT).toBe(`${down}\n${risk}`);
    await expect.poll(check, WAIT).toContain(`6 ${down} ${risk}`);
    expect(await cluster.must("ringwall status")).toContain(`servers        ${down}`);
    expect(await findings("--context monitor")).toContain(down);
    await expect.poll(() => cluster.metrics(A), WAIT).toContain(`server="${C}",kind="down"} 1`);
    await expect.poll(() => alerts.join(), WAIT).toContain(`Server unhealthy: ${down}`);
  });

  it("says that the quorum is gone, and draws no conclusion from timeouts", async () => {
    await cluster.kill(B);
    await expect.poll(check, WAIT).toMatch(/^6 .*the quorum is gone/);
    await expect.poll(() => findings(), WAIT).toContain(`${B} is down`);
    const checks = JSON.stringify(await cluster.doctor());
    for (const text of ["the quorum is gone", `${B} is down`, `${C} is down`])
      expect(checks).toContain(text);
    expect(checks).not.toMatch(/topology|accept-state --/);
    await expect.poll(() => alerts.join(), WAIT).toMatch(/quorum-lost firing .*the quorum is gone/);
    // The next run of this instance must resolve the alert.
    await cluster.kill(A, ["services"]);
    startServices(A);
  });

  it("names the server whose copy of a commit is damaged", async () => {
    damageOnC(MARKER);
    for (const host of [B, C]) cluster.startNats(host);
    const damaged = new RegExp(`commit 2 is damaged on ${C}|${C} differs from the other servers`);
    await expect.poll(() => findings(), WAIT).toMatch(damaged);
    expect(JSON.stringify(await failures())).not.toContain("accept-state --");
    await expect.poll(check, WAIT).toMatch(damaged);
  });

  it("is green again once that server's store is emptied", async () => {
    await emptyStoreOfC();
    await expect.poll(check, WAIT).toMatch(/^0 3 of 3/);
    for (const event of ["quorum-lost", "server-unhealthy"])
      await expect.poll(() => alerts.join(), WAIT).toContain(`${event} resolved`);
    await expect.poll(() => [...unresolved], WAIT).toEqual([]);
  });

  it("names the server whose copy of the last commit is damaged, and loses nothing", async () => {
    await commit(LAST_MARKER);
    await cluster.healthy();
    await cluster.stopNats(C);
    damageOnC(LAST_MARKER);
    cluster.startNats(C);
    const damaged = new RegExp(`commit \\d+ is damaged on ${C}`);
    await expect.poll(() => findings(), WAIT).toMatch(damaged);
    await expect.poll(check, WAIT).toMatch(damaged);
    await expectReadersReachEndUnder(C);
    await emptyStoreOfC();
    await commit("after-the-repair");
    expect(await cluster.must("ringwall history")).toMatch(
      new RegExp(`after-the-repair.*${LAST_MARKER}`, "s"),
    );
  });

  it("names an instance whose clock is wrong", async () => {
    const preload = join(cluster.shell.home, "clock.cjs");
    writeFileSync(preload, "const { now } = Date; Date.now = () => now() + 180_000;");
    cluster.startServices(C, `RINGWALL_INSTANCE=fast NODE_OPTIONS=--require=${preload}`);
    const wrong = /the clock of \S+ \(instance fast\) is 1\d\d s ahead/;
    await expect.poll(() => findings(), WAIT).toMatch(wrong);
    await expect.poll(check, WAIT).toMatch(wrong);
  });

  it.runIf(process.getuid?.() === 0)("names a server whose disk is full", async () => {
    const disk = await SmallDisk.mount(64);
    if (typeof disk === "string") throw new Error(disk);
    onTestFinished(() => cluster.kill(C).then(() => disk.unmount()));
    await cluster.kill(C);
    rmSync(join(cluster.directory, C, "data"), { recursive: true });
    symlinkSync(disk.directory, join(cluster.directory, C, "data"));
    cluster.startNats(C);
    await cluster.healthy();
    await disk.fill();
    const writeAndCheck = () => commit(`full-${Date.now()}`).then(() => findings());
    await expect.poll(writeAndCheck, WAIT).toContain(`${C} has disabled its store`);
    await expect.poll(check, WAIT).toContain(`${C} has disabled its store`);
  });
});
