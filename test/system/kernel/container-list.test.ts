import { existsSync } from "node:fs";
import { mkdir, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { BUS_URLS } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { AgentState, StatusReason, type WorkloadStatus } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it } from "vitest";
import { runBootUnit } from "../../resilience/faults/boot-unit.ts";
import { MAIN } from "../../support/cli/command.ts";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import type { Host } from "../../support/lab/host.ts";
import { Lab } from "../../support/lab/lab.ts";
import type { ControlPlane } from "../../support/plane/control-plane.ts";
import { chained } from "../../support/vitest/chained.ts";
import { kernelSuite } from "./kernel-suite.ts";

const DEADLINE_MS = 120_000;
/** How long a call that must be dropped is given. */
const SILENCE_MS = 500;
const SQL = { protocol: "tcp", port: 5432 } as const;
const ADDRESSES = { db: "10.30.0.2", first: "10.30.0.3", second: "10.30.0.4" };
const DB = "shop_db_hv";
const RULESET = `kind: Ruleset
name: db
scope: compose/service=db
rules:
  - peers: [{ workloads: compose/service=web }]
    entries: [{ protocol: tcp, ports: [5432] }]
`;
const admission = (mode: string) =>
  `kind: Containers\nname: shop\nproject: shop\nhosts: role=docker\nmode: ${mode}\n`;

