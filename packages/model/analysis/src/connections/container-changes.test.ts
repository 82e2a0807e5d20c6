import { readTree, type WorkloadSpec } from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";
import { expect, it } from "vitest";
import { explainConnection } from "../explain/explain-connection.ts";
import { closingWorkloads } from "./connection-changes.ts";

const GRANT = "kind: Containers\nname: shop\nproject: shop\nhosts: role=docker\nmode: enforced\n";
const rules = (port: number) => `kind: Ruleset
name: db
scope: compose/service=db
rules: [{ peers: [{ workloads: compose/service=web }], entries: [tcp/${port}] }]
`;

const plain = { rows: [], outbounds: [], presence: "live", enforced: false } as const;
const guest = (service: string, address: string): WorkloadSpec => ({
  ...plain,
  id: service,
  host: "hv",
  labels: { "compose/project": "shop", "compose/service": service },
  container: { project: "shop", namespace: "" },
  addresses: [address],
});
const FLEET: WorkloadSpec[] = [
  { ...plain, id: "hv", labels: { role: "docker" }, addresses: ["10.0.0.1"] },
  guest("web", "10.8.0.2"),
  guest("db", "10.8.0.3"),
];
const MARKED = FLEET.map((spec) => ({ ...spec, enforced: spec.id !== "hv" }));

function configurationOf(port: number) {
  return readTree([
    { layer: "core", path: "policy/containers/shop/containers.yaml", text: GRANT },
    { layer: "core", path: "policy/ruleset/db/ruleset.yaml", text: rules(port) },
  ]).configuration;
}

const admitted = configurationOf(5432);
const withdrawn = { ...admitted, containers: [] };

it("a change of rules closes connections of containers, although no rule selects their host", () => {
  const after = { ...admitted, rulesets: configurationOf(80).rulesets };
  expect(closingWorkloads(admitted, after, FLEET).inbound).toEqual(["db"]);
});

it("deleting a Containers document closes the connections that its guests open", () => {
  expect(closingWorkloads(admitted, withdrawn, MARKED).inbound).toEqual(["db"]);
  expect(closingWorkloads(withdrawn, admitted, MARKED).inbound).toEqual([]);
  expect(explainConnection(withdrawn, MARKED, "web", "db", 5432, Protocol.TCP)).toMatchObject({
    allowed: false,
    reason: expect.stringContaining("no Containers document admits web"),
  });
});
