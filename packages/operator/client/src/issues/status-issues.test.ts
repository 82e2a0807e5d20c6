import { create } from "@bufbuild/protobuf";
import {
  AgentState,
  ServiceStatusResponseSchema,
  WorkloadRecordSchema,
  type WorkloadStatus,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { NEEDED_SERVICES } from "./service-issues.ts";
import { type StatusFacts, statusIssues } from "./status-issues.ts";

const SERVICES = NEEDED_SERVICES.map((service) =>
  create(ServiceStatusResponseSchema, { service, ready: true }),
);
const HEALTHY: StatusFacts = {
  services: SERVICES,
  servers: undefined,
  heldReason: "",
  waiting: undefined,
  hasAlertSinks: false,
  statuses: [],
  records: new Map(),
  notEnforcing: [],
  fleet: undefined,
  kubernetes: undefined,
  leases: undefined,
};

const issues = (facts: Partial<StatusFacts>) =>
  statusIssues({ ...HEALTHY, ...facts }).map(
    (each) => `${each.kind} ${each.subject}: ${each.text}`,
  );

function offline(workload: string, fields: Partial<WorkloadStatus> = {}): WorkloadStatus {
  const behind = { state: AgentState.OFFLINE, session: 1n, headVersion: 2n, ackedVersion: 1n };
  return { ...create(WorkloadStatusSchema, behind), ...fields, workload };
}

function enforced(ids: readonly string[], leased = true) {
  return new Map(
    ids.map((id) => [id, create(WorkloadRecordSchema, { id, leased, enforced: true })]),
  );
}

describe("an offline workload", () => {
  it("is an issue only if it is enforced and behind", () => {
    const statuses = [offline("a"), offline("b", { ackedVersion: 2n }), offline("watched")];
    expect(issues({ statuses, records: enforced(["a", "b"]) })).toEqual([
      expect.stringMatching(/^offline a: enforced, offline and behind/),
    ]);
  });

  it("is an issue if the registry cannot tell whether it is enforced", () => {
    expect(issues({ statuses: [offline("a")], records: undefined })).toEqual([
      "offline a: offline and behind; its mode is unknown",
    ]);
  });

  it("counts once for its host if it is a guest", () => {
    const statuses = ["p1", "p2"].map((id) => offline(id, { host: "node" }));
    expect(issues({ statuses, records: enforced(["p1", "p2"]) })).toEqual([
      expect.stringMatching(/^offline node: offline, and its enforced guests/),
    ]);
  });

  it("is not said to be behind if a gateway has forgotten it, or it never had an agent", () => {
    const statuses = [offline("a", { session: 0n, ackedVersion: 0n })];
    expect(issues({ statuses, records: enforced(["a"]) }).join()).toMatch(
      /that it runs is unknown/,
    );
    expect(issues({ statuses, records: enforced(["a"], false) }).join()).toMatch(/^no-agent a/);
  });
});

it("sinks without a sender are an issue", () => {
  expect(issues({})).toEqual([]);
  expect(issues({ hasAlertSinks: true })).toEqual([
    expect.stringMatching(/firing ones are unknown/),
  ]);
});

it("a hold is reported without the HELD agents that it causes", () => {
  const statuses = [offline("a", { state: AgentState.HELD })];
  expect(issues({ statuses, heldReason: "no CONFIG" })).toEqual(["held : no CONFIG"]);
});
