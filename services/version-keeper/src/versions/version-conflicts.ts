import { type Advance, encodeHead, type VersionLog } from "@ringwall/streams";
import type { CallResponseInit, ClaimRequest } from "@ringwall/wire";
import { evaluateConflict } from "./conflict-verdict.ts";

/** Maximum pending conflicts. */
const MAX_PENDING = 4_096;

/** Maximum conflicts resolved in one record. */
const CONFLICTS_PER_RECORD = 500;

type Reply = (response: CallResponseInit<"version.claim.settle">) => void;

interface Waiting {
  readonly request: ClaimRequest;
  readonly reply: Reply;
}

/** The outcome of evaluating a group of conflicts. */
export interface ConflictResolution {
  readonly moves: readonly Advance[];
  /**
   * The highest epoch of the claims that need a new one. Such claims are evaluated again once a
   * higher epoch has begun.
   */
  readonly above: bigint | undefined;
  /** The claims to reply to once the moves are stored, each with whether its head moved. */
  readonly decided: readonly (Waiting & { readonly moved: boolean })[];
}

/** Queues version conflicts: agents' claims that contradict the log. */
export class VersionConflicts {
  #waiting: Waiting[] = [];

  /** True if any conflict is pending. */
  get hasPending(): boolean {
    return this.#waiting.length > 0;
  }

  /** Queues a claim, or rejects it if the queue is full. */
  add(request: ClaimRequest, reply: Reply): void {
    if (this.#waiting.length >= MAX_PENDING) {
      const message = `${MAX_PENDING} policy version conflicts are already queued; try again later`;
      reply({ error: { code: "unavailable", message } });
      return;
    }
    this.#waiting.push({ request, reply });
  }

  /** Rejects all pending claims. */
  refuse(code: string, message: string): void {
    for (const { reply } of this.#waiting) reply({ error: { code, message } });
    this.#waiting = [];
  }

  /**
   * Evaluates as many pending claims as fit in one record, and replies to rejected ones
   * immediately. If `mayBegin` is false, claims that need a new epoch are rejected as
   * `unavailable`.
   */
  evaluate(log: VersionLog, nowUnixMs: number, mayBegin: boolean): ConflictResolution {
    const moves = new Map<string, Advance>();
    const decided: (Waiting & { moved: boolean })[] = [];
    const again: Waiting[] = [];
    let above: bigint | undefined;
    for (const waiting of this.#waiting.splice(0, CONFLICTS_PER_RECORD)) {
      const { workload } = waiting.request;
      const verdict = evaluateConflict(waiting.request, log, nowUnixMs);
      switch (verdict.kind) {
        case "fits":
          decided.push({ ...waiting, moved: false });
          break;
        case "move": {
          const { head, toVersion } = verdict;
          moves.set(workload, {
            workload,
            fromDigest: head.digest,
            toDigest: head.digest,
            fromVersion: head.version,
            toVersion: Math.max(toVersion, moves.get(workload)?.toVersion ?? 0),
          });
          decided.push({ ...waiting, moved: true });
          break;
        }
        case "epoch":
          if (!mayBegin) {
            const message = `another agent's version conflict recently restarted the policy version log; ${workload} must try again later`;
            waiting.reply({ error: { code: "unavailable", message } });
            break;
          }
          above = above === undefined || verdict.above > above ? verdict.above : above;
          again.push(waiting);
          break;
        case "refuse": {
          const { code, message } = verdict;
          waiting.reply({ error: { code, message } });
          break;
        }
      }
    }
    for (const conflict of again) this.#waiting.push(conflict);
    return { moves: [...moves.values()], above, decided };
  }
}

/** Replies to resolved claims with their workloads' current heads. */
export function replyToClaims(log: VersionLog, { decided }: ConflictResolution): void {
  for (const { request, reply, moved } of decided) {
    const head = log.heads.get(request.workload);
    reply({ epoch: log.epoch, moved, head: head && encodeHead(request.workload, head) });
  }
}
