import { join } from "node:path";
import { BUS_URLS, BusRelay, inNetns, Netlab, Peer, runTool } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { AgentProcess } from "../../support/kernel/agent-process.ts";
import { awaitConvergence } from "../../support/kernel/convergence.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED } from "../../support/plane/estate.ts";
import { kernelSuite } from "./kernel-suite.ts";

/** `office` has no agent. `web` starts in visibility mode, and the others are enforced. */
const MACHINES = { web: 1, db: 2, lab: 3, office: 4 };
const HOSTS = ["web", "db", "lab"];
const PORT = 8080;
const SILENT_MS = 700;
const DEADLINE_MS = 60_000;

/** Allows everything by prefix, at the earliest position that a rule can have. */
const DOCUMENTS = `kind: Ruleset
name: open
tier: admin
priority: 0
scope: role=web|db|lab|other
rules:
  - peers: [{ cidr: 0.0.0.0/0 }, { cidr: "::/0" }]
    entries: [{ protocol: any }]
---
kind: Inventory
name: enforced
selector: role=db|lab
mode: enforced
`;

/** Returns a ruleset that renders to `length` times 64 rules. A policy may have 128 times 64. */
function largeRuleset(name: string, scope: string, length: number): string {
  const entries = Array.from({ length: 64 }, (_, at) => ({ protocol: `${150 + at}` }));
  const peers = [{ cidr: "192.0.2.1/32" }];
  const rules = Array.from({ length }, (_, at) => ({ name: `r${at}`, peers, entries }));
  return JSON.stringify({ kind: "Ruleset", name, scope, rules });
}

const addressesOf = (number: number) => [`10.1.0.${number}`, `fd00:1::${number}`] as const;
const PAIRS = Object.keys(MACHINES).flatMap((from) =>
  Object.entries(MACHINES).flatMap(([to, number]) => (from === to ? [] : [{ from, to, number }])),
);

