import { toBinary } from "@bufbuild/protobuf";
import { partitionOf } from "@ringwall/streams";
import { type ReportWorkloadRequest, ReportWorkloadRequestSchema } from "@ringwall/wire";

/** A request with several workloads has at most this many bytes. */
const MAX_BATCH_BYTES = 256 * 1024;

/** A workload's desired state: a report, or undefined to remove it. */
export type DesiredState = ReportWorkloadRequest | undefined;

/** One request's worth of writes: several reports, or one removal. */
export interface WriteBatch {
  readonly partition: number;
  readonly states: Map<string, DesiredState>;
}

/** Workloads that wait to be written. Partitions take turns, and each is first in, first out. */
export class WriteQueue {
  readonly #pending = new Map<number, Map<string, DesiredState>>();

  has(id: string): boolean {
    return this.#pending.get(partitionOf(id))?.has(id) === true;
  }

  add(id: string, state: DesiredState): void {
    const partition = partitionOf(id);
    this.#pending.set(partition, (this.#pending.get(partition) ?? new Map()).set(id, state));
  }

  delete(id: string): void {
    const partition = partitionOf(id);
    const states = this.#pending.get(partition);
    if (states?.delete(id) && states.size === 0) this.#pending.delete(partition);
  }

  /** Dequeues at most `limit` writes of the next partition that is not busy. */
  take(busy: ReadonlySet<number>, limit: number): WriteBatch | undefined {
    const next = [...this.#pending].find(([partition]) => !busy.has(partition));
    if (next === undefined) return undefined;
    const [partition, queued] = next;
    const states = new Map<string, DesiredState>();
    let bytes = 0;
    for (const [id, state] of queued) {
      bytes += state === undefined ? 0 : sizeOf(state);
      if (states.size > 0 && (state === undefined || bytes > MAX_BATCH_BYTES)) break;
      states.set(id, state);
      queued.delete(id);
      if (state === undefined || states.size >= limit) break;
    }
    this.#pending.delete(partition);
    if (queued.size > 0) this.#pending.set(partition, queued);
    return { partition, states };
  }
}

/** Returns a report's encoded size in bytes. */
export function sizeOf(report: ReportWorkloadRequest): number {
  return toBinary(ReportWorkloadRequestSchema, report).length;
}
