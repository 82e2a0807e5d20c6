import { create } from "@bufbuild/protobuf";
import { type Api, BusError } from "@ringwall/bus";
import {
  type ApiError,
  ApiErrorSchema,
  type ReportWorkloadRequest,
  ReportWorkloadRequestSchema,
  type RowProblem,
} from "@ringwall/wire";
import { pause } from "./pause.ts";
import { type DesiredState, sizeOf, WriteQueue } from "./write-queue.ts";

/** Maximum concurrent requests, each for a different partition. */
const CONCURRENCY = 8;

/** Resyncs are sent only while fewer requests are in flight, so that they leave room for changes. */
const RESYNC_CONCURRENCY = 2;

/** Maximum workloads in one request. */
const MAX_BATCH_REPORTS = 256;

/** `onStuck` is called once this many requests in a row have written nothing. */
const STUCK_AFTER_REQUESTS = 8 * CONCURRENCY;

/** A larger report does not fit in a NATS message, so it would be retried forever. */
const MAX_REPORT_BYTES = 900 * 1024;

const RETRY_MS = 500;

/** The outcome of a write. */
export interface WriteResult {
  readonly id: string;
  /** Set if the registrar refused the write permanently. */
  readonly error: ApiError | undefined;
  readonly problems: readonly RowProblem[];
}

interface WriterOptions {
  /** True for a report that probably repeats what is stored. It is sent after all other writes. */
  readonly isResync?: (report: ReportWorkloadRequest) => boolean;
  /** Called when the registrar keeps failing to answer. The writer goes on trying. */
  readonly onStuck?: () => void;
}

/**
 * Writes each workload's latest desired state, retrying until the registrar responds. A newer state
 * replaces a queued one. Reports queued for the same partition are batched. Batches shrink
 * while requests fail, because a busy registrar may never answer a full one in time.
 */
export class RegistryWriter {
  readonly #api: Pick<Api, "call">;
  readonly #onWritten: (written: WriteResult) => void;
  readonly #signal: AbortSignal;
  readonly #options: WriterOptions;
  readonly #changes = new WriteQueue();
  readonly #resyncs = new WriteQueue();
  readonly #busy = new Set<number>();
  /** When each workload's oldest unanswered write was queued, oldest first. */
  readonly #queuedMs = new Map<string, number>();
  #batchLimit = MAX_BATCH_REPORTS;
  #failures = 0;
  #running = 0;
  #idle: PromiseWithResolvers<void> | undefined;

  constructor(
    api: Pick<Api, "call">,
    signal: AbortSignal,
    onWritten: (written: WriteResult) => void,
    options: WriterOptions = {},
  ) {
    this.#options = options;
    this.#api = api;
    this.#signal = signal;
    this.#onWritten = onWritten;
  }

  /** The monotonic time at which the oldest unanswered write was queued; Infinity if there is none. */
  get unwrittenSinceMs(): number {
    return this.#queuedMs.values().next().value ?? Number.POSITIVE_INFINITY;
  }

  /** True if every write has been answered. */
  get isIdle(): boolean {
    return this.#running === 0;
  }

  /** Resolves once every write has been answered, or the signal has aborted. */
  async idle(): Promise<void> {
    if (this.isIdle) return;
    this.#idle ??= Promise.withResolvers<void>();
    await this.#idle.promise;
  }

  report(request: ReportWorkloadRequest): void {
    this.#enqueue(request.id, request);
  }

  remove(id: string): void {
    this.#enqueue(id, undefined);
  }

  /** True if a write of this workload has yet to be sent. */
  isQueued(id: string): boolean {
    return this.#changes.has(id) || this.#resyncs.has(id);
  }

