import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { awaitConvergence } from "../../support/kernel/convergence.ts";
import type { Host } from "../../support/lab/host.ts";
import { Lab } from "../../support/lab/lab.ts";
import type { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED } from "../../support/plane/estate.ts";
import { chained } from "../../support/vitest/chained.ts";
import { kernelSuite } from "./kernel-suite.ts";

/** `office` has no agent. `web` starts in visibility mode, and the others are enforced. */
const HOSTS = ["web", "db", "lab"];
const MACHINES = [...HOSTS, "office"];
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

const PAIRS = MACHINES.flatMap((from) =>
  MACHINES.flatMap((to) => (from === to ? [] : { from, to })),
);

kernelSuite("a quarantine, with real packets", () => {
  chained();

  let lab: Lab;
  let plane: ControlPlane;
  let web: Host;

  /** Returns the pairs that cannot connect. A pair that differs by address family is marked. */
  async function blockedPairs(): Promise<string[]> {
    const found = await Promise.all(
      PAIRS.map(async ({ from, to }) => {
        const attempts = ([4, 6] as const).map((family) => ({
          protocol: "tcp" as const,
          address: lab.host(to).address(family),
          port: PORT,
        }));
        const results = await lab.host(from).peer.tryAll(attempts, SILENT_MS);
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
    const workloads = HOSTS.map((id) => [id, { labels: `role=${id}` }] as const);
    lab = await Lab.start({
      hosts: { ...Object.fromEntries(workloads), office: {} },
      ports: [{ protocol: "tcp", port: PORT }],
      documents: DOCUMENTS,
    });
    plane = lab.plane;
    web = lab.host("web");
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  it("cuts the host off in both directions, except from the forensics host", {
    tags: "core",
  }, async () => {
    await expectBlocked([]);
    const held = PAIRS.filter(({ from, to }) => from === "web" || to === "web");
    for (const { from, to } of held) {
      await lab
        .host(from)
        .peer.hold(
          to,
          { protocol: "tcp", address: lab.host(to).address(), port: PORT },
          DEADLINE_MS,
        );
    }
    await plane.must(["quarantine", "web", "--allow", "lab", "--wait=60"]);
    const echoes = held.map(({ from, to }) =>
      lab.host(from).peer.echo(to, from === "lab" ? DEADLINE_MS : SILENT_MS),
    );
    expect(await Promise.all(echoes)).toEqual(
      held.map(({ from }) => (from === "lab" ? "open" : "silent")),
    );
    await expectBlocked(["web>db", "web>lab", "web>office", "db>web", "office>web"]);
  });

  it("holds at enforced peers when the host drops its rules, labels and addresses", {
    tags: "core",
  }, async () => {
    await web.stopAgent();
    web.startAgent({ args: ["--addresses", "10.1.0.99"] });
    await plane.must(["workload", "admit", "web", ...ADMITTED, "--replace", "role=other"]);
    await untilReported("10.1.0.99");
    await awaitConvergence(plane, HOSTS);
    await web.stopAgent();
    await web.nft("flush", "ruleset");
    await expectBlocked(["web>db", "web>lab", "db>web"]);
  });

  it("ends with --release", { tags: "core" }, async () => {
    web.startAgent();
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
    await plane.must(["workload", "deregister", "big", "--override", "test"]);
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
