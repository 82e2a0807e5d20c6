import { create } from "@bufbuild/protobuf";
import type { Configuration, ConnectionTestSpec, PeerSpec, WorkloadSpec } from "@ringwall/policy";
import { effectiveWorkloads } from "@ringwall/policy";
import { configurations, workloadLists } from "@ringwall/policy/testing";
import { Protocol, WorkloadRecordSchema } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { explainConnection } from "../explain/explain-connection.ts";
import { FleetModel } from "../fleet/fleet-model.ts";
import { failedTests } from "./failed-tests.ts";
import { partPath } from "./test-part.ts";

const host = (id: string, role: string, address: string): WorkloadSpec => ({
  id,
  labels: { role },
  addresses: [address],
  rows: [],
  outbounds: [],
  presence: "live",
  enforced: false,
});

const ESTATE = [
  host("web-1", "web", "10.0.0.1"),
  host("web-2", "web", "10.0.0.2"),
  host("pay-1", "payments", "10.0.0.3"),
];

/** Builds a configuration that lets `peers` reach payments on port 8444. No host is enforced. */
const tree = (peers: readonly PeerSpec[], ...tests: ConnectionTestSpec[]): Configuration => ({
  rulesets: [
    {
      name: "payments",
      scope: { role: ["payments"] },
      rules: [{ peers, entries: [{ protocol: "tcp", ports: ["8444"] }] }],
    },
  ],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
  connectionTests: [{ name: "t", tests }],
});

const WEB = { workloads: { role: ["web"] } };
const PAYMENTS = { workloads: { role: ["payments"] } };
const paths = (...given: Parameters<typeof failedTests>) =>
  failedTests(...given).map(({ part, isNew }) => `${partPath(part)}${isNew ? "" : " (known)"}`);

