import type { Delivery } from "@ringwall/actor";
import { isWorkloadId } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import { MESSAGES_PER_GUEST, MESSAGES_PER_SECOND } from "../limits.ts";
import type { WorkloadKeyIndex } from "../logs/workload-key-index.ts";
import { RateLimit } from "./rate-limit.ts";

/** A message's sender: the key that NATS authenticated, and the workload that it acts for. */
export interface AgentIdentity {
  readonly key: string;
  readonly workload: string;
}

/**
 * Authorizes agents' messages. The sender's identity comes from the subject, whose key NATS has
 * checked, and never from the payload, which the sender controls. A message whose key is not
 * authorized for the workload is dropped without being decoded.
 */
export class AgentAuthorizer {
  readonly #context: GatewayContext;
  readonly #registry: WorkloadKeyIndex;
  readonly #rateLimit: RateLimit;

  constructor(context: GatewayContext, registry: WorkloadKeyIndex) {
    this.#context = context;
    this.#registry = registry;
    this.#rateLimit = new RateLimit(context.tasks, MESSAGES_PER_SECOND);
  }

  /**
   * Returns the sender if it is authorized and within its rate limit. Dropped messages are retried.
   */
  authorizeWithRateLimit(delivery: Delivery): AgentIdentity | undefined {
    const speaker = this.authorize(delivery);
    if (speaker === undefined) return undefined;
    const { workload } = speaker;
    const extra = this.#registry.guests.of(workload).size * MESSAGES_PER_GUEST;
    if (!this.#rateLimit.isExceededBy(workload, extra)) return speaker;
    this.#context.outbox.count("ringwall_dropped_ups_total");
    return undefined;
  }

  /** Returns the sender if it is authorized. Applies no rate limit. */
  authorize({ subject }: Delivery): AgentIdentity | undefined {
    // <prefix>.agent.<key>.<workload>.…
    const [, , said = "", workload = ""] = subject.split(".");
    if (!isWorkloadId(workload)) {
      this.#context.outbox.count("ringwall_malformed_ups_total");
      return undefined;
    }
    const key = this.#registry.authorizeKey(workload, said);
    if (key === undefined) {
      this.#refuse(workload, said);
      return undefined;
    }
    return { key, workload };
  }

  /** Counts a rejected key. A host that uses a retired key was cloned from another host's disk. */
  #refuse(workload: string, key: string): void {
    const { outbox } = this.#context;
    if (this.#registry.isRetired(workload, key)) {
      outbox.count("ringwall_retired_keys_total");
      outbox.log("error", "a cloned host is using a retired key", { workload });
    } else {
      outbox.count("ringwall_foreign_keys_total");
    }
  }
}
