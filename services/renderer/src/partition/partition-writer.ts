import {
  attempt,
  childTrace,
  EffectFailed,
  pause,
  readLast,
  type Task,
  TraceCoalescer,
  waitForSignal,
} from "@ringwall/actor";
import type { Engine } from "@ringwall/engine";
import {
  append,
  type BatchContent,
  encodeBatch,
  HEADER,
  isBelow,
  isLaterCommit,
  readBatch,
  sameWideSets,
  wideSetsOf,
} from "@ringwall/streams";
import { type Inputs, toHex } from "@ringwall/wire";
import type { ContentStore } from "../content-store.ts";
import type { RendererContext } from "../context.ts";
import type { RenderGate } from "../held/render-gate.ts";
import type { LastBody, RefusedWorkloads } from "../refused/refused-workloads.ts";
import type { WantedBody } from "../refused/wanted-body.ts";
import type { RegistryFeed } from "../registry/registry-feed.ts";
import { type EnforcedFlags, type FlagRequest, requestFlags } from "./enforced-flags.ts";
import type { Heads } from "./heads.ts";

/** Signalled when a partition's log is up to date. */
export const COMPLETE_SIGNAL = "complete";

/** How often an idle writer checks that its last batch is still the last record in the log. */
const POLL_INTERVAL_MS = 30_000;

/** Dependencies shared by all partition writers. */
interface PartitionWriterDeps {
  readonly context: RendererContext;
  readonly source: Engine;
  readonly heads: Heads;
  readonly flags: EnforcedFlags;
  readonly registry: RegistryFeed;
  readonly content: ContentStore;
  readonly gate: RenderGate;
  readonly refused: RefusedWorkloads;
  /** Returns the newest inputs that a partition was reported to have reached since its batch from `batch`. */
  readonly reached: (partition: number, batch: Inputs | undefined) => Inputs | undefined;
}

/** A workload whose policy exceeds a limit, or whose rulesets are unavailable. */
interface Refused {
  readonly id: string;
  readonly reason: string;
  readonly wanted: WantedBody | undefined;
  readonly last: LastBody;
}

/** A batch that workloads can still be added to. */
interface DraftBatch extends BatchContent {
  readonly set: Map<string, string[]>;
  readonly refused: Map<string, string>;
}

/** What the log says about one workload. */
interface Emitted {
  /** The digest of its body. A refused workload may have none. */
  readonly digest: string | undefined;
  readonly namesWideSets?: true | undefined;
  /** Why it is refused, if it is. */
  readonly refusal?: string;
}

/** A writer's position in its partition's log. */
interface Position {
  /** Sequence of the subject's last message, or 0 if there is none. Fences the next append. */
  sequence: number;
  /** Inputs of that message. */
  inputs: Inputs | undefined;
  /** Inputs of the last message that the writer found, before its own. */
  readonly inherited: Inputs | undefined;
  /** The newest inputs that were reported for that message's bodies. Set when the first batch is built. */
  inheritedReach?: Inputs | undefined;
  /** True once one of this writer's batches has renewed a guest. */
  hasRenewed?: true;
  /** Each workload's state in the log. Undefined until this writer has emitted a full batch. */
  emitted: Map<string, Emitted> | undefined;
  /** Monotonic time at which that message was last checked to be the end of the log. */
  seenMs: number;
}

