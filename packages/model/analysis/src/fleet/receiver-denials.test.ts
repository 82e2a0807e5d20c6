import { create } from "@bufbuild/protobuf";
import { assembleConfiguration, readDocuments } from "@ringwall/policy";
import {
  AgentState,
  createGuestGap,
  encodeReason,
  GuestGapKind,
  Protocol,
  StatusReason,
  WorkloadRecordSchema,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import { connectionVerdict } from "./connection-verdict.ts";
import { FleetModel } from "./fleet-model.ts";

const RULES = `{ kind: Ruleset, name: open, scope: is=db, rules: [{ peers: [10.0.0.0/8], ports: [80] }] }
---
kind: Ruleset
name: guard
tier: admin
scope: is=db
rules: [{ action: deny, peers: [is=box], ports: [80] }]`;
const DB = "10.1.0.2";
const { LISTED_ELSEWHERE, OTHER_ADDRESSES } = GuestGapKind;

/** hv-1 masquerades box, and db is a guest of hv-2. */
function fleetWith(gap) {
  const workloads = [
    { id: "hv-1", addresses: ["10.0.0.1"] },
    { id: "hv-2", addresses: ["10.0.0.2"] },
    { id: "box", host: "hv-1", addresses: ["172.17.0.2"], localAddresses: ["172.17.0.2"] },
    { id: "db", host: "hv-2", addresses: gap?.kind === LISTED_ELSEWHERE ? [] : [DB] },
  ];
  const degraded = gap && {
    guestGaps: [createGuestGap(gap)],
    ...encodeReason(StatusReason.NOT_ENFORCED, "why"),
  };
  return new FleetModel(
    workloads.map((each) =>
      create(WorkloadRecordSchema, { ...each, labels: { is: each.id }, enforced: true }),
    ),
    workloads.map(({ id }) => ({
      ...create(WorkloadStatusSchema, { workload: id, session: 1n, ackedVersion: 1n }),
      state: AgentState.SYNCED,
      ...(id === "db" && degraded),
    })),
  );
}

it.each([
  ["is in its place", undefined, "db", "denied"],
  ["has moved", { kind: LISTED_ELSEWHERE, addresses: [DB], host: "hv-1" }, DB, "passes"],
  ["has moved", { kind: LISTED_ELSEWHERE, addresses: [DB], host: "hv-1" }, "db", "passes"],
  ["has other addresses", { kind: OTHER_ADDRESSES }, "db", "may pass"],
  ["has other addresses", { kind: OTHER_ADDRESSES }, DB, "denied"],
])(
  "a guest's host stops calls only to registered addresses: the receiver %s",
  (_, gap, to, expected) => {
    const { configuration } = assembleConfiguration(readDocuments(RULES, "a.yaml").documents);
    const query = { from: "box", to, protocol: Protocol.TCP, port: 80 };
    const { allowed, mayPass, gaps } = connectionVerdict(configuration, fleetWith(gap), query);
    expect(allowed ? "passes" : mayPass ? "may pass" : "denied").toBe(expected);
    expect(gaps.some(({ kind }) => kind === "not-filtered")).toBe(expected !== "denied");
  },
);
