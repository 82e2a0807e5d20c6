import { type ChildProcess, spawn } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FileStore } from "@ringwall/agent";
import { inNetns, Netlab, runTool } from "@ringwall/devenv";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { eventually, testKeys } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { cleanEnvironment, MAIN } from "../../support/cli/command.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { EVERYBODY, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { chained } from "../../support/vitest/chained.ts";
import { kernelSuite } from "./kernel-suite.ts";
import { sendRaw } from "./raw-packets.ts";

kernelSuite("ringwall agent", () => {
  chained();

  let lab: Netlab;
  let server: Machine;
  let caller: Machine;
  let stateDir: string;
  let running: ChildProcess;
  const digest = () => bodyDigest(policy());
  const policy = () =>
    enforced(
      [{ id: "web/tcp", to: "tcp 80", from: [caller.cidr()] }],
      [
        {
          outbound: "shop/database",
          v4: "240.1.2.3",
          splits: [
            { key: "version=v1", weight: 3, endpoints: ["tcp/10.1.0.2:5432@5432"] },
            { key: "version=v2", weight: 1, endpoints: ["tcp/10.1.0.3:5432@5432"] },
          ],
        },
      ],
    );

  beforeAll(async () => {
    lab = await Netlab.open("k");
    const ports = [{ protocol: "tcp", port: 80 }] as const;
    server = await Machine.add(lab, "server", { addresses: ["10.1.0.1/16"], ports });
    caller = await Machine.add(lab, "caller", { addresses: ["10.1.0.2/16"] });
    stateDir = await mkdtemp(join(tmpdir(), "ringwall-command-"));
    const files = new FileStore("server", stateDir);
    await files.save({
      workload: "server",
      epoch: 1n,
      digest: digest(),
      inputs: undefined,
      policy: policy(),
    });
  });

  afterAll(async () => {
    running?.kill("SIGKILL");
    for (const machine of [server, caller]) await machine?.[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
    await rm(stateDir, { recursive: true, force: true });
  });

  const command = (...args: readonly string[]) =>
    inNetns(server.host.netns, [process.execPath, MAIN, "--json", "agent", ...args]);
  const place = () => ["--state-dir", stateDir];
  const read = async (...args: readonly string[]): Promise<unknown> => {
    const [binary = "ip", ...rest] = command(...args, ...place());
    return JSON.parse(await runTool(binary, rest));
  };

  it("run starts the agent with the given options, and status shows its policy", async () => {
    const bus = ["--nats-url", "nats://10.1.255.254:4222"];
    const [binary = "ip", ...rest] = command(
      "run",
      ...bus,
      "--workload",
      "server",
      ...place(),
      "--backend",
      "nftables",
    );
    const keys = join(await testKeys(), "everything");
    const env = { ...cleanEnvironment(), RINGWALL_KEYS: keys };
    running = spawn(binary, rest, { stdio: "ignore", env });
    await eventually(
      "it enforces",
      () => server.backend.current(),
      (found) => found?.digest === digest(),
      60_000,
    );
    expect(await read("status")).toMatchObject({
      workload: "server",
      stored: { version: 1, mode: "enforced", rules: 1, peers: 1, routes: 1 },
      inForce: digest(),
      agrees: true,
      faults: [],
    });
  });

  it("counters lists packets per rule, and those that no rule allows", async () => {
    await caller.peer.try({ protocol: "tcp", address: server.address(), port: 80 });
    await caller.peer.try({ protocol: "tcp", address: server.address(), port: 81 });
    expect(await read("counters")).toMatchObject({
      rules: [{ id: "web/tcp", rule: "web", allows: "tcp 80 from 1 peer", packets: 1 }],
      others: expect.arrayContaining([{ rule: "denied", allows: "", packets: expect.any(Number) }]),
      notAllowed: [{ source: "10.1.0.2", port: 81 }],
    });
  });

  const countersText = () => {
    const [binary = "ip", ...rest] = command("counters", ...place());
    return runTool(
      binary,
      rest.filter((argument) => argument !== "--json"),
    );
  };

  it("counters names the sender and the protocol of denied VRRP packets", async () => {
    await sendRaw(caller, server, 112, 5);
    expect(await countersText()).toMatch(/^10\.1\.0\.2 +protocol 112 +5$/m);
  });

  it("counters lists only those of the agent's own rules that have counted packets", async () => {
    const text = await countersText();
    expect(text).toMatch(/^denied +[1-9]\d*$/m);
    expect(text).not.toContain("note ports");
  });

  it("counters still reports denied packets after the kernel has forgotten their senders", async () => {
    await server.nft(
      "flush set inet ringwall denied4_ports; flush set inet ringwall denied4_other",
    );
    const text = await countersText();
    expect(text).toMatch(/not listed: \d+ packets that no rule allows/);
    expect(text).not.toContain("all inbound traffic was allowed");
  });

  it("routes shows the endpoints of outbound services", async () => {
    const service = {
      outbound: "shop/database",
      virtualAddress: "240.1.2.3",
      servicePort: "tcp/5432",
    };
    expect(await read("routes")).toMatchObject([
      { ...service, split: "version=v1", share: 0.75, endpoints: ["10.1.0.2:5432"] },
      { ...service, split: "version=v2", share: 0.25, endpoints: ["10.1.0.3:5432"] },
    ]);
    expect(await read("routes", "--hosts")).toEqual({
      hosts: expect.stringContaining("240.1.2.3 database.shop.ringwall.internal\n"),
    });
  });

  it("leaves the rules in force on SIGTERM, and removes them only on `down`", async () => {
    const ended = new Promise((resolve) => running.once("exit", resolve));
    running.kill("SIGTERM");
    expect(await ended).toBe(0);
    expect(await server.backend.current()).toMatchObject({ digest: digest() });
    expect(await read("status")).toMatchObject({ inForce: digest(), agrees: true });
    expect(await read("down")).toEqual({ removed: true, body: digest() });
    expect(await server.nft("list", "tables")).toBe("");
    expect(await read("status")).toMatchObject({ inForce: "", agrees: false });
  });

  it.each([
    ["emptied", "flush table inet ringwall"],
    ["switched off", "add table inet ringwall { flags dormant; }"],
    ["put a rule of his own into", "insert rule inet ringwall input accept"],
  ])(
    "status reports a mismatch with the stored policy after someone has %s its table",
    async (_, script) => {
      await server.enforce(policy());
      await server.backend.repairDrift(policy());
      expect(await read("status")).toMatchObject({ agrees: true });
      await server.nft(script);
      expect(await read("status")).toMatchObject({ inForce: digest(), agrees: false });
    },
  );

  it("counters shows the effect of ordered rules, and denied outbound flows", async () => {
    const ordered = withOrdered({ ...policy(), version: 2n }, [
      ["in", "admin", "deny", "gre", [caller.cidr()]],
      ["out", "ordinary", "deny", "any", EVERYBODY],
    ]);
    const record = { workload: "server", epoch: 1n, inputs: undefined, policy: ordered };
    await new FileStore("server", stateDir).save({ ...record, digest: bodyDigest(ordered) });
    await server.backend.install(ordered);
    await server.peer.try({ protocol: "tcp", address: caller.address(), port: 443 }, 100);
    expect(await read("counters")).toMatchObject({
      rules: [
        { id: "o0", direction: "inbound", tier: "admin", action: "deny", allows: "" },
        { id: "web/tcp", action: "allow", allows: "tcp 80 from 1 peer" },
        { id: "o1", direction: "outbound", effect: "deny any to 2 peers" },
      ],
      outbound: { notAllowed: [{ destination: "10.1.0.2", port: 443 }] },
    });
    const text = await countersText();
    expect(text).toMatch(/^o0 +admin deny gre from 1 peer +0$/m);
    expect(text).toMatch(/^NOT ALLOWED TO .*\n10\.1\.0\.2 +443\/TCP +\d+$/m);
  });

  it("status and counters show deadlines, and which rules have ended", async () => {
    const base = withOrdered({ ...policy(), version: 3n }, [
      ["in", "admin", "deny", "gre", [caller.cidr()]],
      ["in", "admin", "deny", "icmp", [caller.cidr()]],
    ]);
    const times = ["2020-03-01T18:00:00Z", "2090-03-01T18:00:00Z"];
    const orderedRules = base.orderedRules.map((rule, at) => ({
      ...rule,
      expiresUnixS: Date.parse(times[at] ?? "") / 1000,
    }));
    const timed = canonical({ ...base, orderedRules });
    const record = { workload: "server", epoch: 1n, inputs: undefined, policy: timed };
    await new FileStore("server", stateDir).save({ ...record, digest: bodyDigest(timed) });
    await server.backend.install(timed);
    expect(await read("status")).toMatchObject({
      agrees: true,
      stored: { deadlines: [{ expires: times[0], hasEnded: true }, { expires: times[1] }] },
    });
    const text = await countersText();
    expect(text).toContain(`(ended at ${times[0]})`);
    expect(text).toContain(`(until ${times[1]})`);
  });
});