describe("failedTests", () => {
  it("lets only a guest's own host through, whatever the rules of either end say", () => {
    const model = new FleetModel([create(WorkloadRecordSchema, { id: "pay-1", host: "web-1" })]);
    const from = (workload: string) => ({ from: { workload }, to: PAYMENTS, denied: ["22/tcp"] });
    const open = tree([WEB], from("web-1"), from("web-2"));
    const silent = { name: "silent", scope: WEB.workloads, outbound: [] };
    for (const configuration of [open, { ...open, rulesets: [...open.rulesets, silent] }]) {
      expect(failedTests(configuration, ESTATE, undefined, model)).toMatchObject([
        { test: 0, connection: { callers: { addresses: ["10.0.0.1"] }, called: ["pay-1"] } },
      ]);
    }
  });

  it("evaluates rules, not modes: traffic that only visibility mode passes is not allowed", () => {
    const test = { from: WEB, to: PAYMENTS, allowed: ["8444/tcp"], denied: ["22/tcp"] };
    expect(paths(tree([WEB], test), ESTATE)).toEqual([]);
    expect(paths(tree([{ cidr: "10.0.0.1/32" }], test), ESTATE)).toEqual(["allowed[0]"]);
  });

  it("fails a `denied` test if even one caller is allowed", () => {
    const test = { from: WEB, to: PAYMENTS, denied: ["8000-9000/tcp"] };
    const [failed] = failedTests(tree([{ cidr: "10.0.0.2/32" }], test), ESTATE);
    expect(failed).toMatchObject({
      part: { kind: "denied", index: 0 },
      connection: { callers: { addresses: ["10.0.0.2"] }, called: ["pay-1"], port: 8444 },
    });
  });

  it("finds another caller behind a workload that may call itself", () => {
    const test = { from: { cidr: "10.0.0.0/24" }, to: PAYMENTS, denied: ["8000-9000/tcp"] };
    const base = tree([PAYMENTS], test);
    const rules = [{ peers: [WEB], entries: [{ protocol: "tcp", ports: ["8500"] }] }];
    const rulesets = [...base.rulesets, { name: "web", scope: PAYMENTS.workloads, rules }];
    expect(paths(base, ESTATE)).toEqual([]);
    expect(failedTests({ ...base, rulesets }, ESTATE)).toMatchObject([
      { connection: { callers: { addresses: ["10.0.0.1", "10.0.0.2"] }, port: 8500 } },
    ]);
  });

  it("fails a `denied` test if a prefix admits the last address of an expired source", () => {
    const fleet = ESTATE.map((each) =>
      each.id === "web-2" ? { ...each, presence: "expired" as const } : each,
    );
    const test = { from: WEB, to: PAYMENTS, denied: ["8444/tcp"] };
    const open = tree([{ cidr: "10.0.0.2/31" }], test);
    expect(failedTests(open, fleet)).toMatchObject([
      { connection: { callers: { addresses: ["10.0.0.2"], prefixes: [] }, called: ["pay-1"] } },
    ]);
    expect(paths(open, fleet, open)).toEqual(["denied[0] (known)"]);
    expect(paths(open, fleet, tree([], test))).toEqual(["denied[0]"]);
    expect(paths(open, [...fleet, host("ops-1", "ops", "10.0.0.2")])).toEqual([]);
    const closed = { name: "web", scope: WEB.workloads, outbound: [] };
    expect(paths({ ...open, rulesets: [...open.rulesets, closed] }, fleet)).toEqual([]);
    expect(paths(tree([WEB], { from: WEB, to: PAYMENTS, allowed: ["8444/tcp"] }), fleet)).toEqual(
      [],
    );
  });

  it("treats an empty `allowed` list as denying everything", () => {
    const test = { from: { outside: true } as const, to: PAYMENTS, allowed: [] };
    expect(paths(tree([WEB], test), ESTATE)).toEqual([]);
    expect(paths(tree([{ cidr: "10.0.0.0/30" }], test), ESTATE)).toEqual(["allowed"]);
  });

  it("fails a test that matches no workload", () => {
    const nobody = { workloads: { role: ["paymnets"] } };
    expect(paths(tree([WEB], { from: nobody, to: PAYMENTS, allowed: [] }), ESTATE)).toEqual([
      "from",
    ]);
    expect(paths(tree([WEB], { from: WEB, to: nobody, allowed: [] }), ESTATE)).toEqual(["to"]);
  });

  it("distinguishes new failures from existing ones", () => {
    const test = { from: WEB, to: PAYMENTS, denied: ["8444/tcp"] };
    const [one, both] = [tree([{ cidr: "10.0.0.2/32" }], test), tree([WEB], test)];
    expect(paths(one, ESTATE, one)).toEqual(["denied[0] (known)"]);
    expect(paths(both, ESTATE, one)).toEqual(["denied[0]"]);
    expect(paths(one, ESTATE, both)).toEqual(["denied[0] (known)"]);
    expect(paths(one, ESTATE, tree([WEB]))).toEqual(["denied[0]"]);
  });

  it("agrees with explainConnection on enforced hosts for every pair", async () => {
    const party = fc.constantFrom("a", "b", "c").map((app) => ({ workloads: { app: [app] } }));
    const tests = fc.record({
      from: party,
      to: party,
      port: fc.constantFrom(22, 80, 85, 443),
      list: fc.constantFrom("allowed", "denied"),
    });
    await fc.assert(
      fc.property(
        configurations,
        workloadLists,
        tests,
        (given, workloads, { port, list, ...both }) => {
          const test: ConnectionTestSpec = { ...both, [list]: [`${port}/tcp`] };
          const configuration = { ...given, connectionTests: [{ name: "t", tests: [test] }] };
          const enforced = workloads.map((each) => ({ ...each, enforced: true }));
          const estate = effectiveWorkloads(configuration, workloads);
          const members = ({ workloads: { app } }: typeof both.from) =>
            estate
              .filter(({ labels }) => app.some((each) => each === labels.app))
              .map((each) => each.workload);
          const callers = members(both.from).filter(({ presence }) => presence !== "expired");
          const called = members(both.to);
          const taken = workloads.flatMap((each) =>
            each.presence === "expired" ? [] : each.addresses,
          );
          const expired = members(both.from)
            .filter(({ presence }) => presence === "expired" && list === "denied")
            .map(({ addresses }) => ({
              addresses: addresses.filter((each) => !taken.includes(each)),
            }));
          const wrong = called.flatMap((to) =>
            [...callers, ...expired].flatMap(({ addresses }) =>
              addresses
                .filter((address) => !to.addresses.includes(address))
                .filter((address) => {
                  const at = [address, to.id, port, Protocol.TCP] as const;
                  const { allowed } = explainConnection(configuration, enforced, ...at);
                  return allowed !== (list === "allowed");
                }),
            ),
          );
          const isEmpty =
            callers.every(({ addresses }) => addresses.length === 0) || called.length === 0;
          expect(failedTests(configuration, workloads).length > 0).toBe(
            isEmpty || wrong.length > 0,
          );
        },
      ),
      { numRuns: 1_000 },
    );
  });
});
