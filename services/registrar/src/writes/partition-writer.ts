import {
  EffectFailed,
  pause,
  readLast,
  type StoredRecord,
  scan,
  type Task,
  waitForSignal,
  yieldToMailbox,
} from "@ringwall/actor";
import { append, HEADER, type Write } from "@ringwall/streams";
import { PartitionOwnerSchema } from "@ringwall/wire";
import type { RegistrarContext } from "../context.ts";
import type { HostDirectory } from "../guests/host-directory.ts";
import type { Registry } from "../registry/registry.ts";
import { registryPosition } from "../registry/stored-workload.ts";
import { refused } from "../reports/report.ts";
import type { Scopes } from "../reports/scopes.ts";
import { evaluateJobs } from "./evaluate-jobs.ts";
import { completeJobs, isUrgent, JOB_AGE_MAX_MS, type Job, refuseJobs } from "./job.ts";
import { JobQueue } from "./job-queue.ts";
import { LatestWorkloads } from "./latest-workloads.ts";
import { OwnerChain } from "./owner-chain.ts";
import { OwnerKey } from "./owner-key.ts";
import { PartitionReload } from "./partition-reload.ts";
import { RemovedFlags } from "./removed-flags.ts";
import { traceWrite } from "./write-trace.ts";
import { recordOf, type WrittenWorkload } from "./written-workload.ts";

/** Maximum workloads evaluated per step. */
const WORKLOADS_PER_STEP = 64;

/**
 * Minimum queued requests for a batch to pay off. A batch costs the store about as much as this
 * many single records.
 */
const MIN_BATCH_SIZE = 16;

/** Maximum workloads per batch. The NATS server allows 1,000. */
const MAX_BATCH_SIZE = 256;

/** Maximum batches in flight per instance. The NATS server allows 50 per stream. */
const MAX_BATCHES_IN_FLIGHT = 12;

/** Minimum delay after NATS fails to store a write. */
const RETRY_MS = 1_000;

/** Maximum sleep while idle. */
const MAX_IDLE_MS = 60_000;

const OWNER_HEADERS = { [HEADER.type]: PartitionOwnerSchema.typeName };

/** State and callbacks shared by the writers of all partitions. */
interface WriterHost {
  readonly context: RegistrarContext;
  readonly registry: Registry;
  readonly scopes: Scopes;
  readonly hosts: HostDirectory;
  /** Called when a partition starts or stops accepting requests. */
  readonly serving: (partition: number, serving: boolean) => void;
  /** Called when a workload turns out to be gone although its removal was never read. */
  readonly vanished: (id: string) => void;
  /**
   * Called when the in-memory registry turns out to be from another incarnation of the stream.
   * Stops all writers.
   */
  readonly contradicted: (detail: string) => void;
  /** Partitions whose writers have a batch in flight. */
  readonly batching: Set<number>;
}

/** Thrown when the in-memory registry comes from a different log than the one just written to. */
class Contradiction extends Error {}

/**
 * The single writer of one REGISTRY partition.
 *
 * Between `acquire` and `release` (`#isOwned`), one task moves through these states:
 * - It takes over by writing the partition's OWNER key. It evaluates no request before that.
 * - It serves: it evaluates the requests in `#queue` against `#latest`, and appends the records
 *   that change. `#writing` has the requests whose append is in flight.
 * - It backs off after a storage failure (`#failure`), and refuses all requests meanwhile. A lost
 *   fence skips this state, and its requests return to the queue.
 * - It reloads the partition from the stream after either failure, and then takes over again.
 *
 * A full store or a record that is too large only refuses the requests concerned. If the stream
 * turns out to be another one than the registry in memory was read from, the task ends and calls
 * `contradicted`.
 *
 * One append is in flight at a time, fenced on the partition's last sequence (`#fence`). The fence
 * is taken before the requests are evaluated, so any write by another instance fails the append. A
 * request that changes a record is acknowledged only after the record is stored. After a reconnect,
 * `#needsVerification` makes the writer read the OWNER key and write it again before it evaluates
 * more requests.
 *
 * Requests for the same workload share one record unless they conflict. When many workloads are
 * queued, they are appended as one batch. If a batch does not fit, `#alone` counts the workloads
 * that are written one by one instead.
 */
export class PartitionWriter {
  readonly #host: WriterHost;
  readonly #partition: number;
  readonly #signal: string;
  readonly #queue = new JobQueue();
  readonly #latest: LatestWorkloads;
  readonly #ownerKey: OwnerKey;
  readonly #chain: OwnerChain;
  #isOwned = false;
  /** True while the store may have been replaced since it was last verified. */
  #needsVerification = false;
  #task: number | undefined;
  /** The storage failure after which the writer is backing off. New requests are refused meanwhile. */
  #failure: EffectFailed | undefined;
  /** Evaluated requests whose append has not been acknowledged yet. */
  #writing: Job[] = [];
  /** How many workloads to write individually, because their batch was too large. */
  #alone = 0;
  #fence = 0;

