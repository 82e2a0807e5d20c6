/** Stream access with promises, for a service's background work that runs outside of its actor. */
import { randomUUID } from "node:crypto";
import { type AppendEffect, EffectFailed, type Message, type StoredRecord } from "@ringwall/actor";
import type { Bus } from "../connection/connect.ts";
import { append } from "../driver/append.ts";
import { readOne } from "../driver/read.ts";
import { Readers } from "../driver/readers.ts";
import type { WriteGate } from "../reserve/write-gate.ts";

/** A scan fails if it takes longer than this. */
const SCAN_TIMEOUT_MS = 60_000;

/** One stream. Every method throws EffectFailed. */
export interface RecordStore {
  /** Appends a record, and those in `before`, under a fence. Returns the record's sequence. */
  append(write: FencedWrite): Promise<number>;
  readLast(subject: string): Promise<StoredRecord | undefined>;
  /** Returns the last record of each subject that matches a filter, in stream order. */
  scan(filter: string, signal: AbortSignal): Promise<StoredRecord[]>;
}

type FencedWrite = Pick<AppendEffect, "subject" | "payload" | "headers" | "before"> &
  Required<Pick<AppendEffect, "expect">>;

/** Opens a stream by its logical name. */
export function recordStore(bus: Bus, stream: string, gate?: WriteGate): RecordStore {
  return {
    async append(write) {
      const effect = {
        ...write,
        kind: "append",
        tag: "",
        stream,
        write: randomUUID(),
        once: true,
      } as const;
      const store = () => append(bus, effect, () => performance.now());
      const outcome = await (gate?.pass(effect, store) ?? store());
      if (!outcome.ok) throw new EffectFailed("append", outcome.code, outcome.detail);
      if (outcome.message?.kind !== "appended") throw new TypeError("append gave no sequence");
      return outcome.message.sequence;
    },
    async readLast(subject) {
      const outcome = await readOne(bus, stream, { last_by_subj: subject });
      if (!outcome.ok) throw new EffectFailed("read", outcome.code, outcome.detail);
      return outcome.message?.kind === "read" ? outcome.message.record : undefined;
    },
    scan: (filter, signal) => scan(bus, stream, filter, signal),
  };
}

function scan(
  bus: Bus,
  stream: string,
  filter: string,
  signal: AbortSignal,
): Promise<StoredRecord[]> {
  return new Promise((resolve, reject) => {
    const records: StoredRecord[] = [];
    const end = (problem?: string) => {
      clearTimeout(timer);
      signal.removeEventListener("abort", cancel);
      readers.close();
      if (problem === undefined) resolve(records);
      else reject(new EffectFailed("follow", "unavailable", `${stream}: ${problem}`));
    };
    const deliver = (message: Message) => {
      if (message.kind === "record") records.push(message.record);
      else if (message.kind === "caught-up") end();
      else if (message.kind === "reader-lost" || message.kind === "failed") end(message.detail);
    };
    const inbox = { deliver, full: false, whenRoom: (call: () => void) => call() };
    const readers = new Readers(bus, inbox, `scan-${randomUUID()}`);
    const timer = setTimeout(() => end("the scan timed out"), SCAN_TIMEOUT_MS);
    const cancel = () => end("the scan was cancelled");
    signal.addEventListener("abort", cancel);
    if (signal.aborted) cancel();
    else
      readers.follow({
        kind: "follow",
        reader: "scan",
        stream,
        filters: [filter],
        from: "last-per-subject",
      });
  });
}
