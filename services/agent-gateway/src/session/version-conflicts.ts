import { attempt, EffectFailed, readLast, type Task } from "@ringwall/actor";
import { DONE, failure, type Result } from "@ringwall/basics";
import { callService } from "@ringwall/bus";
import { fromHex } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import type { Logs } from "../logs/logs.ts";
import type { Member } from "./session.ts";

const RETRY_MS = 5000;

interface Answer {
  readonly result: Result;
  /** Monotonic time before which the request is not repeated. */
  readonly untilMs: number;
}

/**
 * Reports agents whose version contradicts the log to the version-keepers, which resolve the
 * conflict by continuing above that version. First reads the partition's last record from the
 * stream's leader, so that a lagging reader is not mistaken for a conflict.
 */
export class VersionConflicts {
  readonly #context: GatewayContext;
  readonly #logs: Logs;
  readonly #reconcile: (member: Member) => void;
  /** Sessions with a conflict in progress, by partition. Each partition handles one at a time. */
  readonly #open = new Map<number, Set<Member>>();
  readonly #answers = new WeakMap<Member, Answer>();

  /** `reconcile` is called for a member when its request to a version-keeper has finished. */
  constructor(context: GatewayContext, logs: Logs, reconcile: (member: Member) => void) {
    this.#context = context;
    this.#logs = logs;
    this.#reconcile = reconcile;
  }

  /**
   * Starts resolving a member's conflict, unless that was tried within `RETRY_MS`. Returns the
   * previous attempt's result, if there was one.
   */
  resolve(member: Member): Result | undefined {
    const answer = this.#answers.get(member);
    if (answer === undefined || this.#context.moment().monotonicMs >= answer.untilMs) {
      const { partition } = member.agent;
      const isOpen = this.#open.has(partition);
      const conflicts = this.#open.get(partition) ?? new Set();
      this.#open.set(partition, conflicts.add(member));
      if (!isOpen) this.#context.tasks.start(this.#resolveAll(partition, conflicts));
    }
    return answer?.result;
  }

  *#resolveAll(partition: number, conflicts: ReadonlySet<Member>): Task<void> {
    const last = yield* attempt(readLast("VERSIONS", this.#context.names.version(partition)));
    // A lagging reader will catch up, and the sessions are re-evaluated when it does.
    const isBehind = (sequence: number) => sequence > this.#logs.partition(partition).lastSequence;
    if (!(last instanceof EffectFailed) && !isBehind(last?.sequence ?? 0)) {
      for (const member of conflicts) {
        if (!member.presence.isOpen) continue;
        const result = yield* this.#sendClaim(member);
        const untilMs = this.#context.moment().monotonicMs + RETRY_MS;
        this.#answers.set(member, { result, untilMs });
        this.#reconcile(member);
      }
    }
    this.#open.delete(partition);
  }

  /** Sends the agent's version to the partition's version-keeper. */
  *#sendClaim({ agent, sync }: Member): Task<Result> {
    const { names, outbox } = this.#context;
    const { epoch, version, digest } = sync.has;
    const claim = {
      workload: agent.workload,
      epoch,
      version: BigInt(version),
      digest: digest === "" ? new Uint8Array(32) : fromHex(digest),
      ...(sync.inputs && { inputs: sync.inputs }),
    };
    const { partition } = agent;
    const answer = yield* attempt(callService(names, "version.claim", claim, { partition }));
    if (answer instanceof EffectFailed) return failure("no version-keeper responded");
    const { error, moved } = answer;
    const result = error === undefined ? (moved ? "moved" : "fits") : "refused";
    outbox.count("ringwall_claims_total", { result });
    return error === undefined ? DONE : failure(error.message);
  }
}
