import { create, toBinary } from "@bufbuild/protobuf";
import { type Deferred, deferred } from "@ringwall/actor";
import { type Api, BusError } from "@ringwall/bus";
import { partitionOf } from "@ringwall/streams";
import {
  type ApiError,
  ApiErrorSchema,
  type ReportWorkloadRequest,
  ReportWorkloadRequestSchema,
  type RowProblem,
} from "@ringwall/wire";
import { pause } from "./pause.ts";

/** Maximum concurrent requests, each for a different partition. */
const CONCURRENCY = 8;

/** A request with several workloads has at most this many, and this many bytes. */
const MAX_BATCH_REPORTS = 256;
const MAX_BATCH_BYTES = 256 * 1024;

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

/** A workload's desired state: a report, or undefined to remove it. */
type DesiredState = ReportWorkloadRequest | undefined;

/**
 * Writes each workload's latest desired state, retrying until the registrar responds. A newer state
 * replaces a queued one. Reports queued for the same partition are batched.
 */
export class RegistryWriter {
  readonly #api: Pick<Api, "call">;
  readonly #onWritten: (written: WriteResult) => void;
  readonly #signal: AbortSignal;
  readonly #pending = new Map<number, Map<string, DesiredState>>();
  readonly #busy = new Set<number>();
  #running = 0;
  #idle: Deferred<void> | undefined;

  constructor(
    api: Pick<Api, "call">,
    signal: AbortSignal,
    onWritten: (written: WriteResult) => void,
  ) {
    this.#api = api;
    this.#signal = signal;
    this.#onWritten = onWritten;
  }

  /** True if every write has been answered. */
  get isIdle(): boolean {
    return this.#running === 0;
  }

  /** Resolves once every write has been answered, or the signal has aborted. */
  async idle(): Promise<void> {
    if (this.isIdle) return;
    this.#idle ??= deferred<void>();
    await this.#idle.promise;
  }

  report(request: ReportWorkloadRequest): void {
    this.#enqueue(request.id, request);
  }

  remove(id: string): void {
    this.#enqueue(id, undefined);
  }

  #enqueue(id: string, wish: DesiredState): void {
    const partition = partitionOf(id);
    const wishes = this.#pending.get(partition) ?? new Map<string, DesiredState>();
    this.#pending.set(partition, wishes);
    wishes.delete(id);
    wishes.set(id, wish);
    if (this.#running < CONCURRENCY) {
      this.#running += 1;
      // Defer, so that writes queued in the same tick are batched.
      queueMicrotask(() => void this.#work());
    }
  }

  async #work(): Promise<void> {
    for (;;) {
      const partition = [...this.#pending.keys()].find((each) => !this.#busy.has(each));
      if (partition === undefined || this.#signal.aborted) {
        this.#running -= 1;
        if (this.isIdle) {
          this.#idle?.resolve();
          this.#idle = undefined;
        }
        return;
      }
      this.#busy.add(partition);
      const taken = this.#dequeueBatch(partition);
      const written = await this.#write(partition, taken);
      for (const each of written) {
        taken.delete(each.id);
        this.#onWritten(each);
      }
      if (taken.size > 0) {
        // Requeue the unanswered writes. A newer state for the same workload takes precedence.
        const newer = this.#pending.get(partition) ?? [];
        this.#pending.set(partition, new Map([...taken, ...newer]));
        await pause(RETRY_MS, this.#signal);
      }
      this.#busy.delete(partition);
    }
  }

  /** Dequeues one request's worth of writes for a partition: several reports, or one removal. */
  #dequeueBatch(partition: number): Map<string, DesiredState> {
    const wishes = this.#pending.get(partition) ?? new Map<string, DesiredState>();
    const taken = new Map<string, DesiredState>();
    let bytes = 0;
    for (const [id, wish] of wishes) {
      bytes += wish === undefined ? 0 : sizeOf(wish);
      if (taken.size > 0 && (wish === undefined || bytes > MAX_BATCH_BYTES)) break;
      taken.set(id, wish);
      wishes.delete(id);
      if (wish === undefined || taken.size === MAX_BATCH_REPORTS) break;
    }
    this.#pending.delete(partition);
    if (wishes.size > 0) this.#pending.set(partition, wishes);
    return taken;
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
    if (this.#pending.get(partitionOf(id))?.has(id) === true) return;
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

function sizeOf(report: ReportWorkloadRequest): number {
  return toBinary(ReportWorkloadRequestSchema, report).length;
}
