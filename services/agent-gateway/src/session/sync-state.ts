import type { StepClock } from "@ringwall/actor";
import { backoffMs } from "@ringwall/basics";
import { type CommitPosition, isLaterCommit } from "@ringwall/streams";
import { AckStatus, type Heartbeat, type Inputs, type PolicyAck, toHex } from "@ringwall/wire";
import {
  markApplied,
  markHostFailed,
  markRefused,
  markSnapshotSent,
  markUnanswered,
  mergeHelloRefusals,
  NO_REFUSALS,
  type Refusals,
} from "./refusals.ts";
import type { DueChange } from "./trace-state.ts";

/** Backoff before the second consecutive resync. It doubles for each further one. */
const RESYNC_BACKOFF_MS = 1000;
const MAX_RESYNC_BACKOFF_MS = 30_000;

/** A version of a workload's policy. */
export interface PolicyVersion {
  readonly epoch: bigint;
  readonly version: number;
  /** The body's digest in hex; empty if no policy is in force. */
  readonly digest: string;
}

/** A push that waits for its acknowledgement. */
export interface PendingPush {
  /** Sequence number of the push's last message; Infinity while chunks remain to be sent. */
  readonly seq: number;
  readonly head: PolicyVersion;
  readonly inputs: Inputs | undefined;
  /** Inputs whose changes the body has in full; undefined if the renderer has refused the workload. */
  readonly reached?: Inputs | undefined;
  readonly kind: "snapshot" | "delta";
  /** True if the body is in enforced mode. */
  readonly enforces: boolean;
  /** Monotonic time at which the push was sent. */
  readonly sentMs: number;
  /** Monotonic deadline of the unconfirmed commit that it delivers; undefined if there is none. */
  readonly rollbackAtMs?: number | undefined;
  /** The change that the push delivers; undefined for a resync. */
  readonly due: DueChange | undefined;
  /** The push's traceparent, which is sent to the agent; undefined if it is not traced. */
  readonly trace: string | undefined;
}

/** The effect of an acknowledgement or heartbeat on the pending pushes. */
export interface PushOutcome {
  /** The push that the agent has applied. */
  readonly applied?: PendingPush;
  /** Pushes that will never be acknowledged. */
  readonly dropped: readonly PendingPush[];
  /** Names of the metric counters to increment. */
  readonly counters: readonly string[];
}

/** The sync state at the start of a session. */
type SyncStart = Pick<
  SyncState,
  "has" | "inputs" | "enforces" | "refusals" | "needsSnapshot" | "lastError"
> & {
  /** True if the policy in force does not stem from `inputs`, so its commit is unknown. */
  readonly isPlaceLost: boolean;
};

const NO_PUSHES: readonly PendingPush[] = [];
const NO_CLOSINGS: ReadonlyMap<string, Inputs> = new Map();
const NOTHING: PushOutcome = { dropped: NO_PUSHES, counters: [] };

/**
 * A workload's delivery state machine: the version that the agent has, and the pushes in flight. It
 * changes only through these methods.
 */
export class SyncState {
  /** Sequence number of the last sequenced Down. Guests use their host's, and leave this at 0. */
  seq = 0;
  /** The version that the agent reports having. */
  has: PolicyVersion;
  /** The version that the agent will have once all pending pushes are applied. */
  sent: PolicyVersion;
  /** The commit and registry revision that the agent's policy was rendered from. */
  inputs: Inputs | undefined;
  /** `PendingPush.reached` of the last push that was applied in this session. */
  reached: Inputs | undefined;
  /** True if the host is in enforced mode, according to its Hello or the last applied push. */
  enforces: boolean;
  pending = NO_PUSHES;
  refusals: Refusals;
  /** True if the next push must be a snapshot. */
  needsSnapshot: boolean;
  /** Number of consecutive times that the agent was out of step. */
  misses = 0;
  /** Monotonic time before which no push is sent. */
  retryAtMs = 0;
  /** The message of the last refusal or failure. */
  lastError: string;
  /** Wall-clock time at which a push was last acknowledged. */
  ackedUnixMs = 0;
  #closings: Map<string, Inputs> | undefined;
  #isCommitUnknown: boolean;
  /** If the host's commit is unknown: the newest commit at the first `enforcedAt` call. */
  #lostSince: CommitPosition | undefined;
  /** Failures of pushes below this sequence number are stale and do not affect later pushes. */
  #baseline = 0;

