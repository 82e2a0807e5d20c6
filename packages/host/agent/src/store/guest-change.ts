import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { BinaryReader, BinaryWriter } from "@bufbuild/protobuf/wire";
import { guestBody } from "@ringwall/guest-tables";
import { describeSet, GuestDecoder, GuestEncoder, RenderedError } from "@ringwall/rendered";
import { sameInputs } from "@ringwall/streams";
import { type BodyDigest, GuestPushSchema } from "@ringwall/wire";
import { type GuestRecord, type GuestState, withStandIn } from "../guests/guest-record.ts";

/**
 * A journal's record of a change: a zero byte, the host's id after its length as a varint, and a GuestPush.
 * Addresses are left out, because other guests may have them after a reboot. A guest with a stand-in
 * has a head with the digest of its own body.
 */

const FIRST_BYTE = 0;
const NO_ADDRESSES: readonly string[] = [];

/** The difference between two lists of guests, as a journal stores it. */
export interface EncodedChange {
  readonly bytes: Uint8Array;
  /** The total size of the changed sets, all of which a replay must hash. */
  readonly members: number;
}

/** True if two lists differ only in what is not stored, such as addresses. */
export function isStoredAlike(before: GuestState | undefined, after: GuestState): boolean {
  if (before?.guests.size !== after.guests.size) return false;
  if (before.networks.join() !== after.networks.join()) return false;
  for (const guest of before.guests === after.guests ? [] : after.guests.values())
    if (!isStored(before, guest)) return false;
  return true;
}

/** Encodes the changes of one journal. */
export class ChangeWriter {
  readonly #host: string;
  readonly #encoder = new GuestEncoder();

  constructor(host: string) {
    this.#host = host;
  }

  /** `before` is the result of the previous change. */
  encode(before: GuestState, after: GuestState): EncodedChange {
    const changed = [...after.guests.values()]
      .filter((guest) => !isStored(before, guest))
      .map(({ workload, epoch, version, inputs, instance, body, lostDigest }) => {
        const [policy, digest, addresses] = [body.policy, lostDigest, NO_ADDRESSES];
        return { workload, epoch, version, inputs, instance, addresses, policy, digest };
      });
    const gone = [...before.guests.keys()].filter((workload) => !after.guests.has(workload));
    const encoded = this.#encoder.encode(changed, gone);
    const push = create(GuestPushSchema, {
      ...encoded,
      sets: encoded.sets.map(describeSet),
      networks: { cidrs: [...after.networks] },
    });
    const writer = new BinaryWriter().uint32(FIRST_BYTE).string(this.#host);
    return {
      bytes: writer.raw(toBinary(GuestPushSchema, push)).finish(),
      members: encoded.sets.reduce((sum, { set }) => sum + set.members.length, 0),
    };
  }
}

/** Replays the changes of one journal. */
export class ChangeReader {
  readonly #host: string;
  readonly #decoder = new GuestDecoder();

  constructor(host: string) {
    this.#host = host;
  }

  /** False for a record of an old format. */
  static reads(record: Uint8Array): boolean {
    return record[0] === FIRST_BYTE;
  }

  /** Returns the guests after a change. Throws if it is malformed or another host's. */
  apply(before: GuestState, record: Uint8Array): GuestState {
    const reader = new BinaryReader(record.subarray(1));
    const host = reader.string();
    if (host !== this.#host) throw new Error(`it belongs to workload "${host}"`);
    const push = fromBinary(GuestPushSchema, record.subarray(1 + reader.pos));
    const guests = new Map(before.guests);
    for (const workload of push.gone) guests.delete(workload);
    for (const { policy, digest, ...position } of this.#decoder.decode(push)) {
      if (policy instanceof RenderedError) throw policy;
      const [guest, body] = [{ ...position, isDeparted: false }, guestBody(policy)];
      const isOwn = digest === undefined || digest === body.digest;
      // The cast is safe: the writer took the digest from a `lostDigest`.
      const restored = isOwn
        ? { ...guest, body }
        : withStandIn(guest, policy.mode, digest as BodyDigest);
      guests.set(guest.workload, restored);
    }
    return { guests, networks: push.networks?.cidrs ?? [] };
  }
}

function isStored({ guests }: GuestState, guest: GuestRecord): boolean {
  const known = guests.get(guest.workload);
  return (
    known === guest ||
    (known?.version === guest.version &&
      known.epoch === guest.epoch &&
      known.instance === guest.instance &&
      known.lostDigest === guest.lostDigest &&
      sameInputs(known.inputs, guest.inputs) &&
      (known.body === guest.body || known.body.digest === guest.body.digest))
  );
}
