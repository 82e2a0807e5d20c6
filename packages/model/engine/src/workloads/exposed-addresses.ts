import { isIpv6, packetCidr } from "@ringwall/addresses";
import { getOrInsert } from "../store/get-or-insert.ts";
import { SetMultimap } from "../store/set-multimap.ts";
import type { StringInterner } from "../store/string-interner.ts";

/** Indexes the guests' addresses that the rules of other hosts can name, also by the subnets around them. */
export class ExposedAddresses {
  readonly #texts: StringInterner;
  readonly #holders = new SetMultimap<number, number>();
  /** For each IP version and prefix length that was ever asked for, the addresses in each such subnet. */
  readonly #indexes = new Map<string, SubnetIndex>();
  #changed = new Set<string>();

  constructor(texts: StringInterner) {
    this.#texts = texts;
  }

  holdersOf(text: number): ReadonlySet<number> {
    return this.#holders.of(text);
  }

  /** Returns the addresses in a canonical subnet. */
  within(subnet: string): ReadonlySet<number> {
    const [isV6, length] = [isIpv6(subnet), subnet.slice(subnet.indexOf("/"))];
    const index = getOrInsert(this.#indexes, `${isV6}${length}`, () => {
      const created = { isV6, length, texts: new SetMultimap<string, number>() };
      for (const text of this.#holders.keys()) this.#file(created, text, "add");
      return created;
    });
    return index.texts.of(subnet);
  }

  /** Adds a holder of an address, or deletes it. The caller keeps the text while it is added. */
  track(text: number, workload: number, action: "add" | "delete"): void {
    const wasHeld = this.#holders.of(text).size > 0;
    this.#holders[action](text, workload);
    if (wasHeld === this.#holders.of(text).size > 0) return;
    for (const index of this.#indexes.values()) {
      const subnet = this.#file(index, text, action);
      if (subnet !== undefined) this.#changed.add(subnet);
    }
  }

  /** Returns the subnets that may have gained or lost an address since the last call. */
  takeChanged(): ReadonlySet<string> {
    const changed = this.#changed;
    this.#changed = new Set();
    return changed;
  }

  #file(index: SubnetIndex, text: number, action: "add" | "delete"): string | undefined {
    const [address = ""] = this.#texts.text(text).split("/");
    if (isIpv6(address) !== index.isV6) return undefined;
    const subnet = packetCidr(address + index.length);
    index.texts[action](subnet, text);
    return subnet;
  }
}

interface SubnetIndex {
  readonly isV6: boolean;
  /** With its slash. */
  readonly length: string;
  readonly texts: SetMultimap<string, number>;
}
