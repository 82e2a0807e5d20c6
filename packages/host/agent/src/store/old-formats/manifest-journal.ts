import { fromBinary } from "@bufbuild/protobuf";
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { success, unwrap } from "@ringwall/basics";
import { type GuestBody, guestBody } from "@ringwall/guest-tables";
import {
  applySetChange,
  assembleFromSets,
  type Canonical,
  encodeManifest,
  RenderedError,
  setsByDigest,
} from "@ringwall/rendered";
import { GuestPushSchema, toHex } from "@ringwall/wire";
import { type GuestState, hasStandIn } from "../../guests/guest-record.ts";
import { catchRendered } from "../../rendered-result.ts";
import { decodeHeadsFile, restoreHead } from "../guest-heads-file.ts";

/**
 * Releases up to 0.8.0 recorded a change as a file of heads and a GuestPush with `gone` and `sets`, each
 * after its length as a varint, and then a patch for each new manifest.
 */

/** Returns the guests after such a change. Throws if it is malformed or another host's. */
export function applyManifestChange(
  host: string,
  before: GuestState,
  bytes: Uint8Array,
): GuestState {
  const reader = new BinaryReader(bytes);
  const stored = unwrap(decodeHeadsFile(reader.bytes()));
  if (stored.host !== host) throw new Error(`it belongs to workload "${stored.host}"`);
  const push = fromBinary(GuestPushSchema, reader.bytes());
  const held = before.guests.values().filter((guest) => !hasStandIn(guest));
  const bodies = new Map<string, GuestBody>(held.map(({ body }) => [body.digest, body]));
  const sets = new Map(bodies.values().flatMap(({ policy }) => setsByDigest(policy)));
  for (const change of push.sets) {
    const set = catchRendered(() => success(applySetChange(change, (digest) => sets.get(digest))));
    if (set.ok) sets.set(set.value.digest, set.value.members);
  }
  const getSet = (digest: string): Canonical<string[]> => {
    const set = sets.get(digest);
    if (set !== undefined) return set;
    throw new RenderedError("missing-content", `set ${digest} is missing`);
  };
  while (reader.pos < reader.len) {
    const manifest = readPatch(reader, bodies);
    const body = catchRendered(() => success(guestBody(assembleFromSets(manifest, getSet, 0n))));
    if (body.ok) bodies.set(body.value.digest, body.value);
  }
  const guests = new Map(before.guests);
  for (const workload of push.gone) guests.delete(workload);
  for (const head of stored.heads)
    guests.set(head.workload, restoreHead(head, bodies.get(head.digest)));
  return { guests, networks: stored.networks };
}

/**
 * Returns an encoded manifest. A patch names its base and the set digests to replace in it. Whatever
 * still differs follows as the lengths of the common prefix and suffix, and the bytes between them.
 */
function readPatch(reader: BinaryReader, bodies: ReadonlyMap<string, GuestBody>): Uint8Array {
  const base = Buffer.from(encodeManifest(bodies.get(toHex(reader.bytes()))?.policy));
  for (let left = reader.uint32(); left > 0; left -= 1) {
    const [from, to] = [reader.bytes(), reader.bytes()];
    for (let at = base.indexOf(from); at >= 0; at = base.indexOf(from, at + to.length))
      base.set(to, at);
  }
  const prefix = base.subarray(0, reader.uint32());
  const suffix = base.subarray(base.length - reader.uint32());
  return Buffer.concat([prefix, reader.bytes(), suffix]);
}
