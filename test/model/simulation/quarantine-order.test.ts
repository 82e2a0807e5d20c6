// A quarantine is issued while the services start, and every host has a change to catch up on. These tests
// hold the order of the pushes, in virtual time.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fromBinary } from "@bufbuild/protobuf";
import { QUARANTINE_LABEL, quarantineEdits } from "@ringwall/policy";
import { AGENT_KEY } from "@ringwall/testkit";
import { DownSchema } from "@ringwall/wire";
import { afterEach, beforeEach, expect, it } from "vitest";
import { document } from "../../support/chaos/estate.ts";
import { SimulatedFleet } from "../../support/counts/simulated-fleet.ts";
import { rule, ruleset } from "../../support/ring.ts";

const HOSTS = 48;
const hosts = Array.from({ length: HOSTS }, (_, at) => ({
  id: `host-${at}`,
  labels: {},
  addresses: [],
}));
const pods = Array.from({ length: 2 * HOSTS }, (_, at) => ({
  id: `pod-${at}`,
  host: `host-${at % HOSTS}`,
  labels: { fleet: "all", app: `app-${at}` },
  addresses: [`10.244.0.${at}`],
}));
const [target, caller, callee] = [pods[95], pods[94], pods[93]];

const ALL = { fleet: ["all"] };
const admits = (server, client) =>
  ruleset(server.id, { app: [server.labels.app] }, [
    rule("in", [{ workloads: { app: [client.labels.app] } }], 443),
  ]);
const forAll = (port) => ruleset("all", ALL, [rule("in", [{ cidr: "10.250.0.0/16" }], port)]);

const added = [
  {
    workload: target.id,
    addresses: [`${target.addresses[0]}/32`],
    allowedPrefixes: [],
    allowedWorkloads: [],
  },
];
const QUARANTINE = [
  ...quarantineEdits(
    { rulesets: [], inventory: [] },
    { added, released: [], isUnenforced: () => false },
  ).rulesets,
  document("inventory", target.id, {
    kind: "Inventory",
    workload: target.id,
    labels: { [QUARANTINE_LABEL]: target.id },
  }),
];

let directory: string;
let fleet: SimulatedFleet;
/** The pushes for guests, in order. */
let pushes: { host: string; hasQuarantine: boolean }[];

const service = (name: string) => fleet.bus.actors.get(name);

/** Stops the services, with a change to every pod that is committed but not rendered. */
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-order-"));
  fleet = new SimulatedFleet(directory);
  const { bus, operator } = fleet;
  const enforced = document("inventory", "all", {
    kind: "Inventory",
    selector: ALL,
    mode: "enforced",
  });
  await operator.commit([enforced, forAll(80), admits(target, caller), admits(callee, target)], "");
  await operator.reportAll(hosts);
  await operator.reportAll(pods);
  for (const { id } of hosts) await fleet.connect(id);
  await fleet.until("the first policies", () => fleet.hosts.tally.guests >= pods.length);
  await fleet.run(3000);
  service("renderer").crash();
  await operator.commit([forAll(81)], "");
  for (const each of bus.actors.values()) each.crash();
  bus.restartServer();
  pushes = [];
  bus.subscribe(bus.names.agent(AGENT_KEY, "*").down, ({ payload }) => {
    const { workloadId: host, body } = fromBinary(DownSchema, payload);
    if (body.case === "guests")
      pushes.push({ host, hasQuarantine: Buffer.from(payload).includes("quarantine-peer:") });
  });
}, 600_000);

afterEach(async () => {
  await fleet[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true });
});

function start(...names: string[]): void {
  for (const name of names) service(name).start();
}

/** Checks that the hosts of the target and its peers have the quarantine before most others get any push. */
async function expectQuarantineFirst(): Promise<void> {
  const served = () => new Set(pushes.filter((push) => push.hasQuarantine).map(({ host }) => host));
  await fleet.until("the quarantine on all hosts", () => served().size === HOSTS);
  for (const { host } of [target, caller, callee]) {
    const position = pushes.findIndex((push) => push.host === host && push.hasQuarantine);
    expect(position, host).toBeLessThan(HOSTS / 3);
  }
}

it("a quarantine reaches its hosts first, while the agents wait to repeat their Hellos", async () => {
  await fleet.run(60_000);
  start(...fleet.bus.actors.keys());
  await fleet.operator.commit(QUARANTINE, "");
  await expectQuarantineFirst();
}, 600_000);

it("a quarantine reaches its hosts first, while the Hellos wait in the gateway's mailbox", async () => {
  await fleet.run(60_000);
  start("gateway", "keeper", "registrar");
  await fleet.until("the gateway", () => service("gateway").readiness.ready);
  service("gateway").freeze();
  await fleet.run(15_000);
  await fleet.operator.commit(QUARANTINE, "");
  start("renderer");
  await fleet.run(10_000);
  service("gateway").thaw();
  await expectQuarantineFirst();
}, 600_000);

it("a quarantine reaches its hosts first, while the pushes of the other change are queued", async () => {
  start("gateway", "keeper", "registrar");
  await fleet.run(20_000);
  service("gateway").freeze();
  start("renderer");
  await fleet.run(2000);
  await fleet.operator.commit(QUARANTINE, "");
  await fleet.run(2000);
  service("gateway").thaw();
  await expectQuarantineFirst();
}, 600_000);

it("a quarantine reaches its hosts first, if it has its versions before the gateway starts", async () => {
  start("renderer", "keeper", "registrar");
  await fleet.run(60_000);
  await fleet.operator.commit(QUARANTINE, "");
  await fleet.run(2000);
  start("gateway");
  await expectQuarantineFirst();
}, 600_000);
