import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { BinaryReader, BinaryWriter } from "@bufbuild/protobuf/wire";
import { unwrap } from "@ringwall/basics";
import type { BodyWithSets } from "@ringwall/guest-tables";
import { type ContentSet, contentSets, setDifference } from "@ringwall/rendered";
import { sameInputs } from "@ringwall/streams";
import {
  BodyManifestSchema,
  fromHex,
  GuestPushSchema,
  type SetChange,
  SetKind,
} from "@ringwall/wire";
import { BodyAssembler } from "../guests/body-assembler.ts";
import { type GuestRecord, type GuestState, hasStandIn } from "../guests/guest-record.ts";
import { decodeHeadsFile, encodeHeadsFile, restoreHead } from "./guest-heads-file.ts";
import { readManifestPatch, writeManifestPatch } from "./manifest-patch.ts";

/** The difference between two lists of guests, as a journal stores it. */
export interface EncodedChange {
  readonly bytes: Uint8Array;
  /** The total size of the new sets, all of which a replay must hash. */
  readonly members: number;
}

/** True if two lists differ only in what is not stored, such as addresses. */
export function isStoredAlike(before: GuestState | undefined, after: GuestState): boolean {
  if (before?.guests.size !== after.guests.size) return false;
  if (before.networks.join() !== after.networks.join()) return false;
  return before.guests === after.guests || changedGuests(before, after).size === 0;
}

/**
 * Encodes a change: a file of heads with the changed guests and a GuestPush with `gone` and `sets`,
 * each after its length as a varint, and then a patch for each new manifest.
 */
export function encodeChange(host: string, before: GuestState, after: GuestState): EncodedChange {
  const guests = changedGuests(before, after);
  const held = bodiesByDigest(before);
  const knownBodies = [...held.values()];
  const patches = new BinaryWriter();
  const sets = new Map<
    string,
    { readonly from: ContentSet | undefined; readonly to: ContentSet }
  >();
  for (const [body, base] of newBodies(guests.values(), before, held)) {
    const baseSets = contentSets(base?.policy);
    const replaced = new Map<string, string>();
    for (const [key, to] of contentSets(body.policy)) {
      const from = baseSets.get(key);
      if (from?.digest === to.digest) continue;
      if (from !== undefined && !body.sets.has(from.digest)) replaced.set(from.digest, to.digest);
      if (sets.get(to.digest)?.from === undefined) sets.set(to.digest, { from, to });
    }
    writeManifestPatch(patches, body, base, replaced);
  }
  const newSets = [...sets.values()].filter(
    ({ to }) => !knownBodies.some((body) => body.sets.has(to.digest)),
  );
  const push = create(GuestPushSchema, {
    gone: [...before.guests.keys()].filter((workload) => !after.guests.has(workload)),
    sets: newSets.map(({ from, to }) => describeSet(from, to)),
  });
  const bytes = new BinaryWriter()
    .bytes(encodeHeadsFile(host, { guests, networks: after.networks }))
    .bytes(toBinary(GuestPushSchema, push))
    .raw(patches.finish())
    .finish();
  return { bytes, members: newSets.reduce((sum, { to }) => sum + to.members.length, 0) };
}

/** Returns the guests after an encoded change. Throws if it is malformed or another host's. */
export function applyChange(host: string, before: GuestState, bytes: Uint8Array): GuestState {
  const reader = new BinaryReader(bytes);
  const stored = unwrap(decodeHeadsFile(reader.bytes()));
  if (stored.host !== host) throw new Error(`it belongs to workload "${stored.host}"`);
  const push = fromBinary(GuestPushSchema, reader.bytes());
  const held = bodiesByDigest(before);
  while (reader.pos < reader.len) {
    push.manifests.push(fromBinary(BodyManifestSchema, readManifestPatch(reader, held)));
  }
  const assembler = new BodyAssembler(held.values(), push);
  const guests = new Map(before.guests);
  for (const workload of push.gone) guests.delete(workload);
  for (const head of stored.heads) {
    const body = assembler.body(head.digest);
    guests.set(head.workload, restoreHead(head, body.ok ? body.value : undefined));
  }
  return { guests, networks: stored.networks };
}

function changedGuests(before: GuestState, after: GuestState): Map<string, GuestRecord> {
  const changed = new Map<string, GuestRecord>();
  for (const guest of after.guests.values()) {
    const known = before.guests.get(guest.workload);
    if (known !== guest && !hasSameHead(known, guest)) changed.set(guest.workload, guest);
  }
  return changed;
}

function hasSameHead(one: GuestRecord | undefined, other: GuestRecord): boolean {
  return (
    one?.version === other.version &&
    one.epoch === other.epoch &&
    one.digest === other.digest &&
    one.body.digest === other.body.digest &&
    one.instance === other.instance &&
    sameInputs(one.inputs, other.inputs)
  );
}

function bodiesByDigest({ guests }: GuestState): Map<string, BodyWithSets> {
  const bodies = new Map<string, BodyWithSets>();
  for (const guest of guests.values()) if (!hasStandIn(guest)) bodies.set(guest.digest, guest.body);
  return bodies;
}

/** Returns the bodies that are not held, each with the body that one of its guests had before. */
function newBodies(
  changed: Iterable<GuestRecord>,
  before: GuestState,
  held: ReadonlyMap<string, BodyWithSets>,
): Map<BodyWithSets, BodyWithSets | undefined> {
  const bases = new Map<BodyWithSets, BodyWithSets | undefined>();
  for (const guest of changed) {
    if (hasStandIn(guest) || held.has(guest.digest) || bases.get(guest.body)) continue;
    bases.set(guest.body, held.get(before.guests.get(guest.workload)?.digest ?? ""));
  }
  return bases;
}

/** Describes a set by its difference from another, or whole if that is shorter. */
function describeSet(from: ContentSet | undefined, to: ContentSet): SetChange {
  const whole: SetChange = {
    $typeName: "ringwall.v1.SetChange",
    kind: to.kind === "peers" ? SetKind.PEERS : SetKind.ENDPOINTS,
    from: new Uint8Array(),
    to: fromHex(to.digest),
    added: to.members,
    removed: [],
  };
  const edit = from && setDifference(from.members, to.members, to.kind);
  const isShorter = edit && edit.added.length + edit.removed.length < to.members.length;
  return isShorter ? { ...whole, ...edit, from: fromHex(from.digest) } : whole;
}
