import { hash } from "node:crypto";
import type { WireWriter } from "@ringwall/rendered";
import type { ContentObject } from "../body-source.ts";
import { Column } from "./column.ts";
import { IntLists } from "./int-lists.ts";
import { ScratchBuffer } from "./scratch-buffer.ts";
import type { StringInterner } from "./string-interner.ts";

/** Tag of the one field of PeerSet and EndpointSet. */
const TEXT_TAG = 0x0a;

/** The bytes of sets with this many members are kept and patched, for at most `KEPT_SETS` sets. */
const LARGE_SET = 1_000;
const KEPT_SETS = 32;

/** Selects a set's state before the current flush, or its current state. */
export type FlushPhase = "before" | "now";

/** A set's contents before the current flush. */
interface FormerSet {
  readonly members: ArrayLike<number>;
  readonly digest: string;
}

/** Options of `StringSets`. */
interface StringSetsOptions {
  /** Domain-separation byte that precedes a set when it is hashed. */
  readonly type: number;
  readonly texts: StringInterner;
  readonly writer: WireWriter;
}

/**
 * Sorted sets of interned strings, identified by small integers. A set changes at most once per
 * flush and retains its previous contents. Digests are computed lazily.
 */
export class StringSets {
  readonly #type: number;
  readonly #texts: StringInterner;
  readonly #writer: WireWriter;
  readonly #lists = new IntLists();
  /** Encoded size of each set, in bytes. */
  readonly #bytes = new Column();
  /** Cached digest of each set. */
  readonly #digests: (string | undefined)[] = [];
  readonly #former = new Map<number, FormerSet>();
  /** The type byte and the encoding of the large sets that changed last. Never modified in place. */
  readonly #encoded = new Map<number, Uint8Array>();
  readonly #toggled = new ScratchBuffer();

  constructor({ type, texts, writer }: StringSetsOptions) {
    this.#type = type;
    this.#texts = texts;
    this.#writer = writer;
  }

  size(set: number): number {
    return this.#lists.length(set);
  }

  /** Returns a set's encoded size in bytes. */
  bytes(set: number): number {
    return this.#bytes.at(set);
  }

