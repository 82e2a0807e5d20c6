import { failure, type Result, success } from "@ringwall/basics";
import type { BodyWithSets } from "@ringwall/guest-tables";
import { copyInputs } from "@ringwall/streams";
import type { GuestHead, GuestPush, Inputs } from "@ringwall/wire";
import { digestToHex } from "../digest.ts";
import { staleGuestReason } from "../policy-position.ts";
import { BodyAssembler } from "./body-assembler.ts";
import type { GuestRecord, GuestState } from "./guest-record.ts";

/** The result of validating a push for guests. */
export interface AcceptedPush {
  /** The guests after the push. A guest whose head was rejected is unchanged. */
  readonly state: GuestState;
  /** Why heads were rejected, by workload id. */
  readonly rejected: ReadonlyMap<string, string>;
}

/**
 * Validates each head of a push as a host's own push is validated, and assembles its body. `latest`
 * is the lower bound for heads. The objects of `installed` can be referred to as well.
 */
export function acceptPush(
  latest: GuestState,
  installed: GuestState,
  push: GuestPush,
): AcceptedPush {
  const held = new Set<BodyWithSets>();
  for (const { body, named } of [...installed.guests.values(), ...latest.guests.values()])
    held.add(body).add(named ?? body);
  const assembler = new BodyAssembler(held, push);
  const guests = new Map(latest.guests);
  const rejected = new Map<string, string>();
  for (const workload of push.gone) {
    const record = guests.get(workload);
    // The registry may give a departed guest's addresses to another guest.
    if (record !== undefined) guests.set(workload, { ...record, addresses: [], isDeparted: true });
  }
  const inputs = push.inputs.map(copyInputs);
  for (const head of push.heads) {
    const record = acceptHead(guests.get(head.workload), head, inputs[head.inputsIndex], assembler);
    if (record.ok) guests.set(head.workload, record.value);
    else rejected.set(head.workload, record.reason);
  }
  return { state: { guests, networks: push.networks?.cidrs ?? latest.networks }, rejected };
}

function acceptHead(
  have: GuestRecord | undefined,
  head: GuestHead,
  inputs: Inputs | undefined,
  assembler: BodyAssembler,
): Result<GuestRecord> {
  const { workload, epoch, version, instance, addresses } = head;
  if (workload === "") return failure("push names no guest");
  const sentDigest = digestToHex(head.digest);
  if (sentDigest === undefined)
    return failure(`push has a digest of ${head.digest.length} bytes, expected 32`);
  const sent = assembler.body(sentDigest);
  const whole = sent.ok ? assembler.withWideSets(sent.value, head.inputsIndex) : sent;
  if (sent.ok && !whole.ok) return whole;
  const digest = whole.ok ? whole.value.digest : sentDigest;
  const stale = have && staleGuestReason(have, { epoch, version, digest, inputs });
  if (stale !== undefined) return failure(stale);
  if (!whole.ok) return whole;
  const body = whole.value;
  return success({
    workload,
    epoch,
    version,
    digest,
    inputs,
    body,
    ...(sent.ok && sent.value !== body && { named: sent.value }),
    instance,
    addresses,
    isDeparted: false,
  });
}
