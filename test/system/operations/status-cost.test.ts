import { api } from "@ringwall/bus";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const DEADLINE_MS = 120_000;

const ENFORCED = {
  path: "policy/inventory/db/inventory.yaml",
  text: "kind: Inventory\nname: db\nselector: role=db\nmode: enforced\n",
};

/** Below this size, `status` also reads the whole fleet to check its selectors. */
const GROUPS = Array.from({ length: 1000 }, (_, at) => ({
  path: `policy/address-group/g${at}/address-group.yaml`,
  text: `kind: AddressGroup\nname: g${at}\ncidrs: [10.3.0.0/16]\n`,
}));

let plane: ControlPlane;

beforeAll(async () => {
  plane = await ControlPlane.start({ separate: true });
  await plane.add("agent-gateway");
  await plane.operator.commit([ENFORCED, ...GROUPS], "enforce");
  const db = { id: "db-1", addresses: ["10.9.0.1"] };
  await plane.operator.report({ ...db, labels: { role: "db" } });
  const read = () => api(plane.bus).call("workload.list", {});
  await eventually(
    "db-1 is enforced",
    read,
    ({ workloads }) => workloads[0]?.enforced === true,
    DEADLINE_MS,
  );
  await plane.operator.report({ ...db, labels: { role: "other" } });
  await plane.ready();
}, 240_000);

afterAll(() => plane?.close(), 60_000);

/** Grows the fleet to this many hosts, each with one guest and one ruleset. */
async function growTo(hosts: number): Promise<void> {
  const ids = Array.from({ length: hosts }, (_, at) => `host-${at}`);
  for (const [at, id] of ids.entries()) {
    await plane.operator.report({ id, labels: {}, addresses: [`10.1.0.${at + 1}`] });
    await plane.operator.report({
      id: `${id}-pod`,
      host: id,
      labels: { app: id },
      addresses: [`10.2.0.${at + 1}`],
    });
  }
  const rulesets = ids.map((id) => ({
    path: `policy/ruleset/${id}/ruleset.yaml`,
    text: `kind: Ruleset\nname: ${id}\nscope: app=${id}\nrules: [{peers: [{cidr: 10.0.0.0/8}], entries: [{protocol: tcp, ports: ["80"]}]}]\n`,
  }));
  await plane.operator.commit(rulesets, `${hosts} rulesets`);
}

/** Runs `ringwall status`, and returns its output and the operations that it called. */
async function runStatus() {
  const calls: string[] = [];
  const tap = plane.bus.nc.subscribe(plane.bus.names.api(">"), {
    callback: (_error, { subject }) => void calls.push(subject.split(".").slice(2).join(".")),
  });
  await plane.bus.nc.flush();
  const document = JSON.parse(await plane.must(["status", "--json"]));
  await tap.drain();
  return { document, calls: calls.sort() };
}

/** Repeats `status` until the fleet is rendered, and all six instances answer the first call in time. */
function settledStatus(hosts: number): ReturnType<typeof runStatus> {
  return eventually(
    "a settled status",
    runStatus,
    ({ document: { services, convergence, agents }, calls }) =>
      services.length === 6 &&
      convergence.rendered &&
      agents.OFFLINE === 2 * hosts + 1 &&
      calls.filter((call) => call === "service.status").length === 1,
    DEADLINE_MS,
  );
}

it("status of a large tree makes the same requests for ten times the hosts, and prints what a full read finds", async () => {
  const kept = [{ id: "db-1", keptThough: "no inventory document sets its mode" }];
  for (const hosts of [3, 30]) {
    await growTo(hosts);
    const { document, calls } = await settledStatus(hosts);
    expect(calls).toEqual([
      "config.tree",
      "service.status",
      "status.convergence",
      "status.list",
      "status.list",
      "status.list",
      "status.list",
      "status.list",
      "status.list",
      "status.list",
      "workload.list",
    ]);
    expect(document).toMatchObject({ head: { files: GROUPS.length + hosts + 1 }, kept });
  }
  await plane.stop(["renderer"]);
  const { document, calls } = await runStatus();
  expect(calls.filter((call) => call === "workload.list").length).toBeGreaterThan(1);
  expect(document.kept).toEqual(kept);
}, 400_000);
