/** One instance's view of slot ownership: the input of `planRebalance`. */
interface OwnershipView {
  /** All slots. */
  readonly slots: readonly string[];
  readonly instance: string;
  /** The live instances, including this one, in the same order on every instance. */
  readonly live: readonly string[];
  /** Returns a slot's owner according to OWNERS, or "" if it has none. */
  readonly ownerOf: (slot: string) => string;
  /** The slots that this instance owns according to its own state. */
  readonly owned: ReadonlySet<string>;
  /** The slots for which this instance has a write in flight. */
  readonly pending: ReadonlyMap<string, "claim" | "release">;
}

/** Returns the slots to release and to claim, for a quota of ceil(slots / live instances). */
export function planRebalance(known: OwnershipView): {
  release: readonly string[];
  claim: readonly string[];
} {
  const { slots, instance, live, ownerOf, owned, pending } = known;
  const quota = Math.ceil(slots.length / live.length);
  if (owned.size > quota) return { release: [...owned].slice(quota), claim: [] };
  const idle = slots.filter((slot) => !owned.has(slot) && !pending.has(slot));
  // Slots that OWNERS assigns to this instance without its knowledge, for example after a claim
  // whose answer was lost.
  const strays = idle.filter((slot) => ownerOf(slot) === instance);
  const free = idle.filter((slot) => !live.includes(ownerOf(slot)));
  // Prefer the slots whose index matches this instance's rank, so that few claims collide.
  const rank = live.indexOf(instance);
  const isOfRank = (slot: string) => slots.indexOf(slot) % live.length === rank;
  const wanted = [...strays, ...free.filter(isOfRank), ...free.filter((slot) => !isOfRank(slot))];
  const claims = [...pending.values()].filter((each) => each === "claim").length;
  const room = Math.max(0, quota - owned.size - claims);
  return { release: strays.slice(room), claim: wanted.slice(0, room) };
}
