import type { WireWriter } from "@ringwall/rendered";
import { RuleTier } from "@ringwall/wire";
import type { PolicyClass } from "../bodies/policy-class.ts";
import { IdAllocator } from "../store/id-allocator.ts";
import type { StringInterner } from "../store/string-interner.ts";
import { type FlushPhase, StringSets } from "../store/string-sets.ts";
import type { Site, Sites } from "../workloads/sites.ts";
import { PEER_SET_TYPE, type PeerSets } from "./peer-sets.ts";
import type { PeerSources } from "./peer-sources.ts";

/** The peer sets of some policies, by source. */
export type PeerView = Pick<StringSets, "size" | "bytes" | "digest" | "object">;

/** Stands for the set that the source has on every other site. */
const COMMON = -1;

/** One source's set on one site: in each phase `COMMON`, or the id of a copy. */
interface Variant extends Record<FlushPhase, number> {
  /** The number of rules that use it, in all of the site's classes. */
  users: number;
  /** Identifies the contents of the copy: the common set, and the differences from it. */
  madeFrom: string;
  checkedIn: number;
}

interface SitePeersDeps {
  readonly peers: PeerSets;
  readonly sites: Sites;
  readonly sources: PeerSources;
  readonly texts: StringInterner;
  readonly writer: WireWriter;
}

/**
 * Maintains the peer sets of sites. They can differ from the common ones only at the addresses that the site
 * takes, and a set is copied only while it does.
 */
export class SitePeers {
  readonly sets: StringSets;
  readonly #peers: PeerSets;
  readonly #sites: Sites;
  readonly #sources: PeerSources;
  readonly #ids = new IdAllocator();
  readonly #variants = new Map<Site, Map<number, Variant>>();
  /** The variants that have got or lost their copy in this flush. */
  readonly #switched = new Set<Variant>();
  #flush = 1;

  constructor({ peers, sites, sources, texts, writer }: SitePeersDeps) {
    this.#sites = sites;
    this.#sources = sources;
    this.#peers = peers;
    this.sets = new StringSets({ type: PEER_SET_TYPE, texts, writer });
  }

  /** Takes (`by` = 1) or releases (-1) the sets that a class's rules use. */
  count({ site, list }: PolicyClass, by: 1 | -1): void {
    if (site === undefined) return;
    const variants = this.#variants.get(site) ?? new Map<number, Variant>();
    for (const { source } of list.rules) {
      const variant = variants.get(source) ?? {
        before: COMMON,
        now: COMMON,
        users: 0,
        madeFrom: "",
        checkedIn: 0,
      };
      variant.users += by;
      variants.set(source, variant);
      if (variant.users > 0) continue;
      variants.delete(source);
      this.#free(variant.now);
    }
    if (variants.size > 0) this.#variants.set(site, variants);
    else this.#variants.delete(site);
  }

  /** Brings a class's sets up to date. Call it after the common sets have been updated. */
  update({ site, list }: PolicyClass): void {
    if (site === undefined) return;
    for (const { source, ordering } of list.rules) {
      // These have no selectors, and can have many prefixes.
      if (ordering?.tier === RuleTier.RECEIVER) continue;
      const variant = this.#variants.get(site)?.get(source);
      if (variant === undefined || variant.checkedIn === this.#flush) continue;
      variant.checkedIn = this.#flush;
      this.#refresh(site, source, variant);
    }
  }

  viewOf(site: Site): PeerView {
    const variants = this.#variants.get(site);
    const read =
      <Result>(get: (sets: StringSets, set: number, moment: FlushPhase) => Result) =>
      (source: number, moment: FlushPhase = "now") => {
        const copy = variants?.get(source)?.[moment] ?? COMMON;
        return copy === COMMON
          ? get(this.#peers.sets, source, moment)
          : get(this.sets, copy, moment);
      };
    return {
      size: read((sets, set) => sets.size(set)),
      bytes: read((sets, set) => sets.bytes(set)),
      digest: read((sets, set, moment) => sets.digest(set, moment)),
      object: read((sets, set, moment) => sets.object(set, moment)),
    };
  }

  /** Discards the state from before the last flush. */
  discardPrevious(): void {
    this.#flush += 1;
    this.sets.discardPrevious();
    for (const variant of this.#switched) {
      this.#free(variant.before);
      variant.before = variant.now;
    }
    this.#switched.clear();
  }

  #refresh(site: Site, source: number, variant: Variant): void {
    const common = this.#peers.sets;
    const isAllow = !this.#sources.includesExpired(source);
    const taken = this.#sites.takenOn(site, this.#sources.includesGateways(source), isAllow);
    const differing: number[] = [];
    for (const [text, holders] of taken) {
      if (common.has(source, text) !== this.#peers.includes(source, text, holders))
        differing.push(text);
    }
    const madeFrom = differing.length === 0 ? "" : `${common.digest(source)} ${differing}`;
    if (madeFrom === variant.madeFrom) return;
    if (madeFrom === "" || variant.madeFrom === "") {
      variant.now = madeFrom === "" ? COMMON : this.#ids.allocate();
      this.#switched.add(variant);
    }
    variant.madeFrom = madeFrom;
    if (madeFrom === "") return;
    this.sets.fill(variant.now, common.members(source));
    this.sets.toggle(variant.now, differing);
  }

  #free(copy: number): void {
    if (copy === COMMON) return;
    this.sets.drop(copy);
    this.#ids.free(copy);
  }
}
