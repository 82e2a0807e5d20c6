import { EffectFailed, pause, signalled, type Task } from "@ringwall/actor";
import { append, HEADER, isLaterCommit, UnchangedLog } from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";
import type { RendererContext } from "../context.ts";
import type { Gate } from "../held/gate.ts";
import type { Heads } from "./heads.ts";
import { COMPLETE_SIGNAL, type PartitionWriter } from "./partition-writer.ts";

interface UnchangedParts {
  readonly context: RendererContext;
  readonly heads: Heads;
  readonly gate: Gate;
  readonly writers: readonly PartitionWriter[];
}

/**
 * Writes a single record that lists which of this instance's partitions the latest commits left
 * unchanged. It reads the record back, and rewrites it if it was lost or superseded.
 */
export class UnchangedWriter {
  readonly #parts: UnchangedParts;
  readonly #log = new UnchangedLog();
  #isRead = false;

  constructor(parts: UnchangedParts) {
    this.#parts = parts;
  }

  /** Starts the reader and the writer task. */
  start(): void {
    const { context } = this.#parts;
    const filters = [context.names.renderedUnchanged];
    context.tasks.keepFollowing(
      { stream: "RENDERED", filters, from: "last-per-subject" },
      {
        record: (record) => {
          this.#log.take(record);
          this.look();
        },
        caughtUp: () => {
          this.#isRead = true;
          this.look();
        },
        lost: () => {
          this.#log.clear();
          this.#isRead = false;
        },
      },
    );
    context.tasks.start(this.#run());
  }

  /** Wakes the writer task to check for unreported partitions. */
  look(): void {
    this.#parts.context.tasks.signal(COMPLETE_SIGNAL);
  }

  *#run(): Task<never> {
    const { context, heads } = this.#parts;
    for (;;) {
      const news = this.#news();
      if (heads.inputs === undefined || news.size === 0) {
        yield* signalled(COMPLETE_SIGNAL, 60_000);
        continue;
      }
      const { sequence } = this.#log;
      try {
        const stored = yield* append({
          stream: "RENDERED",
          subject: context.names.renderedUnchanged,
          payload: this.#log.record(heads.inputs, news),
          headers: { [HEADER.type]: "RenderBatch" },
          fence: { sequence, write: context.nextWrite() },
        });
        while (this.#isRead && this.#log.sequence < stored) {
          yield* signalled(COMPLETE_SIGNAL, context.options.retryMs);
        }
      } catch (error) {
        if (!(error instanceof EffectFailed)) throw error;
        // A lost fence means that another instance wrote first. Its record arrives shortly.
        yield* pause(error.code === "fence-lost" ? 5 : context.options.retryMs);
      }
    }
  }

  /** Returns the up-to-date partitions for which no batch or record yet reports the head commit. */
  #news(): ReadonlyMap<number, Inputs> {
    const { heads, gate, writers } = this.#parts;
    const news = new Map<number, Inputs>();
    if (!this.#isRead || gate.reason !== undefined) return news;
    for (const [partition, { complete }] of writers.entries()) {
      if (
        complete !== undefined &&
        isLaterCommit(heads.inputs, complete) &&
        isLaterCommit(heads.inputs, this.#log.upTo(partition, complete))
      ) {
        news.set(partition, complete);
      }
    }
    return news;
  }
}
