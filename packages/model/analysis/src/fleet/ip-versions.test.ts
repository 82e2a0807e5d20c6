import { create } from "@bufbuild/protobuf";
import { assembleConfiguration, readDocuments } from "@ringwall/policy";
import { orderedConfigurations, workloadLists } from "@ringwall/policy/testing";
import { AgentState, Protocol, WorkloadRecordSchema, WorkloadStatusSchema } from "@ringwall/wire";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { connectionVerdict } from "./connection-verdict.ts";
import { FleetModel } from "./fleet-model.ts";

const NO_LISTS = { always_accept: "", always_send: "", fallback: "" };

/** Hosts with an IPv4 and an IPv6 address. One without `facts` has no agent. */
function dualStack(hosts) {
  const records = hosts.map(({ id, labels, enforced = true, facts }, at) => {
    const addresses = [`10.0.0.${at + 1}`, `fd00::${at + 1}`];
    return create(WorkloadRecordSchema, { id, labels, addresses, enforced, leased: !!facts });
  });
  const synced = { state: AgentState.SYNCED, session: 1n, ackedVersion: 1n };
  const statuses = hosts.map(({ id: workload, facts }) =>
    create(WorkloadStatusSchema, {
      workload,
      ...(facts && { ...synced, facts: { ...NO_LISTS, ...facts } }),
    }),
  );
  return new FleetModel(records, statuses);
}

const CROSSED = `{ kind: Ruleset, name: a, scope: role=a, outbound: [{ peers: ["::/0"], ports: [53] }] }
---
{ kind: Ruleset, name: b, scope: role=b, rules: [{ peers: [0.0.0.0/0], ports: [53] }] }`;

it.each([
  ["none", {}],
  ["fallback", { fallback_send: "tcp/53" }],
  ["always-send", { always_send: "tcp/53@10.0.0.2/32" }],
  ["no-agent", undefined],
])("a call that the ends allow in different IP versions passes by: %s", (by, facts) => {
  const { configuration } = assembleConfiguration(readDocuments(CROSSED, "a.yaml").documents);
  const fleet = dualStack([
    { id: "a", labels: { role: "a" }, facts },
    { id: "b", labels: { role: "b" }, facts: {} },
  ]);
  const query = { from: "a", to: "b", protocol: Protocol.TCP, port: 53 };
  const verdict = connectionVerdict(configuration, fleet, query);
  expect(verdict).toMatchObject({ allowed: by !== "none", by });
});

it("a call between workloads passes if it does in one IP version", { timeout: 600_000 }, () => {
  const list = (...entries) => fc.subarray(entries).map((some) => some.join());
  const facts = fc.record({
    always_accept: list("tcp/22@10.0.0.0/30", "tcp/80@fd00::/64"),
    always_send: list("tcp/22@fd00::/64", "tcp/80@10.0.0.0/30"),
    fallback: list("tcp/22", "tcp/80"),
    fallback_send: list("tcp/22", "tcp/80"),
  });
  const reports = fc.array(fc.option(facts, { nil: undefined }), { minLength: 3, maxLength: 3 });
  const property = fc.property(
    orderedConfigurations,
    workloadLists,
    reports,
    fc.constantFrom(22, 80),
    (configuration, workloads, agents, port) => {
      const hosts = workloads.slice(0, agents.length).map(({ id, labels, enforced }, at) => ({
        id,
        labels,
        enforced: enforced || at < 2,
        facts: agents[at],
      }));
      const fleet = dualStack(hosts);
      const passes = (from, to) =>
        connectionVerdict(configuration, fleet, { from, to, protocol: Protocol.TCP, port }).allowed;
      for (const from of fleet.workloads) {
        for (const to of fleet.workloads.filter((each) => each !== from)) {
          const isOpen = from.addresses.some((address, at) => passes(address, to.addresses[at]));
          expect(passes(from.id, to.id), `${from.id} to ${to.id}`).toBe(isOpen);
        }
      }
    },
  );
  fc.assert(property, { numRuns: Number(process.env.ANALYSIS_RUNS ?? 120) });
});
