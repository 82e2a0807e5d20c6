import { createGuestGap, type GuestGap, type GuestGapKind } from "@ringwall/wire";

/** Why the packets of one address may not be treated as the policies say. */
export interface AddressGap {
  readonly kind: GuestGapKind;
  readonly detail: string;
  /** For a masqueraded address: the destinations that still see it. */
  readonly exempt?: readonly string[];
}

/** Gaps by address. */
export type AddressGaps = ReadonlyMap<string, AddressGap>;

/** Assigns gaps to the guests that hold their addresses. Equal gaps of one guest become one. */
export function toGuestGaps(
  gaps: AddressGaps,
  bindings: ReadonlyMap<string, { readonly workload: string }>,
): GuestGap[] {
  const merged = new Map<string, { gap: AddressGap; workload: string; addresses: string[] }>();
  for (const [address, gap] of gaps) {
    const workload = bindings.get(address)?.workload;
    if (workload === undefined) continue;
    const key = JSON.stringify([workload, gap]);
    merged.set(key, { gap, workload, addresses: [...(merged.get(key)?.addresses ?? []), address] });
  }
  return [...merged.values()].map(({ gap, ...guest }) =>
    createGuestGap({ ...gap, ...guest, exempt: [...(gap.exempt ?? [])] }),
  );
}
