import { headers } from "@nats-io/nats-core";
import { type Bus, connectBus } from "@ringwall/bus";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Cluster, startCluster } from "../../support/plane/cluster.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { settle, WORKLOADS } from "../../support/plane/estate.ts";

const DELETE = "$JS.API.STREAM.DELETE.rw-VERSIONS";
const DISCOVERY = ["$SRV.PING", "$SRV.INFO", "$SRV.STATS"];
/** Internal subjects between services, which service discovery does not list. */
const INTERNAL = [
  "rw.internal.agent.join",
  "rw.internal.batch.want",
  "rw.internal.content.want",
  "rw.internal.pod.review",
  "rw.internal.version.claim.settle",
  "rw.internal.workload.deregister.0",
  "rw.internal.workload.enforced.0",
  "rw.internal.workload.enrol.0",
  "rw.internal.workload.presence.0",
  "rw.internal.workload.report.0",
];

let cluster: Cluster;
let plane: ControlPlane;
let bus: Bus;
beforeAll(async () => {
  cluster = await startCluster();
  const settings = { "control-plane": { environment: cluster.environment } };
  plane = await ControlPlane.start({ workloads: WORKLOADS, settings });
  await settle(plane);
  bus = await connectBus({ ...plane.nats.access, name: "hostile" });
});
afterAll(async () => {
  await bus?.close();
  await plane?.[Symbol.asyncDispose]();
  await cluster?.[Symbol.asyncDispose]();
});

/** Returns the subject of every operation that the running services advertise. */
async function operations(): Promise<string[]> {
  const found = new Set<string>();
  const answers = await bus.nc.requestMany("$SRV.INFO", "", { strategy: "stall", maxWait: 2000 });
  for await (const answer of answers) {
    // The response format of NATS service discovery.
    const { endpoints } = answer.json() as { endpoints: { subject: string }[] };
    for (const { subject } of endpoints) found.add(subject);
  }
  return [...found];
}

/**
 * Runs an attempt to trick a service into deleting VERSIONS. Returns how many delete requests were
 * published.
 */
async function deletions(attempt: () => Promise<void>): Promise<number> {
  const before = await bus.jsm.streams.info("rw-VERSIONS");
  let reached = 0;
  const subscription = bus.nc.subscribe(DELETE, {
    callback: () => {
      reached += 1;
    },
  });
  await attempt();
  subscription.unsubscribe();
  expect((await bus.jsm.streams.info("rw-VERSIONS")).created).toBe(before.created);
  return reached;
}

describe("a message whose reply subject deletes a stream", () => {
  it("deletes nothing, whichever operation it is sent to", { tags: "core" }, async () => {
    // Three operations for each of the 64 partitions, and about 20 others.
    const served = await eventually("the operations", operations, ({ length }) => length > 3 * 64);
    const asked = [...DISCOVERY, ...INTERNAL, ...served];
    const reached = await deletions(async () => {
      for (const subject of asked) bus.nc.publish(subject, "", { reply: DELETE });
      // Requests are processed in order, so once these are answered, the messages above have been
      // handled.
      for (const subject of asked) await bus.nc.request(subject, "", { timeout: 10_000 });
    });
    expect(reached).toBe(0);
  });

  it("deletes nothing when it reaches a stream reader as a flow-control request", {
    tags: "core",
  }, async () => {
    const inboxes: string[] = [];
    for await (const { config } of bus.jsm.consumers.list("rw-VERSIONS")) {
      inboxes.push(config.deliver_subject ?? "");
    }
    expect(inboxes.length).toBeGreaterThan(1);
    const reached = await deletions(async () => {
      for (const inbox of inboxes) {
        const status = headers(100, "FlowControl Request");
        bus.nc.publish(inbox, "", { headers: status, reply: DELETE });
      }
      await bus.nc.flush();
      // Once a service answers, it has processed all earlier messages.
      await plane.answering();
    });
    expect(reached).toBe(0);
  });
});
