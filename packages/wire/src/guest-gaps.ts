import { create, equals, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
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

/** True if the guest's own rules may miss packets. That includes unknown kinds. */
export function isFilterGap({ kind }: Pick<GuestGap, "kind">): boolean {
  return kind !== GuestGapKind.MASQUERADED;
}

/** True if the packets of a bound address may skip the kernel's hooks. */
export function isLinkGap({ kind }: Pick<GuestGap, "kind">): boolean {
  const { BYPASS, BRIDGE_BYPASS, UNKNOWN_LINK } = GuestGapKind;
  return kind === BYPASS || kind === BRIDGE_BYPASS || kind === UNKNOWN_LINK;
}

/** Returns how a guest's host rewrites its source addresses. Empty if it is not known to. */
export function masqueradesOf(
  status: { readonly guestGaps?: readonly GuestGap[] } | undefined,
): readonly GuestGap[] {
  return status?.guestGaps?.filter((gap) => !isFilterGap(gap)) ?? [];
}

/** True if a text from an agent has only the characters and the length of an address or prefix. */
export function isAddressText(text: string): boolean {
  return /^[\da-f.:/]{2,49}$/i.test(text);
}

/** True if both lists have the same gaps in the same order. */
export function isSameGuestGaps(a: readonly GuestGap[] = [], b: readonly GuestGap[] = []): boolean {
  const isSame = (gap: GuestGap, other: GuestGap | undefined) =>
    other !== undefined && equals(GuestGapSchema, gap, other);
  return a.length === b.length && a.every((gap, index) => isSame(gap, b[index]));
}

/** Returns the encoded size of some gaps, in bytes. */
export function guestGapSize(gaps: readonly GuestGap[]): number {
  return gaps.reduce((sum, gap) => sum + toBinary(GuestGapSchema, gap).length, 0);
}

/** Returns one gap for each guest and kind, without a detail and for all addresses. */
export function shortenGuestGaps(gaps: readonly GuestGap[]): GuestGap[] {
  const distinct = new Map(gaps.map((gap) => [`${gap.workload} ${gap.kind}`, gap]));
  return [...distinct.values()].map(({ workload, kind, host }) =>
    createGuestGap({ workload, kind, host }),
  );
}

/** A gap as `--json` and the agent's `/status` show it. */
export interface GuestGapView
  extends Pick<GuestGap, "workload" | "detail" | "addresses" | "host" | "exempt"> {
  /** For example `listed-elsewhere`. */
  readonly kind: string;
}

export function guestGapView({
  kind,
  workload,
  detail,
  addresses,
  host,
  exempt,
}: GuestGap): GuestGapView {
  const [name = "unknown"] = Object.entries(GuestGapKind).find(([, code]) => code === kind) ?? [];
  return {
    kind: name.toLowerCase().replaceAll("_", "-"),
    workload,
    detail,
    addresses,
    host,
    exempt,
  };
}
