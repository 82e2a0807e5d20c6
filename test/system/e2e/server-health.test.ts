import { once } from "node:events";
import { globSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { SmallDisk } from "../../support/chaos/small-disk.ts";
import { LoopbackCluster } from "./loopback-cluster.ts";

const WAIT = { timeout: 100_000, interval: 1000 };
const MARKER = "a-commit-that-gets-damaged";

// The tests share one cluster and run in order.
describe("the health of three servers", { timeout: 400_000 }, () => {
  const cluster = new LoopbackCluster();
  const { A, B, C } = cluster.hosts;
  const alerts: string[] = [];
  const receiver = createServer(async (request, response) => {
    const { event, status, text } = Object(await json(request));
    alerts.push(`${event} ${status} ${text}`);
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

  beforeAll(async () => {
    await once(receiver.listen(0, "127.0.0.1"), "listening");
    await cluster.install();
    for (const host of [A, B, C]) cluster.startNats(host);
    const settings = `RINGWALL_ALERT_DELAY_MS=1000 RINGWALL_ALERT_HOSTS=${sinkHost()}`;
    for (const host of [A, B]) cluster.startServices(host, settings);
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
  });

  it("names the server whose copy of a commit is damaged", async () => {
    const [block = ""] = globSync(
      join(cluster.directory, C, "data/jetstream/*/streams/rw-CONFIG/msgs/1.blk"),
    );
    const bytes = readFileSync(block);
    const at = bytes.indexOf(MARKER);
    bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
    writeFileSync(block, bytes);
    for (const host of [B, C]) cluster.startNats(host);
    const damaged = new RegExp(`commit 2 is damaged on ${C}|${C} differs from the other servers`);
    await expect.poll(() => findings(), WAIT).toMatch(damaged);
    expect(JSON.stringify(await failures())).not.toContain("accept-state --");
    await expect.poll(check, WAIT).toMatch(damaged);
  });

  it("is green again once that server's store is emptied", async () => {
    await cluster.kill(C);
    rmSync(join(cluster.directory, C, "data"), { recursive: true });
    cluster.startNats(C);
    await cluster.healthy();
    await expect.poll(check, WAIT).toMatch(/^0 3 of 3/);
    for (const event of ["quorum-lost", "server-unhealthy"])
      await expect.poll(() => alerts.join(), WAIT).toContain(`${event} resolved`);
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
  });
});
