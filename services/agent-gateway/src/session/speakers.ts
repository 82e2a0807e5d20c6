import type { Delivery } from "@ringwall/actor";
import { isWorkloadId } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import { MESSAGES_PER_SECOND } from "../limits.ts";
import type { RegistryIds } from "../logs/registry-ids.ts";
import { RateLimit } from "./rate-limit.ts";

/** Who says something: the key that NATS has checked, and the workload that it speaks for. */
export interface Speaker {
  readonly key: string;
  readonly workload: string;
}

/**
 * Says who may speak. An agent is named by the subject, never by the payload; what comes under a key that
 * does not speak for its workload is not read.
 */
export class Speakers {
  readonly #context: GatewayContext;
  readonly #registry: RegistryIds;
  readonly #said: RateLimit;

  constructor(context: GatewayContext, registry: RegistryIds) {
    this.#context = context;
    this.#registry = registry;
    this.#said = new RateLimit(context.tasks, MESSAGES_PER_SECOND);
  }

  /** Who speaks, if he may and does not do it too often: what is dropped comes again. */
  listenTo(delivery: Delivery): Speaker | undefined {
    const speaker = this.admit(delivery);
    if (speaker === undefined || !this.#said.isExceededBy(speaker.workload)) return speaker;
    this.#context.outbox.count("ringwall_dropped_ups_total");
    return undefined;
  }

  /** Who speaks, if he may. */
  admit({ subject }: Delivery): Speaker | undefined {
    // <prefix>.agent.<key>.<workload>.…
    const [, , said = "", workload = ""] = subject.split(".");
    if (!isWorkloadId(workload)) {
      this.#context.outbox.count("ringwall_malformed_ups_total");
      return undefined;
    }
    const key = this.#registry.admitted(workload, said);
    if (key === undefined) {
      this.#refuse(workload, said);
      return undefined;
    }
    return { key, workload };
  }

  /** A host that speaks under a key that was replaced has a copy of another one's disk. */
  #refuse(workload: string, key: string): void {
    const { outbox } = this.#context;
    if (this.#registry.isRetired(workload, key)) {
      outbox.count("ringwall_retired_keys_total");
      outbox.log("error", "a copied host speaks under a key that was replaced", { workload });
    } else {
      outbox.count("ringwall_foreign_keys_total");
    }
  }
}
