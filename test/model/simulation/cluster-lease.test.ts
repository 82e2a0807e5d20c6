// The lease for ClusterIPs, from the real registrar's notice to the pulses that a real agent gets.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fromBinary } from "@bufbuild/protobuf";
import { AGENT_KEY } from "@ringwall/testkit";
import { DownSchema } from "@ringwall/wire";
import { expect, it, onTestFinished, vi } from "vitest";
import type { Registrar } from "../../../services/registrar/src/registrar.ts";
import { document } from "../../support/chaos/estate.ts";
import type { CountedEstate } from "../../support/counts/counted-estate.ts";
import { followedEstate } from "../../support/counts/followed-estate.ts";
import { routeEstate } from "../../support/counts/route-estate.ts";
import { SimulatedFleet } from "../../support/counts/simulated-fleet.ts";

const NODE = "host-0";

const ESTATES = { pods: () => routeEstate(true), node: () => followedEstate(10, 10) };

/** Starts a fleet, and waits for the lease of `NODE`. `downs` gets what its agent is sent. */
async function leased(estate: CountedEstate) {
  const directory = await mkdtemp(join(tmpdir(), "ringwall-lease-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const fleet = new SimulatedFleet(directory, estate);
  onTestFinished(() => fleet[Symbol.asyncDispose]());
  const { bus, operator } = fleet;
  const downs: ("push" | "confirm")[] = [];
  bus.subscribe(bus.names.agent(AGENT_KEY, NODE).down, ({ payload }) => {
    const { body } = fromBinary(DownSchema, payload);
    if (body.case === "guests" || body.case === "delta") downs.push("push");
    if (body.case === "pulse" && body.value.followsCluster) downs.push("confirm");
  });
  await operator.commit(estate.tree, "the tree");
  await operator.reportAll(estate.hosts);
  await operator.reportAll(estate.guests);
  await fleet.connect(NODE);
  const registrar = bus.actors.get("registrar")?.reducer as Registrar;
  registrar.setFollowingCluster(true);
  await fleet.until("the first confirmation", () => downs.includes("confirm"));
  await fleet.run(2000);
  return { fleet, downs };
}

it.each([
  ["pods", "renderer"],
  ["pods", "keeper"],
  ["node", "renderer"],
  ["node", "keeper"],
] as const)(
  "the lease for routes of the %s survives churn, lapses while the %s is frozen, and returns after the push",
  async (holder, service) => {
    const estate = ESTATES[holder]();
    const { fleet, downs } = await leased(estate);
    const { bus, operator } = fleet;

    // These changes write no batch for the callers.
    downs.length = 0;
    for (const pod of estate.guests.slice(30, 70)) {
      await operator.report({ ...pod, labels: { ...pod.labels, changed: "yes" } });
      await fleet.run(1000);
    }
    expect(downs.slice(0, 3)).toEqual(["confirm", "confirm", "confirm"]);

    await fleet.run(2000);
    bus.actors.get(service)?.freeze();
    await estate.changes.get("endpoint")?.make(operator);
    await fleet.run(100);
    downs.length = 0;
    await fleet.run(40_000);
    expect(downs).toEqual([]);

    bus.actors.get(service)?.thaw();
    await fleet.until("the lease to return", () => downs.includes("confirm"));
    expect(downs[0]).toBe("push");
  },
  240_000,
);

it.each([
  ["node", false],
  ["pods", true],
] as const)(
  "with routes of the %s, a node that refuses its own policy keeps its lease: %s",
  async (holder, keeps) => {
    const estate = { ...ESTATES[holder](), hasNodes: true };
    const { fleet, downs } = await leased(estate);
    const check = vi.spyOn(fleet.hosts.backends.get(NODE), "check");
    check.mockResolvedValue({ ok: false, detail: "syntax error" });
    await fleet.operator.commit(
      [document("inventory", "node", { kind: "Inventory", workload: NODE, mode: "simulation" })],
      "a new mode",
    );
    await estate.changes.get("endpoint")?.make(fleet.operator);
    await fleet.run(2000);
    expect(check).toHaveBeenCalled();
    downs.length = 0;
    await fleet.run(40_000);
    expect(downs.includes("confirm")).toBe(keeps);
  },
  240_000,
);