/**
 * Appends render batches for one partition while this instance owns it.
 *
 * Between `open` and `close`, one task moves through these states:
 * - It is loading while it reads the end of the log, and has the keepers confirm the inputs there.
 *   That yields its `Position`.
 * - It is waiting while nothing is rendered yet, the control plane is held, or its CONFIG or
 *   REGISTRY position is behind the log's.
 * - It is flagging while it asks the registry to record which workloads are enforced.
 * - It is emitting while it stores the content of a batch and then appends the batch. The first
 *   batch after loading is a full one, and later ones are deltas unless a full one is requested.
 * - It is idle (`#idlePosition`) when the log is up to date. It then checks now and again that no
 *   other instance has appended.
 *
 * After a failed read or append, the task discards its position and loads again.
 *
 * Three fields make a batch due. `#dirty` has the workloads that have changed, `#moveInputs` asks
 * for a batch that records new inputs even if no workload has changed, and `#requestFullBatch` asks
 * for all workloads. Changes that arrive during an append go into the next batch.
 *
 * One append is in flight at a time, fenced on the log's last sequence, and its inputs are never
 * below those of the batch before. A workload is flagged as enforced before its enforced body is
 * emitted, and a flag is cleared only when no batch is due.
 */
export class PartitionWriter {
  readonly #deps: PartitionWriterDeps;
  readonly #partition: number;
  readonly #signal: string;
  readonly #dirty = new Set<string>();
  /** Those of `#dirty` that get a version even if their bodies stay. */
  readonly #renewed = new Set<string>();
  /** Traces of the renders that have not been emitted yet. */
  readonly #traces = new TraceCoalescer();
  #moveInputs = false;
  #requestFullBatch = false;
  /** The end of the log, set while the writer has nothing to emit. */
  #idlePosition: Readonly<Position> | undefined;
  #task: number | undefined;

  constructor(deps: PartitionWriterDeps, partition: number) {
    this.#deps = deps;
    this.#partition = partition;
    this.#signal = `partition.${partition}`;
  }

  /** The inputs of the last batch if the partition's log is up to date, otherwise undefined. */
  get complete(): Inputs | undefined {
    return this.#isDue ? undefined : this.#idlePosition?.inputs;
  }

  /** True while this instance owns the partition. */
  get isOpen(): boolean {
    return this.#task !== undefined;
  }

