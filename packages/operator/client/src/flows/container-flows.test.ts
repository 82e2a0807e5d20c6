import { create } from "@bufbuild/protobuf";
import { addressBytes, candidatesOf, FlowTable } from "@ringwall/analysis";
import { ContainerPools, workloadSpec } from "@ringwall/policy";
import { FlowRecordSchema, WorkloadRecordSchema, withContainerSubnets } from "@ringwall/wire";
import { expect, it } from "vitest";
import { splitContainerFlows } from "./container-flows.ts";

const SPAN = { sinceS: 0, untilS: 100 };
const SUBNETS = {
  local: ["172.20.0.0/16", "2001:db8:1:2::/80", "nonsense"],
  routed: ["10.88.0.0/16"],
};
const POOLS = new ContainerPools(
  [
    { id: "hv", attributes: withContainerSubnets({}, SUBNETS) },
    { id: "db", host: "hv" },
    { id: "nas" },
  ].map((each) => workloadSpec(create(WorkloadRecordSchema, each))),
);

/** Splits one flow, and returns the callers that rules are drafted for and the addresses that are left out. */
function split(workload: string, cidr: string, holders = [""], labels = {}) {
  const [address = "", length] = cidr.split("/");
  const [first, ...others] = holders.map((id) => ({ workload: id }));
  const flow = {
    source: addressBytes(address),
    prefixLength: Number(length),
    protocol: 6,
    lastUnixS: 50n,
  };
  const all = new FlowTable();
  all.put(
    create(FlowRecordSchema, {
      workload,
      labels,
      parties: [{ ...first, others }],
      flowParties: [0],
      page: { untilUnixS: 100n, flows: [flow] },
    }),
  );
  const { table, omitted } = splitContainerFlows(all, SPAN, POOLS);
  const kept = [...table.flowsTo(workload, SPAN)].flatMap(({ source }) =>
    candidatesOf(source.party).map((party) => party.workload || source.cidr),
  );
  return { kept, omitted: omitted.map((each) => each.flow.source.cidr) };
}

it.each([
  ["db", "172.20.0.5/32"],
  ["hv", "172.20.0.5/32"],
  ["hv", "172.20.0.0/24"],
  ["hv", "2001:db8:1::/48"],
  ["nas", "10.88.3.4/32"],
])("leaves out what %s has recorded as %s", (workload, cidr) => {
  expect(split(workload, cidr)).toEqual({ kept: [], omitted: [cidr] });
});

it.each([
  ["nas", "172.20.0.5/32"],
  ["deleted-pod", "172.20.0.5/32"],
  ["db", "172.21.0.5/32"],
  ["hv", "2001:db8:1:3::1/128"],
  ["hv", "0.0.0.0/0"],
])("keeps what %s has recorded as %s", (workload, cidr) => {
  expect(split(workload, cidr)).toEqual({ kept: [cidr], omitted: [] });
});

it("assumes that a deleted container ran on the host with the pool", () => {
  expect(split("gone", "172.20.0.5/32", [""], { "compose/project": "shop" }).kept).toEqual([]);
});

it("keeps only the workloads among the possible holders of an address", () => {
  const cidr = "172.20.0.5/32";
  expect(split("db", cidr, ["web"])).toEqual({ kept: ["web"], omitted: [] });
  expect(split("db", cidr, ["", "web", "api"])).toEqual({ kept: ["web", "api"], omitted: [cidr] });
});
