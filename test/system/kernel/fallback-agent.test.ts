/** What a real agent with default settings does with SSH and DNS, after an upgrade from 0.8.0. */
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import {
  PREVIOUS_COMMIT,
  unpackRelease,
} from "../../release/compatibility/released-agent/unpack-release.ts";
import { withResolvConf } from "../../support/kernel/agent-process.ts";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { Lab } from "../../support/lab/lab.ts";
import { chained } from "../../support/vitest/chained.ts";
import { kernelSuite } from "./kernel-suite.ts";

const ruleset = (rules: string) => `{ kind: Ruleset, name: db, scope: role=db, ${rules} }`;

kernelSuite("an upgraded agent's SSH and DNS", () => {
  chained();

  let lab: Lab;
  let release: string;
  const db = () => lab.host("db");
  const settings = () => ({
    wrapper: withResolvConf(lab.file("resolv.conf")),
    args: ["--flow-interval-ms", "1000"],
  });
  const flowTableAge = async () =>
    /since_\w+/.exec(await db().nft("list table inet ringwall_seen_out"))?.[0];

  beforeAll(async () => {
    release = await unpackRelease(PREVIOUS_COMMIT);
    const ports = [22, 53, 80, 6443].map((port) => ({ protocol: "tcp", port }) as const);
    lab = await Lab.start({ hosts: { resolver: {}, other: {} }, ports });
    await writeFile(lab.file("resolv.conf"), `nameserver ${lab.host("resolver").address()}\n`);
    await lab.addHost("db", { labels: "role=db" });
    await lab.apply(ruleset("rules: [{ peers: [10.1.0.0/16], ports: [80] }], outbound: []"));
    db().startAgent({
      ...settings(),
      main: join(release, "services/agent/src/main.ts"),
      environment: { RINGWALL_ALWAYS_ACCEPT: "tcp/22" },
    });
    await lab.synced();
    await lab.ringwall("mode db enforced --wait");
  });

  afterAll(async () => {
    await lab?.[Symbol.asyncDispose]();
    await rm(release, { recursive: true, force: true });
  });

  it("the upgrade closes DNS to other servers, and keeps the recorded flows", async () => {
    expect(await lab.probe("db", "other", 53, ANSWER_MS)).toBe("open");
    await expect.poll(flowTableAge, { timeout: ANSWER_MS }).toBeDefined();
    const before = await flowTableAge();
    await db().stopAgent();
    db().startAgent(settings());
    await lab.shows("get workloads db --json", /"fallback": ?"tcp\/22"/);
    await lab.synced();
    expect(await lab.probe("db", "other", 53)).toBe("silent");
    expect(await lab.probe("db", "resolver", 53, ANSWER_MS)).toBe("open");
    await expect
      .poll(() => db().nft("list table inet ringwall_seen_out"), { timeout: ANSWER_MS })
      .toContain("upgraded_");
    expect(await flowTableAge()).toBe(before);
  });

  it("flows show SSH through the fallback, and DNS only to other servers", async () => {
    expect(await lab.probe("db", "other", 53)).toBe("silent");
    expect(await lab.probe("db", "resolver", 53, ANSWER_MS)).toBe("open");
    expect(await lab.probe("other", "db", 22, ANSWER_MS)).toBe("open");
    await lab.shows("flows db", /22\/tcp.*fallback/);
    const sent = await lab.shows("flows db --outbound", /10\.1\.0\.2.* 53\/tcp/);
    expect(sent).not.toContain(lab.host("resolver").address());
  });

  it("the host is DEGRADED while a new resolver cannot be stored", async () => {
    const stored = join(db().stateDir, "exemptions.json");
    await rm(stored);
    await mkdir(join(stored, "obstacle"), { recursive: true });
    await writeFile(lab.file("resolv.conf"), `nameserver ${lab.host("other").address()}\n`);
    await lab.shows("get workloads db", /DEGRADED.*exemptions not updated: cannot store/s);
    await expect.poll(() => lab.probe("db", "other", 53), { timeout: ANSWER_MS }).toBe("open");
    await rm(stored, { recursive: true });
    await lab.synced();
  });

  it("a rule for port 22 that selects no workload closes the port", async () => {
    const rules = "{ peers: [10.1.0.0/16], ports: [80] }, { peers: [role=bastion], ports: [22] }";
    await lab.apply(ruleset(`rules: [${rules}]`), "--override=no bastion yet", "--wait");
    expect(await lab.probe("other", "db", 22)).toBe("silent");
    expect(await lab.probe("other", "db", 80, ANSWER_MS)).toBe("open");
  });

  it("the node baseline of 0.8.0 leaves the API server open, until its rule is renamed", async () => {
    const baseline = (rule: string) =>
      `{ kind: Ruleset, name: kubernetes-nodes, scope: role=db, rules: [{ name: ${rule}, peers: [role=db], ports: [6443] }] }`;
    await db().stopAgent();
    db().startAgent({ ...settings(), args: ["--fallback-ports", "ssh,tcp/6443"] });
    await lab.shows("get workloads db --json", /"fallback": ?"tcp\/22,tcp\/6443"/);
    expect(await lab.ringwall("apply - --wait", baseline("api-server"))).toContain(
      "[fallback-open]",
    );
    expect(await lab.probe("other", "db", 6443, ANSWER_MS)).toBe("open");
    const question = `explain ${lab.host("other").address()} db 6443/tcp`;
    expect(await lab.json(question)).toMatchObject({ by: "fallback" });
    await lab.ringwall("apply - --wait --override=renamed", baseline("api"));
    expect(await lab.probe("other", "db", 6443)).toBe("silent");
  });
});
