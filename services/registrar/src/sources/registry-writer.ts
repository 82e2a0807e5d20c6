import { setTimeout as delay } from "node:timers/promises";
import { create, toBinary } from "@bufbuild/protobuf";
import { type Api, BusError } from "@ringwall/bus";
import { partitionOf } from "@ringwall/logs";
import {
  type ApiError,
  type ReportWorkloadRequest,
  ReportWorkloadRequestSchema,
  type RowProblem,
} from "@ringwall/wire";

/** Requests that are under way at the same time, each for another partition. */
const CONCURRENCY = 8;

/** Most workloads of one request, and the bytes with which it takes no more. */
const REPORTED_MOST = 256;
const REPORTED_BYTES = 256 * 1024;

const RETRY_MS = 500;

/** What became of a write. */
export interface Written {
  readonly id: string;
  /** Set when the registrar refused it for good. */
  readonly error: ApiError | undefined;
  readonly problems: readonly RowProblem[];
}

/** What a workload has to become: as it is reported, or removed. */
type Wish = ReportWorkloadRequest | undefined;

/**
 * Writes the newest wish for each workload, a report or its removal, and tries again until the
 * registrar has answered. A newer wish takes the place of one that still waits. Reports that wait for
 * the same partition go together.
 */
export class RegistryWriter {
  readonly #api: Pick<Api, "call">;
  readonly #onWritten: (written: Written) => void;
  readonly #signal: AbortSignal;
  readonly #wishes = new Map<number, Map<string, Wish>>();
  readonly #busy = new Set<number>();
  #running = 0;

  constructor(api: Pick<Api, "call">, signal: AbortSignal, onWritten: (written: Written) => void) {
    this.#api = api;
    this.#signal = signal;
    this.#onWritten = onWritten;
  }

  report(request: ReportWorkloadRequest): void {
    this.#wish(request.id, request);
  }

  remove(id: string): void {
    this.#wish(id, undefined);
  }

  #wish(id: string, wish: Wish): void {
    const partition = partitionOf(id);
    const wishes = this.#wishes.get(partition) ?? new Map<string, Wish>();
    this.#wishes.set(partition, wishes);
    wishes.delete(id);
    wishes.set(id, wish);
    if (this.#running < CONCURRENCY) {
      this.#running += 1;
      // What was wished in the same turn is there by then.
      queueMicrotask(() => void this.#work());
    }
  }

  async #work(): Promise<void> {
    for (;;) {
      const partition = [...this.#wishes.keys()].find((each) => !this.#busy.has(each));
      if (partition === undefined || this.#signal.aborted) {
        this.#running -= 1;
        return;
      }
      this.#busy.add(partition);
      const taken = this.#take(partition);
      const written = await this.#write(partition, taken);
      for (const each of written) {
        taken.delete(each.id);
        this.#onWritten(each);
      }
      if (taken.size > 0) {
        // A newer wish counts more than one that was not answered.
        const newer = this.#wishes.get(partition) ?? [];
        this.#wishes.set(partition, new Map([...taken, ...newer]));
        await delay(RETRY_MS, undefined, { signal: this.#signal }).catch(() => undefined);
      }
      this.#busy.delete(partition);
    }
  }

  /** Takes the next wishes of a partition that go into one request: reports, or one removal. */
  #take(partition: number): Map<string, Wish> {
    const wishes = this.#wishes.get(partition) ?? new Map<string, Wish>();
    const taken = new Map<string, Wish>();
    let bytes = 0;
    for (const [id, wish] of wishes) {
      if (taken.size > 0 && (wish === undefined || bytes >= REPORTED_BYTES)) break;
      taken.set(id, wish);
      wishes.delete(id);
      if (wish === undefined || taken.size === REPORTED_MOST) break;
      bytes += toBinary(ReportWorkloadRequestSchema, wish).length;
    }
    this.#wishes.delete(partition);
    if (wishes.size > 0) this.#wishes.set(partition, wishes);
    return taken;
  }

  /** What was answered for good; the others have to be tried again. */
  async #write(partition: number, wishes: ReadonlyMap<string, Wish>): Promise<Written[]> {
    const ids = [...wishes.keys()];
    const [first, ...more] = [...wishes.values()].filter((wish) => wish !== undefined);
    try {
      const answers =
        first === undefined
          ? [await this.#remove(partition, ids[0] ?? "")]
          : await this.#report(partition, create(ReportWorkloadRequestSchema, { ...first, more }));
      return answers.flatMap(({ error, problems }, index) =>
        error?.code === "unavailable" ? [] : [{ id: ids[index] ?? "", error, problems }],
      );
    } catch (error) {
      if (error instanceof BusError) return [];
      throw error;
    }
  }

  async #report(partition: number, request: ReportWorkloadRequest) {
    const answer = await this.#api.call("workload.report", request, { partition, internal: true });
    return [answer, ...answer.more];
  }

  async #remove(partition: number, id: string) {
    const { error } = await this.#api.call(
      "workload.deregister",
      { id },
      { partition, internal: true },
    );
    return { error, problems: [] };
  }
}
