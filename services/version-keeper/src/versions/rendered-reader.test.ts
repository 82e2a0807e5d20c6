import type { Context, FollowCallbacks, FollowOptions, StoredRecord } from "@ringwall/actor";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { RenderedReader } from "./rendered-reader.ts";

const SUBJECTS = ["a", "b", "c"];

/** A stream whose consumers start and advance only when the test says so. */
class Stream {
  readonly records: StoredRecord[] = [];
  readonly consumers = new Set<{ on: FollowCallbacks; step: () => void }>();
  readonly reader = new RenderedReader(this as unknown as Context);

  append(subject: string): void {
    const sequence = this.records.length + 1;
    this.records.push({ subject, sequence, payload: new Uint8Array(), headers: {}, timeUnixMs: 0 });
  }

  follow({ filters = SUBJECTS, from }: FollowOptions, on: FollowCallbacks): () => void {
    let end: number | undefined;
    let position: number | undefined;
    const step = () => {
      end ??= this.records.length;
      position ??= typeof from === "number" ? from - 1 : end;
      const record = this.records[position];
      if (position >= end) {
        end = Number.POSITIVE_INFINITY;
        on.caughtUp?.(position);
      } else if (record !== undefined) {
        position += 1;
        if (filters.includes(record.subject)) on.record(record);
      }
    };
    const consumer = { on, step };
    this.consumers.add(consumer);
    return () => this.consumers.delete(consumer);
  }

  drain(): void {
    for (let round = 0; round <= this.records.length; round += 1) {
      for (const { step } of this.consumers) step();
    }
  }
}

it("delivers each record once and in order, however its consumers interleave, and ends with one", async () => {
  const move = fc.tuple(
    fc.constantFrom("append", "reopen", "step", "step", "step"),
    fc.constantFrom(...SUBJECTS),
    fc.nat(3),
  );
  await fc.assert(
    fc.property(fc.array(move, { size: "large" }), (moves) => {
      const stream = new Stream();
      const received: StoredRecord[] = [];
      const stops = new Map<string, () => void>();
      const reopen = (subject: string) => {
        stops.get(subject)?.();
        const from = (received.findLast((each) => each.subject === subject)?.sequence ?? 0) + 1;
        stops.set(
          subject,
          stream.reader.follow(subject, from, {
            record: (each) => received.push(each),
            lost: expect.unreachable,
          }),
        );
      };
      SUBJECTS.forEach(reopen);
      for (const [kind, subject, consumer] of moves) {
        if (kind === "append") stream.append(subject);
        else if (kind === "reopen") reopen(subject);
        else [...stream.consumers][consumer]?.step();
      }
      for (const subject of SUBJECTS) stream.append(subject);
      stream.drain();
      const bySubject = (all: StoredRecord[]) =>
        all.toSorted((x, y) => x.subject.localeCompare(y.subject));
      expect(bySubject(received)).toEqual(bySubject(stream.records));
      for (const subject of SUBJECTS) stream.append(subject);
      stream.drain();
      expect(stream.consumers.size).toBe(1);
    }),
  );
});

it("tells every partition when the stream is lost, and stops reading", () => {
  const stream = new Stream();
  const lost: string[] = [];
  for (const subject of SUBJECTS) {
    stream.drain();
    stream.reader.follow(subject, 1, {
      record: () => expect.unreachable(),
      lost: () => lost.push(subject),
    });
  }
  [...stream.consumers][0]?.on.lost?.("recreated");
  expect(lost).toEqual(SUBJECTS);
  expect(stream.consumers.size).toBe(0);
});