  /** Returns the encoded size of the largest set that was in use and changed in this flush. */
  largestChange(): number {
    let largest = 0;
    for (const set of this.#former.keys()) largest = Math.max(largest, this.bytes(set));
    return largest;
  }

  /** Returns a set's members in byte order. */
  members(set: number): readonly number[] {
    return this.#lists.toArray(set);
  }

  /** True if a text is in a set. */
  has(set: number, text: number): boolean {
    return this.#find(set, text) >= 0;
  }

  /**
   * Replaces a set's members with `texts`, which must be in byte order. False if nothing changed.
   */
  fill(set: number, texts: ArrayLike<number>, length = texts.length): boolean {
    if (this.#consistsOf(set, texts, length)) return false;
    let bytes = 0;
    for (let index = 0; index < length; index++) bytes += this.#texts.fieldBytes(texts[index] ?? 0);
    this.#put(set, texts, length, bytes);
    return true;
  }

  /** Toggles each of `texts`: removes it if it is in the set, otherwise inserts it. */
  toggle(set: number, texts: number[]): void {
    const after = this.#toggled;
    after.clear();
    let bytes = this.bytes(set);
    let read = 0;
    const { items } = this.#lists;
    const start = this.#lists.start(set);
    const size = this.size(set);
    for (const text of texts.sort((a, b) => this.#texts.compare(a, b))) {
      const found = this.#find(set, text);
      const place = found < 0 ? -1 - found : found;
      while (read < place) after.push(items[start + read++] ?? 0);
      if (found < 0) after.push(text);
      else read += 1;
      bytes += (found < 0 ? 1 : -1) * this.#texts.fieldBytes(text);
    }
    while (read < size) after.push(items[start + read++] ?? 0);
    const patched = this.#patch(set, texts, bytes);
    this.#put(set, after.items, after.length, bytes);
    if (patched !== undefined) this.#keep(set, patched);
  }

  /** Digest of a set before or after the present flush, in hex. */
  digest(set: number, moment: FlushPhase = "now"): string {
    const former = moment === "before" ? this.#former.get(set) : undefined;
    if (former !== undefined) return former.digest;
    let digest = this.#digests[set];
    if (digest === undefined) {
      digest = hash("sha256", this.#encoded.get(set) ?? this.#writeTyped(set), "hex");
      this.#writer.reset();
      this.#digests[set] = digest;
    }
    return digest;
  }

  /** Bytes of a set before or after the present flush. */
  encode(set: number, moment: FlushPhase = "now"): Uint8Array {
    const former = moment === "before" ? this.#former.get(set) : undefined;
    const encoded = former === undefined ? this.#encoded.get(set) : undefined;
    if (encoded !== undefined) return encoded.subarray(1);
    this.#writer.reset();
    if (former !== undefined) this.#write(former.members, 0, former.members.length);
    else this.#write(this.#lists.items, this.#lists.start(set), this.#lists.length(set));
    return this.#writer.copy();
  }

  /** Returns a set's previous or current state as a content object. */
  object(set: number, moment: FlushPhase): ContentObject {
    return { digest: this.digest(set, moment), encode: () => this.encode(set, moment) };
  }

  /** Yields the sets whose current or previous digest is in `digests`. Scans every set. */
  *find(digests: ReadonlySet<string>): Generator<ContentObject> {
    for (const [set, { digest }] of this.#former) {
      if (digests.has(digest)) yield this.object(set, "before");
    }
    for (const [set, digest] of this.#digests.entries()) {
      if (digest !== undefined && digests.has(digest)) yield this.object(set, "now");
    }
  }

  /** Empties a set and drops its cached digest. */
  drop(set: number): void {
    this.#digests[set] = undefined;
    this.#encoded.delete(set);
    this.#lists.clear(set);
    this.#bytes.put(set, 0);
  }

  /** Discards the sets' contents from before the last flush. */
  discardPrevious(): void {
    if (this.#former.size > 0) this.#former.clear();
  }

  /** Replaces a set's members. Retains the old ones if their digest was ever computed. */
  #put(set: number, texts: ArrayLike<number>, length: number, bytes: number): void {
    // Grow without holes: a write far past the end turns a V8 array into a slow dictionary.
    while (this.#digests.length <= set) this.#digests.push(undefined);
    const digest = this.#digests[set];
    if (digest !== undefined) {
      const [start, size] = [this.#lists.start(set), this.size(set)];
      // A typed array is faster to fill, but slower to allocate.
      const members =
        size < LARGE_SET ? this.#lists.toArray(set) : this.#lists.items.slice(start, start + size);
      this.#former.set(set, { members, digest });
      this.#digests[set] = undefined;
    }
    this.#encoded.delete(set);
    this.#lists.fill(set, texts, length);
    this.#bytes.put(set, bytes);
  }

  /** Returns the type byte and a set's encoding, which are valid until the writer is used again. */
  #writeTyped(set: number): Uint8Array {
    this.#writer.reset();
    this.#writer.byte(this.#type);
    this.#write(this.#lists.items, this.#lists.start(set), this.size(set));
    if (this.size(set) >= LARGE_SET && this.#former.has(set))
      this.#keep(set, this.#writer.view().slice());
    return this.#writer.view();
  }

  #keep(set: number, encoded: Uint8Array): void {
    const [oldest = set] = this.#encoded.set(set, encoded).keys();
    if (this.#encoded.size > KEPT_SETS) this.#encoded.delete(oldest);
  }

  /** Returns a set's kept bytes, if any, with the sorted `texts` toggled. `bytes` is its new size. */
  #patch(set: number, texts: readonly number[], bytes: number): Uint8Array | undefined {
    const before = this.#encoded.get(set);
    if (before === undefined) return undefined;
    const after = new Uint8Array(1 + bytes);
    let written = 0;
    const append = (part: Uint8Array) => {
      after.set(part, written);
      written += part.length;
    };
    // The member at `index` begins at `offset`.
    let index = 0;
    let offset = 1;
    let copied = 0;
    for (const text of texts) {
      const found = this.#find(set, text);
      for (const place = found < 0 ? -1 - found : found; index < place; index++) {
        const length = before[offset + 1] ?? 0;
        offset += length < 0x80 ? 2 + length : this.#texts.fieldBytes(this.#lists.at(set, index));
      }
      append(before.subarray(copied, offset));
      copied = found < 0 ? offset : offset + this.#texts.fieldBytes(text);
      if (found >= 0) continue;
      this.#writer.reset();
      this.#texts.writeField(text, TEXT_TAG, this.#writer);
      append(this.#writer.view());
    }
    append(before.subarray(copied));
    return after;
  }

  #consistsOf(set: number, texts: ArrayLike<number>, length: number): boolean {
    let index = this.#lists.length(set) === length ? 0 : -1;
    while (index >= 0 && index < length) {
      index = this.#lists.at(set, index) === texts[index] ? index + 1 : -1;
    }
    return index >= 0;
  }

  /** Binary search. Returns the index of `text`, or `-1 - insertionPoint` if it is absent. */
  #find(set: number, text: number): number {
    const { items } = this.#lists;
    const start = this.#lists.start(set);
    let low = 0;
    let high = this.#lists.length(set);
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order = this.#texts.compare(items[start + middle] ?? 0, text);
      if (order === 0) return middle;
      if (order < 0) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return -1 - low;
  }

  #write(texts: ArrayLike<number>, start: number, length: number): void {
    for (let index = start; index < start + length; index++) {
      this.#texts.writeField(texts[index] ?? 0, TEXT_TAG, this.#writer);
    }
  }
}
