import { create } from "@bufbuild/protobuf";
import {
  Absence,
  AgentState,
  ALERT_EVENTS,
  OverdueBackupSchema,
  ServiceStatusResponseSchema,
  WorkloadRecordSchema,
  type WorkloadStatus,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { ALERTS, alertSubjects } from "./alerts.ts";
import { findProblems, PROBLEMS, withoutEffectsOfHold } from "./catalogue.ts";
import type { Facts } from "./facts.ts";
import { NEEDED_SERVICES } from "./table/services.ts";

const services = NEEDED_SERVICES.map((service) =>
  create(ServiceStatusResponseSchema, { release: "0.9.0", service, ready: true }),
);

const issues = (facts: Facts) =>
  withoutEffectsOfHold(findProblems({ services, ...facts })).map(
    (each) => `${each.name} ${each.subject}: ${each.text}`,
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

describe("an offline workload that is behind", () => {
  it("is a problem only if it is enforced", () => {
    const behind = [offline("a"), offline("watched")];
    expect(issues({ behind, records: enforced(["a", "b"]) })).toEqual([
      expect.stringMatching(/^behind a: enforced, offline and behind/),
    ]);
  });

  it("is a problem if the registry cannot tell whether it is enforced", () => {
    expect(issues({ behind: [offline("a")], records: undefined })).toEqual([
      "behind a: offline and behind; its mode is unknown",
    ]);
  });

  it("counts once for its host if it is a guest", () => {
    const behind = ["p1", "p2"].map((id) => offline(id, { host: "node" }));
    expect(issues({ behind, records: enforced(["p1", "p2"]) })).toEqual([
      expect.stringMatching(/^behind node: offline, and its enforced guests/),
    ]);
  });

  it("is not said to be behind if a gateway has forgotten it, or it never had an agent", () => {
    const behind = [offline("a", { session: 0n, ackedVersion: 0n })];
    expect(issues({ behind, records: enforced(["a"]) }).join()).toMatch(/that it runs is unknown/);
    expect(issues({ behind, records: enforced(["a"], false) }).join()).toMatch(/^no-agent a/);
  });
});

it("a hung instance is critical beside one that answers, unless it only records flows", () => {
  const hungInstances = ["renderer", "flow-keeper"].map((service) => ({ service, instance: "b" }));
  expect(issues({ hungInstances })).toEqual([
    "instance-unready renderer b: connected, but does not answer in time",
    "flows-unresponsive flow-keeper b: connected, but does not answer in time",
  ]);
});

it("sinks without a sender are a problem", () => {
  expect(issues({})).toEqual([]);
  expect(issues({ hasAlertSinks: true })).toEqual([
    expect.stringMatching(/firing ones are unknown/),
  ]);
});

it("a hold is reported without the HELD agents that it causes", () => {
  const agents = [offline("a", { state: AgentState.HELD })];
  expect(issues({ agents, heldReason: "no CONFIG" })).toEqual(["held : held: no CONFIG"]);
});

it("names an offline host once", () => {
  const missingAgents = ["a", "b"].map((id) => ({ id, isEnforced: true, detail: "no heartbeat" }));
  expect(issues({ missingAgents, behind: [offline("a")], records: enforced(["a"]) })).toEqual([
    expect.stringMatching(/^behind a/),
    "silent b: no heartbeat",
  ]);
});

it("names an enforced host that has a key, but has never connected, once", () => {
  const behind = [
    offline("a", { session: 0n, ackedVersion: 0n, absence: Absence.MAY_BE_ENFORCED }),
  ];
  const missingAgents = [{ id: "a", isEnforced: true, detail: "no session" }];
  expect(issues({ missingAgents, behind, records: enforced(["a"], false) })).toEqual([
    "silent a: no session",
  ]);
});

it("a quarantine is critical only if its workload's agent stays without it", () => {
  const nameOf = (status: WorkloadStatus | undefined) =>
    findProblems({ quarantines: [{ id: "a", status }] }).map(({ name }) => name);
  const { SYNCED, PENDING, REMOVED, DEGRADED } = AgentState;
  for (const state of [SYNCED, PENDING, REMOVED])
    expect(nameOf(offline("a", { state }))).toEqual(["quarantine"]);
  expect(nameOf(undefined)).toEqual(["quarantine"]);
  expect(nameOf(offline("a", { ackedVersion: 2n }))).toEqual(["quarantine"]);
  for (const status of [offline("a"), offline("a", { state: DEGRADED, detail: "nft failed" })])
    expect(nameOf(status)).toEqual(["quarantine-not-in-force"]);
});

it("an overdue backup is named with its age", () => {
  const last = { lastUnixMs: BigInt(Date.UTC(2030, 0, 1, 12)), ageMs: 300_000_000n };
  expect(issues({ overdueBackup: create(OverdueBackupSchema, last) })).toEqual([
    expect.stringMatching(/^backup-overdue .*made 2030-01-0.*, 3 days ago$/),
  ]);
});

it("finds nothing without facts", () => {
  expect(findProblems({})).toEqual([]);
});

describe("what releases promise", () => {
  it("doctor and status --check fail for every problem but these", () => {
    const rows = Object.entries(PROBLEMS);
    expect(rows.flatMap(([name, { severity }]) => (severity === "critical" ? [] : name))).toEqual([
      "expiring",
      "flows-unresponsive",
      "journals",
      "events-lost",
      "alert",
      "waiting",
      "backup-overdue",
      "history-paused",
      "history-room",
      "token-expiring",
      "cluster-policy",
      "followed-route",
      "offline",
      "file-backend",
      "unsupported-agent",
      "kept",
      "quarantine",
      "unmatched",
      "route-panicking",
      "route-fallback",
      "route-share-refused",
      "route-slices",
      "route-oversized",
      "route-old-agent",
      "annotation",
      "refused-row",
    ]);
  });

  it("these alerts are critical", () => {
    const critical = ALERT_EVENTS.filter((event) => ALERTS[event].severity === "critical");
    expect(critical).toEqual([
      "held",
      "duplicate-identity",
      "mass-expiry",
      "store-nearly-full",
      "route-empty",
      "server-unhealthy",
      "quorum-lost",
    ]);
  });

  it("each alert that has a duration has a problem", () => {
    const raised = new Set(Object.values(PROBLEMS).flatMap(({ alert }) => alert ?? []));
    expect(raised).toEqual(new Set(ALERT_EVENTS.filter((event) => !ALERTS[event].isOneOff)));
  });

  it("the alert `held` has one subject, and none of the hosts' words", () => {
    const agents = ["a", "b"].map((id) => offline(id, { state: AgentState.HELD, detail: "@all" }));
    expect([...alertSubjects("held", findProblems({ agents }))]).toEqual([
      ["control-plane", "agents whose policy is newer than the store: 2"],
    ]);
  });
});
