import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { CHECK_ANNOTATION, CHECK_EXPECT_ANNOTATION } from "@ringwall/endpointmeta";
import { checkOfRow, endpointState, workloadSpec } from "@ringwall/policy";
import { WorkloadDecoder } from "@ringwall/streams";
import {
  type CheckResultSchema,
  ReportWorkloadRequestSchema,
  Silence,
  type WorkloadRecord,
  WorkloadRecordSchema,
  WorkloadSource,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { unheardSince } from "../leases/silence-tracker.ts";
import { evaluateReport } from "./report.ts";
import { Scopes } from "./scopes.ts";

type Check = MessageInitShape<typeof CheckResultSchema>;

const ADDRESS = "10.0.0.1";
const PASSING = { passing: [ADDRESS] };
const FAILING = { failure: "refused" };
const UNDECIDED = { undecided: [ADDRESS], failure: "no answer" };

describe.each(["shared", "own"])("a service's %s check", (form) => {
  let record: WorkloadRecord | undefined;

  function report(check: Check, wallMs: number, more = {}) {
    const annotations = { [CHECK_ANNOTATION]: "tcp", ...more };
    const request = create(ReportWorkloadRequestSchema, {
      id: "a",
      source: WorkloadSource.AGENT,
      namespace: "shop",
      addresses: [ADDRESS],
      ...(form === "shared"
        ? { services: ["shop/db"], annotations, check }
        : { describedServices: [{ service: "shop/db", annotations, check }] }),
    });
    const context = { scopes: new Scopes({}), wallMs, removedFlag: undefined };
    const decision = evaluateReport(request, record, context);
    if (decision.kind === "refused") throw new Error(decision.message);
    record = new WorkloadDecoder(() => 0).decode(toBinary(WorkloadRecordSchema, decision.record));
    return state();
  }

  function start(check: Check) {
    record = undefined;
    return report(check, 1);
  }

  function mark(silence: Silence | undefined, wallMs: number) {
    if (record)
      record = { ...record, silence, unheardUnixMs: unheardSince(record, silence, wallMs) };
    return state();
  }

  function state() {
    const spec = workloadSpec(record ?? expect.fail("no record"));
    const row = spec.rows[0] ?? expect.fail("no row");
    return { health: endpointState(spec, row, ADDRESS), ...checkOfRow(spec, row) };
  }

  it("keeps its result while a restarted agent has not decided", () => {
    expect(start(UNDECIDED)).toEqual({ health: "failing" });
    expect(report({ ...UNDECIDED, hasSucceeded: true }, 2)).toEqual({ health: "failing" });
    start(PASSING);
    expect(report(UNDECIDED, 2)).toEqual({ health: "healthy" });
    expect(report(FAILING, 3)).toEqual({ health: "failing", endedMs: 3 });
  });

  it.each([
    [Silence.STOPPED, "stopped", 50_000],
    [Silence.SILENT, "silent", 40_000],
  ])("stays as old as its silence %i until a probe succeeds", (silence, health, unheardMs) => {
    start(PASSING);
    expect(mark(silence, 50_000)).toEqual({ health, unheardMs });
    report(UNDECIDED, 60_000);
    expect(mark(undefined, 61_000)).toEqual({ health, silence: health, unheardMs });
    expect(report({ ...UNDECIDED, isDoubted: true }, 62_000)).toMatchObject({
      health,
      endedMs: unheardMs,
    });
    expect(report(PASSING, 63_000)).toMatchObject({ health: "healthy", beganMs: 63_000 });
  });

  it("is not current only because a heartbeat came before the report", () => {
    start(PASSING);
    mark(Silence.STOPPED, 50_000);
    mark(undefined, 60_000);
    expect(report(UNDECIDED, 60_001)).toMatchObject({ health: "stopped", unheardMs: 50_000 });
    expect(report({ ...UNDECIDED, hasSucceeded: true }, 62_000)).toEqual({ health: "healthy" });
  });

  it("has an age also if the agent's last report comes after its farewell", () => {
    start(PASSING);
    mark(Silence.STOPPED, 50_000);
    expect(report(PASSING, 50_001)).toEqual({ health: "stopped", unheardMs: 50_001 });
    expect(mark(Silence.SILENT, 170_000)).toEqual({ health: "silent", unheardMs: 50_001 });
  });

  it("notes when it begins and ceases to pass, flapping or not", () => {
    expect(start(PASSING)).toEqual({ health: "healthy" });
    expect(report({ ...PASSING, isDoubted: true }, 2)).toMatchObject({
      health: "healthy",
      endedMs: 2,
    });
    report(FAILING, 3);
    expect(report({ flapping: [ADDRESS] }, 4)).toMatchObject({ health: "flapping", beganMs: 4 });
    expect(report(PASSING, 5)).toEqual({ health: "healthy", beganMs: 4, endedMs: 2 });
  });

  it("fails if the agent has ignored the text that it expects", () => {
    start(PASSING);
    expect(report(PASSING, 2, { [CHECK_EXPECT_ANNOTATION]: "role:master" }).health).toBe("failing");
    expect(record?.endpointProblem).toContain("upgrade this host's agent");
  });
});
