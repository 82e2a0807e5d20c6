import type { FoundTable } from "@ringwall/guest-tables";
import type { GuestList } from "./guest.ts";
import type { GuestSource } from "./guest-source.ts";

/** How long a table that was found stays in place of policies that the store has lost. */
export const LOST_POLICIES_WAIT_MS = 30_000;

/** Tracks what a new process still lacks to build a table that binds the running guests. */
export class StartupWait {
  readonly #hasFoundTable: boolean;
  #hasHeardGateway = false;
  /** True while the table that was found is better than one built from a lost store. */
  #awaitsLostPolicies: boolean;

  constructor(found: FoundTable | undefined) {
    this.#hasFoundTable = found !== undefined;
    this.#awaitsLostPolicies = found?.isEnforcing ?? false;
  }

  /** Notes a list from the store or from a gateway. */
  follow(list: GuestList): void {
    this.#hasHeardGateway ||= !list.isRestored;
    const isWhole = list.guests.size > 0 && !list.lost?.length;
    if (this.#hasHeardGateway || isWhole) this.#awaitsLostPolicies = false;
  }

  /** Stops waiting for lost policies. Returns false if that wait had already ended. */
  giveUpLostPolicies(): boolean {
    const wasWaiting = this.#awaitsLostPolicies;
    this.#awaitsLostPolicies = false;
    return wasWaiting;
  }

  /** Says what is missing. Empty if nothing is. */
  reason(source: GuestSource, list: GuestList | undefined, enforcesPods: boolean): string {
    if (source.kind === "registry") {
      return this.#hasHeardGateway || !list?.guests.size
        ? ""
        : "waiting for the guests' addresses from the registry";
    }
    if (source.guests === undefined) return "waiting for the list of running guests";
    // A node without pods has lost no policy, and the decision keeps its networks closed.
    if (source.guests.size === 0 && enforcesPods) return "";
    return this.#awaitsLostPolicies ? "waiting for the guests' policies" : "";
  }

  /** True while the table of an earlier process knows more about the running guests than this one. */
  prefersFoundTable(source: GuestSource, reason: string): boolean {
    if (!this.#hasFoundTable) return false;
    return source.kind === "registry" ? !this.#hasHeardGateway : reason !== "";
  }
}
