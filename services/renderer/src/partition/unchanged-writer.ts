import { EffectFailed, pause, type Task, waitForSignal } from "@ringwall/actor";
import { append, HEADER, isBelow, isLaterCommit, UnchangedLog } from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";
import type { RendererContext } from "../context.ts";
import type { RenderGate } from "../held/render-gate.ts";
import type { Heads } from "./heads.ts";
import { COMPLETE_SIGNAL, type PartitionWriter } from "./partition-writer.ts";

interface UnchangedWriterDeps {
  readonly context: RendererContext;
  readonly heads: Heads;
  readonly gate: RenderGate;
  readonly writers: readonly PartitionWriter[];
}

/**
 * Writes a single record that lists which of this instance's partitions the latest commits left
 * unchanged. It reads the record back, and rewrites it if it was lost or superseded.
 *
 * A change of a container guest is reported like a commit. Its host learns that it has given up an
 * address only once the partitions of all peers there are known to be rendered without it.
 */
export class UnchangedWriter {
  readonly #deps: UnchangedWriterDeps;
  readonly #log = new UnchangedLog();
  #isRead = false;
  /** The inputs of the last render that must be reported although it may have no new commit. */
  #requested: Inputs | undefined;

  constructor(deps: UnchangedWriterDeps) {
    this.#deps = deps;
  }

  /** Starts the reader and the writer task. */
  start(): void {
    const { context } = this.#deps;
    const filters = [context.names.renderedUnchanged];
    context.tasks.keepFollowing(
      { stream: "RENDERED", filters, from: "last-per-subject" },
      {
        record: (record) => {
          this.#log.apply(record);
          this.wake();
        },
        caughtUp: () => {
          this.#isRead = true;
          this.wake();
        },
        lost: () => {
          this.#log.clear();
          this.#isRead = false;
        },
      },
    );
    context.tasks.start(this.#run());
  }

  /** Has every partition reported as rendered from these inputs, or from later ones. */
  requestReport(inputs: Inputs): void {
    this.#requested = inputs;
  }

  /** Wakes the writer task to check for unreported partitions. */
  wake(): void {
    this.#deps.context.tasks.signal(COMPLETE_SIGNAL);
  }

  *#run(): Task<never> {
    const { context, heads } = this.#deps;
    for (;;) {
      const news = this.#unreportedPartitions();
      if (heads.inputs === undefined || news.size === 0) {
        yield* waitForSignal(COMPLETE_SIGNAL, 60_000);
        continue;
      }
      const { sequence } = this.#log;
      try {
        const stored = yield* append({
          stream: "RENDERED",
          subject: context.names.renderedUnchanged,
          payload: this.#log.encodeRecord(heads.inputs, news),
          headers: { [HEADER.type]: "RenderBatch" },
          fence: { sequence, write: context.nextWrite() },
        });
        while (this.#isRead && this.#log.sequence < stored) {
          yield* waitForSignal(COMPLETE_SIGNAL, context.options.retryMs);
        }
      } catch (error) {
        if (!(error instanceof EffectFailed)) throw error;
        // A lost fence means that another instance wrote first. Its record arrives shortly.
        yield* pause(error.code === "fence-lost" ? 5 : context.options.retryMs);
      }
    }
  }

  /** Returns the up-to-date partitions for which no batch or record yet reports what is due. */
  #unreportedPartitions(): ReadonlyMap<number, Inputs> {
    const { heads, gate, writers } = this.#deps;
    const news = new Map<number, Inputs>();
    if (!this.#isRead || gate.reason !== undefined) return news;
    const isOutdated = (reported: Inputs | undefined): boolean =>
      isLaterCommit(heads.inputs, reported) || isBelow(reported, this.#requested);
    for (const [partition, { complete }] of writers.entries()) {
      if (complete === undefined || !isOutdated(complete)) continue;
      if (isOutdated(this.#log.upTo(partition, complete))) news.set(partition, complete);
    }
    return news;
  }
}
