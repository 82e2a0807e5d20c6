/** Which of a guest's connections depart from the rules, by the gaps in its status. */

import { isIpv6 } from "@ringwall/addresses";
import { containsCidr } from "@ringwall/policy";
import {
  type GuestGap,
  GuestGapKind,
  isFilterGap,
  masqueradesOf,
  type WorkloadRecord,
  type WorkloadStatus,
} from "@ringwall/wire";
import { hostRoute } from "../connections/address-classes.ts";
import { notEnforcedReason } from "./enforcement.ts";
import type { VerdictGap } from "./verdict.ts";

/** Addresses are host routes. */
export interface GuestReport {
  /** Present if the guest's own rules may miss some packets. */
  readonly problem: VerdictGap | undefined;
  /** True if it may run somewhere other than on its registered host. */
  readonly isAbsent: boolean;
  /** The host that lists it instead, or else its registered host. */
  readonly likelyHost: string;
  /** True if it may be open at addresses that its host does not list, such as link-local ones. */
  readonly hasOtherAddresses: boolean;
  /** The addresses that another host lists for it, and that the registry lacks. */
  readonly lostRoutes: readonly string[];
  /** The addresses that are not filtered. Undefined if `problem` concerns every connection. */
  readonly bypasses: readonly Bypass[] | undefined;
  readonly masquerades: readonly Masquerade[];
}

interface Bypass {
  readonly route: string;
  /** Peers whose packets are filtered all the same. */
  readonly except?: readonly string[];
}

interface Masquerade {
  readonly route: string;
  /** Destination prefixes that see the guest's own address. */
  readonly exempt: readonly string[];
}

const { BYPASS, BRIDGE_BYPASS, UNKNOWN_LINK, OTHER_ADDRESSES, UNLISTED, LISTED_ELSEWHERE } =
  GuestGapKind;

/** Any other kind, also an unknown one, concerns all of a guest's connections. */
const PARTIAL_KINDS = [BYPASS, BRIDGE_BYPASS, UNKNOWN_LINK, OTHER_ADDRESSES];

/** Returns undefined if the guest has neither a gap nor a local address. */
export function guestReport(
  record: WorkloadRecord,
  status: WorkloadStatus | undefined,
  host: WorkloadRecord | undefined,
): GuestReport | undefined {
  const { id: workload, localAddresses } = record;
  const all = status?.guestGaps.filter(isFilterGap) ?? [];
  // A shared address skips no rule, and verdicts already count it for all its holders.
  const skipping = all.filter(({ kind }) => kind !== GuestGapKind.SHARED_ADDRESS);
  const cause = all.length > 0 && skipping.length === 0 ? undefined : notEnforcedReason(status);
  if (cause === undefined && masqueradesOf(status).length + localAddresses.length === 0)
    return undefined;
  const gaps = cause === undefined ? [] : skipping;
  const local = toRoutes(localAddresses);
  const ofKind = (...kinds: GuestGapKind[]) => gaps.filter(({ kind }) => kinds.includes(kind));
  const own = toRoutes(record.addresses);
  const routesOf = ({ addresses }: GuestGap) => (addresses.length > 0 ? toRoutes(addresses) : own);
  const isPartial =
    own.length > 0 && gaps.length > 0 && ofKind(...PARTIAL_KINDS).length === gaps.length;
  const bypasses = [
    ...ofKind(BYPASS, UNKNOWN_LINK)
      .flatMap(routesOf)
      .map((route) => ({ route })),
    // Any peer but the host may be on the bridge, or behind a router that is.
    ...ofKind(BRIDGE_BYPASS)
      .flatMap(routesOf)
      .map((route) => ({ route, except: toRoutes(host?.addresses ?? []) })),
  ];
  return {
    problem:
      cause === undefined
        ? undefined
        : { kind: "not-filtered", workload, message: `${workload} may not be filtered: ${cause}` },
    isAbsent: ofKind(UNLISTED, LISTED_ELSEWHERE).length > 0,
    likelyHost: ofKind(LISTED_ELSEWHERE)[0]?.host || record.host,
    hasOtherAddresses: ofKind(OTHER_ADDRESSES).length > 0,
    lostRoutes: ofKind(LISTED_ELSEWHERE)
      .flatMap(routesOf)
      .filter((route) => !own.includes(route)),
    bypasses: isPartial ? bypasses : undefined,
    masquerades: [
      ...local.map((route) => ({ route, exempt: [] })),
      ...masqueradesOf(status).flatMap((gap) =>
        routesOf(gap).flatMap((route) =>
          local.includes(route) ? [] : { route, exempt: gap.exempt },
        ),
      ),
    ],
  };
}

/**
 * True if packets between the guest and `peers` may skip its rules. An empty list of peers stands
 * for unknown ones, and an absent `own` for all of the guest's listed addresses.
 */
export function isBypassed(
  report: GuestReport | undefined,
  peers: readonly string[],
  own?: readonly string[],
): boolean {
  if (report?.problem === undefined) return false;
  const reaches = ({ route, except }: Bypass, peer: string) =>
    isIpv6(route) === isIpv6(peer) && !except?.includes(peer);
  return (
    report.bypasses
      ?.filter(({ route }) => own?.includes(route) ?? true)
      .some((bypass) => peers.length === 0 || peers.some((peer) => reaches(bypass, peer))) ?? true
  );
}

/** Returns the guest's addresses that its host rewrites towards any of `destinations`, if known. */
export function masqueradedRoutes(
  report: GuestReport | undefined,
  destinations: readonly string[] = [],
): string[] {
  const rewrites = ({ route, exempt }: Masquerade, to: string) =>
    isIpv6(route) === isIpv6(to) && !exempt.some((prefix) => containsCidr(prefix, to));
  return (report?.masquerades ?? [])
    .filter((each) => destinations.length === 0 || destinations.some((to) => rewrites(each, to)))
    .map(({ route }) => route);
}

function toRoutes(addresses: readonly string[]): string[] {
  return addresses.flatMap((address) => hostRoute(address) ?? []);
}