  constructor(host: WriterHost, partition: number) {
    this.#host = host;
    this.#partition = partition;
    this.#signal = `writer.${partition}`;
    const flags = new RemovedFlags((namespace) => host.registry.indexes.hasPods(namespace));
    this.#ownerKey = new OwnerKey(host.context.instance, flags);
    this.#chain = new OwnerChain(host.context);
    this.#latest = new LatestWorkloads(host.registry);
  }

  /** Takes over the partition. Call when this instance gains its slot. */
  acquire(): void {
    if (this.#isOwned) return;
    const { context, registry, contradicted } = this.#host;
    this.#isOwned = true;
    this.#fence = registry.fence(this.#partition);
    this.#task = context.tasks.start(this.#run(), (outcome) => {
      this.#task = undefined;
      if (!outcome.ok) {
        if (!(outcome.error instanceof Contradiction)) throw outcome.error;
        contradicted(outcome.error.message);
      }
    });
  }

  /** Stops writing and refuses all pending requests. Call when this instance loses the slot. */
  release(): void {
    if (!this.#isOwned) return;
    this.#isOwned = false;
    if (this.#task !== undefined) {
      this.#host.context.tasks.drop(this.#task);
      this.#task = undefined;
    }
    this.#host.serving(this.#partition, false);
    const jobs = [...this.#writing, ...this.#queue.drain()];
    this.#writing = [];
    refuseJobs(jobs, "another registrar is taking over this workload");
    this.#latest.clear();
    this.#failure = undefined;
  }

  /** Queues a request, or refuses it if the queue is full or the writer is unavailable. */
  submit(request: Omit<Job, "sinceMs">): void {
    const { tasks, moment } = this.#host.context;
    const job = { sinceMs: moment().monotonicMs, ...request };
    if (!this.#isOwned || this.#failure !== undefined) {
      refuseJobs([job], this.#failure ?? "this registrar is not handling this workload right now");
    } else if (this.#queue.add(job)) {
      tasks.signal(this.#signal);
    } else {
      refuseJobs([job], "the registrar has too many queued requests");
    }
  }

  /**
   * Call after a NATS reconnect. The store may have been replaced, so a write must succeed before
   * any further request is acknowledged.
   */
  reconnected(): void {
    if (this.#isOwned) {
      this.#needsVerification = true;
      this.#ownerKey.markDue();
      // The store may have lost records that this instance never read.
      this.#chain.markTakeoverDue();
      this.#host.context.tasks.signal(this.#signal);
    }
  }

  /** Call after the registry has applied a record of this partition. */
  onRecordApplied(record: StoredRecord): void {
    const { context, registry } = this.#host;
    // The fence moves past another instance's writes, so that instance's enforced flags must be
    // merged in.
    const { owner, place } = registry.owner(this.#partition) ?? {};
    if (this.#isOwned && owner !== undefined && place?.revision === BigInt(record.sequence)) {
      this.#chain.follow(owner, record.sequence);
    }
    if (this.#isOwned && owner?.instance !== context.instance) this.#ownerKey.adopt(owner);
    this.#fence = Math.max(this.#fence, record.sequence);
    this.#ownerKey.onRecordApplied(record.sequence, record.timeUnixMs);
    this.#latest.pruneApplied();
    if (this.#ownerKey.due) context.tasks.signal(this.#signal);
  }

  /** Writes until the slot is lost; throws Contradiction. */
  *#run(): Task<never> {
    let reload: PartitionReload | undefined;
    for (;;) {
      try {
        yield* this.#takeOver(reload);
        yield* this.#serve();
      } catch (error) {
        yield* this.#recover(error);
      }
      reload = yield* this.#reload();
    }
  }

  /**
   * Takes over by writing the OWNER key. The fenced write succeeds only if the in-memory registry
   * is current or from another incarnation of the log, which is checked afterwards.
   */
  *#takeOver(reload: PartitionReload | undefined): Task<void> {
    const { registry, serving } = this.#host;
    const folded = registry.owner(this.#partition);
    this.#ownerKey.adopt(folded?.owner);
    const stored = reload === undefined ? folded : reload.owner;
    this.#ownerKey.prepareTakeover(stored);
    this.#chain.reset(stored);
    const sequence = yield* this.#writeOwner();
    const contradiction = reload?.contradiction(registry, this.#partition, sequence);
    if (contradiction !== undefined) throw new Contradiction(contradiction);
    this.#ownerKey.recordTakeover(sequence);
    serving(this.#partition, true);
  }

  *#serve(): Task<never> {
    for (;;) {
      if (this.#needsVerification) yield* this.#verifyOwnerKey();
      if (this.#ownerKey.due) yield* this.#writeOwner();
      // Capture the fence before evaluating, so that any write by another instance fails the
      // append.
      const fence = this.#fence;
      const written = yield* this.#evaluateBatch(this.#nextBatchSize());
      if (written.length > 0) {
        yield* this.#store(written, fence);
      } else if (this.#queue.size === 0 && !this.#ownerKey.due) {
        yield* waitForSignal(this.#signal, MAX_IDLE_MS);
      }
    }
  }

  /**
   * Verifies that the stored OWNER key is still the one that was read. In a restored older copy of
   * the log, the fence could match by coincidence. The write would then put this incarnation's
   * takeovers into that copy, and they would contradict it permanently.
   */
  *#verifyOwnerKey(): Task<void> {
    const { context, registry } = this.#host;
    const stored = yield* readLast("REGISTRY", context.names.registryOwner(this.#partition));
    const read = registry.owner(this.#partition)?.place;
    const place = stored && registryPosition(stored.sequence, stored.timeUnixMs);
    if (place?.revision !== read?.revision || place?.timeUnixMs !== read?.timeUnixMs) {
      throw new EffectFailed(
        "append",
        "fence-lost",
        "another registrar took over these workloads in the meantime",
      );
    }
    this.#needsVerification = false;
  }

  /** Returns the maximum number of workloads for the next append. */
  #nextBatchSize(): number {
    if (this.#alone > 0) {
      this.#alone -= 1;
      return 1;
    }
    const pays =
      this.#queue.size >= MIN_BATCH_SIZE && this.#host.batching.size < MAX_BATCHES_IN_FLIGHT;
    return pays ? MAX_BATCH_SIZE : 1;
  }

  /** Evaluates queued requests in order until `most` workloads need to be written. */
  *#evaluateBatch(most: number): Task<readonly WrittenWorkload[]> {
    const written = new Map<string, WrittenWorkload>();
    for (let evaluated = 1; written.size < most && !this.#ownerKey.due; evaluated += 1) {
      const jobs = this.#queue.takeNext();
      const [first] = jobs ?? [];
      if (jobs === undefined || first === undefined) break;
      // A removal is written alone, and no request is evaluated against state that is not stored
      // yet.
      const isAlone = first.operation.kind === "deregister" || written.has(first.id);
      if (isAlone && written.size > 0) {
        this.#queue.putBack(jobs);
        break;
      }
      const next = this.#evaluate(this.#refuseExpired(jobs));
      if (next !== undefined) {
        written.set(next.id, next);
        this.#writing.push(...next.jobs);
        if (next.record === undefined) break;
      }
      if (evaluated % WORKLOADS_PER_STEP === 0) yield* yieldToMailbox();
    }
    return [...written.values()];
  }

  /**
   * Backs off after a storage failure, or returns at once after a lost fence. The caller then
   * reloads the partition.
   */
  *#recover(error: unknown): Task<void> {
    if (!(error instanceof EffectFailed)) throw error;
    if (error.code !== "fence-lost") {
      this.#failure = error;
      refuseJobs(this.#queue.drain(), error);
      yield* pause(RETRY_MS * (1 + this.#host.context.moment().random()));
      this.#failure = undefined;
    }
  }

  #refuseExpired(jobs: readonly Job[]): readonly Job[] {
    const oldestMs = this.#host.context.moment().monotonicMs - JOB_AGE_MAX_MS;
    const late = jobs.filter((job) => job.sinceMs < oldestMs);
    refuseJobs(late, "the request timed out in the registrar's queue");
    return late.length === 0 ? jobs : jobs.filter((job) => job.sinceMs >= oldestMs);
  }

  /**
   * Evaluates the requests for one workload. Returns the write needed before they can be
   * acknowledged, if any.
   */
  #evaluate(jobs: readonly Job[]): WrittenWorkload | undefined {
    const [first] = jobs;
    if (first === undefined) return undefined;
    const { context, scopes, hosts } = this.#host;
    const { id } = first;
    const before = this.#latest.get(id);
    const moment = context.moment();
    const judging = { scopes, hosts, wallMs: moment.wallMs, ownerKey: this.#ownerKey };
    const { record, payload, results } = evaluateJobs(before, jobs, judging);
    const evaluated = jobs.slice(0, results.length);
    this.#queue.putBack(jobs.slice(results.length));
    if (record === before.record) {
      completeJobs(evaluated, results, before.sequence);
      return undefined;
    }
    if (this.#ownerKey.due) {
      this.#queue.putBack(evaluated);
      return undefined;
    }
    return { id, record, payload, jobs: evaluated, results };
  }

  *#store(written: readonly WrittenWorkload[], fence: number): Task<void> {
    const { context, batching } = this.#host;
    const jobs = written.flatMap((each) => each.jobs);
    const traced = traceWrite(jobs, this.#partition, context.traceRatio, context.moment());
    const records = written.map((each) =>
      recordOf(each, context.names.registryWorkload(this.#partition, each.id), traced?.trace),
    );
    const last = records.pop();
    if (last === undefined) return;
    if (records.length > 0) batching.add(this.#partition);
    try {
      const before = records.length === 0 ? {} : { before: records };
      const urgent = written.every((each) => each.jobs.some(isUrgent));
      const sequence = yield* this.#append({ ...last, ...before, isUrgent: urgent }, fence);
      this.#writing = [];
      if (traced !== undefined) context.outbox.add(traced.span(sequence, context.moment().wallMs));
      for (const [index, each] of written.entries()) {
        this.#stored(each, sequence - records.length + index);
      }
    } catch (error) {
      if (!(error instanceof EffectFailed)) throw error;
      this.#writing = [];
      this.#handleWriteFailure(written, error);
    } finally {
      batching.delete(this.#partition);
    }
  }

  #handleWriteFailure(written: readonly WrittenWorkload[], error: EffectFailed): void {
    const jobs = written.flatMap((each) => each.jobs);
    const mayFitAlone =
      error.code === "too-large" || (error.code === "full" && jobs.some(isUrgent));
    if (mayFitAlone && written.length > 1) {
      this.#queue.putBack(jobs);
      this.#alone = written.length;
      return;
    }
    // Backing off would also refuse the revocations for which a full store has room.
    if (error.code === "full") {
      refuseJobs(jobs, error);
      return;
    }
    if (error.code === "too-large") {
      for (const job of jobs) {
        job.settle(refused("too_large", `the record does not fit one message: ${error.message}`));
      }
      return;
    }
    if (error.code === "fence-lost") {
      this.#queue.putBack(jobs);
    } else {
      refuseJobs(jobs, error);
    }
    throw error;
  }

  *#writeOwner(): Task<number> {
    const { names, moment } = this.#host.context;
    const chain = this.#chain.next();
    const sequence = yield* this.#append({
      subject: names.registryOwner(this.#partition),
      payload: this.#ownerKey.write(moment().wallMs, chain),
      headers: OWNER_HEADERS,
      isUrgent: true,
    });
    this.#chain.follow(chain, sequence);
    return sequence;
  }

  /**
   * Appends records, fenced on the partition's last sequence. Throws EffectFailed and
   * Contradiction.
   */
  *#append(record: Omit<Write, "stream" | "fence">, behind = this.#fence): Task<number> {
    const { context, registry } = this.#host;
    const readUpTo = registry.revision;
    const fence = {
      sequence: behind,
      filter: context.names.registryPartition(this.#partition),
      write: context.nextWrite(),
    };
    try {
      const sequence = yield* append({ stream: "REGISTRY", fence, once: true, ...record });
      if (sequence <= readUpTo) {
        const detail = `the registry was read up to ${readUpTo}, but a later write was stored at ${sequence}`;
        throw new Contradiction(detail);
      }
      this.#fence = Math.max(this.#fence, sequence);
      return sequence;
    } catch (error) {
      if (error instanceof EffectFailed) {
        const { code } = error;
        context.outbox.count("ringwall_registrar_failed_writes_total", { code });
      }
      throw error;
    }
  }

  #stored({ id, record, jobs, results }: WrittenWorkload, sequence: number): void {
    this.#latest.recordWrite(id, { record, sequence });
    if (record === undefined) this.#ownerKey.markDue();
    completeJobs(jobs, results, sequence);
  }

  /** Re-reads the partition from the stream, retrying until it succeeds. */
  *#reload(): Task<PartitionReload> {
    const { names, tasks } = this.#host.context;
    const filters = [names.registryPartition(this.#partition)];
    for (;;) {
      const reload = new PartitionReload(names);
      try {
        const last = { stream: "REGISTRY", filters, from: "last-per-subject" } as const;
        const sequence = yield* scan(tasks, last, (record) => reload.add(record));
        this.#adopt(reload, sequence);
        this.#needsVerification = false;
        return reload;
      } catch (error) {
        yield* this.#recover(error);
      }
    }
  }

  #adopt(reload: PartitionReload, sequence: number): void {
    const { registry, vanished } = this.#host;
    this.#fence = reload.last;
    this.#latest.clear();
    for (const [id, current] of reload.found) this.#latest.recordWrite(id, current);
    for (const id of [...registry.idsOf(this.#partition)]) {
      if (!reload.seen(id) && (registry.get(id)?.sequence ?? 0) <= sequence) vanished(id);
    }
    reload.finish(registry, this.#partition);
  }
}