// A real agent and a real control plane. The test stands in for the follower.
kernelSuite("an agent with a list of containers", () => {
  chained();

  let lab: Lab;
  let plane: ControlPlane;
  let host: Host;

  const state = (name = "") => join(host.stateDir, name);
  const listPath = () => lab.file("run/containers.json");
  const stopFollower = () => rm(lab.file("run"), { recursive: true });

  /** Lists db, web at one address, and a container without a name at the other. */
  async function list(web: "first" | "second"): Promise<void> {
    const containers = Object.entries(ADDRESSES).map(([title, address]) => {
      const service = title === web ? "web" : title;
      const isNamed = service === "db" || service === "web";
      const name = isNamed ? { project: "shop", service } : undefined;
      return { title, run: `${title}-${service}`, name, addresses: [address] };
    });
    const networks = [{ title: "shop", bridge: "br-shop", subnets: ["10.30.0.0/24"] }];
    await mkdir(lab.file("run"), { recursive: true });
    await writeFile(`${listPath()}.tmp`, JSON.stringify({ containers, networks }));
    await rename(`${listPath()}.tmp`, listPath());
  }

  function startAgent(natsUrl: string = BUS_URLS.v4): void {
    const args = ["--addresses", host.address()];
    const environment = { RINGWALL_CONTAINER_LIST: listPath() };
    host.startAgent({ natsUrl, args, environment });
  }

  /** Returns how the calls of the first and the second caller to the database end. */
  function calls(): Promise<string[]> {
    const call = (name: string) =>
      lab.host(name).peer.try({ ...SQL, address: ADDRESSES.db }, SILENCE_MS);
    return Promise.all(["first", "second"].map(call));
  }

  const awaitCalls = (...wanted: readonly string[]) =>
    eventually(
      `the calls are ${wanted}`,
      calls,
      (found) => `${found}` === `${wanted}`,
      DEADLINE_MS,
    );

  const awaitStatus = (id: string, what: string, holds: (status: WorkloadStatus) => boolean) =>
    eventually(
      `${id} ${what}`,
      () => plane.operator.statuses(30_000),
      (all) => all.some((status) => status.workload === id && holds(status)),
      DEADLINE_MS,
    );

  const awaitSynced = (id: string) =>
    awaitStatus(id, "is SYNCED", (status) => status.state === AgentState.SYNCED);

  const awaitProblem = (text: string) =>
    eventually(
      `/status has "${text}"`,
      async () => JSON.stringify((await host.agent.status())?.containers ?? null),
      (found) => found.includes(text),
      DEADLINE_MS,
    );

  beforeAll(async () => {
    lab = await Lab.start({ ports: [SQL], documents: RULESET });
    plane = lab.plane;
    host = await lab.addHost("hv", { addresses: ["10.20.6.11/24"], labels: "role=docker" });
    await host.sh(`ip link add br-shop up type bridge; ip address add 10.30.0.1/24 dev br-shop
      sysctl -qw net.bridge.bridge-nf-call-iptables=1`);
    for (const [name, address] of Object.entries(ADDRESSES)) {
      const guest = await lab.addHost(name, { addresses: [] });
      await host.sh(
        `ip link add veth${name} up master br-shop type veth peer name eth0 netns ${guest.host.netns}`,
      );
      await guest.sh(`ip link set eth0 up; ip address add ${address}/24 dev eth0`);
    }
    startAgent();
    await awaitSynced("hv");
  }, DEADLINE_MS);

  afterAll(() => lab?.[Symbol.asyncDispose]());

  it("reports containers that are not admitted, and makes no table for them", async () => {
    await list("first");
    await awaitStatus("hv", "has notes", ({ containerNotes }) => containerNotes.length > 0);
    expect((await runAsAdmin(plane, ["doctor"])).output).toContain("hv: db, first, second");
    const status = [
      "env",
      `RINGWALL_CONTAINER_LIST=${listPath()}`,
      process.execPath,
      MAIN,
      "agent",
      "status",
      "--state-dir",
      state(),
    ];
    expect(await host.run(...status)).toContain("not admitted: db, first, second");
    expect(await host.nft("list", "tables")).not.toContain("guests");
    expect(existsSync(state("guests"))).toBe(false);
  });

  it("has the containers' rules in force when `apply --wait` returns, and keeps connections", async () => {
    await list("first");
    const web = lab.host("first").peer;
    await web.hold("before", { ...SQL, address: ADDRESSES.db });
    await plane.must(["apply", "-f", "-", "--wait"], admission("enforced"));
    expect((await host.agent.status())?.guests).toMatchObject({
      addresses: { bound: 2, open: 1, closed: 0 },
    });
    await awaitCalls("open", "silent");
    expect(await web.echo("before", DEADLINE_MS)).toBe("open");
    await list("second");
    await awaitCalls("silent", "open");
  });

  it("registers a running container again whose record was removed", async () => {
    await list("second");
    await plane.must(["workload", "deregister", DB]);
    await awaitSynced(DB);
    await awaitCalls("silent", "open");
  });

  it("keeps the rules and is DEGRADED without a list, also after a restart", async () => {
    await stopFollower();
    await awaitStatus(
      "hv",
      "is not followed",
      ({ reason }) => reason === StatusReason.CONTAINERS_NOT_FOLLOWED,
    );
    await awaitStatus(DB, "names the fix", ({ detail }) => detail.includes("systemctl enable"));
    await host.agent.crash();
    startAgent();
    await awaitProblem("there is no list");
    await awaitCalls("silent", "open");
  });

  it("closes the networks after a reboot, until a list applies the stored policies", async () => {
    await host.agent.stop();
    await host.nft("flush", "ruleset");
    await runBootUnit(host.host.netns, state());
    expect(await calls()).toEqual(["silent", "silent"]);
    startAgent("nats://10.20.6.11:1");
    await awaitProblem("there is no list");
    expect(await calls()).toEqual(["silent", "silent"]);
    await list("second");
    await awaitCalls("silent", "open");
  });

  it("opens everything and cleans up once no project is admitted", async () => {
    await host.agent.stop();
    await list("second");
    startAgent();
    await plane.must(["apply", "-f", "-", "--wait"], admission("visibility"));
    await plane.must(["delete", "containers", "shop", "--wait"]);
    const tables = () => host.nft("list", "tables");
    await eventually(
      "the table is gone",
      tables,
      (all) => !all.includes("ringwall_guests"),
      DEADLINE_MS,
    );
    await awaitCalls("open", "open");
    await host.agent.stop();
    startAgent();
    await awaitProblem("followed");
    expect(await tables()).not.toContain("guests");
    expect(["containers", "boot-guests.nft"].filter((name) => existsSync(state(name)))).toEqual([]);
  });
});
