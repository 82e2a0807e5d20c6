import { attempt, EffectFailed, type Task } from "@ringwall/actor";
import { callService } from "@ringwall/bus";
import { type CommitPosition, partitionOf } from "@ringwall/streams";
import type { GatewayContext } from "../context.ts";
import type { Member } from "./session.ts";

const REPEAT_MS = 5000;

/**
 * Reports enforcing hosts to a registry that does not have them marked as enforced, because it lost
 * the marks or was rolled back. Reports repeat until an enforcing policy is rendered, so a lost
 * request or answer is harmless.
 */
export class EnforcementReporter {
  readonly #context: GatewayContext;
  /** Monotonic time of each member's last report. */
  readonly #reportedMs = new WeakMap<Member, number>();

  constructor(context: GatewayContext) {
    this.#context = context;
  }

  /** Reports that the host enforces as of commit `at`. Sends at most one report per `REPEAT_MS`. */
  report(member: Member, at: CommitPosition | undefined): void {
    const { monotonicMs } = this.#context.moment();
    if (monotonicMs - (this.#reportedMs.get(member) ?? Number.NEGATIVE_INFINITY) >= REPEAT_MS) {
      this.#reportedMs.set(member, monotonicMs);
      this.#context.tasks.start(this.#send(member, at));
    }
  }

  *#send({ agent }: Member, place: CommitPosition | undefined): Task<void> {
    const { names, outbox } = this.#context;
    const { generation = 0n, configSequence = 0n } = place ?? {};
    const at = { generation, configSequence };
    const mark = { workloads: [agent.workload], enforced: true, at };
    const partition = partitionOf(agent.workload);
    const answer = yield* attempt(callService(names, "workload.enforced", mark, { partition }));
    const result = answer instanceof EffectFailed ? "failed" : "told";
    outbox.count("ringwall_witnesses_total", { result });
  }
}
