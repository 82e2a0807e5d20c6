import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { type GuestGap, GuestGapKind, GuestGapSchema } from "./gen/ringwall/v1/session_pb.ts";

/** Limits of one GuestGap: the characters of its `detail`, and the entries of each list. */
export const GUEST_GAP_LIMITS = { detail: 256, addresses: 16 } as const;

/** Builds a gap that is within the limits. Either list is only ever cut so that the gap widens. */
export function createGuestGap(fields: MessageInitShape<typeof GuestGapSchema>): GuestGap {
  const gap = create(GuestGapSchema, fields);
  return {
    ...gap,
    detail: gap.detail.slice(0, GUEST_GAP_LIMITS.detail),
    addresses: gap.addresses.length > GUEST_GAP_LIMITS.addresses ? [] : gap.addresses,
    exempt: gap.exempt.slice(0, GUEST_GAP_LIMITS.addresses),
  };
}

/** True if the guest's own rules may miss packets. That includes kinds from a later release. */
export function isFilterGap({ kind }: Pick<GuestGap, "kind">): boolean {
  return kind !== GuestGapKind.MASQUERADED;
}

/** Returns how a guest's host rewrites its source addresses. Empty if it is not known to. */
export function masqueradesOf(
  status: { readonly guestGaps?: readonly GuestGap[] } | undefined,
): readonly GuestGap[] {
  return status?.guestGaps?.filter((gap) => !isFilterGap(gap)) ?? [];
}
