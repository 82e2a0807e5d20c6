import { rm } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { expect, it, onTestFinished } from "vitest";
import { unpackRelease } from "../../release/compatibility/released-agent/unpack-release.ts";
import { awaitRecording, expectFlows, flowTables } from "../../support/kernel/recorded-flows.ts";
import { Lab } from "../../support/lab/lab.ts";
import { kernelSuite } from "./kernel-suite.ts";

const DEADLINE_MS = 120_000;
/** How long a call that must fail is given. */
const SILENCE_MS = 300;
const PORT = 5432;
/** Called once before the quarantine, and never again. */
const ONCE = 8080;
const ports = [PORT, ONCE].map((port) => ({ protocol: "tcp" as const, port }));
const ADDRESSES = { hv: "10.20.7.11", outside: "10.20.7.12", db: "10.30.0.2", web: "10.30.0.3" };
type Name = keyof typeof ADDRESSES;
type Path = readonly [from: Name, to: Name];
const OWN: readonly Path[] = [
  ["outside", "hv"],
  ["hv", "outside"],
];
const FORWARDED: readonly Path[] = [
  ["outside", "web"],
  ["web", "db"],
  ["db", "outside"],
];
const ALL = [...OWN, ...FORWARDED];

const DOCUMENTS = `
{ kind: Inventory, name: all, selector: app=a, mode: enforced }
---
kind: Ruleset
name: open
scope: app=a
rules:
  - peers: [{ cidr: 10.0.0.0/8 }]
    entries: [{ protocol: tcp, ports: [${PORT}, ${ONCE}] }]
outbound:
  - peers: [{ cidr: 10.0.0.0/8 }]
    entries: [any]
`;

const attempt = (to: Name, port = PORT) =>
  ({ protocol: "tcp", address: ADDRESSES[to], port }) as const;

kernelSuite("a quarantined host with an agent of release 0ebe184", () => {
  it("is named as too old, and an upgrade isolates it and keeps its guests' flows", async () => {
    const release = await unpackRelease("0ebe184");
    onTestFinished(() => rm(release, { recursive: true, force: true }));
    const args = ["--addresses", ADDRESSES.hv];
    const agent = { args, main: join(release, "services/agent/src/main.ts") };
    await using lab = await Lab.start({
      hosts: {
        hv: { addresses: [`${ADDRESSES.hv}/24`], labels: "app=a", agent },
        outside: { addresses: [`${ADDRESSES.outside}/24`] },
      },
      guests: {
        db: { host: "hv", address: ADDRESSES.db, labels: "app=a" },
        web: { host: "hv", address: ADDRESSES.web, labels: "app=a" },
      },
      ports,
      documents: DOCUMENTS,
    });
    const { plane } = lab;
    const hv = lab.host("hv");
    const expectPassing = async (kind: "new" | "open", wanted: readonly Path[]) => {
      const passing = [];
      for (const path of ALL) {
        const [from, to] = path;
        const { peer } = lab.host(from);
        const timeoutMs = wanted.includes(path) ? DEADLINE_MS : SILENCE_MS;
        const call = kind === "new" ? peer.try(attempt(to), timeoutMs) : peer.echo(to, timeoutMs);
        if ((await call) === "open") passing.push(path);
      }
      expect(passing, `${kind} connections`).toEqual(wanted);
    };

    const tablesBefore = await awaitRecording(hv);
    for (const [from, to] of ALL) await lab.host(from).peer.hold(to, attempt(to), DEADLINE_MS);
    for (const [from, to] of FORWARDED) {
      expect(await lab.host(from).peer.try(attempt(to, ONCE), DEADLINE_MS)).toBe("open");
    }

    const output = await plane.must(["quarantine", "hv", "--wait=120"]);
    expect(output).toMatch(/agents too old.*\n +hv\n/);
    expect(output).toMatch(/keep their open connections.*\n +hv\n/);
    await expectPassing("new", FORWARDED);
    await expectPassing("open", ALL);

    expect(await hv.agent.stop()).toBe(0);
    hv.startAgent({ args });
    const { notCut } = await eventually(
      "the command promises the cut",
      () => lab.json("quarantine --list"),
      (list) => list.notCut.keepConnections.length === 0,
      DEADLINE_MS,
    );
    expect(notCut.oldAgents).toEqual([]);
    await expectPassing("new", []);
    await expectPassing("open", []);
    await expectFlows(plane, ["app=a"], ONCE, ["db 1", "web 1"]);
    await expectFlows(plane, ["app=a", "--outbound"], ONCE, [`${ADDRESSES.outside} 1`, "db 1"]);
    expect(await flowTables(hv)).toEqual(tablesBefore);

    await plane.must(["quarantine", "hv", "--release", "--wait=120"]);
    await expectPassing("new", ALL);
    expect(await hv.nft("list", "chains")).not.toContain("quarantine");
    expect(hv.agent.log).not.toMatch(/repaired|recording failed/);
  }, 400_000);
});
