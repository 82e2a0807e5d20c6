import { attempt, EffectFailed, parallel, readLast, type Task } from "@ringwall/actor";
import { DONE, failure, type Result } from "@ringwall/basics";
import { callService } from "@ringwall/bus";
import { fromHex } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import type { Logs } from "../logs/logs.ts";
import type { Member } from "./session.ts";

const RETRY_MS = 5000;

/** A version-keeper settles the claims that arrive together in one record. */
const CONCURRENT_CLAIMS = 256;

interface Answer {
  readonly result: Result;
  /** Monotonic time before which the request is not repeated. */
  readonly untilMs: number;
}

/**
 * Reports agents whose version contradicts the log to the version-keepers, which resolve the
 * conflict by continuing above that version. First reads the log's last record from the
 * stream's leader, so that a lagging reader is not mistaken for a conflict.
 */
export class VersionConflicts {
  readonly #context: GatewayContext;
  readonly #logs: Logs;
  readonly #reconcile: (member: Member) => void;
  /** The members with a conflict in progress. */
  readonly #open = new Set<Member>();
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
      const isIdle = this.#open.size === 0;
      this.#open.add(member);
      if (isIdle) this.#context.tasks.start(this.#resolveAll());
    }
    return answer?.result;
  }

  *#resolveAll(): Task<void> {
    const { tasks, names } = this.#context;
    const last = yield* attempt(readLast("VERSIONS", names.versions));
    // A lagging reader will catch up, and the sessions are re-evaluated when it does.
    const isCurrent =
      !(last instanceof EffectFailed) && (last?.sequence ?? 0) <= this.#logs.versions.lastSequence;
    const members = [...this.#open];
    if (isCurrent) yield* parallel(tasks, members, CONCURRENT_CLAIMS, (each) => this.#settle(each));
    for (const member of members) this.#open.delete(member);
    if (this.#open.size > 0) tasks.start(this.#resolveAll());
  }

  *#settle(member: Member): Task<void> {
    if (!member.presence.isOpen) return;
    const result = yield* this.#sendClaim(member);
    this.#answers.set(member, { result, untilMs: this.#context.moment().monotonicMs + RETRY_MS });
    this.#reconcile(member);
  }

  /** Sends the agent's version to the version-keeper that writes the log. */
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
    const answer = yield* attempt(callService(names, "version.claim.settle", claim));
    if (answer instanceof EffectFailed) return failure("no version-keeper responded");
    const { error, moved } = answer;
    const result = error === undefined ? (moved ? "moved" : "fits") : "refused";
    outbox.count("ringwall_claims_total", { result });
    return error === undefined ? DONE : failure(error.message);
  }
}
