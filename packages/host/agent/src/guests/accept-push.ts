import { failure, type Result, success } from "@ringwall/basics";
import { guestBody } from "@ringwall/guest-tables";
import {
  type Canonical,
  type GuestDecoder,
  type ReceivedGuest,
  RenderedError,
  setsByDigest,
} from "@ringwall/rendered";
import { copyInputs } from "@ringwall/streams";
import type { GuestPush } from "@ringwall/wire";
import { catchRendered } from "../rendered-result.ts";
import { type GuestRecord, type GuestState, staleGuestReason } from "./guest-record.ts";

/** A push whose objects have been put together. */
export interface DecodedPush
  extends Pick<GuestPush, "gone" | "networks" | "fleetAddresses">,
    Pick<GuestPush, "closeForeign" | "closingInputs" | "openForeign"> {
  /** Those of its heads and advances. */
  readonly guests: readonly ReceivedGuest[];
}

/** The result of validating a push for guests. */
export interface AcceptedPush {
  /** The guests after the push. A guest whose policy was rejected is unchanged. */
  readonly state: GuestState;
  /** Why policies were rejected, by workload id. */
  readonly rejected: ReadonlyMap<string, string>;
}

/** Decodes the next push. Its sets may start from those of any guest in `held`. */
export function decodePush(
  decoder: GuestDecoder,
  push: GuestPush,
  held: readonly GuestState[],
): Result<DecodedPush> {
  let sets: ReadonlyMap<string, Canonical<string[]>> | undefined;
  const findSet = (digest: string) => {
    sets ??= heldSets(held);
    return sets.get(digest);
  };
  const inputs = push.inputs.flatMap((each) => copyInputs(each) ?? []);
  return catchRendered(() =>
    success({ ...push, guests: decoder.decode({ ...push, inputs }, findSet) }),
  );
}

function heldSets(states: readonly GuestState[]): Map<string, Canonical<string[]>> {
  const guests = states.flatMap((state) => [...state.guests.values()]);
  const policies = new Set(guests.map(({ body }) => body.policy));
  return new Map(policies.values().flatMap((policy) => setsByDigest(policy)));
}

/** Validates each guest of a push as a host's own push is validated. `latest` is the lower bound. */
export function acceptPush(latest: GuestState, push: DecodedPush): AcceptedPush {
  const guests = new Map(latest.guests);
  const rejected = new Map<string, string>();
  for (const workload of push.gone) {
    const record = guests.get(workload);
    // The registry may give a departed guest's addresses to another guest.
    if (record !== undefined) guests.set(workload, { ...record, addresses: [], isDeparted: true });
  }
  for (const guest of push.guests) {
    const record = acceptGuest(guests.get(guest.workload), guest);
    if (record.ok) guests.set(guest.workload, record.value);
    else rejected.set(guest.workload, record.reason);
  }
  return { state: { guests, networks: push.networks?.cidrs ?? latest.networks }, rejected };
}

function acceptGuest(have: GuestRecord | undefined, guest: ReceivedGuest): Result<GuestRecord> {
  const { workload, epoch, version, inputs, instance, addresses, policy, digest } = guest;
  if (workload === "") return failure("push names no guest");
  if (policy instanceof RenderedError) return failure(policy.message);
  const body = guestBody(policy);
  if (digest !== undefined && digest !== body.digest)
    return failure(`body has digest ${body.digest}, expected ${digest}`);
  const record = { workload, epoch, version, inputs, body, instance, addresses, isDeparted: false };
  const stale = have && staleGuestReason(have, record);
  return stale === undefined ? success(record) : failure(stale);
}
