import { siteOf, type WorkloadSpec } from "@ringwall/policy";
import { IdAllocator } from "../store/id-allocator.ts";
import { SetMultimap } from "../store/set-multimap.ts";
import type { StringInterner } from "../store/string-interner.ts";

/** A host with guests that have local addresses. Its policies and theirs differ from all others. */
export interface Site {
  readonly index: number;
  /** The host's id. */
  readonly id: string;
  /** The guests at each local address. */
  readonly holders: SetMultimap<number, number>;
  /** True if the site had such guests at the last `takeToggled`. */
  isActive: boolean;
}

interface LocalGuest {
  readonly site: Site;
  readonly texts: readonly number[];
  readonly mayBeRouted: boolean;
}

/** Indexes the local addresses by site. It is empty in a fleet without any. */
export class Sites {
  readonly #texts: StringInterner;
  readonly #ids = new IdAllocator();
  readonly #byId = new Map<string, Site>();
  readonly #guests = new Map<number, LocalGuest>();
  #routable = 0;
  /** The sites whose guests have changed in this flush. */
  #changed = new Set<Site>();

  constructor(texts: StringInterner) {
    this.#texts = texts;
  }

  get changed(): ReadonlySet<Site> {
    return this.#changed;
  }

  /** True if some local address belongs to a guest that other hosts may route to. */
  get hasRoutable(): boolean {
    return this.#routable > 0;
  }

  /** Returns the site whose policies a workload gets, or undefined if it gets the common ones. */
  of(spec: WorkloadSpec): Site | undefined {
    const site = this.#byId.size === 0 ? undefined : this.#byId.get(siteOf(spec));
    return site?.isActive ? site : undefined;
  }

  /** Returns the guests with local addresses on a host. */
  guestsOf(id: string): readonly number[] {
    const holders = this.#byId.get(id)?.holders;
    return holders === undefined
      ? []
      : [...holders.keys()].flatMap((text) => [...holders.of(text)]);
  }

  /** True if the peer sets that sites share leave out this address of a workload. */
  hides(workload: number, text: number, keepsRoutable: boolean): boolean {
    const guest = this.#guests.size === 0 ? undefined : this.#guests.get(workload);
    if (guest === undefined || (keepsRoutable && guest.mayBeRouted)) return false;
    return guest.texts.includes(text);
  }

  /** Takes a workload that has changed, or with `undefined`, one that was removed. */
  put(workload: number, spec: WorkloadSpec | undefined): void {
    if (this.#guests.size > 0) this.#remove(workload);
    if (spec?.local === undefined) return;
    const id = siteOf(spec);
    const site = this.#byId.get(id) ?? {
      index: this.#ids.allocate(),
      id,
      holders: new SetMultimap(),
      isActive: false,
    };
    const { addresses, mayBeRouted } = spec.local;
    const texts = this.#texts.holdCidrs(addresses);
    for (const text of texts) site.holders.add(text, workload);
    this.#byId.set(id, site);
    this.#guests.set(workload, { site, texts, mayBeRouted });
    if (mayBeRouted) this.#routable += 1;
    this.#changed.add(site);
  }

  /** Returns the ids of the sites that have got their first such guest, or lost their last one. */
  takeToggled(): ReadonlySet<string> {
    const toggled = [...this.#changed].filter((site) => site.isActive !== site.holders.size > 0);
    for (const site of toggled) site.isActive = !site.isActive;
    return new Set(toggled.map(({ id }) => id));
  }

  /** Marks every site as changed. */
  touchAll(): void {
    if (this.#changed.size < this.#byId.size) this.#changed = new Set(this.#byId.values());
  }

  /** Frees the sites without such guests. */
  sweep(): void {
    for (const { index, id, isActive } of this.#changed) {
      if (isActive) continue;
      this.#byId.delete(id);
      this.#ids.free(index);
    }
    this.#changed.clear();
  }

  #remove(workload: number): void {
    const guest = this.#guests.get(workload);
    if (guest === undefined) return;
    for (const text of guest.texts) {
      guest.site.holders.delete(text, workload);
      this.#texts.release(text);
    }
    this.#guests.delete(workload);
    if (guest.mayBeRouted) this.#routable -= 1;
    this.#changed.add(guest.site);
  }
}
