import { create, toBinary } from "@bufbuild/protobuf";
import { serviceContext } from "@ringwall/bus";
import { names } from "@ringwall/streams";
import { type Inputs, InputsSchema, RenderBatchSchema, VersionRecordSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { KeeperContext } from "../context.ts";
import { DEFAULT_OPTIONS } from "../options.ts";
import { KeeperLog } from "./keeper-log.ts";
import {
  type CoveredPosition,
  catchUpVersions,
  epochReason,
  findCheckpointMismatch,
  renderedStart,
} from "./open-log.ts";

function contextOf(): KeeperContext {
  const env = { names: names(), instance: "one", environment: "prod" };
  const moment = () => ({ wallMs: 0, monotonicMs: 0, random: () => 0.5 });
  return serviceContext(env, DEFAULT_OPTIONS, moment);
}

/** A log that this instance has read up to sequence 9, of epoch 3. */
function logOfEpoch3(): KeeperLog {
  const log = new KeeperLog();
  const begin = create(VersionRecordSchema, {
    record: { case: "epochBegin", value: { epoch: 3n } },
  });
  log.fold(begin.record, { sequence: 9, timeUnixMs: 0 });
  return log;
}

/** A read result for the leader's last record: a batch at sequence 7. */
function lastOf(epoch: bigint) {
  const batch = create(VersionRecordSchema, { record: { case: "batch", value: { epoch } } });
  const payload = toBinary(VersionRecordSchema, batch);
  const record = { subject: "rw.version.log", sequence: 7, payload, headers: {}, timeUnixMs: 0 };
  return { kind: "read", tag: "", record } as const;
}

const LAST = lastOf(8n);

describe("a log that was rolled back to a copy with a different epoch", () => {
  it("waits for its reader instead of starting an epoch below the stored one", () => {
    const task = catchUpVersions(contextOf(), logOfEpoch3());
    task.next();
    expect(task.next(LAST)).toMatchObject({ done: false, value: { kind: "signal" } });
  });

  it("re-reads the end of the log when it finds a stray record of an old epoch there", () => {
    const log = logOfEpoch3();
    const task = catchUpVersions(contextOf(), log);
    task.next();
    expect(task.next(lastOf(2n))).toMatchObject({ done: false, value: { kind: "signal" } });
    log.replaced("the log went back");
    expect(task.next("signalled")).toMatchObject({ done: false, value: { kind: "ask" } });
  });

  it("starts a higher epoch when the start of the stored one cannot be found", () => {
    const log = logOfEpoch3();
    const task = catchUpVersions(contextOf(), log);
    task.next();
    task.next(LAST);
    const end = task.next("elapsed");
    const value = { sequence: 7, epoch: 8n, inputs: undefined, write: "" };
    expect(end).toEqual({ done: true, value });
    expect(epochReason(log, value)).toContain("epoch 8");
  });
});

function inputsOf(registryRevision: bigint): Inputs {
  return create(InputsSchema, { generation: 1n, configSequence: 2n, registryRevision });
}

/** A log whose last batch has registry revision 67 and came from RENDERED sequence 185. */
function logAt185(): KeeperLog {
  const log = logOfEpoch3();
  const rendered = { streamCreatedUnixNs: 1n, sequence: 185n };
  const batch = create(VersionRecordSchema, {
    record: { case: "batch", value: { epoch: 3n, inputs: inputsOf(67n), rendered } },
  });
  log.fold(batch.record, { sequence: 10, timeUnixMs: 0 });
  return log;
}

/** A read result for the RENDERED record at `sequence`. */
function renderedAt(sequence: number, inputs: Inputs) {
  const payload = toBinary(RenderBatchSchema, create(RenderBatchSchema, { inputs, count: 1 }));
  const record = { subject: names().rendered, sequence, payload, headers: {}, timeUnixMs: 0 };
  return { kind: "read", tag: "", record } as const;
}

const RENDERED_STATE = {
  kind: "stream-info",
  tag: "",
  createdUnixNs: 1n,
  firstSequence: 1,
  lastSequence: 187,
} as const;

describe("a writer that resumes reading RENDERED", () => {
  it("requests a full batch if its position holds a different batch than it consumed", () => {
    const task = renderedStart(contextOf(), logAt185());
    task.next();
    task.next(RENDERED_STATE);
    task.next(renderedAt(185, inputsOf(70n)));

    const start = task.next(renderedAt(187, inputsOf(76n)));

    expect(start.value).toEqual({ createdUnixNs: 1n, from: 187, needsFull: true });
  });

  it("continues after its position if that holds the batch it consumed", () => {
    const task = renderedStart(contextOf(), logAt185());
    task.next();
    task.next(RENDERED_STATE);

    const start = task.next(renderedAt(185, inputsOf(67n)));

    expect(start.value).toEqual({ createdUnixNs: 1n, from: 186, needsFull: false });
  });
});

/** A read result for the VERSIONS record at sequence 10. */
function versionAt10(epoch: bigint, inputs: Inputs) {
  const batch = create(VersionRecordSchema, {
    record: { case: "batch", value: { epoch, inputs } },
  });
  const payload = toBinary(VersionRecordSchema, batch);
  const record = { subject: names().versions, sequence: 10, payload, headers: {}, timeUnixMs: 0 };
  return { kind: "read", tag: "", record } as const;
}

describe("checking the newest checkpoint against the log", () => {
  const covered: CoveredPosition = { epoch: 3n, coveredSequence: 10, inputs: inputsOf(67n) };

  it.each([
    ["nothing", { kind: "read", tag: "", record: undefined } as const],
    ["other inputs", versionAt10(3n, inputsOf(66n))],
    ["another epoch", versionAt10(2n, inputsOf(67n))],
  ])("starts an epoch when the log has %s at the covered sequence", (_what, answer) => {
    const task = findCheckpointMismatch(contextOf(), logAt185(), () => covered);
    task.next();

    expect(task.next(answer).value).toContain("up to sequence 10, which the log does not have");
  });

  it("passes when the log has the covered record, or a newer checkpoint arrived meanwhile", () => {
    const fits = findCheckpointMismatch(contextOf(), logAt185(), () => covered);
    fits.next();
    expect(fits.next(versionAt10(3n, inputsOf(67n)))).toEqual({ done: true, value: undefined });

    const places = [covered, { ...covered, coveredSequence: 12 }];
    const late = findCheckpointMismatch(contextOf(), logAt185(), () => places.shift());
    late.next();
    expect(late.next({ kind: "read", tag: "", record: undefined }).value).toBeUndefined();
  });

  it("skips a checkpoint of an earlier epoch", () => {
    const former = { ...covered, epoch: 2n };
    const task = findCheckpointMismatch(contextOf(), logAt185(), () => former);
    expect(task.next()).toEqual({ done: true, value: undefined });
  });
});
