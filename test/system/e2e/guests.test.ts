import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { connectBus } from "@ringwall/bus";
import { partitionOf } from "@ringwall/streams";
import { AGENT_KEY, eventually } from "@ringwall/testkit";
import { EnforcementMode, PartitionOwnerSchema } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { rules } from "../../support/plane/estate.ts";
import { GuestHost } from "../../support/plane/guest-host.ts";
import { chained } from "../../support/vitest/chained.ts";

const DEADLINE_MS = 60_000;
const [WEB, DB, MOVED_WEB] = ["10.88.1.2", "10.88.2.2", "10.88.2.3"];

interface Listed {
  readonly id: string;
  readonly state: string;
  readonly detail: string;
}

let plane: ControlPlane;
let one: GuestHost;
let two: GuestHost;

beforeAll(async () => {
  plane = await ControlPlane.start({ separate: true });
  one = new GuestHost("host-1", plane.nats.url, plane.directory);
  two = new GuestHost("host-2", plane.nats.url, plane.directory);
  await Promise.all(
    [one, two].map(async (host) => {
      await ringwall(["workload", "admit", host.id, "role=host", "--key", AGENT_KEY]);
      await host.start();
      await host.connect();
    }),
  );
}, 180_000);

afterAll(async () => {
  for (const part of [one, two, plane]) await part?.[Symbol.asyncDispose]();
});

/** Runs the CLI in this process, and returns its output. It must exit with `wantedCode`. */
async function ringwall(args: readonly string[], wantedCode = 0): Promise<string> {
  const { code, output } = await runAsAdmin(plane, args);
  expect(code, output).toBe(wantedCode);
  return output;
}

const admit = (id: string, host: GuestHost) =>
  ringwall(["workload", "admit", id, "app=shop", `role=${id}`, "--host", host.id]);

/** Commits rules under which web may reach the database on `port`, and waits for them. */
async function apply(port: number, waitSeconds = 60, wantedCode = 0): Promise<string> {
  const file = join(plane.directory, "rules.yaml");
  await writeFile(file, rules(port));
  return ringwall(["apply", "-f", file, `--wait=${waitSeconds}`], wantedCode);
}

/** Describes what the database's host lets in, as "<peers> on <port>". */
function databaseAllows(): string {
  const policy = two.rulesOf(DB);
  if (typeof policy !== "object") return String(policy);
  if (policy.mode !== EnforcementMode.ENFORCED) return "everything";
  return policy.inboundRules.map((rule) => `${rule.peerCidrs} on ${rule.ports[0]?.start}`).join();
}

function until<T>(read: () => T, wanted: T): Promise<unknown> {
  const isWanted = (found: T) => JSON.stringify(found) === JSON.stringify(wanted);
  return eventually(JSON.stringify(wanted), async () => read(), isWanted, DEADLINE_MS);
}

/** Waits until these workloads are in `state`, and returns the first. */
async function stateIs(state: string, ...ids: string[]): Promise<Listed | undefined> {
  const read = async () => {
    const text = await ringwall(["get", "workloads", "--json"]);
    return (JSON.parse(text) as { workloads: Listed[] }).workloads.filter(({ id }) =>
      ids.includes(id),
    );
  };
  const isReached = (found: readonly Listed[]) =>
    found.length === ids.length && found.every((workload) => workload.state === state);
  return (await eventually(`${ids} being ${state}`, read, isReached, DEADLINE_MS))[0];
}

/** Makes the registry forget which removed workloads of this one's partition were enforced. */
async function loseRemovedMarks(id: string): Promise<void> {
  await plane.stop(["registrar"]);
  const bus = await connectBus({ ...plane.nats.access, name: "loss", prefix: "rw" });
  const subject = bus.names.registryOwner(partitionOf(id));
  const stored = await bus.jsm.streams.getMessage(bus.names.stream("REGISTRY"), {
    last_by_subj: subject,
  });
  const owner = fromBinary(PartitionOwnerSchema, stored?.data ?? new Uint8Array());
  expect(owner.enforcedRemoved).toContain(id);
  await bus.nc.request(subject, toBinary(PartitionOwnerSchema, { ...owner, enforcedRemoved: [] }), {
    timeout: DEADLINE_MS,
  });
  await bus.close();
  await plane.startAll();
}

const allSynced = () => stateIs("SYNCED", "host-1", "host-2", "web", "db");

