import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { BinaryReader, BinaryWriter } from "@bufbuild/protobuf/wire";
import { failure, type Result, success } from "@ringwall/basics";
import { frame, unframe } from "@ringwall/files";
import type { GuestBody } from "@ringwall/guest-tables";
import { WireWriter } from "@ringwall/rendered";
import { type BodyDigest, EnforcementMode, GuestPushSchema, type Inputs } from "@ringwall/wire";
import { digestToHex } from "../digest.ts";
import { type GuestRecord, type GuestState, withStandIn } from "../guests/guest-record.ts";
import type { PolicyPosition } from "../policy-position.ts";

const HEADS_MAGIC = "RWGUEST1";

/** Protobuf tags of `GuestPush.heads`. The generated codec is slow for a change to all guests. */
const HEADS_TAG = 0x1a;
const HEAD = {
  workload: 0x0a,
  epoch: 0x10,
  version: 0x18,
  inputsIndex: 0x28,
  instance: 0x3a,
};

const writer = new WireWriter();

/** A guest as the file of heads has it. The mode is repeated here in case the body is lost. */
export interface StoredHead extends Omit<PolicyPosition, "digest"> {
  /** Empty unless the file is of an old format. */
  readonly digest: BodyDigest | "";
  readonly workload: string;
  readonly instance: string;
  readonly mode: EnforcementMode;
}

export interface StoredHeads {
  /** The workload id of the host. */
  readonly host: string;
  readonly heads: readonly StoredHead[];
  readonly networks: readonly string[];
}

/** Returns the guest for a stored head, with a stand-in if its body is lost. */
export function restoreHead(
  { mode, digest, ...head }: StoredHead,
  body: GuestBody | undefined,
): GuestRecord {
  const guest = { ...head, addresses: [], isDeparted: false };
  return body === undefined ? withStandIn(guest, mode, digest) : { ...guest, body };
}

/** Returns the fault for a guest that is restored with a stand-in. */
export function describeLostBody(workload: string, reason: string): string {
  return (
    `the stored policy of guest "${workload}" is damaged (${reason}); ` +
    "enforced guests with that policy are closed until a gateway sends it again"
  );
}

/**
 * Encodes a file of heads. Its frame holds the host's id, a GuestPush with heads, inputs and
 * networks, and one byte with the mode of each head; each part follows its length as a varint.
 * The heads have neither digests nor addresses.
 */
export function encodeHeadsFile(host: string, { guests, networks }: GuestState): Uint8Array {
  const records = [...guests.values()];
  const indexes = new Map<Inputs, number>();
  for (const { inputs } of records) {
    if (inputs !== undefined && !indexes.has(inputs)) indexes.set(inputs, indexes.size);
  }
  writer.reset();
  for (const { workload, epoch, version, inputs, instance } of records) {
    const begun = writer.begin(HEADS_TAG);
    writer.text(HEAD.workload, workload);
    writer.uint64(HEAD.epoch, epoch);
    writer.uint64(HEAD.version, version);
    writer.uint32(HEAD.inputsIndex, (inputs && indexes.get(inputs)) ?? indexes.size);
    writer.text(HEAD.instance, instance);
    writer.end(begun);
  }
  const rest = create(GuestPushSchema, {
    inputs: [...indexes.keys()],
    networks: { cidrs: [...networks] },
  });
  writer.fields(toBinary(GuestPushSchema, rest));
  const modes = Uint8Array.from(records, ({ body }) => body.policy.mode);
  const payload = new BinaryWriter().string(host).bytes(writer.takeBytes());
  return frame(HEADS_MAGIC, payload.bytes(modes).finish());
}

/** Decodes a file of heads. */
export function decodeHeadsFile(bytes: Uint8Array): Result<StoredHeads> {
  const framed = unframe(HEADS_MAGIC, bytes);
  if (!framed.ok) return framed;
  try {
    const reader = new BinaryReader(framed.value);
    const host = reader.string();
    const push = fromBinary(GuestPushSchema, reader.bytes());
    const modes = reader.bytes();
    const heads: StoredHead[] = [];
    for (const [at, head] of push.heads.entries()) {
      const { workload, epoch, version, instance } = head;
      const digest = head.digest.length === 0 ? "" : digestToHex(head.digest);
      const mode = Object.values(EnforcementMode).find((known) => known === modes[at]);
      if (digest === undefined || mode === undefined)
        return failure(`guest "${workload}" is incomplete`);
      const inputs = push.inputs[head.inputsIndex];
      heads.push({ workload, epoch, version, digest, inputs, instance, mode });
    }
    return success({ host, heads, networks: push.networks?.cidrs ?? [] });
  } catch (thrown) {
    return failure(`it can't be read: ${String(thrown)}`);
  }
}