  get #isDue(): boolean {
    return this.#requestFullBatch || this.#moveInputs || this.#dirty.size > 0;
  }

  /** Starts emitting. */
  open(): void {
    this.#task ??= this.#deps.context.tasks.start(this.#run());
  }

  /** Stops at once, abandoning work in flight. The fence makes that safe. */
  close(): void {
    if (this.#task !== undefined) {
      this.#deps.context.tasks.drop(this.#task);
      this.#task = undefined;
      this.#dirty.clear();
      this.#renewed.clear();
      this.#traces.take();
      this.#moveInputs = false;
      this.#requestFullBatch = false;
      this.#idlePosition = undefined;
      this.#deps.gate.clearHold(this.#partition);
    }
  }

  /** Queues the workloads that a flush changed. `moveInputs` forces a batch even if none did. */
  enqueueChanges(workloads: readonly string[], moveInputs: boolean, trace?: string): void {
    if (this.#task === undefined) return;
    for (const id of workloads) this.#dirty.add(id);
    if (moveInputs || workloads.length > 0) {
      this.#traces.add(trace, this.#deps.context.moment().wallMs);
    }
    this.#moveInputs ||= moveInputs;
    this.wake();
  }

  /** Notes guests whose wide sets a commit has changed, so that their versions show its rollout. Queue them next. */
  markRenewed(workloads: readonly string[]): void {
    if (this.#task !== undefined) for (const id of workloads) this.#renewed.add(id);
  }

  /** Requests a full batch. */
  requestFullBatch(): void {
    if (this.#task !== undefined) {
      this.#requestFullBatch = true;
      this.wake();
    }
  }

  /** Wakes the writer unless it is idle. A small change thus wakes only the affected partitions. */
  wake(): void {
    const { context, flags } = this.#deps;
    const isIdle = this.complete !== undefined && !flags.hasPending(this.#partition);
    if (!isIdle) context.tasks.signal(this.#signal);
  }

  *#run(): Task<void> {
    const { context } = this.#deps;
    for (;;) {
      try {
        yield* this.#emitFrom(yield* this.#load());
      } catch (error) {
        if (!(error instanceof EffectFailed)) throw error;
        const lost = error.code === "fence-lost";
        context.outbox.count("ringwall_render_reloads_total", { reason: error.code });
        context.outbox.log(lost ? "debug" : "warn", `reloading the partition: ${error.message}`, {
          partition: this.#partition,
        });
      }
      // Jitter, so that two instances that both claim the partition do not livelock.
      yield* pause(context.options.retryMs * (0.5 + context.moment().random()));
    }
  }

  *#load(): Task<Position> {
    const { context, gate } = this.#deps;
    this.#idlePosition = undefined;
    // The keepers must confirm this run's inputs before the log is compared with them.
    while (!gate.isConfirmed) yield* this.#wait();
    for (;;) {
      const record = yield* readLast("RENDERED", context.names.rendered(this.#partition));
      // An unreadable record still provides the fence sequence, and a full batch supersedes it.
      const inputs = record === undefined ? undefined : readBatch(record)?.inputs;
      if (inputs === undefined) {
        // The batch that referred to lost inputs may itself be gone, so clear its hold.
        gate.clearHold(this.#partition);
      }
      if (inputs === undefined || (yield* gate.confirmPartition(this.#partition, inputs))) {
        const seenMs = context.moment().monotonicMs;
        return {
          sequence: record?.sequence ?? 0,
          inputs,
          inherited: inputs,
          emitted: undefined,
          seenMs,
        };
      }
    }
  }

  *#emitFrom(position: Position): Task<never> {
    const { flags, gate, heads } = this.#deps;
    for (;;) {
      const inputs = heads.inputs;
      const due = position.emitted === undefined || this.#isDue;
      const wanted = flags.flags(this.#partition);
      const ended = flags.clears(this.#partition);
      if (inputs === undefined || gate.reason !== undefined) {
        yield* this.#wait();
      } else if (wanted.length > 0) {
        yield* this.#flag({ workloads: wanted, enforced: true, at: inputs });
      } else if (due && this.#mayEmit(position, inputs)) {
        yield* this.#emit(position, inputs);
      } else if (!due && ended !== undefined) {
        yield* this.#flag({ ...ended, enforced: false });
      } else {
        if (!due && this.#idlePosition !== position) {
          this.#idlePosition = position;
          this.#deps.context.tasks.signal(COMPLETE_SIGNAL);
        }
        yield* this.#wait();
        if (!due && !this.#isDue) yield* this.#checkLogEnd(position);
      }
    }
  }

  *#wait(): Task<void> {
    yield* waitForSignal(this.#signal, POLL_INTERVAL_MS);
  }

  /**
   * Checks that no other instance has appended to the partition while briefly owning it. An idle
   * writer never hits the fence, and would otherwise keep reporting a superseded batch as current.
   */
  *#checkLogEnd(position: Position): Task<void> {
    const { names, moment } = this.#deps.context;
    if (moment().monotonicMs - position.seenMs < POLL_INTERVAL_MS) return;
    position.seenMs = moment().monotonicMs;
    const last = yield* attempt(readLast("RENDERED", names.rendered(this.#partition)));
    // An unreachable store proves nothing about the log, so check again later.
    if (last instanceof EffectFailed) return;
    if ((last?.sequence ?? 0) !== position.sequence) {
      throw new EffectFailed(
        "append",
        "fence-lost",
        "another renderer has stored policies for the same workloads",
      );
    }
  }

  #mayEmit(position: Position, inputs: Inputs): boolean {
    const { registry, context } = this.#deps;
    if (position.inputs !== undefined && isBelow(inputs, position.inputs)) return false;
    // An enforced body must cite a registry revision that lists the workload as enforced, so
    // that a registry which lost this record cannot be mistaken for that revision.
    if (inputs.registryRevision < BigInt(registry.flaggedAt(this.#partition))) return false;
    const full = position.emitted === undefined || this.#requestFullBatch;
    // A full batch would report a workload with an unreadable record as removed.
    const blocked = full && [...registry.unreadable.values()].includes(this.#partition);
    if (blocked) context.outbox.count("ringwall_render_blocked_total");
    return !blocked;
  }

  /** Requests a flag change, then waits until the registry shows it or a retry is due. */
  *#flag(order: Omit<FlagRequest, "trace">): Task<void> {
    const { context } = this.#deps;
    const traced = { ...order, trace: this.#traces.newest };
    const problem = yield* attempt(requestFlags(context.names, this.#partition, traced));
    if (problem instanceof EffectFailed) {
      context.outbox.count("ringwall_mark_failures_total", { reason: problem.code });
    } else if (problem !== undefined) {
      const fields = { partition: this.#partition };
      context.outbox.log(
        "warn",
        `cannot record in the registry which hosts are enforced: ${problem}`,
        fields,
      );
    }
    const { flags } = this.#deps;
    const isOpen = order.enforced
      ? flags.flags(this.#partition).length > 0
      : flags.clears(this.#partition) !== undefined;
    if (isOpen) yield* waitForSignal(this.#signal, context.options.retryMs);
  }

  *#emit(position: Position, inputs: Inputs): Task<void> {
    const { context, source, content, reached } = this.#deps;
    const full = position.emitted === undefined || this.#requestFullBatch;
    if (position.emitted === undefined)
      position.inheritedReach = reached(this.#partition, position.inherited);
    // Mutating `emitted` early is safe: if the batch fails, the whole position is discarded.
    const emitted = (full ? undefined : position.emitted) ?? new Map<string, Emitted>();
    const { batch, refused } = this.#assemble(inputs, full, emitted, position);
    const objects = content.unstored(source, [...batch.set.keys(), wideSetsOf(inputs)]);
    const beganMs = context.moment().monotonicMs;
    const moves = this.#moveInputs && inputs !== position.inputs;
    const joined = this.#traces.take();
    this.#dirty.clear();
    this.#renewed.clear();
    this.#moveInputs = false;
    this.#requestFullBatch = false;
    if (refused.length > 0) this.#idlePosition = undefined;
    for (const each of refused) yield* this.#addRefused(each, batch, objects, emitted);
    if (!full && !moves && isEmpty(batch)) return;
    this.#idlePosition = undefined;
    const trace =
      joined === undefined ? undefined : childTrace(joined.parent, context.moment().random);
    yield* content.ensure(objects);
    for (const payload of encodeBatch(batch)) {
      position.sequence = yield* this.#append(position.sequence, payload, trace);
    }
    position.inputs = inputs;
    position.emitted = emitted;
    if (batch.renewed?.length) position.hasRenewed = true;
    position.seenMs = context.moment().monotonicMs;
    if (joined !== undefined && trace !== undefined) {
      const work = { ...joined, trace };
      context.tasks.span("emit", work, {
        "ringwall.partition": this.#partition,
        "ringwall.commit": toHex(inputs.commitId),
        "ringwall.bodies": batch.set.size,
        "ringwall.full": full,
      });
    }
    context.outbox.count("ringwall_render_batches_total", { kind: full ? "full" : "delta" });
    const tookMs = context.moment().monotonicMs - beganMs;
    context.outbox.observe("ringwall_render_emit_seconds", tookMs / 1000);
  }

  /**
   * Builds a batch of the differences from `emitted`, and updates `emitted` to match. Refused
   * workloads are returned separately, because computing their bodies requires reads.
   */
  #assemble(
    inputs: Inputs,
    full: boolean,
    emitted: Map<string, Emitted>,
    position: Position,
  ): { batch: DraftBatch; refused: readonly Refused[] } {
    const renewsAll = full && mayLackRenewals(position, inputs);
    const renewed: string[] = [];
    const heads = this.#deps.heads.of(this.#partition);
    const set = new Map<string, string[]>();
    const refused: Refused[] = [];
    const removed: string[] = [];
    for (const id of full ? heads.keys() : this.#dirty) {
      const head = heads.get(id);
      if (head === undefined) {
        if (emitted.delete(id)) removed.push(id);
        continue;
      }
      if (head.kind === "refused") {
        const last = this.#lastBody(id, position);
        refused.push({ id, reason: head.reason, wanted: this.#deps.refused.wantedOf(id), last });
        continue;
      }
      const { digest, namesWideSets } = head;
      if (recordChange(emitted, id, { digest, namesWideSets })) assign(set, digest, id);
      if (namesWideSets && (renewsAll || this.#renewed.has(id))) renewed.push(id);
    }
    const { changedPartitions } = this.#deps.heads;
    const batch = { inputs, full, set, removed, renewed, refused: new Map(), changedPartitions };
    return { batch, refused };
  }

  #lastBody(id: string, { emitted, inputs, inherited, inheritedReach }: Position): LastBody {
    const { digest, namesWideSets } = emitted?.get(id) ?? {};
    if (digest === undefined)
      return { emitted: undefined, inherited, wideSets: wideSetsOf(inheritedReach) };
    const wideSets = namesWideSets ? wideSetsOf(this.#deps.reached(this.#partition, inputs)) : "";
    return { emitted: digest, inherited, wideSets };
  }

  /** Adds the refusal of a workload, and its amended last body. */
  *#addRefused(
    { id, reason, wanted, last }: Refused,
    batch: DraftBatch,
    objects: Map<string, Uint8Array>,
    emitted: Map<string, Emitted>,
  ): Task<void> {
    const amended = wanted && (yield* this.#deps.refused.amend(id, wanted, last));
    if (!recordChange(emitted, id, { digest: amended?.digest, refusal: reason })) return;
    batch.refused.set(id, reason);
    if (amended === undefined) return;
    if (!batch.set.has(amended.digest)) {
      for (const [digest, bytes] of amended.objects) objects.set(digest, bytes);
    }
    assign(batch.set, amended.digest, id);
  }

  #append(sequence: number, payload: Uint8Array, trace: string | undefined): Task<number> {
    const { context } = this.#deps;
    return append({
      stream: "RENDERED",
      subject: context.names.rendered(this.#partition),
      payload,
      headers: { [HEADER.type]: "RenderBatch" },
      fence: { sequence, write: context.nextWrite() },
      ...(trace === undefined ? {} : { trace }),
    });
  }
}

/** Records a workload's state. Returns false if the log already has that state. */
function recordChange(emitted: Map<string, Emitted>, id: string, next: Emitted): boolean {
  const last = emitted.get(id);
  if (last !== undefined && last.digest === next.digest && last.refusal === next.refusal)
    return false;
  emitted.set(id, next);
  return true;
}

/** True if a commit may have changed a wide set without giving its guests a version, which `--wait` relies on. */
function mayLackRenewals(
  { emitted, inheritedReach, hasRenewed }: Position,
  inputs: Inputs,
): boolean {
  // A version-keeper asks for a full batch if it has skipped others.
  if (emitted !== undefined) return hasRenewed === true;
  // A new owner does not know which sets the commits since the last batch have changed.
  if (inheritedReach === undefined) return true;
  const hasOtherSets =
    inheritedReach.wideSets !== undefined && !sameWideSets(inputs, inheritedReach);
  return hasOtherSets && isLaterCommit(inputs, inheritedReach);
}

function isEmpty({ set, removed, refused, renewed = [] }: BatchContent): boolean {
  return set.size + removed.length + refused.size + renewed.length === 0;
}

function assign(set: Map<string, string[]>, digest: string, id: string): void {
  const workloads = set.get(digest);
  if (workloads === undefined) set.set(digest, [id]);
  else workloads.push(id);
}
