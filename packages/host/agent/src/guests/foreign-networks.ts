import type { GuestSurvey } from "@ringwall/guest-tables";
import type { GuestList } from "./guest.ts";

/**
 * Tracks which of the registry's networks hold other machines' addresses. Calico ignores a node's pod
 * CIDR, and can give one block of it to this node and the next block to another.
 */
export class ForeignNetworks {
  readonly #survey: GuestSurvey | undefined;
  #checked: readonly string[] = [];
  #foreign: readonly string[] = [];

  constructor(survey: GuestSurvey | undefined) {
    this.#survey = survey;
  }

  /** Checks the networks of `list`, unless they were checked last. */
  async follow({ networks }: GuestList): Promise<void> {
    if (networks.join() === this.#checked.join()) return;
    this.#checked = networks;
    await this.refresh();
  }

  /** Checks the same networks again. Returns true if the result has changed. */
  async refresh(): Promise<boolean> {
    const before = this.#foreign;
    this.#foreign = (await this.#survey?.findForeignNetworks(this.#checked)) ?? [];
    return before.join() !== this.#foreign.join();
  }

  /** Returns `list` without the foreign networks. */
  removeFrom(list: GuestList): GuestList {
    return { ...list, networks: list.networks.filter((each) => !this.#foreign.includes(each)) };
  }
}
