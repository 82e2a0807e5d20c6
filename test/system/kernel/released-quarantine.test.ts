import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { BUS_URLS, BusRelay, Netlab } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { expect, it, onTestFinished } from "vitest";
import { unpackRelease } from "../../release/compatibility/released-agent/unpack-release.ts";
import { AgentProcess } from "../../support/kernel/agent-process.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { awaitRecording, expectFlows, flowTables } from "../../support/kernel/recorded-flows.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED } from "../../support/plane/estate.ts";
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
    await using plane = await ControlPlane.start();
    await using lab = await Netlab.open("rq");
    using _bus = await BusRelay.open(lab, plane.directory, Number(new URL(plane.nats.url).port));
    const add = (name: Name) =>
      Machine.add(lab, name, { addresses: [`${ADDRESSES[name]}/24`], ports });
    await using hv = await add("hv");
    await using outside = await add("outside");
    await using db = await hv.addGuest(lab, "db", ADDRESSES.db, ports);
    await using web = await hv.addGuest(lab, "web", ADDRESSES.web, ports);
    await outside.sh(`ip route add 10.30.0.0/24 via ${ADDRESSES.hv}`);
    const machines = { hv, outside, db, web };
    const expectPassing = async (kind: "new" | "open", wanted: readonly Path[]) => {
      const passing = [];
      for (const path of ALL) {
        const [from, to] = path;
        const { peer } = machines[from];
        const timeoutMs = wanted.includes(path) ? DEADLINE_MS : SILENCE_MS;
        const call = kind === "new" ? peer.try(attempt(to), timeoutMs) : peer.echo(to, timeoutMs);
        if ((await call) === "open") passing.push(path);
      }
      expect(passing, `${kind} connections`).toEqual(wanted);
    };
    const json = async (...args: string[]) => JSON.parse(await plane.must([...args, "--json"]));

    await plane.must(["apply", "-f", "-"], DOCUMENTS);
    await plane.must(["workload", "admit", "hv", ...ADMITTED, "app=a"]);
    for (const name of ["db", "web"])
      await plane.must(["workload", "admit", name, "--host", "hv", "app=a"]);
    const guests = join(hv.directory, "guests.yaml");
    await writeFile(guests, `db: ${ADDRESSES.db}\nweb: ${ADDRESSES.web}\n`);
    const args = ["--guests", guests, "--addresses", ADDRESSES.hv];
    const options = { stateDir: join(plane.directory, "hv"), natsUrl: BUS_URLS.v4, args };
    const main = join(release, "services/agent/src/main.ts");
    let agent = new AgentProcess(hv.host, { ...options, main });
    await using _agent = { [Symbol.asyncDispose]: () => agent.crash() };
    await plane.synced(3);
    const tablesBefore = await awaitRecording(hv);
    for (const [from, to] of ALL) await machines[from].peer.hold(to, attempt(to), DEADLINE_MS);
    for (const [from, to] of FORWARDED) {
      expect(await machines[from].peer.try(attempt(to, ONCE), DEADLINE_MS)).toBe("open");
    }

    const output = await plane.must(["quarantine", "hv", "--wait=120"]);
    expect(output).toMatch(/agents too old.*\n +hv\n/);
    expect(output).toMatch(/keep their open connections.*\n +hv\n/);
    await expectPassing("new", FORWARDED);
    await expectPassing("open", ALL);

    expect(await agent.stop()).toBe(0);
    agent = new AgentProcess(hv.host, options);
    const { notCut } = await eventually(
      "the command promises the cut",
      () => json("quarantine", "--list"),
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
    expect(agent.log).not.toMatch(/repaired|recording failed/);
  }, 400_000);
});
