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
  encodeBatch,
  HEADER,
  isBelow,
  isLaterCommit,
  readBatch,
  sameInputs,
  sameWideSets,
  type VersionLog,
  wideSetsOf,
} from "@ringwall/streams";
import { type Inputs, toHex } from "@ringwall/wire";
import type { ContentStore } from "../content-store.ts";
import type { RendererContext } from "../context.ts";
import type { EnforcedFlags } from "../flags/enforced-flags.ts";
import type { RenderGate } from "../held/render-gate.ts";
import type { LastBody, RefusedWorkloads } from "../refused/refused-workloads.ts";
import type { RegistryFeed } from "../registry/registry-feed.ts";
import { BatchDraft, type Emitted } from "./batch-draft.ts";
import type { Heads } from "./heads.ts";
import type { VersionedBodies } from "./versioned-bodies.ts";

const SIGNAL = "writer";

/** How often an idle writer checks that its last batch is still the last record in the log. */
const POLL_INTERVAL_MS = 30_000;

const UNREADABLE = "its record in the registry can't be read; register it again";

interface LogWriterDeps {
  readonly context: RendererContext;
  readonly source: Engine;
  readonly heads: Heads;
  readonly flags: EnforcedFlags;
  readonly registry: RegistryFeed;
  readonly content: ContentStore;
  readonly gate: RenderGate;
  readonly refused: RefusedWorkloads;
  readonly versioned: VersionedBodies;
  /** Called when `isLoaded` or `written` has changed. */
  readonly moved: () => void;
}

/** The writer's position in the log. */
interface Position {
  /** Sequence of the subject's last message, or 0 if there is none. Fences the next append. */
  sequence: number;
  /** Inputs of that message. */
  inputs: Inputs | undefined;
  /** Inputs of the last message that the writer found, before its own. */
  readonly inherited: Inputs | undefined;
  /** True once one of this writer's batches has renewed a guest. */
  hasRenewed?: true;
  /** Each workload's state in the log. Undefined until this writer has emitted a batch. */
  emitted: Map<string, Emitted> | undefined;
  /** The workloads that the last batch has left waiting, or has refused as unreadable. */
  withheld: readonly string[];
  /** `Heads.urgent` at this writer's last batch. */
  urgent?: readonly string[];
  /** Monotonic time at which that message was last checked to be the end of the log. */
  seenMs: number;
}

/**
 * Appends one batch to RENDERED for each render, while this instance is the writer.
 *
 * Between `open` and `close`, one task moves through these states:
 * - It is loading while it reads the end of the log, and has the keepers confirm the inputs there.
 *   That yields its `Position`.
 * - It is waiting while nothing is rendered yet, the control plane is held, or its CONFIG or
 *   REGISTRY position is behind the log's.
 * - It is emitting while it stores the content of a batch and then appends the batch. The first
 *   batch after loading has what differs from VERSIONS, and is a full one unless VERSIONS has reached
 *   the end of the log. Later ones are deltas unless a full one is requested.
 *   Renders that end during an append share the next batch. If a quarantine is rendered while the
 *   content of a batch without one is being stored, the quarantine's batch replaces that batch.
 * - It is idle when the log is up to date. It then checks now and again that no other instance has
 *   appended.
 *
 * After a failed read or append, the task discards its position and loads again.
 *
 * One append is in flight at a time, fenced on the log's last sequence, and its inputs are never
 * below those of the batch before. A batch is written even if it changes nothing, because readers
 * wait for its inputs. No workload holds up a batch: one that lacks its `enforced` flag is listed as
 * waiting, and one whose record is unreadable as refused.
 */
export class LogWriter {
  readonly #deps: LogWriterDeps;
  readonly #dirty = new Set<string>();
  /** The guests that get a version even if their bodies stay. */
  readonly #renewed = new Set<string>();
  /** Traces of the renders that have not been emitted yet. */
  readonly #traces = new TraceCoalescer();
  #needsFull = false;
  #position: Position | undefined;
  #task: number | undefined;

  constructor(deps: LogWriterDeps) {
    this.#deps = deps;
  }

  /** True while this instance is the writer. */
  get isOpen(): boolean {
    return this.#task !== undefined;
  }

  /** True once the keepers have confirmed the end of the log. */
  get isLoaded(): boolean {
    return this.#position !== undefined;
  }

  /** The inputs of this writer's last batch. */
  get written(): Inputs | undefined {
    return this.#position?.emitted && this.#position.inputs;
  }

  /** Starts emitting. */
  open(): void {
    this.#task ??= this.#deps.context.tasks.start(this.#run());
  }

