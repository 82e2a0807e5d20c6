import type { Canonical, SetKind } from "./brand.ts";
import { changeSet } from "./change-set.ts";
import { RenderedError } from "./errors.ts";

/** Smaller sets are decoded faster than they are compared. */
const MIN_BYTES = 16 * 1024;
const MAX_SETS = 8;
/** Two sets are similar if they have at most one edit for this many members. */
const MEMBERS_PER_EDIT = 32;

const MEMBER_TAG = 0x0a;
/** Size of the tag and length that precede a string shorter than 128 bytes. */
const HEAD_BYTES = 2;

const utf8 = new TextDecoder();

interface KnownSet {
  readonly kind: SetKind;
  readonly bytes: WeakRef<Uint8Array>;
  readonly members: WeakRef<Canonical<string[]>>;
}

/**
 * Decodes a large set by editing a recent one that has nearly the same bytes. The two then share
 * their strings, and their difference is known. It keeps no set alive, and cannot affect results,
 * because the edited set must have the wanted digest.
 */
export class SimilarSets {
  /** Newest first. */
  #known: KnownSet[] = [];

  /** Offers a decoded set as the base of later ones. */
  add(kind: SetKind, bytes: Uint8Array, members: Canonical<string[]>): void {
    if (bytes.length < MIN_BYTES) return;
    const set = { kind, bytes: new WeakRef(bytes), members: new WeakRef(members) };
    this.#known = [set, ...this.#known].slice(0, MAX_SETS);
  }

  /** Returns the members of an encoded set and forgets its base; undefined if none is similar. */
  derive(kind: SetKind, bytes: Uint8Array, digest: string): Canonical<string[]> | undefined {
    if (bytes.length < MIN_BYTES) return undefined;
    for (const [index, known] of this.#known.entries()) {
      const [before, members] = [known.bytes.deref(), known.members.deref()];
      if (known.kind !== kind || before === undefined || members === undefined) continue;
      const edits = findEdits(before, bytes, members.length / MEMBERS_PER_EDIT);
      if (edits === undefined) continue;
      this.#known.splice(index, 1);
      try {
        return changeSet(members, { kind, digest, ...edits });
      } catch (thrown) {
        if (thrown instanceof RenderedError) return undefined;
        throw thrown;
      }
    }
    return undefined;
  }
}

/** Merges two encoded, sorted lists. Gives up after `limit` edits, or at a long or unknown field. */
function findEdits(
  from: Uint8Array,
  to: Uint8Array,
  limit: number,
): { added: string[]; removed: string[] } | undefined {
  const added: string[] = [];
  const removed: string[] = [];
  let i = 0;
  let j = 0;
  while (i < from.length || j < to.length) {
    if (!isMemberOrEnd(from, i) || !isMemberOrEnd(to, j)) return undefined;
    const order = compareMembers(from, i, to, j);
    if (order < 0) removed.push(utf8.decode(from.subarray(i + HEAD_BYTES, endOf(from, i))));
    if (order > 0) added.push(utf8.decode(to.subarray(j + HEAD_BYTES, endOf(to, j))));
    if (added.length + removed.length > limit) return undefined;
    if (order <= 0) i = endOf(from, i);
    if (order >= 0) j = endOf(to, j);
  }
  return { added, removed };
}

function isMemberOrEnd(bytes: Uint8Array, at: number): boolean {
  return at === bytes.length || (bytes[at] === MEMBER_TAG && (bytes[at + 1] ?? 0x80) < 0x80);
}

function endOf(bytes: Uint8Array, at: number): number {
  return at + HEAD_BYTES + (bytes[at + 1] ?? 0);
}

/** Compares the members at two offsets in byte order. The end of a list sorts last. */
function compareMembers(a: Uint8Array, i: number, b: Uint8Array, j: number): number {
  if (i === a.length) return 1;
  if (j === b.length) return -1;
  const lengthOfA = a[i + 1] ?? 0;
  const lengthOfB = b[j + 1] ?? 0;
  const end = HEAD_BYTES + Math.min(lengthOfA, lengthOfB);
  for (let at = HEAD_BYTES; at < end; at++) {
    const order = (a[i + at] ?? 0) - (b[j + at] ?? 0);
    if (order !== 0) return order;
  }
  return lengthOfA - lengthOfB;
}
