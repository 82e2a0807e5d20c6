import { ask, attempt, EffectFailed, streamState, type Task } from "@ringwall/actor";
import type { FlowContext } from "../context.ts";
import type { RegistryView } from "../estate/registry-view.ts";
import type { FlowLog } from "./flow-log.ts";

/** How often the size of FLOWS is checked. */
const CHECK_INTERVAL_MS = 60_000;

/** Keeps FLOWS within its size limit by purging the oldest pages, and evicts them from memory. */
export class FlowTrimmer {
  readonly #context: FlowContext;
  readonly #log: FlowLog;
  readonly #registry: RegistryView;
  readonly #isOwner: () => boolean;
  /** The changes that the last complete purge of former guests covered. */
  #trimmedChanges = 0;

  /** Only the instance for which `isOwner` is true purges by size. Every instance evicts purged pages. */
  constructor(context: FlowContext, log: FlowLog, registry: RegistryView, isOwner: () => boolean) {
    this.#registry = registry;
    this.#context = context;
    this.#log = log;
    this.#isOwner = isOwner;
  }

  /** Starts the periodic check, which also expires the history of addresses and guests. */
  start(): void {
    const { tasks, moment } = this.#context;
    tasks.every(CHECK_INTERVAL_MS, () => {
      this.#registry.forgetExpired(moment().wallMs / 1_000);
      tasks.start(this.#trim());
    });
  }

  /**
   * Purges the oldest pages of former guests, so that they cannot displace those of other workloads.
   * Every instance does this, because none would notice another's purge of a single subject.
   */
  *#trimFormerGuests(): Task<void> {
    // Only these two events can add to the pages of former guests.
    const changes = this.#log.guestPagesRead + this.#registry.removals;
    if (!this.#registry.isCurrent || changes === this.#trimmedChanges) return;
    const pages = this.#log.formerGuestPages((id) => this.#registry.get(id) !== undefined);
    for (const [subject] of pages.slice(0, -this.#context.options.flowGuestRecords)) {
      const trim = ask((tag) => ({ kind: "trim", tag, stream: "FLOWS", subject, all: true }));
      if ((yield* attempt(trim)) instanceof EffectFailed) return;
      this.#log.remove(subject);
    }
    this.#trimmedChanges = changes;
  }

  *#trim(): Task<void> {
    yield* this.#trimFormerGuests();
    const { names, options, outbox } = this.#context;
    const below = this.#isOwner() ? this.#log.purgeBoundary(options.flowBytes) : 0;
    if (below > 0) {
      const subject = names.flows;
      const trim = ask((tag) => ({ kind: "trim", tag, stream: "FLOWS", subject, below }));
      const trimmed = yield* attempt(trim);
      if (!(trimmed instanceof EffectFailed)) {
        outbox.count("ringwall_flow_trims_total");
        outbox.log("warn", "FLOWS exceeded its size limit; purged the oldest pages", { below });
      }
    }
    const state = yield* attempt(streamState("FLOWS"));
    if (!(state instanceof EffectFailed)) this.#log.evict(state.firstSequence);
  }
}