  /** Stops at once, abandoning work in flight. The fence makes that safe. */
  close(): void {
    if (this.#task === undefined) return;
    this.#deps.context.tasks.drop(this.#task);
    this.#task = undefined;
    this.#dirty.clear();
    this.#renewed.clear();
    this.#traces.take();
    this.#needsFull = false;
    this.#position = undefined;
    this.#deps.gate.clearLogHold();
    this.#deps.versioned.release();
  }

  /**
   * Queues the workloads that may have changed. `renewed` has the guests whose wide sets a commit has
   * changed, so that their versions show its rollout.
   */
  enqueue(workloads: readonly string[], renewed: readonly string[] = [], trace?: string): void {
    if (this.#task === undefined) return;
    for (const id of workloads) this.#dirty.add(id);
    for (const id of renewed) {
      this.#dirty.add(id);
      this.#renewed.add(id);
    }
    this.#traces.add(trace, this.#deps.context.moment().wallMs);
    this.wake();
  }

  requestFullBatch(): void {
    this.#needsFull = this.#task !== undefined;
    this.wake();
  }

  wake(): void {
    this.#deps.context.tasks.signal(SIGNAL);
  }

  *#run(): Task<void> {
    const { context } = this.#deps;
    for (;;) {
      try {
        this.#position = yield* this.#load();
        this.#deps.moved();
        yield* this.#emitFrom(this.#position);
      } catch (error) {
        if (!(error instanceof EffectFailed)) throw error;
        this.#position = undefined;
        const level = error.code === "fence-lost" ? "debug" : "warn";
        context.outbox.count("ringwall_render_reloads_total", { reason: error.code });
        context.outbox.log(level, `reloading the log of rendered policies: ${error.message}`);
      }
      // Jitter, so that two instances that both claim the log do not livelock.
      yield* pause(context.options.retryMs * (0.5 + context.moment().random()));
    }
  }

  *#load(): Task<Position> {
    const { context, gate, versioned } = this.#deps;
    const { names } = context;
    // The keepers must confirm this run's inputs before the log is compared with them.
    while (!gate.isConfirmed) yield* waitForSignal(SIGNAL, POLL_INTERVAL_MS);
    for (;;) {
      const record = yield* readLast("RENDERED", names.rendered);
      const last = record ?? (yield* readLast("RENDERED", names.renderedAll));
      if (record !== undefined) versioned.prepare();
      // An unreadable record still provides the fence sequence, and a full batch supersedes it.
      const inputs = last && readBatch(last)?.inputs;
      // The batch that referred to lost inputs may itself be gone.
      if (inputs === undefined) gate.clearLogHold();
      if (inputs === undefined || (yield* gate.confirmLog(inputs))) {
        const sequence = record?.sequence ?? 0;
        const seenMs = context.moment().monotonicMs;
        return { sequence, inputs, inherited: inputs, emitted: undefined, withheld: [], seenMs };
      }
    }
  }

  *#emitFrom(position: Position): Task<never> {
    const { gate, heads, versioned } = this.#deps;
    for (;;) {
      const mayBeFirst = position.emitted === undefined && heads.inputs !== undefined;
      const versions = mayBeFirst
        ? yield* versioned.after(position.sequence, position.inputs)
        : undefined;
      const { inputs } = heads;
      const mayEmit = gate.reason === undefined && !isBelow(inputs, position.inputs);
      if (inputs !== undefined && mayEmit && this.#isDue(position)) {
        yield* this.#emit(position, inputs, this.#needsFull ? undefined : versions);
        if (position.emitted !== undefined) versioned.release();
      } else {
        yield* waitForSignal(SIGNAL, POLL_INTERVAL_MS);
        if (!this.#isDue(position)) yield* this.#checkLogEnd(position);
      }
    }
  }

  #isDue({ emitted, inputs }: Position): boolean {
    const hasChanges = emitted === undefined || this.#needsFull || this.#dirty.size > 0;
    return hasChanges || !sameInputs(this.#deps.heads.inputs, inputs);
  }