describe("guests on two hosts", { timeout: 180_000 }, () => {
  chained();

  it("get their policies through their hosts, which report their addresses", {
    tags: "core",
  }, async () => {
    await Promise.all([one.setGuest("web", WEB), two.setGuest("db", DB)]);
    await Promise.all([admit("web", one), admit("db", two)]);
    await apply(5432);
    await until(databaseAllows, `${WEB}/32 on 5432`);
    expect([one.held, two.held]).toEqual([["web"], ["db"]]);
    await allSynced();
    const status = await ringwall(["status"]);
    expect(status).not.toMatch(/OFFLINE|PENDING|DEGRADED|\bagents\b/);
    expect(status).toMatch(/^workloads +4 SYNCED$/m);
  });

  it("have a new policy when `apply --wait` returns", { tags: "core" }, async () => {
    expect(await apply(5433)).toMatch(/^converged: \d+ workloads? after/m);
    expect(databaseAllows()).toBe(`${WEB}/32 on 5433`);
  });

  it("are DEGRADED while their host cannot filter their packets", { tags: "core" }, async () => {
    const { backend, enforcer } = two.guests;
    backend.bypass = "bridged packets skip netfilter";
    await enforcer.check();
    expect((await stateIs("DEGRADED", "db"))?.detail).toContain(backend.bypass);
    backend.bypass = "";
    await enforcer.check();
    await stateIs("SYNCED", "db");
  });

  it("keep their rules when a host restarts while the gateway is down", {
    tags: "core",
  }, async () => {
    await plane.stop(["agent-gateway"]);
    await two.start();
    expect(databaseAllows()).toBe(`${WEB}/32 on 5433`);
    await two.setGuest("stranger", "10.88.2.9");
    expect(two.rulesOf("10.88.2.9")).toBe("closed");
    await two.setGuest("stranger");

    await two.connect();
    await plane.startAll();
    await allSynced();
    await apply(5434);
    expect(databaseAllows()).toBe(`${WEB}/32 on 5434`);
  });

  it("move to another host, and the old one keeps the rules until the guest stops", {
    tags: "core",
  }, async () => {
    await two.setGuest("web", MOVED_WEB);
    await admit("web", two);
    await until(databaseAllows, `${MOVED_WEB}/32 on 5434`);
    await until(() => two.held, ["db", "web"]);
    expect(one.rulesOf(WEB)).toMatchObject({ mode: EnforcementMode.ENFORCED });
    await one.setGuest("web");
    await until(() => one.held, []);
    await allSynced();
  });

  for (const [outcome, id, mode] of [
    ["stay enforced if they kept running", "kept", EnforcementMode.ENFORCED],
    ["start in visibility if they were replaced", "replaced", EnforcementMode.VISIBILITY],
  ] as const) {
    it(`that are admitted again after the registry lost their mode ${outcome}`, {
      tags: mode === EnforcementMode.ENFORCED ? "core" : [],
    }, async () => {
      const address = "10.88.1.7";
      await one.setGuest(id, address);
      await admit(id, one);
      await stateIs("SYNCED", id);
      expect(one.rulesOf(address)).toMatchObject({ mode: EnforcementMode.ENFORCED });
      using installs = vi.spyOn(one.guests.enforcer, "apply");
      await ringwall(["workload", "deregister", id, "--override", "test"]);
      await expect
        .poll(() => installs.mock.lastCall?.[0].guests.get(id), { timeout: DEADLINE_MS })
        .toMatchObject({ isDeparted: true });
      await loseRemovedMarks(id);
      if (id === "replaced") {
        await one.setGuest(id);
        await until(() => one.held, []);
        await one.setGuest(id, address);
      }
      await ringwall(["workload", "admit", id, "app=other", "--host", one.id]);
      await stateIs("SYNCED", id);
      expect(one.rulesOf(address)).toMatchObject({ mode });
      await one.setGuest(id);
      await ringwall(["workload", "deregister", id, "--override", "test"]);
    });
  }

  it("get no more policies once their host is revoked, and keep their rules", {
    tags: "core",
  }, async () => {
    await ringwall(["agent", "revoke", two.id]);
    // The row that the stopped gateway left behind must not come back.
    expect((await stateIs("OFFLINE", "db"))?.detail).toContain("its host host-2");
    // Until the commit is rendered, the CLI cannot name the workloads that lack it.
    await eventually(
      "db is named",
      () => apply(5435, 1, 7),
      (text) => text.includes("db"),
    );
    expect(databaseAllows()).toMatch(/ on 5434$/);
    expect(two.held).toEqual(["db", "web"]);
  });
});
