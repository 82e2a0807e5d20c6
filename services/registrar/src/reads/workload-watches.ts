import { pause, type Task } from "@ringwall/actor";
import { Operations, WatchServer } from "@ringwall/bus";
import type { RegistrarContext } from "../context.ts";
import type { Registry } from "../registry/registry.ts";
import { READ_QUEUE, REVISION_WAIT_MS } from "./read-operations.ts";
import { WatchCursor } from "./watch-cursor.ts";
import { compileFilter, filterErrorMessage } from "./workload-filter.ts";

/** Maximum watches per instance. Each costs a cursor and one bit per workload. */
const STREAMS_MAX = 4_096;

/** Changes within this interval are sent together. */
const BATCH_WINDOW_MS = 5;

/** Serves workload watches from this instance's in-memory registry. */
export class WorkloadWatches {
  /** The `workload.watch` operation, which opens new watches. */
  readonly operations: Operations;
  readonly #context: RegistrarContext;
  readonly #server: WatchServer<WatchCursor>;
  #isSendScheduled = false;

  constructor(context: RegistrarContext, registry: Registry) {
    const { names, tasks, moment } = context;
    this.#context = context;
    this.#server = new WatchServer({
      context,
      noun: "workload",
      limit: STREAMS_MAX,
      next: (cursor, maxBytes) => cursor.next(maxBytes, moment().monotonicMs),
    });
    this.operations = new Operations({ names, context: tasks, queue: READ_QUEUE });
    this.operations.addDirect(
      "workload.watch",
      ({ filter, resumeRevision, resumeFilter, inbox, clusterPolicies }, reply) => {
        try {
          const cursor = new WatchCursor(registry, {
            filter: compileFilter(filter),
            resumeRevision: Number(resumeRevision),
            resumeFilter: resumeFilter === undefined ? undefined : compileFilter(resumeFilter),
            untilMs: moment().monotonicMs + REVISION_WAIT_MS,
            clusterPolicies,
          });
          this.#server.open(inbox, cursor, reply);
        } catch (error) {
          reply({ error: { code: "invalid", message: filterErrorMessage(error) } });
        }
      },
    );
  }

  /** The number of open watches. */
  get size(): number {
    return this.#server.size;
  }

  /** Starts the watch server. New watches are accepted only while `operations` is open. */
  start(): void {
    this.#server.start();
  }

  /** Schedules an update to all watches. Call when the registry changes. */
  changed(): void {
    if (!this.#isSendScheduled && this.#server.size > 0) {
      this.#isSendScheduled = true;
      this.#context.tasks.start(this.#send());
    }
  }

  *#send(): Task<void> {
    yield* pause(BATCH_WINDOW_MS);
    this.#isSendScheduled = false;
    this.#server.send();
  }
}
