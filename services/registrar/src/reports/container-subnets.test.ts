import { create } from "@bufbuild/protobuf";
import {
  ReportWorkloadRequestSchema,
  readContainerSubnets,
  type WorkloadRecord,
  WorkloadSource,
  withContainerSubnets,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import { evaluateReport } from "./report.ts";
import { Scopes } from "./scopes.ts";

const SUBNETS = { local: ["172.20.0.0/16"], routed: ["10.88.0.0/16"] };
const AGENT = { source: WorkloadSource.AGENT, addresses: ["10.0.0.1"] };

function report(fields: object, existing?: WorkloadRecord): WorkloadRecord {
  const request = create(ReportWorkloadRequestSchema, { id: "hv", ...fields });
  const decision = evaluateReport(request, existing, {
    scopes: new Scopes({}),
    wallMs: 1,
    removedFlag: undefined,
  });
  if (decision.kind !== "record") throw new Error(decision.kind);
  return decision.record;
}

it.each([
  { source: WorkloadSource.OPERATOR },
  { source: WorkloadSource.OPERATOR, addresses: ["10.0.0.1"] },
  { source: WorkloadSource.INVENTORY, addresses: ["10.0.0.1"] },
])("a host's container subnets are those of its agent, beside the report %o", (fields) => {
  const other = { ...fields, attributes: { rack: "7" } };
  const attributes = withContainerSubnets({}, SUBNETS);
  const reported = report({ ...AGENT, attributes }, report(other, report(AGENT)));
  expect(readContainerSubnets(reported.attributes)).toEqual(SUBNETS);
  const rewritten = report(other, reported);
  expect(rewritten.attributes).toEqual({ ...attributes, rack: "7" });
  expect(readContainerSubnets(report(AGENT, rewritten).attributes).local).toEqual([]);
});