  constructor(start: SyncStart) {
    const { has, inputs, enforces, refusals, needsSnapshot, lastError } = start;
    this.has = has;
    this.sent = has;
    this.inputs = inputs;
    this.enforces = enforces;
    this.refusals = refusals;
    this.needsSnapshot = needsSnapshot;
    this.lastError = lastError;
    this.#isCommitUnknown = start.isPlaceLost;
  }

  /**
   * Returns the latest commit under which the host enforces, counting pending pushes. Only a later
   * commit may take the host out of enforcement. If the host's commit is unknown, uses the `head`
   * of the first call.
   */
  enforcedAt(head: CommitPosition | undefined): CommitPosition | undefined {
    if (this.#isCommitUnknown) this.#lostSince ??= head;
    let at = this.#isCommitUnknown ? this.#lostSince : this.inputs;
    for (const { enforces, inputs } of this.pending) {
      if (enforces && isLaterCommit(inputs, at)) at = inputs;
    }
    return at;
  }

  /** The guests of other hosts that a host has closed, each with the inputs at which it was enforced. */
  get closings(): ReadonlyMap<string, Inputs> {
    return this.#closings ?? NO_CLOSINGS;
  }

  /** Records a closing that the agent has claimed or was sent, or with undefined, its end. */
  setClosing(guest: string, inputs: Inputs | undefined): void {
    if (inputs === undefined) this.#closings?.delete(guest);
    else this.#closings = (this.#closings ?? new Map<string, Inputs>()).set(guest, inputs);
  }

  /** True while a chunked snapshot is being sent. */
  get isSending(): boolean {
    return this.pending.at(-1)?.seq === Number.POSITIVE_INFINITY;
  }

  /** Allocates the next sequence number. */
  next(): number {
    this.seq += 1;
    return this.seq;
  }

  /** Records an outgoing push. */
  push(push: PendingPush): void {
    if (push.kind === "snapshot") {
      this.needsSnapshot = false;
      this.refusals = markSnapshotSent(this.refusals, push.head.digest);
    }
    this.pending = [...this.pending, push];
    this.sent = push.head;
  }

  /** Records that the agent has a head that was not pushed in this session. */
  confirm(head: PolicyVersion): void {
    this.has = head;
    this.sent = head;
    this.needsSnapshot = false;
  }

  /** Sets a chunked push's sequence number to that of its last chunk, which the agent acknowledges. */
  sentLastChunk(nowMs: number): void {
    this.pending = this.pending.map((push) =>
      push.seq === Number.POSITIVE_INFINITY ? { ...push, seq: this.seq, sentMs: nowMs } : push,
    );
  }

  /** Suspends pushes until the given monotonic time. */
  suspendUntil(untilMs: number): void {
    this.retryAtMs = untilMs;
  }

  /** Merges the refusals of a repeated Hello, which may list a body refused since the first one. */
  repeatHello(hello: Parameters<typeof mergeHelloRefusals>[1]): void {
    this.refusals = mergeHelloRefusals(this.refusals, hello, this.has.digest);
  }

  forgetRefusals(): void {
    this.refusals = NO_REFUSALS;
  }

  /** Clears and returns the pending pushes. */
  end(): readonly PendingPush[] {
    const { pending } = this;
    this.pending = NO_PUSHES;
    return pending;
  }

  /** Handles the agent's acknowledgement of a push. */
  handleAck(ack: PolicyAck, moment: StepClock): PushOutcome {
    const seq = Number(ack.seq);
    const index = this.pending.findIndex((push) => push.seq === seq);
    const push = this.pending[index];
    switch (ack.status) {
      case AckStatus.APPLIED:
        if (push !== undefined) return this.#apply(push, index, moment);
        this.has = toPolicyVersion(ack.epoch, ack.version, ack.digest);
        return NOTHING;
      case AckStatus.REFUSED: {
        const { digest } = toPolicyVersion(ack.epoch, ack.version, ack.digest);
        const before = this.refusals;
        this.refusals = markRefused(before, digest, push?.kind === "delta");
        this.lastError = ack.detail;
        const isParked = this.refusals !== before && this.refusals.get(digest) === "parked";
        const dropped = seq >= this.#baseline ? this.#fallBack(seq) : NO_PUSHES;
        const counters = ["ringwall_refusals_total"];
        return { dropped, counters: isParked ? [...counters, "ringwall_parked_total"] : counters };
      }
      case AckStatus.OUT_OF_STEP:
        this.refusals = markHostFailed(this.refusals, push?.head.digest ?? "");
        if (seq < this.#baseline) return NOTHING;
        this.lastError = ack.detail;
        return this.#resync(moment, seq);
      default:
        return { dropped: NO_PUSHES, counters: ["ringwall_malformed_ups_total"] };
    }
  }

  /**
   * Handles the version reported in a heartbeat, which recovers from lost acknowledgements. A push
   * that the agent has received but not applied within `patienceMs` triggers a resync.
   */
  handleHeartbeat(heartbeat: Heartbeat, moment: StepClock, patienceMs: number): PushOutcome {
    const { epoch, version, digest, lastSeq } = heartbeat;
    const point = toPolicyVersion(epoch, version, digest);
    const [oldest] = this.pending;
    if (oldest === undefined) {
      if (isSame(point, this.sent)) return NOTHING;
      const isAhead = point.epoch === this.sent.epoch && point.version > this.sent.version;
      this.has = point;
      this.sent = point;
      return isAhead ? NOTHING : this.#resync(moment);
    }
    const index = this.pending.findLastIndex(
      ({ seq, head }) => seq <= Number(lastSeq) && isSame(head, point),
    );
    const push = this.pending[index];
    if (push !== undefined) return this.#apply(push, index, moment);
    if (oldest.seq <= Number(lastSeq) && moment.monotonicMs - oldest.sentMs > patienceMs) {
      this.has = point;
      return this.#resync(moment);
    }
    return NOTHING;
  }

  /** Gives up on the pending pushes, whose acknowledgement is overdue. */
  handleTimeout(moment: StepClock): PushOutcome {
    return this.#resync(moment);
  }

  #apply(push: PendingPush, index: number, moment: StepClock): PushOutcome {
    // The agent handles pushes in order, so the acknowledgements of earlier ones were lost.
    const dropped = index === 0 ? NO_PUSHES : this.pending.slice(0, index);
    this.#markUnanswered(dropped);
    const isLast = index === this.pending.length - 1;
    this.pending = isLast ? NO_PUSHES : this.pending.slice(index + 1);
    this.has = push.head;
    this.inputs = push.inputs;
    this.reached = push.reached;
    this.enforces = push.enforces;
    this.#isCommitUnknown = false;
    this.refusals = markApplied(this.refusals, push.head.digest);
    this.misses = 0;
    this.retryAtMs = 0;
    this.lastError = "";
    this.ackedUnixMs = moment.wallMs;
    return { applied: push, dropped, counters: [] };
  }

  /**
   * Handles a mismatch of base, digest or sequence: resyncs with a snapshot, with exponential
   * backoff.
   */
  #resync({ monotonicMs }: StepClock, seq = 0): PushOutcome {
    this.misses += 1;
    this.needsSnapshot = true;
    if (this.misses > 1) {
      const waitMs = backoffMs(this.misses - 2, RESYNC_BACKOFF_MS, MAX_RESYNC_BACKOFF_MS);
      this.retryAtMs = monotonicMs + waitMs;
    }
    return { dropped: this.#fallBack(seq), counters: ["ringwall_out_of_step_total"] };
  }

  /**
   * Drops all pending pushes, so that the next push starts from the agent's reported version. `seq`
   * identifies the one push whose outcome is known, or is 0.
   */
  #fallBack(seq: number): readonly PendingPush[] {
    const dropped = this.end();
    this.#markUnanswered(dropped.filter((push) => push.seq !== seq));
    this.sent = this.has;
    this.#baseline = this.seq + 1;
    return dropped;
  }

  #markUnanswered(pushes: readonly PendingPush[]): void {
    for (const { head } of pushes) this.refusals = markUnanswered(this.refusals, head.digest);
  }
}

/** Converts a version reported by an agent. A digest that is not 32 bytes long becomes empty. */
export function toPolicyVersion(epoch: bigint, version: bigint, digest: Uint8Array): PolicyVersion {
  return { epoch, version: Number(version), digest: digest.length === 32 ? toHex(digest) : "" };
}

/** True if epoch, version and digest are all equal. */
export function isSame(a: PolicyVersion, b: PolicyVersion): boolean {
  return a.epoch === b.epoch && a.version === b.version && a.digest === b.digest;
}
