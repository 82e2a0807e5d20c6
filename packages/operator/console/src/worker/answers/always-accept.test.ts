import { create } from "@bufbuild/protobuf";
import { reachNote } from "@ringwall/client";
import { PolicyTree } from "@ringwall/policy";
import { AgentState, WorkloadRecordSchema, WorkloadStatusSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { createTestFleet } from "../testing/test-fleet.ts";
import { connectionAnswer } from "./explain.ts";
import { cellAnswer, matrixAnswer } from "./matrix.ts";

const QUERY = { by: "role", callers: "", called: "" };

/** Three enforced workloads without rules: a host, a host that no gateway remembers, and a pod. */
function fleet() {
  const { live, fleetView } = createTestFleet({});
  const records = ["db", "gone", "pod"].map((role) => {
    const leased = role !== "pod";
    return create(WorkloadRecordSchema, { id: role, labels: { role }, enforced: true, leased });
  });
  live.workloads.set({ byId: new Map(records.map((each) => [each.id, each])), isWhole: true });
  const tree = { head: undefined, environment: "", files: [] };
  const { configuration } = new PolicyTree().effective();
  live.configuration.set({ tree, configuration, authored: configuration, findings: [] });
  const report = (ports: string, ackedVersion = 1n) => {
    const status = create(WorkloadStatusSchema, {
      workload: "db",
      state: AgentState.SYNCED,
      session: 1n,
      ackedVersion,
      facts: { always_accept: ports },
    });
    live.states.set(new Map([["db", status]]));
  };
  report("tcp/22,udp/68");
  const ask = (to: string, target: string) =>
    connectionAnswer(fleetView, { from: "192.0.2.1", to, target })?.groups[0]?.example;
  const note = (id: string) =>
    reachNote(fleetView.estate.configuration, fleetView.model, { id, mode: "enforced" });
  return { fleetView, report, ask, note };
}

describe("the console", () => {
  it("says that an always-accept port passes, and only with its protocol", () => {
    const { ask, note } = fleet();
    expect(ask("db", "22/tcp")).toMatchObject({
      verdict: "passes",
      notes: [expect.stringContaining("always-accept port of db")],
    });
    expect(ask("db", "22/udp")).toMatchObject({ verdict: "denied", notes: [] });
    expect(note("db")).toContain("Open to everyone (always-accept): 22/tcp, 68/udp");
  });

  it("lists always-accept ports with the matrix and with a cell", () => {
    const { fleetView } = fleet();
    const open = "Open to everyone (always-accept): 22/tcp on db, 68/udp on db.";
    expect(matrixAnswer(fleetView, QUERY)?.alwaysAccept).toEqual([
      open,
      expect.stringContaining("unknown for gone"),
    ]);
    expect(cellAnswer(fleetView, { ...QUERY, from: "pod", to: "db" })?.alwaysAccept).toEqual([
      open,
    ]);
    expect(cellAnswer(fleetView, { ...QUERY, from: "db", to: "pod" })?.alwaysAccept).toEqual([]);
  });

  it("refreshes its answers only when an agent reports other ports", () => {
    const { fleetView, report, note } = fleet();
    const stamp = fleetView.reportsStamp;
    report("tcp/22,udp/68", 2n);
    expect(fleetView.reportsStamp).toBe(stamp);
    report("");
    expect(fleetView.reportsStamp).not.toBe(stamp);
    expect(note("db")).toBe("All other traffic is denied.");
  });

  it("ignores entries in a report that are not ports", () => {
    const { report, note } = fleet();
    report("gre/1,tcp/9-1,tcp/70000,\u001b[2J,tcp/22,tcp/22");
    expect(note("db")).toContain("Open to everyone (always-accept): 22/tcp.");
  });

  it("does not read a missing report as a closed port", () => {
    const { ask, note } = fleet();
    expect(ask("gone", "22/tcp")?.notes).toEqual([
      expect.stringContaining("unknown for gone"),
      "no gateway reports on gone, so this may still pass",
    ]);
    expect(note("gone")).toContain("unknown");
  });

  it("says that nothing enforces the rules until an agent has installed a policy", () => {
    const { ask, note, report } = fleet();
    expect(ask("pod", "80/tcp")?.verdict).toBe("passes");
    expect(note("pod")).toContain("no agent has ever installed a policy");
    report("", 0n);
    expect(ask("db", "80/tcp")?.verdict).toBe("passes");
  });
});
