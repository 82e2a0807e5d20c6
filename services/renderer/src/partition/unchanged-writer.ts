import { EffectFailed, pause, type Task, waitForSignal } from "@ringwall/actor";
import type { Engine } from "@ringwall/engine";
import {
  append,
  HEADER,
  isBelow,
  isLaterCommit,
  sameWideSets,
  UnchangedLog,
  wideSetsOf,
} from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";
import type { ContentStore } from "../content-store.ts";
import type { RendererContext } from "../context.ts";
import type { RenderGate } from "../held/render-gate.ts";
import type { Heads } from "./heads.ts";
import { COMPLETE_SIGNAL, type PartitionWriter } from "./partition-writer.ts";

interface UnchangedWriterDeps {
  readonly context: RendererContext;
  readonly source: Engine;
  readonly content: ContentStore;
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
 *
 * So is a change of a wide set. The record is then what delivers it, to all these partitions at once.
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

  /** Returns the newest inputs that a partition was reported to have reached since its batch from `batch`. */
  reached(partition: number, batch: Inputs | undefined): Inputs | undefined {
    return this.#log.reached(partition, batch);
  }

  /** Wakes the writer task to check for unreported partitions. */
  wake(): void {
    this.#deps.context.tasks.signal(COMPLETE_SIGNAL);
  }

  *#run(): Task<never> {
    const { context, source, content, heads } = this.#deps;
    for (;;) {
      const news = this.#unreportedPartitions();
      const { inputs } = heads;
      if (inputs === undefined || news.size === 0) {
        yield* waitForSignal(COMPLETE_SIGNAL, 60_000);
        continue;
      }
      const { sequence } = this.#log;
      const payload = this.#log.encodeRecord(inputs, news);
      try {
        yield* content.ensure(content.unstored(source, [wideSetsOf(inputs)]));
        const stored = yield* append({
          stream: "RENDERED",
          subject: context.names.renderedUnchanged,
          payload,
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
    for (const [partition, { complete }] of writers.entries()) {
      if (complete === undefined) continue;
      const reported = this.#log.reached(partition, complete);
      // Hosts may have the wide sets that an earlier owner has reported, and take no older ones.
      const last = this.#log.lastOf(partition);
      const floor = last?.wideSets === undefined ? undefined : last;
      const isOutdated =
        isLaterCommit(heads.inputs, reported) ||
        isBelow(reported, this.#requested) ||
        isBelow(reported, floor) ||
        (!sameWideSets(heads.inputs, reported) && isBelow(reported, heads.inputs));
      if (isOutdated && !isBelow(heads.inputs, floor)) news.set(partition, complete);
    }
    return news;
  }
}
