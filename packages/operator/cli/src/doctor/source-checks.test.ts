import { create } from "@bufbuild/protobuf";
import { connectionVerdict, FleetModel } from "@ringwall/analysis";
import { assembleConfiguration } from "@ringwall/policy";
import {
  EnforcementMode,
  Protocol,
  SourceDropKind,
  WorkloadRecordSchema,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import { sourceChecks } from "./source-checks.ts";

const { FORGED_ADDRESS, UNEXPECTED_LINK } = SourceDropKind;
const guest = (workload: string, kind, packets: bigint, address: string) =>
  create(WorkloadStatusSchema, {
    workload,
    host: "hv",
    sourceDrops: [{ workload, kind, packets, address, link: `v-${workload}` }],
  });
const STATUSES = [
  create(WorkloadStatusSchema, {
    workload: "hv",
    facts: { any_source: "router" },
    sourceDrops: [{ kind: FORGED_ADDRESS, packets: 1n }],
  }),
  guest("forger", FORGED_ADDRESS, 8n, "10.1.0.3"),
  guest("cut", UNEXPECTED_LINK, 2n, "10.1.0.3"),
];

it("doctor tells a forger from a guest whose own packets are dropped", () => {
  expect(
    sourceChecks(STATUSES).map(({ verdict, subject, found }) => `${verdict} ${subject}: ${found}`),
  ).toEqual([
    "warn forged sources: forger: dropped 8+ packets that had another workload's address (from 10.1.0.3 on v-forger); also for an unknown sender on hv",
    "warn unrouted sources: cut: dropped 2+ packets that had its own address, but on an unexpected link (from 10.1.0.3 on v-cut)",
    "ok any source: router on hv",
  ]);
});

it("doctor names the hosts that enforce none of their guests, once anything is enforced", () => {
  const { ENFORCED, SIMULATION } = EnforcementMode;
  const found = (...rows) =>
    sourceChecks(rows.map((row) => create(WorkloadStatusSchema, row))).map((each) => each.found);
  const host = (workload: string, facts = {}) => ({
    workload,
    facts: { guests: "file", ...facts },
  });
  const vm = (on: string, mode) => ({ workload: `vm-${on}-${mode}`, host: on, mode });
  const open = [host("a"), vm("a", SIMULATION)];
  expect(found(...open)).toEqual([]);
  expect(
    found(
      ...open,
      ...[host("b"), vm("b", SIMULATION), vm("b", ENFORCED)],
      ...[host("closing", { close_unknown: "always" }), vm("closing", SIMULATION)],
      host("empty"),
    ),
  ).toEqual(["the guests of a can forge another workload's address"]);
});

it("doctor names the bridges that still learn from link-local frames", () => {
  const facts = { learning_bridges: "docker0" };
  expect(sourceChecks([create(WorkloadStatusSchema, { workload: "hv", facts })])).toMatchObject([
    { verdict: "warn", found: expect.stringMatching(/docker0 on hv$/) },
  ]);
});

it("explain doubts an allowed connection only if an end's own packets are dropped", () => {
  const records = ["hv", "forger", "cut"].map((id, at) =>
    create(WorkloadRecordSchema, {
      id,
      host: at === 0 ? "" : "hv",
      addresses: [`10.1.0.${at + 1}`],
    }),
  );
  const { configuration } = assembleConfiguration([]);
  const ask = (from: string, to: string) =>
    connectionVerdict(configuration, new FleetModel(records, STATUSES), {
      from,
      to,
      port: 80,
      protocol: Protocol.TCP,
    });
  const doubts = (verdict) => verdict.gaps.filter(({ kind }) => kind === "source-check");
  expect(doubts(ask("hv", "cut"))).toMatchObject([{ workload: "cut" }]);
  expect(doubts(ask("hv", "forger"))).toEqual([]);
  expect(ask("hv", "forger").notes.join()).toContain("another workload's address");
});
