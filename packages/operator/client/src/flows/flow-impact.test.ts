import { create } from "@bufbuild/protobuf";
import { addressBytes } from "@ringwall/analysis";
import { type Configuration, readTree, type WorkloadSpec } from "@ringwall/policy";
import {
  type CheckFlowsResponse,
  FlowAnswer,
  FlowCheckVerdict,
  FlowFileSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { checkRecordedFlowImpact } from "./flow-impact.ts";

const EMPTY = readTree([]);

function workload(id: string, ...addresses: string[]): WorkloadSpec {
  return {
    id,
    labels: { app: id },
    addresses,
    rows: [],
    outbounds: [],
    presence: "live",
    enforced: true,
  };
}

function allowing(apps: readonly string[]): Configuration {
  const rules = [{ peers: [{ workloads: { app: apps } }], entries: [{ protocol: "tcp" }] }];
  return { ...EMPTY.configuration, rulesets: [{ name: "db", scope: { app: ["db"] }, rules }] };
}

/** `api` has called `db` over IPv4 and IPv6. The other caller, `job`, is no longer registered. */
function checkAllowingOnly(app: string): CheckFlowsResponse {
  const flows = ["10.0.0.2", "fd00::2", "10.0.0.3"].map(addressBytes).map((source) => ({
    source,
    prefixLength: source.length * 8,
    protocol: 6,
    port: 5432,
    connections: 2n,
    lastUnixS: 60n,
    answer: FlowAnswer.ANSWERED,
  }));
  const parties = ["api", "job"].map((id) => ({ workload: id, labels: { app: id } }));
  const records = [
    { workload: "db", page: { untilUnixS: 600n, flows }, parties, flowParties: [0, 0, 1] },
  ];
  const sides = {
    before: allowing(["api", "job"]),
    after: allowing([app]),
    tree: EMPTY,
    workloads: [workload("db", "10.0.0.1", "fd00::1"), workload("api", "10.0.0.2", "fd00::2")],
    lost: [],
    edited: ["db"],
  };
  return checkRecordedFlowImpact(sides, create(FlowFileSchema, { timeUnixMs: 600_000n, records }))
    .answer;
}

describe("a check against observed flows", () => {
  it("lists a dual-stack flow once, with the connections of both families", () => {
    expect(checkAllowingOnly("job")).toMatchObject({
      brokenCount: 1,
      broken: [{ caller: { workload: "api" }, flow: { connections: 4n } }],
    });
  });

  it("finds that a policy edit cuts off a job that has no pod now", () => {
    expect(checkAllowingOnly("api")).toMatchObject({
      verdict: FlowCheckVerdict.UNSAFE,
      broken: [{ caller: { workload: "job" } }],
    });
  });
});
