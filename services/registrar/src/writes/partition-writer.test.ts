import { create } from "@bufbuild/protobuf";
import { partitionOf } from "@ringwall/streams";
import {
  CommitPlaceSchema,
  Presence,
  PresenceMarkSchema,
  ReportWorkloadRequestSchema,
  WorkloadSource,
} from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { MemoryStream } from "../testing/memory-stream.ts";
import { takeEffects } from "../testing/test-context.ts";
import { instance, NAMES, WriterInstance } from "../testing/writer-instance.ts";
import type { JobOutcome } from "./job.ts";
import { JOBS_MAX } from "./job-queue.ts";

/** Workload ids that all hash to partition 7. */
const IDS = Array.from({ length: 5_000 }, (_, each) => `w-${each}`).filter(
  (id) => partitionOf(id) === 7,
);
const [A = "", B = "", C = ""] = IDS;

describe("the partition writer", () => {
  it("serves once its owner key is written", () => {
    const one = instance();
    expect(one.serving).toBe(false);
    expect(one.inFlight()?.expect).toEqual({ sequence: 0, filter: NAMES.registryPartition(7) });
    one.perform();
    expect(one.serving).toBe(true);
    expect(one.owner().instance).toBe("one");
  });

  it("keeps one append in flight and coalesces identical requests for a workload", () => {
    const one = instance();
    one.settle();
    one.report(A, "1");
    one.report(B, "1");
    one.report(B, "2");
    one.report(B, "2");
    one.report(C, "1");
    expect(one.inFlight()?.subject).toContain(A);
    expect(one.pending).toHaveLength(1);
    one.perform();
    one.perform();
    // The acknowledged value "1" is stored before "2" is.
    expect(one.labels()).toEqual({ [A]: "1", [B]: "1" });
    expect(one.settled).toHaveLength(2);
    one.perform();
    expect(one.settled).toMatchObject([
      { kind: "done", changed: true },
      { kind: "done", changed: true },
      { kind: "done", changed: true },
      { kind: "done", changed: false },
    ]);
    one.settle();
    expect(one.labels()).toEqual({ [A]: "1", [B]: "2", [C]: "1" });
  });

  it("batches waiting workloads into one append, except removals and repeated workloads", () => {
    const one = instance();
    one.settle();
    one.report(A, "1");
    for (const id of IDS.slice(1, 21)) one.report(id, "1");
    one.report(B, "2");
    one.submit(C, { kind: "deregister" });
    one.report(IDS[30] ?? "", "1");
    const sizes: number[] = [];
    for (let append = one.inFlight(); append !== undefined; append = one.inFlight()) {
      sizes.push(1 + (append.before?.length ?? 0));
      one.perform();
      one.fold();
    }
    expect(sizes).toEqual([1, 1, 2, 1, 1, 19]);
    expect(one.settled).toHaveLength(24);
    for (const settlement of one.settled) {
      expect(settlement).toMatchObject({ kind: "done", changed: true });
    }
    expect(Object.keys(one.labels())).toHaveLength(21);
    expect(one.labels()).toMatchObject({ [A]: "1", [B]: "2" });
    for (const id of IDS.slice(3, 21)) {
      const stored = one.stream.lastPerSubject(NAMES.registryWorkload(7, id))[0]?.sequence;
      expect(one.registry.get(id)?.sequence).toBe(stored);
    }
  });

  it("evaluates a request against its own writes while the registry lags", () => {
    const one = instance();
    one.perform();
    one.report(A, "1");
    one.perform();
    one.report(A, "1");
    expect(one.inFlight()).toBeUndefined();
    expect(one.settled.at(-1)).toMatchObject({ kind: "done", changed: false });
  });

  it("writes the owner key after each removal", () => {
    const one = instance();
    one.settle();
    one.report(A, "1");
    one.settle();
    one.submit(A, { kind: "deregister" });
    expect(one.inFlight()?.headers).toMatchObject({
      "KV-Operation": "PURGE",
      "Nats-TTL": "86400s",
    });
    one.perform();
    expect(one.inFlight()?.subject).toBe(NAMES.registryOwner(7));
    one.settle();
    one.stream.expire(NAMES.registryWorkload(7, A));
    one.report(B, "1");
    one.settle();
    expect(one.labels()).toEqual({ [B]: "1" });
  });

  it("remembers an enforced workload before it removes it, also for the next owner", () => {
    const one = instance();
    one.settle();
    one.report(A, "1");
    one.submit(A, { kind: "enforced", enforced: true });
    one.settle();
    one.submit(A, { kind: "deregister" });
    expect(one.inFlight()?.subject).toBe(NAMES.registryOwner(7));
    one.settle();
    expect(one.owner().enforcedRemoved).toEqual([A]);
    const two = instance(one.stream, "two");
    two.settle();
    two.report(A, "2");
    two.settle();
    expect(two.registry.get(A)?.record.enforced).toBe(true);
    const at = create(CommitPlaceSchema, { generation: 1n, configSequence: 1n });
    two.submit(A, { kind: "enforced", enforced: false, at });
    two.submit(A, { kind: "deregister" });
    two.settle();
    expect(two.owner().enforcedRemoved).toEqual([]);
  });

  it("remembers an enforced workload that another instance removed while both wrote", () => {
    const one = instance();
    one.settle();
    const two = instance(one.stream, "two");
    for (const [writer, configSequence] of [
      [one, 1n],
      [two, 2n],
    ] as const) {
      const at = create(CommitPlaceSchema, { generation: 1n, configSequence });
      for (const id of writer === one ? [A] : [A, B]) {
        writer.report(id, "1");
        writer.submit(id, { kind: "enforced", enforced: true, at });
        writer.submit(id, { kind: "deregister" });
        writer.settle();
      }
    }
    one.fold();
    one.report(A, "2");
    one.report(B, "2");
    one.settle();
    for (const id of [A, B]) {
      const mark = { enforced: true, enforcedAt: { configSequence: 2n } };
      expect(one.registry.get(id)?.record).toMatchObject(mark);
    }
  });

  it("never resends an append, because a restored log may have regrown to the same fence", () => {
    const one = instance();
    expect(one.inFlight()).toMatchObject({ subject: NAMES.registryOwner(7), once: true });
    one.settle();
    one.report(A, "1");
    expect(one.inFlight()?.once).toBe(true);
    one.perform("fence-lost");
    one.settle();
    expect(one.labels()).toEqual({ [A]: "1" });
    expect(one.settled).toMatchObject([{ kind: "done", changed: true }]);
  });

  it.each([0, 1])(
    "acknowledges a write that is stored %i steps after it was abandoned",
    (steps) => {
      const one = instance();
      one.settle();
      one.report(A, "1");
      const late = one.inFlight();
      one.perform("fence-lost");
      if (steps > 0) one.perform();
      expect(late && one.stream.append(late)).toMatchObject({ sequence: 2 });
      one.settle();
      expect(one.contradictions).toEqual([]);
      expect(one.settled).toMatchObject([{ kind: "done", revision: 2 }]);
    },
  );

  it("records the position of each takeover, and forgets those that a restore undid", () => {
    const one = instance();
    one.settle();
    const restore = one.stream.backUp();
    instance(one.stream, "two").settle();
    expect(one.places()).toEqual([1]);
    restore();
    const three = instance(one.stream, "three");
    three.settle();
    three.report(A, "1");
    three.settle();
    three.submit(A, { kind: "deregister" });
    three.settle();
    expect(three.places()).toEqual([1, 2]);
    instance(one.stream, "four").settle();
    expect(one.places()).toEqual([1, 2, three.stream.sequence - 1]);
  });

  it("takes over a partition whose last removal marker has expired", () => {
    const one = instance();
    one.settle();
    one.report(A, "1");
    one.settle();
    one.submit(A, { kind: "deregister" });
    one.perform();
    const two = new WriterInstance(one.stream, "two");
    two.fold();
    one.stream.expire(NAMES.registryWorkload(7, A));
    two.writer.acquire();
    two.settle();
    expect(two.serving).toBe(true);
    two.report(B, "1");
    two.settle();
    expect(two.labels()).toEqual({ [B]: "1" });
  });

  it("drops workloads that vanished from the stream unnoticed", () => {
    const one = instance();
    one.settle();
    one.report(A, "1");
    one.settle();
    one.stream.expire(NAMES.registryWorkload(7, A));
    one.report(B, "1");
    one.settle();
    expect(one.registry.get(A)).toBeUndefined();
    expect(one.labels()).toEqual({ [B]: "1" });
  });

  it("refuses requests after the log was rolled back and written by another instance", () => {
    const one = instance();
    one.settle();
    one.report(A, "0");
    one.settle();
    const restore = one.stream.backUp();
    one.report(A, "1");
    one.settle();
    restore();
    const two = instance(one.stream, "two");
    two.settle();
    two.report(C, "1");
    two.settle();
    one.report(B, "1");
    one.settle();
    expect(one.contradictions).toEqual([expect.stringContaining(A)]);
    expect(one.settled.at(-1)).toMatchObject({ kind: "refused", code: "unavailable" });
    one.report(A, "1");
    expect(one.settled.at(-1)).toMatchObject({ kind: "refused", code: "unavailable" });
  });

  it("refuses requests after the log was emptied", () => {
    const one = instance();
    const restore = one.stream.backUp();
    one.settle();
    one.report(A, "1");
    one.settle();
    restore();
    one.report(B, "1");
    one.settle();
    expect(one.contradictions).toHaveLength(1);
    expect(one.settled.at(-1)).toMatchObject({ kind: "refused", code: "unavailable" });
  });

  it("answers nothing from memory after a reconnect until it has verified the stream", () => {
    const one = instance();
    one.settle();
    one.report(A, "1");
    one.settle();
    one.writer.reconnected();
    one.report(A, "1");
    expect(one.settled).toHaveLength(1);
    one.perform();
    expect(one.settled).toHaveLength(1);
    expect(one.inFlight()?.subject).toContain("OWNER");
    one.settle();
    expect(one.settled.at(-1)).toMatchObject({ kind: "done", changed: false });
  });

  it("does not copy a takeover from a lost stream incarnation into the restored one", () => {
    const stream = new MemoryStream();
    const wipe = stream.backUp();
    instance(stream, "zero").settle();
    const restore = stream.backUp();
    wipe();
    stream.beganUnixMs += 1_000_000;
    const one = instance(stream, "one");
    one.settle();
    restore();
    one.writer.reconnected();
    one.settle();
    expect(one.owner().claims.map(({ timeUnixMs }) => Number(timeUnixMs))).toEqual([1_000_001]);
  });

  it("does not acknowledge a write whose fence matches another incarnation by chance", () => {
    const one = instance();
    one.settle();
    // A record of another partition, which the stream has lost.
    one.registry.apply({
      subject: NAMES.registryOwner(8),
      sequence: one.stream.sequence + 1,
      payload: new Uint8Array(),
      headers: {},
      timeUnixMs: 1_000_000,
    });
    one.report(A, "1");
    one.settle();
    expect(one.contradictions).toEqual([expect.stringContaining("stored at 2")]);
    expect(one.settled.at(-1)).toMatchObject({ kind: "refused", code: "unavailable" });
  });

  it("fails pending requests while the bus cannot store, and recovers afterwards", () => {
    const one = instance();
    one.settle();
    one.report(A, "1");
    one.report(B, "1");
    one.perform("unavailable");
    expect(one.settled).toMatchObject([
      { kind: "refused", code: "unavailable" },
      { kind: "refused", code: "unavailable" },
    ]);
    one.report(C, "1");
    expect(one.settled.at(-1)).toMatchObject({ code: "unavailable" });
    one.settle();
    one.report(A, "2");
    one.settle();
    expect(one.labels()).toEqual({ [A]: "2" });
  });

  it("releases a refused reader before it re-reads the partition", () => {
    const one = instance();
    one.perform("fence-lost");
    expect(one.inFlight()).toBeUndefined();
    const [follow] = one.pending;
    const reader = follow?.kind === "follow" ? follow.reader : undefined;
    expect(reader).toBeDefined();
    const refusal = { kind: "failed", effect: "follow", code: "denied", detail: "" } as const;
    one.context.tasks.handleMessage({ ...refusal, tag: reader ?? "" });
    expect(takeEffects(one.context)).toContainEqual({ kind: "unfollow", reader });
  });

  it("continues after a record that is too large for a message", () => {
    const one = instance();
    one.settle();
    one.report(A, "1");
    one.report(B, "1");
    one.perform("too-large");
    one.settle();
    expect(one.settled).toMatchObject([{ code: "too_large" }, { kind: "done" }]);
    expect(one.labels()).toEqual({ [B]: "1" });
  });

  it("stores an urgent request from a batch of reports that a full store refuses", () => {
    const one = instance();
    one.settle();
    one.report(A, "1");
    one.settle();
    for (const id of IDS.slice(1, 21)) one.report(id, "1");
    one.submit(A, { kind: "enforced", enforced: true });
    for (let append = one.inFlight(); append !== undefined; append = one.inFlight()) {
      one.perform(append.isUrgent ? undefined : "full");
      one.fold();
    }
    expect(one.settled.filter(({ kind }) => kind === "refused")).toHaveLength(20);
    expect(one.registry.get(A)?.record.enforced).toBe(true);
    expect(one.labels()).toEqual({ [A]: "1" });
  });

  it("refuses only the request that would make a record too large", () => {
    const one = instance();
    one.settle();
    one.report(A, "1");
    one.settle();
    const texts = Array.from({ length: 100 }, (_, each) => [
      `metadata.endpoint.aether.io/k${each}`,
      "x".repeat(1_000),
    ]);
    const request = create(ReportWorkloadRequestSchema, {
      id: A,
      source: WorkloadSource.OPERATOR,
      services: Array.from({ length: 20 }, (_, each) => `a/s${each}`),
      annotations: Object.fromEntries(texts),
    });
    one.submit(A, { kind: "enforced", enforced: true });
    one.submit(A, { kind: "report", request });
    one.settle();
    expect(one.settled.slice(1)).toMatchObject([
      { kind: "done", changed: true },
      { code: "too_large" },
    ]);
    expect(one.registry.get(A)?.record).toMatchObject({ enforced: true, labels: { app: "1" } });
  });

  it("refuses requests when its queue is full or the partition moves", () => {
    const one = instance();
    one.settle();
    for (let count = 0; count < JOBS_MAX + 2; count += 1) one.report(A, "1");
    expect(one.settled).toMatchObject([{ kind: "refused", code: "unavailable" }]);
    one.writer.release();
    expect(one.serving).toBe(false);
    expect(one.settled).toHaveLength(JOBS_MAX + 2);
    one.report(A, "1");
    expect(one.settled.at(-1)).toMatchObject({ code: "unavailable" });
  });

  it("refuses requests that waited longer than the caller's timeout", () => {
    const one = instance();
    one.settle();
    one.report(A, "1");
    one.report(B, "1");
    one.nowMs += 6_000;
    one.report(C, "1");
    one.settle();
    expect(one.settled).toMatchObject([
      { kind: "done" },
      { kind: "refused", code: "unavailable" },
      { kind: "done" },
    ]);
    expect(one.labels()).toEqual({ [A]: "1", [C]: "1" });
  });

  it("ignores a presence mark that is based on an older revision", () => {
    const one = instance();
    one.settle();
    one.report(A, "1");
    one.settle();
    const revision = BigInt(one.registry.get(A)?.sequence ?? 0);
    const mark = create(PresenceMarkSchema, { workload: A, presence: Presence.STALE, revision });
    one.report(A, "2");
    one.settle();
    one.submit(A, { kind: "presence", mark });
    one.settle();
    expect(one.registry.get(A)?.record.presence).toBe(Presence.LIVE);
    const now = BigInt(one.registry.get(A)?.sequence ?? 0);
    one.submit(A, { kind: "presence", mark: { ...mark, revision: now } });
    one.settle();
    expect(one.registry.get(A)?.record.presence).toBe(Presence.STALE);
  });

  it("loses no acknowledged write when two instances both believe they own the partition", async () => {
    const action = fc.record({
      who: fc.constantFrom(0, 1),
      what: fc.constantFrom("report", "deregister", "perform", "fold", "regain"),
      id: fc.constantFrom(A, B, C),
    });
    await fc.assert(
      fc.property(fc.array(action, { maxLength: 200 }), (actions) => {
        const stream = new MemoryStream();
        const both = [instance(stream, "one"), instance(stream, "two")];
        const acknowledged = new Map<string, { revision: number; app: string | undefined }>();
        let count = 0;
        const keep = (id: string, app: string | undefined) => (settlement: JobOutcome) => {
          const before = acknowledged.get(id)?.revision ?? 0;
          if (settlement.kind === "done" && settlement.revision >= before) {
            acknowledged.set(id, { revision: settlement.revision, app });
          }
        };
        for (const { who, what, id } of actions) {
          const each = both[who];
          if (what === "report") {
            count += 1;
            const app = `v${count}`;
            const request = create(ReportWorkloadRequestSchema, {
              id,
              source: WorkloadSource.OPERATOR,
              labels: { app },
            });
            const operation = { kind: "report", request } as const;
            each?.writer.submit({ id, operation, settle: keep(id, app) });
          } else if (what === "deregister") {
            const operation = { kind: "deregister" } as const;
            each?.writer.submit({ id, operation, settle: keep(id, undefined) });
          } else if (what === "perform") {
            each?.perform();
          } else if (what === "fold") {
            each?.fold();
          } else {
            each?.writer.release();
            each?.writer.acquire();
          }
        }
        for (let round = 0; round < 50; round += 1) {
          both[0]?.settle();
          both[1]?.settle();
        }
        const final = both[0]?.labels() ?? {};
        for (const [id, { revision, app }] of acknowledged) {
          const stored = stream.lastPerSubject(NAMES.registryWorkload(7, id))[0]?.sequence ?? 0;
          if (stored === revision) {
            expect(final[id]).toBe(app);
          } else {
            expect(stored).toBeGreaterThan(revision);
          }
        }
      }),
      { numRuns: 200 },
    );
  });
});
