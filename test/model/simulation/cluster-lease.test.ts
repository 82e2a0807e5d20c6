// The lease for ClusterIPs, from the real registrar's notice to the pulses that a real agent gets.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fromBinary } from "@bufbuild/protobuf";
import { AGENT_KEY } from "@ringwall/testkit";
import { DownSchema } from "@ringwall/wire";
import { expect, it, onTestFinished } from "vitest";
import type { Registrar } from "../../../services/registrar/src/registrar.ts";
import { routeEstate } from "../../support/counts/route-estate.ts";
import { SimulatedFleet } from "../../support/counts/simulated-fleet.ts";

const NODE = "host-0";

it.each(["renderer", "keeper"])(
  "a node's lease survives churn, lapses while the %s is frozen, and returns after the push",
  async (service) => {
    const directory = await mkdtemp(join(tmpdir(), "ringwall-lease-"));
    onTestFinished(() => rm(directory, { recursive: true, force: true }));
    const estate = routeEstate(true);
    await using fleet = new SimulatedFleet(directory, estate);
    const { bus, operator } = fleet;
    const downs: ("push" | "confirm")[] = [];
    bus.subscribe(bus.names.agent(AGENT_KEY, NODE).down, ({ payload }) => {
      const { body } = fromBinary(DownSchema, payload);
      if (body.case === "guests") downs.push("push");
      if (body.case === "pulse" && body.value.followsCluster) downs.push("confirm");
    });
    await operator.commit(estate.tree, "the tree");
    await operator.reportAll(estate.hosts);
    await operator.reportAll(estate.guests);
    await fleet.connect(NODE);
    const registrar = bus.actors.get("registrar")?.reducer as Registrar;
    registrar.setFollowingCluster(true);
    await fleet.until("the first confirmation", () => downs.includes("confirm"));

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