  /**
   * Checks that no other instance has appended while it briefly was the writer. An idle writer never
   * hits the fence, and would otherwise leave that instance's batch as the last one.
   */
  *#checkLogEnd(position: Position): Task<void> {
    const { names, moment } = this.#deps.context;
    if (moment().monotonicMs - position.seenMs < POLL_INTERVAL_MS) return;
    position.seenMs = moment().monotonicMs;
    const last = yield* attempt(readLast("RENDERED", names.rendered));
    // An unreachable store proves nothing about the log, so check again later.
    if (last instanceof EffectFailed) return;
    if ((last?.sequence ?? 0) !== position.sequence)
      throw new EffectFailed("append", "fence-lost", "another renderer has stored policies");
  }

  /** `versions` reflect the whole log. */
  *#emit(position: Position, inputs: Inputs, versions: VersionLog | undefined): Task<void> {
    const { context, source, heads, content, refused, moved } = this.#deps;
    const beganMs = context.moment().monotonicMs;
    const { urgent } = heads;
    const wasFullNeeded = this.#needsFull;
    const batch = this.#assemble(position, inputs);
    if (versions !== undefined) batch.reduceTo(versions);
    const objects = content.unstored(source, [...batch.set.keys(), wideSetsOf(inputs)]);
    const joined = this.#traces.take();
    yield* batch.amend(refused, objects);
    if (position.emitted === batch.emitted && batch.isEmpty && sameInputs(inputs, position.inputs))
      return;
    const trace = joined && childTrace(joined.parent, context.moment().random);
    if (batch.full || urgent !== position.urgent) batch.markUrgent(urgent);
    const isWanted = () =>
      batch.urgent.length > 0 || heads.urgent === urgent || heads.urgent.length === 0;
    if (!(yield* content.ensure(objects, { isWanted }))) {
      this.#needsFull ||= wasFullNeeded;
      this.enqueue(batch.withdraw(), batch.renewed);
      return;
    }
    for (const payload of encodeBatch(batch)) {
      position.sequence = yield* this.#append(position.sequence, payload, trace);
    }
    position.inputs = inputs;
    position.emitted = batch.emitted;
    position.urgent = urgent;
    if (batch.renewed.length > 0) position.hasRenewed = true;
    position.seenMs = context.moment().monotonicMs;
    if (joined !== undefined && trace !== undefined) {
      const work = { ...joined, trace };
      context.tasks.span("emit", work, {
        "ringwall.commit": toHex(inputs.commitId),
        "ringwall.bodies": batch.set.size,
        "ringwall.full": batch.full,
      });
    }
    context.outbox.count("ringwall_render_batches_total", { kind: batch.full ? "full" : "delta" });
    const tookMs = context.moment().monotonicMs - beganMs;
    context.outbox.observe("ringwall_render_emit_seconds", tookMs / 1000);
    moved();
  }

  /** Takes what is due. It changes `position` early, which is safe because a failure discards that. */
  #assemble(position: Position, inputs: Inputs): BatchDraft {
    const { heads, flags, registry, refused } = this.#deps;
    const batch = new BatchDraft(inputs, this.#needsFull ? undefined : position.emitted);
    const waiting = flags.unflagged();
    const unknown = new Set(registry.unreadable.values().filter((id) => !heads.all.has(id)));
    const withheld = [...waiting, ...unknown];
    const due = batch.full
      ? new Set([...heads.all.keys(), ...unknown])
      : new Set([...this.#dirty, ...position.withheld, ...withheld]);
    const renewsAll = batch.full && mayLackRenewals(position, inputs);
    for (const id of due) {
      const head = heads.all.get(id);
      if (waiting.has(id)) {
        if (renewsAll) this.#renewed.add(id);
        batch.addWaiting(id, position.emitted?.get(id));
      } else if (head?.kind === "refused" || unknown.has(id)) {
        const reason = head?.kind === "refused" ? head.reason : UNREADABLE;
        batch.addRefused({
          id,
          reason,
          wanted: refused.wantedOf(id),
          last: lastBody(id, position),
        });
      } else if (head === undefined) {
        batch.addRemoved(id);
      } else {
        batch.addBody(id, head, renewsAll || this.#renewed.has(id));
      }
    }
    for (const id of this.#renewed) if (!waiting.has(id)) this.#renewed.delete(id);
    this.#dirty.clear();
    this.#needsFull = false;
    position.withheld = withheld;
    return batch;
  }

  #append(sequence: number, payload: Uint8Array, trace: string | undefined): Task<number> {
    const { context } = this.#deps;
    return append({
      stream: "RENDERED",
      subject: context.names.rendered,
      payload,
      headers: { [HEADER.type]: "RenderBatch" },
      fence: { sequence, write: context.nextWrite() },
      ...(trace === undefined ? {} : { trace }),
    });
  }
}

function lastBody(id: string, { emitted, inputs, inherited }: Position): LastBody {
  const { digest, namesWideSets } = emitted?.get(id) ?? {};
  if (digest === undefined)
    return { emitted: undefined, inherited, wideSets: wideSetsOf(inherited) };
  return { emitted: digest, inherited, wideSets: namesWideSets ? wideSetsOf(inputs) : "" };
}

/** True if a commit may have changed a wide set without giving its guests a version, which `--wait` relies on. */
function mayLackRenewals({ emitted, inherited, hasRenewed }: Position, inputs: Inputs): boolean {
  // A version-keeper asks for a full batch if it has skipped others.
  if (emitted !== undefined) return hasRenewed === true;
  // A new writer does not know which sets the commits since the last batch have changed.
  if (inherited === undefined) return true;
  const hasOtherSets = inherited.wideSets !== undefined && !sameWideSets(inputs, inherited);
  return hasOtherSets && isLaterCommit(inputs, inherited);
}
