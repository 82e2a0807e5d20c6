import { create, toBinary } from "@bufbuild/protobuf";
import { Context, type Effect, Outbox, type StoredRecord } from "@ringwall/actor";
import { names, partitionOf, purgeHeaders } from "@ringwall/streams";
import { WorkloadRecordSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { type RegisteredWorkload, WorkloadCache } from "./workload-cache.ts";

const FLEET = 600;

/** A REGISTRY in memory, which counts the records that it delivers. */
class Bench {
  readonly #out = new Outbox();
  readonly #tasks = new Context(this.#out, () => ({ monotonicMs: 0, wallMs: 0, random: () => 0 }));
  readonly #cache = new WorkloadCache(this.#tasks, names());
  /** The sequence that each reader gets next. */
  readonly #readers = new Map<string, number>();
  records: StoredRecord[] = [];
  lastSequence = 0;
  delivered = 0;

  constructor() {
    for (let index = 0; index < FLEET; index += 1) this.put(`w-${index}`, { app: "web" });
  }

  /** Stores a workload, or removes it without `labels`. */
  put(id: string, labels?: Record<string, string>): void {
    const subject = names().registryWorkload(partitionOf(id), id);
    const payload =
      labels && toBinary(WorkloadRecordSchema, create(WorkloadRecordSchema, { id, labels }));
    this.lastSequence += 1;
    this.records = this.records.filter((each) => each.subject !== subject);
    this.records.push({
      subject,
      sequence: this.lastSequence,
      timeUnixMs: 0,
      payload: payload ?? new Uint8Array(),
      headers: payload ? {} : purgeHeaders(),
    });
  }

  reconnect(): void {
    this.#cache.reconnected();
  }

  loseReaders(): void {
    for (const reader of this.#readers.keys()) {
      this.#tasks.handleMessage({ kind: "reader-lost", reader, detail: "rolled back" });
    }
    this.#readers.clear();
  }

  read(): Map<string, RegisteredWorkload> {
    const found = new Map<string, RegisteredWorkload>();
    const cache = this.#cache;
    this.#tasks.start(
      (function* () {
        for (const workload of yield* cache.all()) found.set(workload.id, workload);
      })(),
    );
    for (let due = this.#out.takeEffects(); due.length > 0; due = this.#out.takeEffects()) {
      for (const effect of due) this.#perform(effect);
    }
    expect(found.size).toBeGreaterThan(0);
    return found;
  }

  #perform(effect: Effect): void {
    const { lastSequence } = this;
    if (effect.kind === "fork") {
      for (const each of effect.effects) this.#perform(each);
    } else if (effect.kind === "stream-info") {
      const state = { createdUnixNs: 1n, firstSequence: 1, lastSequence };
      this.#tasks.handleMessage({ kind: "stream-info", tag: effect.tag, ...state });
    } else if (effect.kind === "follow") {
      const { reader, from } = effect;
      this.#readers.set(reader, typeof from === "number" ? from : 1);
      this.#deliver();
      this.#tasks.handleMessage({ kind: "caught-up", reader, sequence: lastSequence });
    } else if (effect.kind === "unfollow") {
      this.#readers.delete(effect.reader);
    } else if (effect.kind === "timer") {
      this.#deliver();
      this.#tasks.handleMessage({ kind: "timer", id: effect.id });
    }
  }

  #deliver(): void {
    for (const [reader, next] of this.#readers) {
      this.#readers.set(reader, this.lastSequence + 1);
      for (const record of this.records.filter(({ sequence }) => sequence >= next)) {
        this.delivered += 1;
        this.#tasks.handleMessage({ kind: "record", reader, record });
      }
    }
  }
}

describe("WorkloadCache", () => {
  it("reads only the changed records of a large fleet, and keeps the other objects", () => {
    const bench = new Bench();
    const before = bench.read();
    bench.put("w-1");
    bench.put("w-2", { app: "db" });
    bench.put("new", { app: "web" });
    const after = bench.read();
    expect(bench.delivered).toBe(FLEET + 3);
    expect([after.has("w-1"), after.has("new")]).toEqual([false, true]);
    expect(after.get("w-2")?.labels).toEqual({ app: "db" });
    expect(after.get("w-3")).toBe(before.get("w-3"));
  });

  it("reads everything again if a removal marker expired before it was delivered", () => {
    const bench = new Bench();
    bench.read();
    bench.put("w-1");
    bench.records.pop();
    expect(bench.read().has("w-1")).toBe(false);
  });

  it("reads everything again after a reconnect, before which a removal marker expired", () => {
    const bench = new Bench();
    bench.read();
    bench.put("w-1");
    bench.records.pop();
    bench.put("later", {});
    bench.reconnect();
    expect(bench.read().has("w-1")).toBe(false);
  });

  it.each([
    ["before its reader notices", 0],
    ["and has grown again", 2],
  ])("reads everything again if REGISTRY was rolled back %s", (_, writes) => {
    const bench = new Bench();
    const backup = { records: bench.records, lastSequence: bench.lastSequence };
    bench.put("lost", {});
    expect(bench.read().has("lost")).toBe(true);
    Object.assign(bench, backup);
    for (let write = 0; write < writes; write += 1) bench.put("later", {});
    if (writes > 0) bench.loseReaders();
    expect(bench.read().has("lost")).toBe(false);
  });
});
