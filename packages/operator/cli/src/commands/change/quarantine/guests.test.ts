import { create } from "@bufbuild/protobuf";
import {
  findImpact,
  findQuarantineGaps,
  hasRenderer,
  planQuarantines,
  readFleet,
  selectWorkloads,
} from "@ringwall/client";
import { NAMESPACE_LABEL, SERVICE_ACCOUNT_LABEL } from "@ringwall/kubernetes";
import {
  AgentState,
  bridgeAttributes,
  createGuestGap,
  EstateFileSchema,
  GuestGapKind,
  readBridgeAddresses,
  ServiceStatusResponseSchema,
  StatusReason,
  type WorkloadStatus,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import { SnapshotOperator } from "../../../connection/snapshot-file.ts";
import { infrastructureLines } from "./infrastructure.ts";
import { gapLines, impactLines } from "./report.ts";

const DOCKER = "172.17.0.1";

function host(id: string, address: string, bridges = [DOCKER]) {
  return {
    id,
    addresses: [address, DOCKER],
    attributes: bridgeAttributes({ addresses: bridges }),
    enforced: true,
  };
}

function pod(id: string, namespace: string, name: string) {
  const labels = {
    [NAMESPACE_LABEL]: namespace,
    [SERVICE_ACCOUNT_LABEL]: name,
    "app.kubernetes.io/name": name,
  };
  return { id, labels, host: "node", node: "node" };
}

const workloads = [
  { ...host("hv", "10.0.0.1"), guestNetworks: ["10.8.0.0/24"] },
  host("node", "10.0.0.2"),
  host("liar", "10.0.0.3", [DOCKER, "10.0.0.3"]),
  {
    id: "vm",
    host: "hv",
    addresses: ["10.8.0.2"],
    rows: [{ service: "infra/dns", port: 53, weight: 1 }],
  },
  { id: "lab", host: "liar", addresses: ["172.17.0.2"], localAddresses: ["172.17.0.2"] },
  pod("registrar", "ringwall", "registrar"),
  pod("renderer", "ringwall", "renderer"),
  pod("pictures", "shop", "renderer"),
];
const fleet = await readFleet(
  new SnapshotOperator(create(EstateFileSchema, { environment: "prod", workloads })),
);

const plan = (id: string, ...allow: readonly string[]) =>
  planQuarantines(fleet, selectWorkloads(fleet, id), allow);

/** Returns the gaps of a quarantine in a synced fleet of current agents, apart from `changes`. */
function gapsOf(
  id: string,
  changes: Record<string, Partial<WorkloadStatus>> = {},
  isRendered = true,
) {
  const statuses = [...fleet.records.values()].map(({ id: workload, host }) => ({
    ...create(WorkloadStatusSchema, {
      workload,
      session: 1n,
      ackedVersion: 1n,
      state: AgentState.SYNCED,
      facts: host === "" ? { backend: "nftables", quarantine: "isolates" } : {},
    }),
    ...changes[workload],
  }));
  return findQuarantineGaps(fleet, statuses, plan(id), isRendered);
}

it("lists what a host forwards for, and the services that only its guests serve", () => {
  expect(findImpact(fleet, plan("hv"))).toEqual({
    hosts: ["hv"],
    guests: ["vm"],
    bridges: [DOCKER],
    networks: ["10.8.0.0/24"],
    services: ["infra/dns"],
  });
  expect(impactLines(findImpact(fleet, plan("pictures")), true)).toEqual([]);
});

it.each([
  [
    "node",
    {},
    ["registrar on node runs the control plane", "renderer on node runs the control plane"],
  ],
  ["pictures", {}, []],
  ["hv", { name: "DNS", port: 53 }, ["vm on hv serves port 53 (DNS)"]],
  ["hv", { servers: ["10.8.0.9/32"] }, ["hv routes to your NATS server 10.8.0.9/32"]],
  [
    "hv",
    { localAddresses: ["10.0.0.1"] },
    ["hv is this machine, where NATS may run in a container"],
  ],
  ["hv", { localAddresses: [DOCKER] }, []],
] as const)("finds the infrastructure on %s, given %j", (id, service, lines) => {
  const services = [{ name: "NATS", port: 4222, servers: [], ...service }] as const;
  expect(infrastructureLines(fleet, selectWorkloads(fleet, id), services)).toEqual(lines);
});

it("neither records nor allows a local address, which other hosts use for their own guests", () => {
  expect(plan("lab")).toMatchObject([{ addresses: [] }]);
  expect(gapsOf("lab").withoutAddress).toEqual([]);
  expect(() => plan("hv", "lab")).toThrow("lab is masqueraded; allow its host liar");
});

it("neither denies nor allows a bridge address that other hosts have", () => {
  expect(plan("hv", "node")).toMatchObject([
    { addresses: ["10.0.0.1/32"], allowedPrefixes: ["10.0.0.2/32"] },
  ]);
});

it("records an address that a host falsely marks as a bridge's", () => {
  expect(plan("liar")).toMatchObject([{ addresses: ["10.0.0.3/32"] }]);
});

it("marks only as many whole addresses as fit in an attribute", () => {
  const many = Array.from({ length: 100 }, (_, at) => `10.${100 + at}.0.1`);
  expect(readBridgeAddresses(bridgeAttributes({ addresses: many }))).toEqual(many.slice(0, 93));
});

it("names an old agent, and says that its guest keeps open connections", () => {
  const old = { facts: { backend: "nftables" } };
  expect(gapsOf("vm")).toMatchObject({ oldAgents: [], keepConnections: [] });
  expect(gapsOf("vm", { node: old })).toMatchObject({ oldAgents: ["node"], keepConnections: [] });
  expect(gapsOf("vm", { hv: old })).toMatchObject({
    oldAgents: ["hv"],
    keepConnections: ["vm"],
  });
});

it.each([
  [["registrar", "renderer"], [], /^Not cut:\n {2}(?!.*renderer)/],
  [["registrar"], ["hv"], /no renderer answers/],
])("promises a cut only if a renderer answers: %j", async (services, kept, line) => {
  const answers = services.map((service) => create(ServiceStatusResponseSchema, { service }));
  const operator = new SnapshotOperator(create(EstateFileSchema));
  Object.assign(operator, { callAll: async () => answers });
  const gaps = gapsOf("hv", {}, await hasRenderer(operator));
  expect(gaps.keepConnections).toEqual(kept);
  expect(gapLines(gaps).join("\n")).toMatch(line);
});

it("calls an agent without a session neither old nor isolating", () => {
  const hv = { session: 0n, state: AgentState.OFFLINE, facts: {} };
  expect(gapsOf("hv", { hv })).toMatchObject({ oldAgents: [], keepConnections: ["hv"] });
});

it("names a masqueraded guest, which its peers cannot deny", () => {
  const vm = { guestGaps: [createGuestGap({ workload: "vm", kind: GuestGapKind.MASQUERADED })] };
  expect(gapsOf("vm", { vm })).toMatchObject({ masqueradedGuests: ["vm"], unfilteredGuests: [] });
  expect(gapsOf("vm").masqueradedGuests).toEqual([]);
});

it("says if --allow covers the host's own guests", () => {
  expect(
    findQuarantineGaps(fleet, [], plan("hv", "10.8.0.0/16"), "current").hostsWithAllowedGuests,
  ).toEqual(["hv"]);
  expect(
    findQuarantineGaps(fleet, [], plan("hv", "10.9.0.0/16"), "current").hostsWithAllowedGuests,
  ).toEqual([]);
});

it.each(["vm", "hv"])("names an unfiltered guest in the quarantine of %s, in 80 columns", (id) => {
  const vm = { state: AgentState.DEGRADED, reason: StatusReason.NOT_ENFORCED };
  const lines = [
    ...impactLines(findImpact(fleet, plan(id)), true),
    ...gapLines(gapsOf(id, { vm, hv: { facts: {} } })),
  ];
  expect(lines.join("\n")).toMatch(/may not filter.*\n +vm\n/);
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
});
