import { create } from "@bufbuild/protobuf";
import { fleetAddressesDigest, inForceDigest } from "@ringwall/rendered";
import {
  EnforcementMode,
  fromHex,
  type GuestAck,
  GuestAckSchema,
  type GuestClaims,
  GuestClaimsSchema,
  guestGapSize,
  HelloSchema,
  shortenGuestGaps,
} from "@ringwall/wire";
import { digestBytes } from "../digest.ts";
import type { GuestStatus } from "../guests/guest.ts";
import type { GuestInstaller, GuestRejection } from "../guests/guest-installer.ts";
import { type GuestRecord, versionDigest } from "../guests/guest-record.ts";
import { encodeUp, truncateDetail } from "./encode-up.ts";

/** Limits of session.proto: claims in all, and in one message. */
const MAX_CLAIMS = 10_000;
const CLAIMS_PER_MESSAGE = 500;

/** Only this many guests per message get a whole error message, which can take 1 KiB. */
const MAX_FULL_DETAILS = 16;
const SHORT_DETAIL_LENGTH = 64;

/** Above this size, gaps are sent without their details and addresses. */
const MAX_GAP_BYTES = 96 * 1024;

/** The fields that only some acknowledgements have. */
export type AckExtras = Partial<Pick<GuestAck, "lacksBase" | "fleetAddressesDigest">>;

/**
 * Builds the claims for a Hello, followed by any that do not fit in it. As for a host, a policy that
 * is not both installed and stored is claimed without a digest, and a guest counts as enforced while
 * an enforced body may be in force.
 */
export function claimGuests(
  installer: GuestInstaller,
  retriesRefused: boolean,
): readonly GuestClaims[] {
  const { latest, refusals, closings } = installer;
  const enforces = (workload: string) => installer.enforces(workload);
  const closed = [...closings].flatMap(([workload, inputs]) => (inputs ? workload : []));
  // Enforced and closed guests come first, because only a claim protects a guest from being weakened.
  const rank = (workload: string): number => Number(enforces(workload) || closings.has(workload));
  const workloads = [...new Set([...closed, ...latest.guests.keys(), ...refusals.keys()])]
    .sort((a, b) => rank(b) - rank(a))
    .slice(0, MAX_CLAIMS);
  let details = 0;
  const claims = workloads.map((workload) => {
    const claim = create(HelloSchema, { retriesRefused });
    const record = latest.guests.get(workload);
    const refusal = refusals.get(workload);
    const closingInputs = closings.get(workload);
    if (record === undefined && refusal === undefined) return { workload, closingInputs };
    if (record !== undefined) {
      claim.epoch = record.epoch;
      claim.appliedVersion = record.version;
      claim.mode = enforces(workload) ? EnforcementMode.ENFORCED : record.body.policy.mode;
      if (record.inputs !== undefined) claim.inputs = record.inputs;
      const digest = installer.isSettled(record) ? versionDigest(record) : undefined;
      if (digest !== undefined) claim.digest = digestBytes(digest);
    }
    if (refusal !== undefined) {
      claim.refusedDigests = [digestBytes(refusal.digest)];
      if (details++ < MAX_FULL_DETAILS) claim.refusedDetail = truncateDetail(refusal.detail);
    }
    const [instance, inForce] = [record?.instance ?? "", record && claimInForce(installer, record)];
    return { workload, claim, instance, closingInputs, ...(inForce && { inForce }) };
  });
  const total = claims.length > CLAIMS_PER_MESSAGE ? claims.length : 0;
  const messages = [
    create(GuestClaimsSchema, {
      claims: claims.splice(0, CLAIMS_PER_MESSAGE),
      total,
      takesObjects: true,
      takesNodeRoutes: true,
      ...(installer.isAtRest && { networks: { cidrs: [...latest.networks] } }),
    }),
  ];
  while (claims.length > 0) {
    messages.push(create(GuestClaimsSchema, { claims: claims.splice(0, CLAIMS_PER_MESSAGE) }));
  }
  return messages;
}

/** Only addresses show that a gateway has sent the guest: neither a restored nor a departed one has any. */
function claimInForce(installer: GuestInstaller, guest: GuestRecord): Uint8Array | undefined {
  const { workload, body, addresses } = guest;
  if (!installer.isAtRest || addresses.length === 0 || installer.refusals.has(workload))
    return undefined;
  return installer.isSettled(guest) ? fromHex(inForceDigest(body.policy, addresses)) : undefined;
}

/** Returns the claim that spares a new session the fleet's addresses, if they are in force. */
export function claimFleetAddresses({ isAtRest, fleet }: GuestInstaller): AckExtras {
  return isAtRest && fleet ? { fleetAddressesDigest: fromHex(fleetAddressesDigest(fleet)) } : {};
}

/** Encodes a GuestAck. `seq` is 0 if it answers no push. */
export function encodeGuestAck(
  session: bigint,
  seq: bigint,
  rejections: readonly GuestRejection[],
  status: GuestStatus,
  extras: AckExtras = {},
): Uint8Array {
  const { unbound, problem, gaps = [], drops = [] } = status;
  const exceptions = rejections.map(({ head, status, detail: full }, index) => {
    const { workload, epoch, version } = head;
    const digest = fromHex(head.digest ?? "");
    const detail =
      index < MAX_FULL_DETAILS ? truncateDetail(full) : full.slice(0, SHORT_DETAIL_LENGTH);
    return { workload, ack: { epoch, version, digest, status, detail, seq } };
  });
  const value = create(GuestAckSchema, {
    seq,
    exceptions,
    ...extras,
    unbound: [...unbound],
    problem: truncateDetail(problem),
    gaps: guestGapSize(gaps) > MAX_GAP_BYTES ? shortenGuestGaps(gaps) : [...gaps],
    sourceDrops: [...drops],
    wantsFleetAddresses: status.wantsFleetAddresses === true,
  });
  return encodeUp(session, "", { case: "guestsAck", value });
}
