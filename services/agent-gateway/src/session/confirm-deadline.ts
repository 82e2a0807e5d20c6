import type { StepClock } from "@ringwall/actor";
import { storedAtMs } from "@ringwall/streams";
import type { GatewayContext } from "../context.ts";
import type { Logs } from "../logs/logs.ts";
import type { Member } from "./session.ts";

/** The minimum time that an agent gets to install a policy and reach a gateway again. */
const MIN_ROLLBACK_MS = 5000;

/** How often a host is offered a suspended commit that it rolls back by itself. */
const SUSPENDED_RETRY_MS = 60_000;

/** Returns Down.rollback_after_ms. It is a duration, so the host's wall clock does not matter. */
export function rollbackAfterMs(deadlineMs: number, { monotonicMs }: StepClock): number {
  return Math.max(MIN_ROLLBACK_MS, Math.ceil(deadlineMs - monotonicMs));
}

/** Applies the deadline of a commit made with `--confirm-within` to the pushes that deliver it. */
export class ConfirmDeadline {
  readonly #context: GatewayContext;
  readonly #logs: Logs;
  /** The monotonic time at which each host was last sent a suspended commit. */
  readonly #offeredMs = new Map<string, number>();

  constructor(context: GatewayContext, logs: Logs) {
    this.#context = context;
    this.#logs = logs;
  }

  /**
   * Returns the deadline that a push carries. A guest has none: its rules cannot cut its host's own
   * connection, so the control plane's reversal reaches it like any other change.
   */
  forPush(member: Member): number | undefined {
    const deadlineMs = member.link === undefined ? this.#of(member) : undefined;
    if (this.#logs.config.unconfirmed?.isSuspended !== true) {
      if (this.#offeredMs.size > 0) this.#offeredMs.clear();
    } else if (deadlineMs !== undefined) {
      this.#offeredMs.set(member.agent.workload, this.#context.moment().monotonicMs);
    }
    return deadlineMs;
  }

  /** Returns the monotonic deadline if the head would bring the agent an unconfirmed commit. */
  #of(member: Member): number | undefined {
    const { unconfirmed } = this.#logs.config;
    if (unconfirmed === undefined || !this.#delivers(member, unconfirmed.commit.sequence)) {
      return undefined;
    }
    const { stored, withinMs, isSuspended } = unconfirmed;
    const moment = this.#context.moment();
    return isSuspended ? moment.monotonicMs : storedAtMs(stored, moment) + withinMs;
  }

  /**
   * True if the head would bring the agent a commit that was not confirmed in time and whose
   * reversal is not rendered yet. Pushing it would cut off a host that has just rolled back. A
   * suspended commit can wait for days, so it is pushed, and the host's own rollback guards against it.
   */
  isMissed(member: Member): boolean {
    const deadlineMs = this.#of(member);
    const { unconfirmed, takenBack } = this.#logs.config;
    const { monotonicMs } = this.#context.moment();
    if (deadlineMs !== undefined && unconfirmed?.isSuspended === true) {
      const offeredMs = this.#offeredMs.get(member.agent.workload) ?? Number.NEGATIVE_INFINITY;
      return member.sync.pending.length === 0 && monotonicMs < offeredMs + SUSPENDED_RETRY_MS;
    }
    if (deadlineMs !== undefined && deadlineMs <= monotonicMs) return true;
    if (takenBack === undefined) return false;
    const reached = this.#logs.versions.reachedBy(member.agent.workload);
    const isRendered = (reached?.configSequence ?? 0n) >= takenBack.by;
    return !isRendered && this.#delivers(member, takenBack.sequence);
  }

  /** True if the commit changed the workload's policy and the agent does not have that change. */
  #delivers({ agent, sync }: Member, sequence: number): boolean {
    const { changes, epoch } = this.#logs.versions;
    const changed = changes.of(BigInt(sequence));
    // After a checkpoint or a new epoch, the log no longer says which workloads a commit changed.
    if (changed === undefined) return (sync.inputs?.configSequence ?? 0n) < sequence;
    const version = changed.get(agent.workload);
    return version !== undefined && (sync.has.epoch < epoch || sync.has.version < version);
  }
}
