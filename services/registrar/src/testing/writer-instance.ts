import { create, fromBinary } from "@bufbuild/protobuf";
import type { AppendEffect, Effect, FailureCode, Message } from "@ringwall/actor";
import { names } from "@ringwall/streams";
import {
  PartitionOwnerSchema,
  ReportWorkloadRequestSchema,
  WorkloadRecordSchema,
  WorkloadSource,
} from "@ringwall/wire";
import { hostDirectory } from "../guests/host-directory.ts";
import { Registry } from "../registry/registry.ts";
import { Scopes } from "../reports/scopes.ts";
import type { JobOutcome } from "../writes/job.ts";
import type { Operation } from "../writes/operation.ts";
import { PartitionWriter } from "../writes/partition-writer.ts";
import { MemoryStream } from "./memory-stream.ts";
import { takeEffects, testContext } from "./test-context.ts";

export const NAMES = names("t");
/** One instance's writer of partition 7 on a shared stream. */
export class WriterInstance {
  readonly stream: MemoryStream;
  readonly registry = new Registry(NAMES);
  readonly context;
  readonly writer: PartitionWriter;
  readonly settled: JobOutcome[] = [];
  readonly pending: Effect[] = [];
  readonly contradictions: string[] = [];
  serving = false;
  nowMs = 0;
  #read = 0;

  constructor(stream: MemoryStream, name: string) {
    this.stream = stream;
    const moment = () => ({ wallMs: 5_000, monotonicMs: this.nowMs, random: () => 0.5 });
    this.context = testContext(NAMES, moment, name);
    this.writer = new PartitionWriter(
      {
        context: this.context,
        registry: this.registry,
        scopes: new Scopes(),
        hosts: hostDirectory(this.registry, () => false),
        serving: (_, serving) => {
          this.serving = serving;
        },
        batching: new Set(),
        vanished: (id) => {
          this.registry.drop(id);
        },
        contradicted: (detail) => {
          this.contradictions.push(detail);
          this.writer.release();
        },
      },
      7,
    );
  }

  /** Applies the stream's unread records to the registry and the writer. */
  fold(): void {
    for (const record of this.stream.lastPerSubject(NAMES.registryAll)) {
      if (record.sequence > this.#read) {
        this.registry.apply(record);
        this.writer.onRecordApplied(record);
      }
    }
    this.#read = this.stream.sequence;
  }

  submit(id: string, operation: Operation): void {
    this.writer.submit({ id, operation, settle: (each) => this.settled.push(each) });
  }

  report(id: string, app: string): void {
    const request = create(ReportWorkloadRequestSchema, {
      id,
      source: WorkloadSource.OPERATOR,
      labels: { app },
    });
    this.submit(id, { kind: "report", request });
  }

  /** Returns the append that awaits acknowledgement, if any. */
  inFlight(): AppendEffect | undefined {
    this.#gather();
    return this.pending.find((each) => each.kind === "append");
  }

  /** Performs the oldest effect; false if there is none. */
  perform(fail?: FailureCode): boolean {
    this.#gather();
    const effect = this.pending.shift();
    if (effect?.kind === "append") {
      const { tag } = effect;
      const stored = fail === undefined ? this.stream.append(effect) : undefined;
      this.#tell(
        stored === undefined
          ? { kind: "failed", tag, effect: "append", code: fail ?? "fence-lost", detail: "" }
          : { kind: "appended", tag, sequence: stored.sequence },
      );
    } else if (effect?.kind === "follow") {
      const { reader } = effect;
      for (const record of this.stream.lastPerSubject(effect.filters[0] ?? "")) {
        this.#tell({ kind: "record", reader, record });
      }
      this.#tell({ kind: "caught-up", reader, sequence: this.stream.sequence });
    } else if (effect?.kind === "read-last") {
      const [record] = this.stream.lastPerSubject(effect.subject);
      this.#tell({ kind: "read", tag: effect.tag, record });
    } else if (effect?.kind === "again") {
      this.#tell({ kind: "again", tag: effect.tag });
    } else if (effect?.kind === "timer") {
      this.#tell({ kind: "timer", id: effect.id });
    }
    return effect !== undefined;
  }

  #tell(message: Message): void {
    this.context.tasks.handleMessage(message);
  }

  settle(): void {
    while (this.perform()) this.fold();
  }

  owner() {
    const [record] = this.stream.lastPerSubject(NAMES.registryOwner(7));
    return fromBinary(PartitionOwnerSchema, record?.payload ?? new Uint8Array());
  }

  /** Returns the revisions of the takeovers recorded in the partition's OWNER key. */
  places(): number[] {
    return this.owner().claims.map(({ revision }) => Number(revision));
  }

  labels(): Record<string, string | undefined> {
    return Object.fromEntries(
      this.stream
        .lastPerSubject(NAMES.registryPartition(7))
        .filter((record) => record.payload.length > 0 && !record.subject.endsWith("OWNER"))
        .map((record) => fromBinary(WorkloadRecordSchema, record.payload))
        .map((record) => [record.id, record.labels.app]),
    );
  }

  #gather(): void {
    for (const effect of takeEffects(this.context)) {
      if (effect.kind === "cancel-timer") {
        const at = this.pending.findIndex((each) => each.kind === "timer" && each.id === effect.id);
        this.pending.splice(at, at < 0 ? 0 : 1);
      } else if (WAITED.has(effect.kind) && !isSleep(effect)) {
        this.pending.push(effect);
      }
    }
  }
}

/** Returns whether the effect is the idle timer of a writer that is waiting for requests. */
function isSleep(effect: Effect): boolean {
  return effect.kind === "timer" && effect.delayMs > 10_000;
}

const WAITED = new Set(["append", "read-last", "follow", "again", "timer"]);

/** Creates an instance that has read the stream and is taking over partition 7. */
export function instance(stream = new MemoryStream(), name = "one"): WriterInstance {
  const made = new WriterInstance(stream, name);
  made.fold();
  made.writer.acquire();
  return made;
}
