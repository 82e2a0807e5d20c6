import { create } from "@bufbuild/protobuf";
import { assembleConfiguration, readDocuments, workloadSpec } from "@ringwall/policy";
import { FlowVerdict, Protocol, WorkloadRecordSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { checkFlowsSync } from "./check-flows.ts";
import { currentVerdicts } from "./current-verdicts.ts";
import { FlowTable } from "./flow-table.ts";
import { withPublishedCalls } from "./published-calls.ts";
import { dayRecord } from "./testing/records.ts";

const WEB = "172.18.0.2";
const ENFORCED_HOST = "---\n{ kind: Inventory, name: h, workload: h, mode: enforced }\n";
const GUARD = `---
kind: Ruleset
name: guard
tier: admin
scope: is=docker
rules: [{ action: deny, peers: [{ cidr: "fd00::9/128" }], entries: [tcp/8080] }]
`;

function configurationOf(mode: string, more = "") {
  const text = `{ kind: Containers, name: shop, project: shop, hosts: is=docker, mode: ${mode} }
---
kind: Ruleset
name: web
scope: compose/service=web
rules: [{ peers: [{ cidr: 10.0.0.0/8 }], entries: [tcp/80] }]
`;
  const { documents, findings } = readDocuments(text + more, "policy.yaml");
  expect(findings).toEqual([]);
  return assembleConfiguration(documents).configuration;
}

function fleetOf(...hostAddresses: string[]) {
  const port = { protocol: Protocol.TCP, hostPort: 8080, port: 80, addresses: [WEB] };
  return [
    { id: "h", labels: { is: "docker" }, addresses: ["10.0.0.1", "10.0.0.2", "fd00::1"] },
    {
      id: "web",
      host: "h",
      container: { project: "shop", service: "web" },
      addresses: [WEB],
      localAddresses: [WEB],
      publishedPorts: hostAddresses.map((hostAddress) => ({ ...port, hostAddress })),
    },
  ].map((each) => workloadSpec(create(WorkloadRecordSchema, each)));
}

const FLEET = fleetOf("0.0.0.0", "::");
const TABLE = new FlowTable("inbound");
TABLE.put(dayRecord("web", 1, [{ from: "10.0.0.9", port: 80 }]));
TABLE.put(
  dayRecord("h", 1, [
    { from: "10.0.0.9", port: 8080 },
    { from: "fd00::9", port: 8080 },
    { from: "10.0.0.9", port: 8080, protocol: 17 },
  ]),
);
const [FROM_V4, FROM_V6, UDP] = ["10.0.0.9/32 6", "fd00::9/128 6", "10.0.0.9/32 17"];

function denied(mode: string, more = "", workloads = FLEET): string[] {
  const configuration = configurationOf(mode, more);
  // An exported list has been through the view once already.
  const once = withPublishedCalls(TABLE, configuration, workloads);
  const table = withPublishedCalls(once, configuration, workloads);
  const evaluate = currentVerdicts(configuration, workloads, table, ["h", "web"]);
  return ["h", "web"].flatMap((id) =>
    [...table.flowsTo(id, { sinceS: 0 })]
      .filter((flow) => evaluate(id, flow).verdict === FlowVerdict.NOT_ALLOWED)
      .map(({ source, protocol, port }) => `${source.cidr} ${protocol} ${id}:${port}`),
  );
}

it("counts a call to an enforced container's port once, with the container's verdict", () => {
  expect(denied("enforced")).toEqual([`${UDP} h:8080`, `${FROM_V6} web:80`]);
  const table = withPublishedCalls(TABLE, configurationOf("enforced"), FLEET);
  expect([...table.flowsTo("web", { sinceS: 0 })].map((each) => each.connections)).toEqual([1, 1]);
});

it("leaves a call to the host too while its rules decide it", () => {
  expect(denied("visibility")).toContain(`${FROM_V4} h:8080`);
  expect(denied("enforced", GUARD)).toEqual([
    `${FROM_V6} h:8080`,
    `${UDP} h:8080`,
    `${FROM_V6} web:80`,
  ]);
});

it.each(["127.0.0.1", "10.0.0.1"])("keeps what another program may serve beside %s", (address) => {
  expect(denied("enforced", "", fleetOf(address))).toEqual(
    [FROM_V4, FROM_V6, UDP].map((flow) => `${flow} h:8080`),
  );
});

it("checks a change that enforces both against the container's rules alone", () => {
  const { broken } = checkFlowsSync({
    before: configurationOf("visibility"),
    after: configurationOf("enforced", ENFORCED_HOST),
    workloads: FLEET,
    table: TABLE,
    missing: () => [],
    span: { sinceS: 0, untilS: 1e6 },
  });
  expect(
    broken
      .map(
        ({ source, protocol, workload, port }) => `${source.cidr} ${protocol} ${workload}:${port}`,
      )
      .sort(),
  ).toEqual([`${UDP} h:8080`, `${FROM_V6} web:80`]);
});
