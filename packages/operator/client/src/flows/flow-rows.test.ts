import type { ObservedFlow } from "@ringwall/analysis";
import { expect, it } from "vitest";
import { toFlowRows } from "./flow-rows.ts";

it.each([
  [6, 443, "443/tcp"],
  [112, 0, "vrrp"],
  [89, 0, "ip-89"],
])("a row names protocol %i, port %i, as a rule does", (protocol, port, target) => {
  const source = { cidr: "10.0.0.1/32", party: { workload: "lb-2", others: [] } };
  const fields = { source, protocol, port, connections: 1, lastS: 0, rule: "", deniedBy: "" };
  // A row's other fields are copied as they are.
  const [row] = toFlowRows("lb-1", "inbound", [fields as unknown as ObservedFlow], new Map());
  expect(row).toMatchObject({ from: "lb-2", to: "lb-1", target });
  expect(row).not.toHaveProperty("protocol");
});
