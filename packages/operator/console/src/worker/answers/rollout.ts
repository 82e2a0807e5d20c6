import { equals } from "@bufbuild/protobuf";
import {
  type CommitTrace,
  computeHops,
  convergenceOf,
  INEXACT_TRACE_TEXT,
  type Operator,
  rolloutText,
  traceCommit,
} from "@ringwall/client";
import { type ConvergenceResponse, ConvergenceResponseSchema } from "@ringwall/wire";
import type { FirstOf, RolloutAnswer, RolloutStage } from "../../shared/changes.ts";

const HOSTS_SHOWN = 100;
const MAX_CACHED_ROLLOUTS = 500;

interface CachedRollout {
  readonly head: string;
  readonly convergence: ConvergenceResponse;
  readonly answer: RolloutAnswer;
}

/**
 * Reads the rollouts of commits. A trace scans streams, so it is reused, but only while the gateways
 * give the same answer: even a finished rollout changes when a host is restored from a snapshot.
 */
export class RolloutReader {
  readonly #operator: Operator;
  readonly #cache = new Map<number, CachedRollout>();

  constructor(operator: Operator) {
    this.#operator = operator;
  }

  /** `head` identifies the newest commit. After a restore, a number may mean another commit. */
  async read(sequence: number, head: string): Promise<RolloutAnswer> {
    const convergence = await convergenceOf(this.#operator, BigInt(sequence));
    const known = this.#cache.get(sequence);
    if (known?.head === head && isStillValid(known, convergence)) return known.answer;
    const answer = rolloutAnswer(await traceCommit(this.#operator, BigInt(sequence), convergence));
    if (this.#cache.size >= MAX_CACHED_ROLLOUTS) this.#cache.clear();
    if (convergence.rendered) this.#cache.set(sequence, { head, convergence, answer });
    return answer;
  }
}

function isStillValid({ convergence, answer }: CachedRollout, now: ConvergenceResponse): boolean {
  const { state } = answer.reached;
  // For a commit that they have forgotten, the gateways count the whole fleet, in which pods come and go.
  const ignoresFleetSize =
    (state === "converged" || state === "nobody") &&
    now.agents - now.acked === convergence.agents - convergence.acked;
  const { agents, acked, hasGuests } = ignoresFleetSize ? convergence : now;
  return equals(ConvergenceResponseSchema, convergence, { ...now, agents, acked, hasGuests });
}

function rolloutAnswer(trace: CommitTrace): RolloutAnswer {
  const { rollout, workloads, isExact } = trace;
  const stages = computeHops(trace).map(
    ({ hop, done, of, lastMs, tookMs }): RolloutStage => ({
      name: hop === "acked" ? "acknowledged" : hop,
      done,
      of,
      lastMs: tookMs === null ? undefined : (lastMs ?? undefined),
    }),
  );
  const isConverged = rollout.state === "converged";
  return {
    reached: {
      state: isConverged && rollout.hosts === 0 ? "nobody" : rollout.state,
      text: rolloutText(trace),
      tookMs: isConverged && isExact ? stages.at(-1)?.lastMs : undefined,
    },
    hops: [{ name: "stored", done: 1, of: 1, lastMs: 0 }, ...stages],
    missing: firstOf(rollout.missing, rollout.hosts - rollout.acked),
    acked: firstOf(workloads.flatMap(({ id, hasAcked }) => (hasAcked ? id : []))),
    removed: firstOf(workloads.flatMap(({ id, isRemoved }) => (isRemoved ? id : []))),
    doubt: isExact ? "" : INEXACT_TRACE_TEXT,
  };
}

function firstOf<Item>(all: readonly Item[], total = all.length): FirstOf<Item> {
  return { items: all.slice(0, HOSTS_SHOWN), total };
}
