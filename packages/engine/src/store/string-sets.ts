import { hash } from "node:crypto";
import type { WireWriter } from "@ringwall/rendered";
import type { ContentObject } from "../body-source.ts";
import { Column } from "./column.ts";
import { IntLists } from "./int-lists.ts";
import { ScratchBuffer } from "./scratch-buffer.ts";
import type { StringInterner } from "./string-interner.ts";

/** Tag of the one field of PeerSet and EndpointSet. */
const TEXT_TAG = 0x0a;

/** Selects a set's state before the current flush, or its current state. */
export type FlushPhase = "before" | "now";

/** A set's contents before the current flush. */
interface FormerSet {
  readonly members: readonly number[];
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
    for (const text of texts.sort((a, b) => this.#texts.compare(a, b))) {
      const found = this.#find(set, text);
      const place = found < 0 ? -1 - found : found;
      while (read < place) after.push(this.#lists.at(set, read++));
      if (found < 0) after.push(text);
      else read += 1;
      bytes += (found < 0 ? 1 : -1) * this.#texts.fieldBytes(text);
    }
    while (read < this.size(set)) after.push(this.#lists.at(set, read++));
    this.#put(set, after.items, after.length, bytes);
  }

  /** Digest of a set before or after the present flush, in hex. */
  digest(set: number, moment: FlushPhase = "now"): string {
    const former = moment === "before" ? this.#former.get(set) : undefined;
    if (former !== undefined) return former.digest;
    let digest = this.#digests[set];
    if (digest === undefined) {
      this.#writer.reset();
      this.#writer.byte(this.#type);
      this.#write(this.#lists.items, this.#lists.start(set), this.#lists.length(set));
      digest = hash("sha256", this.#writer.view(), "hex");
      this.#writer.reset();
      this.#digests[set] = digest;
    }
    return digest;
  }

  /** Bytes of a set before or after the present flush. */
  encode(set: number, moment: FlushPhase = "now"): Uint8Array {
    const former = moment === "before" ? this.#former.get(set) : undefined;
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
      this.#former.set(set, { members: this.#lists.toArray(set), digest });
      this.#digests[set] = undefined;
    }
    this.#lists.fill(set, texts, length);
    this.#bytes.put(set, bytes);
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
