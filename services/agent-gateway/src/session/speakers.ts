import type { Delivery } from "@ringwall/actor";
import { keptText } from "@ringwall/logs";
import { isWorkloadId, WORKLOADS_OF_HOST } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import { DEAD_INTERVALS, MESSAGES_PER_SECOND } from "../limits.ts";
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
  readonly #said = new RateLimit(MESSAGES_PER_SECOND);
  /** By key, the unregistered ids that it has spoken for in this period. */
  readonly #unregistered = new Map<string, Set<string>>();
  #period = 0;

  constructor(context: GatewayContext, registry: RegistryIds) {
    this.#context = context;
    this.#registry = registry;
  }

  /** Who speaks, if he may and does not do it too often: what is dropped comes again. */
  listenTo(delivery: Delivery): Speaker | undefined {
    const { outbox, moment } = this.#context;
    const speaker = this.admit(delivery);
    if (speaker === undefined || !this.#said.isExceededBy(speaker.workload, moment().monotonicMs)) {
      return speaker;
    }
    outbox.count("ringwall_dropped_ups_total");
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
    if (this.#registry.has(workload) || this.#hasRoom(key, workload)) return { key, workload };
    this.#context.outbox.count("ringwall_dropped_ups_total");
    return undefined;
  }

  /** Counts an unregistered id. A period is as long as a silent session lives, so sessions are bounded too. */
  #hasRoom(key: string, workload: string): boolean {
    const { heartbeatMs, moment } = this.#context;
    const period = Math.floor(moment().monotonicMs / (heartbeatMs * DEAD_INTERVALS));
    if (period !== this.#period) this.#unregistered.clear();
    this.#period = period;
    const ids = this.#unregistered.get(key) ?? new Set();
    if (ids.size < WORKLOADS_OF_HOST) this.#unregistered.set(key, ids.add(keptText(workload)));
    return ids.has(workload);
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
