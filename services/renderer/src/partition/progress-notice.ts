import { pause, type Task, waitForSignal } from "@ringwall/actor";
import { OwnersNotice, UnchangedLog } from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";
import type { RendererContext } from "../context.ts";
import type { RenderGate } from "../held/render-gate.ts";
import type { Heads } from "./heads.ts";
import { COMPLETE_SIGNAL, type PartitionWriter } from "./partition-writer.ts";

const MIN_INTERVAL_MS = 500;
/** The notice expires, and a gateway that starts needs it. */
const REFRESH_MS = 5000;
const IDLE_MS = 60_000;

interface ProgressNoticeDeps {
  readonly context: RendererContext;
  readonly heads: Heads;
  readonly gate: RenderGate;
  readonly writers: readonly PartitionWriter[];
  /** True if the last render had routes for ClusterIPs. */
  readonly isWanted: () => boolean;
}

/**
 * Tells the gateways which of this instance's partitions the last render left unchanged. Without
 * that, they could not tell a route whose endpoints are current from one whose renderer has stopped.
 * Unlike the record of `UnchangedWriter`, it follows every change of REGISTRY, so it stays in memory.
 */
export class ProgressNotice {
  readonly #deps: ProgressNoticeDeps;

  constructor(deps: ProgressNoticeDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#deps.context.tasks.start(this.#run());
  }

  *#run(): Task<never> {
    const { tasks, names, moment } = this.#deps.context;
    let last: { readonly payload: Uint8Array; readonly atMs: number } | undefined;
    for (;;) {
      const notice = this.#encode();
      const nowMs = moment().monotonicMs;
      const refreshInMs = (last?.atMs ?? 0) + REFRESH_MS - nowMs;
      if (notice === undefined) {
        yield* waitForSignal(COMPLETE_SIGNAL, IDLE_MS);
      } else if (last && refreshInMs > 0 && Buffer.compare(last.payload, notice.payload) === 0) {
        yield* waitForSignal(COMPLETE_SIGNAL, refreshInMs);
      } else {
        new OwnersNotice(tasks, names.renderProgress(notice.key)).write(notice.payload);
        last = { payload: notice.payload, atMs: nowMs };
        yield* pause(MIN_INTERVAL_MS);
      }
    }
  }

  /** The key is one of this instance's partitions, so that instances do not replace each other's notices. */
  #encode(): { readonly key: number; readonly payload: Uint8Array } | undefined {
    const { heads, gate, writers, isWanted } = this.#deps;
    if (!isWanted() || heads.inputs === undefined || gate.reason !== undefined) return undefined;
    const batches = new Map<number, Inputs>();
    for (const [partition, { complete }] of writers.entries()) {
      if (complete !== undefined) batches.set(partition, complete);
    }
    if (batches.size === 0) return undefined;
    const key = writers.findIndex(({ isOpen }) => isOpen);
    return { key, payload: new UnchangedLog().encodeRecord(heads.inputs, batches) };
  }
}