kernelSuite("a quarantine, with real packets", () => {
  let plane: ControlPlane;
  let lab: Netlab;
  let bus: BusRelay;
  const peers = new Map<string, Peer>();
  const agents = new Map<string, AgentProcess>();

  function startAgent(name: string, args: readonly string[] = []): void {
    const host = lab.hosts.get(name);
    if (host === undefined) throw new Error(`there is no host ${name}`);
    const stateDir = join(plane.directory, "agents", name);
    agents.set(name, new AgentProcess(host, { stateDir, natsUrl: BUS_URLS.v4, args }));
  }

  /** Returns the pairs that cannot connect. A pair that differs by address family is marked. */
  async function blockedPairs(): Promise<string[]> {
    const found = await Promise.all(
      PAIRS.map(async ({ from, to, number }) => {
        const attempts = addressesOf(number).map((address) => ({
          protocol: "tcp" as const,
          address,
          port: PORT,
        }));
        const results = (await peers.get(from)?.tryAll(attempts, SILENT_MS)) ?? [];
        const open = results.filter(({ outcome }) => outcome === "open").length;
        return open === attempts.length ? [] : [`${from}>${to}${open === 0 ? "" : " partly"}`];
      }),
    );
    return found.flat();
  }

  /** Fails at once if a pair leaks. Retries otherwise, because a busy machine can make a connection time out. */
  async function expectBlocked(expected: readonly string[]): Promise<void> {
    const isFinal = (found: readonly string[]) =>
      found.length === expected.length || expected.some((pair) => !found.includes(pair));
    expect(await eventually("the open pairs", blockedPairs, isFinal, DEADLINE_MS)).toEqual(
      expected,
    );
  }

  async function untilReported(address: string): Promise<void> {
    const listing = () => plane.must(["get", "workloads", "--json"]);
    await eventually(address, listing, (text) => text.includes(`"${address}"`), DEADLINE_MS);
  }

  beforeAll(async () => {
    plane = await ControlPlane.start();
    lab = await Netlab.open("q");
    bus = await BusRelay.open(lab, plane.directory, Number(new URL(plane.nats.url).port));
    for (const [name, number] of Object.entries(MACHINES)) {
      const [v4, v6] = addressesOf(number);
      const host = await lab.addHost(name, [`${v4}/16`, `${v6}/64`]);
      peers.set(name, await Peer.start(host, [{ protocol: "tcp", port: PORT }]));
    }
    await Promise.all(
      HOSTS.map((id) => plane.must(["workload", "admit", id, ...ADMITTED, `role=${id}`])),
    );
    await plane.must(["apply", "-f", "-"], DOCUMENTS);
    for (const name of HOSTS) startAgent(name);
    await plane.synced(HOSTS.length);
  }, 240_000);

  afterAll(async () => {
    await Promise.all(Array.from(agents.values(), (agent) => agent.stop()));
    await Promise.all(Array.from(peers.values(), (peer) => peer[Symbol.asyncDispose]()));
    bus?.[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
    await plane?.[Symbol.asyncDispose]();
  });

  it("cuts the host off in both directions, except from the forensics host", async () => {
    await expectBlocked([]);
    const held = PAIRS.filter(({ from, to }) => from === "web" || to === "web");
    for (const { from, to, number } of held) {
      await peers
        .get(from)
        ?.hold(to, { protocol: "tcp", address: addressesOf(number)[0], port: PORT }, DEADLINE_MS);
    }
    await plane.must(["quarantine", "web", "--allow", "lab", "--wait=60"]);
    const echoes = held.map(({ from, to }) =>
      peers.get(from)?.echo(to, from === "lab" ? DEADLINE_MS : SILENT_MS),
    );
    expect(await Promise.all(echoes)).toEqual(
      held.map(({ from }) => (from === "lab" ? "open" : "silent")),
    );
    await expectBlocked(["web>db", "web>lab", "web>office", "db>web", "office>web"]);
  });

  it("holds at enforced peers when the host drops its rules, labels and addresses", async () => {
    await agents.get("web")?.stop();
    startAgent("web", ["--addresses", "10.1.0.99"]);
    await plane.must(["workload", "admit", "web", ...ADMITTED, "--replace", "role=other"]);
    await untilReported("10.1.0.99");
    await awaitConvergence(plane, HOSTS);
    await agents.get("web")?.stop();
    const flush = inNetns(lab.hosts.get("web")?.netns ?? "", ["nft", "flush", "ruleset"]);
    await runTool(flush[0] ?? "ip", flush.slice(1));
    await expectBlocked(["web>db", "web>lab", "db>web"]);
  });

  it("ends with --release", async () => {
    startAgent("web");
    await plane.must(["quarantine", "web", "--release", "--wait=60"]);
    await expectBlocked([]);
  });

  it("is not held back by policies at or over a limit, and neither is its release", async () => {
    await plane.must(["workload", "admit", "big", "role=big"]);
    // The quarantine's label takes `web` over the limit, and `big` is exactly at it.
    const [large, trap] = [
      largeRuleset("large", "role=big", 128),
      largeRuleset("trap", "ringwall/quarantine=*", 129),
    ];
    await plane.must(["apply", "-f", "-"], `${large}\n---\n${trap}`);
    await plane.must(["quarantine", "web", "--allow", "lab"]);
    // Without `--wait`, nothing has reported the quarantine as applied.
    await expect
      .poll(blockedPairs, { timeout: DEADLINE_MS })
      .toEqual(["web>db", "web>lab", "web>office", "db>web", "office>web"]);
    await plane.must(["quarantine", "web", "--release"]);
    await expectBlocked([]);
    await plane.must(["workload", "deregister", "big"]);
    await plane.must(["delete", "ruleset", "trap"]);
  });

  it("outlasts the automatic rollback of the commit that enforced the host", async () => {
    const setMode = (mode: string, ...flags: readonly string[]) =>
      plane.must(
        ["apply", "-f", "-", ...flags],
        `kind: Inventory\nname: trial\nselector: role=other\nmode: ${mode}\n`,
      );
    const release = () => plane.must(["quarantine", "web", "--release", "--wait=60"]);
    await setMode("simulation");
    // On a slow machine the rollback can come before the quarantine. Then allow more time.
    for (let seconds = 10; ; seconds *= 2) {
      await setMode("enforced", `--confirm-within=${seconds}s`);
      const quarantined = await plane.must(["quarantine", "web", "--json", "--wait=60"]);
      if (JSON.parse(quarantined).enforced.length === 0) break;
      await release();
    }
    const lastAuthor = async () =>
      JSON.parse(await plane.must(["history", "--json"])).commits[0].author;
    await expect.poll(lastAuthor, { timeout: 2 * DEADLINE_MS, interval: 1_000 }).toBe("ringwall");
    // This changes nothing, and returns once every host has the rollback.
    await setMode("simulation", "--wait=60");
    await expectBlocked(["web>db", "web>lab", "web>office", "db>web", "lab>web", "office>web"]);

    await release();
    await expectBlocked([]);
    expect(await plane.must(["get", "policy", "web"])).toMatch(/^web version \d+, simulation/);
  }, 480_000);
});
