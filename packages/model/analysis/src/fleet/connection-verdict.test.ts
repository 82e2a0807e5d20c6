import { create } from "@bufbuild/protobuf";
import { assembleConfiguration, readDocuments } from "@ringwall/policy";
import { assignVirtualAddresses } from "@ringwall/routes/virtual-addresses";
import { Protocol, WorkloadRecordSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { connectionVerdict } from "./connection-verdict.ts";
import { FleetModel } from "./fleet-model.ts";

const SERVICE = "shop/db";
const CLUSTER_IPS = ["10.96.0.1", "fd96::1"];
const RULES = `kind: Ruleset
name: blue
scope: color=blue
rules: [{ peers: [{ workloads: "*" }], entries: [tcp/5432] }]
`;
const protocol = Protocol.TCP;

/** Blue accepts the connection, green denies it, and red is not ready. */
const FLEET = new FleetModel(
  ["blue", "green", "red"].map((id, at) =>
    create(WorkloadRecordSchema, {
      id,
      labels: { color: id },
      addresses: [`10.0.0.${at + 1}`, `fd00::${at + 1}`],
      enforced: true,
      leased: true,
      outbounds: [SERVICE],
      rows: [
        {
          service: SERVICE,
          port: 5432,
          ports: [5432],
          portClasses: { 5432: 2 },
          weight: id === "red" ? 0 : 1,
        },
      ],
      clusterPorts: [
        {
          service: SERVICE,
          addresses: CLUSTER_IPS,
          protocol,
          port: 5432,
          targetPort: id === "red" ? 0 : 5432,
        },
      ],
    }),
  ),
);
const { v4 = "", v6 = "" } = assignVirtualAddresses([SERVICE]).get(SERVICE) ?? {};
const { configuration } = assembleConfiguration(readDocuments(RULES, "blue.yaml").documents);

it.each([...CLUSTER_IPS, v4, v6])("%s may pass if only some endpoints allow it", (to) => {
  const query = { from: "red", to, port: 5432, protocol };
  expect(connectionVerdict(configuration, FLEET, query)).toMatchObject({
    allowed: false,
    mayPass: true,
    destination: "green",
    endpoints: [
      { workload: "blue", address: to.includes(":") ? "fd00::1" : "10.0.0.1", allowed: true },
      { workload: "green", allowed: false },
    ],
  });
});

it("an endpoint reaches itself through its service", () => {
  const query = { from: "green", to: v4, port: 5432, protocol };
  expect(connectionVerdict(configuration, FLEET, query)).toMatchObject({
    allowed: true,
    endpoints: [{ by: "rule" }, { by: "own-host" }],
  });
});