  #enqueue(id: string, state: DesiredState): void {
    const isResync = state && this.#options.isResync?.(state) && !this.#changes.has(id);
    if (!isResync) this.#resyncs.delete(id);
    if (!this.#queuedMs.has(id)) this.#queuedMs.set(id, performance.now());
    (isResync ? this.#resyncs : this.#changes).add(id, state);
    if (this.#running < CONCURRENCY) {
      this.#running += 1;
      // Defer, so that writes queued in the same tick are batched.
      queueMicrotask(() => void this.#work());
    }
  }

  async #work(): Promise<void> {
    for (;;) {
      const hasRoom = this.#busy.size < RESYNC_CONCURRENCY;
      const batch =
        this.#changes.take(this.#busy, this.#batchLimit) ??
        (hasRoom ? this.#resyncs.take(this.#busy, this.#batchLimit) : undefined);
      if (batch === undefined || this.#signal.aborted) {
        this.#running -= 1;
        if (this.isIdle) {
          this.#idle?.resolve();
          this.#idle = undefined;
        }
        return;
      }
      const { partition, states: taken } = batch;
      this.#busy.add(partition);
      const written = await this.#write(partition, taken);
      this.#adapt(written.length);
      for (const each of written) {
        taken.delete(each.id);
        if (!this.isQueued(each.id)) this.#queuedMs.delete(each.id);
        this.#onWritten(each);
      }
      if (taken.size > 0) {
        // Requeue the unanswered writes. A newer state for the same workload takes precedence.
        for (const [id, state] of taken) if (!this.isQueued(id)) this.#enqueue(id, state);
        await pause(RETRY_MS, this.#signal);
      }
      this.#busy.delete(partition);
    }
  }

  /** Halves the batches after a request that wrote nothing, and lets them grow with each write. */
  #adapt(written: number): void {
    const limit = written === 0 ? this.#batchLimit / 2 : this.#batchLimit + written / CONCURRENCY;
    this.#batchLimit = Math.min(Math.ceil(limit), MAX_BATCH_REPORTS);
    this.#failures = written === 0 ? this.#failures + 1 : 0;
    if (this.#failures === STUCK_AFTER_REQUESTS) this.#options.onStuck?.();
  }

  /** Sends the writes and returns those with a final outcome. The rest must be retried. */
  async #write(
    partition: number,
    wishes: ReadonlyMap<string, DesiredState>,
  ): Promise<WriteResult[]> {
    const ids = [...wishes.keys()];
    const [first, ...more] = [...wishes.values()].filter((wish) => wish !== undefined);
    try {
      const answers =
        first === undefined
          ? [await this.#remove(partition, ids[0] ?? "")]
          : await this.#report(partition, first, more);
      return answers.flatMap(({ error, problems }, index) =>
        error?.code === "unavailable" ? [] : [{ id: ids[index] ?? "", error, problems }],
      );
    } catch (error) {
      if (error instanceof BusError) return [];
      throw error;
    }
  }

  async #report(partition: number, first: ReportWorkloadRequest, more: ReportWorkloadRequest[]) {
    if (more.length === 0 && sizeOf(first) > MAX_REPORT_BYTES) {
      this.#retryWithoutServices(first);
      const message = `the report has more than ${MAX_REPORT_BYTES} bytes`;
      return [{ error: create(ApiErrorSchema, { code: "too_large", message }), problems: [] }];
    }
    const request = create(ReportWorkloadRequestSchema, { ...first, more });
    const answer = await this.#api.call("workload.report", request, { partition, internal: true });
    const answers = [answer, ...answer.more];
    // Otherwise the error may be about the whole request.
    if (answer.more.length === more.length) {
      for (const [at, report] of [first, ...more].entries()) {
        const code = answers[at]?.error?.code;
        if (code === "invalid" || code === "too_large") this.#retryWithoutServices(report);
      }
    }
    return answers;
  }

  /**
   * A user who edits a pod or a Service can make the pod's report exceed a limit. Its labels and
   * addresses must still be stored, or it would keep the rules and the access of its earlier ones.
   */
  #retryWithoutServices(report: ReportWorkloadRequest): void {
    const { id, services, annotations } = report;
    if (services.length + Object.keys(annotations).length === 0) return;
    if (this.isQueued(id)) return;
    this.#enqueue(id, { ...report, services: [], annotations: {}, serviceAnnotations: [] });
  }

  async #remove(partition: number, id: string) {
    const { error } = await this.#api.call(
      "workload.deregister",
      { id, podOnly: true },
      { partition, internal: true },
    );
    return { error, problems: [] };
  }
}
