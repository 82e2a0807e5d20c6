import { isCanonicalIpv4, packetCidr } from "@ringwall/addresses";
import { compareBytes } from "@ringwall/byte-order";
import type { WireWriter } from "@ringwall/rendered";
import { HashSlots, smallHash } from "./hash-slots.ts";
import { IdAllocator } from "./id-allocator.ts";
import { RefCounts } from "./ref-counts.ts";
import { computeSortKey, KEYED_LENGTH, type SortKey } from "./sort-key.ts";

/** Bytes reserved per inline string, for its length and its characters. */
const STRIDE = KEYED_LENGTH + 2;
const INITIAL_ROOM = 256;

/**
 * A reference-counted string interner, optimised for IP addresses and for comparing in byte order.
 * A string that its sort key represents exactly is stored inline as a few bytes. Any other is kept
 * as a JavaScript string.
 */
export class StringInterner {
  readonly #ids = new IdAllocator();
  /** Unreferenced strings survive until `sweep`. */
  readonly #references = new RefCounts();
  #high = new Float64Array(INITIAL_ROOM);
  #low = new Float64Array(INITIAL_ROOM);
  #bytes = new Uint8Array(INITIAL_ROOM * STRIDE);
  /** The strings that are not stored inline. */
  readonly #strings = new Map<number, string>();
  readonly #byString = new Map<string, number>();
  /** Index of the inline strings, by sort key. */
  readonly #keyed = new HashSlots();
  readonly #keys: SortKey = { high: 0, low: 0, exact: false };

  /** Number of interned strings. */
  get size(): number {
    return this.#ids.size;
  }

  /** Interns the canonical form of an address or prefix and takes a reference to it. */
  holdCidr(text: string): number {
    // Fast path: nearly every input is a bare IPv4 address in canonical form.
    const route = `${text}/32`;
    return this.hold(isCanonicalIpv4(route) ? route : packetCidr(text));
  }

  /** Calls `holdCidr` for each input and returns the distinct ids, with one reference each. */
  holdCidrs(texts: readonly string[]): readonly number[] {
    if (texts.length === 1) return [this.holdCidr(texts[0] ?? "")];
    const once = new Set<number>();
    for (const text of texts) {
      const id = this.holdCidr(text);
      if (once.has(id)) this.release(id);
      once.add(id);
    }
    return [...once];
  }

  /** Interns a text and takes a reference to it. */
  hold(text: string): number {
    const keys = this.#keys;
    computeSortKey(text, keys);
    const id = keys.exact ? this.#internKeyed(text) : this.#internString(text);
    this.#references.retain(id);
    return id;
  }

  /** Drops one reference. */
  release(id: number): void {
    this.#references.release(id);
  }

  /** Frees unreferenced strings. */
  sweep(): void {
    for (const id of this.#references.takeUnused()) this.#free(id);
  }

  /**
   * Compares two interned strings in byte order. Returns a negative number, zero or a positive one.
   */
  compare(a: number, b: number): number {
    if (a === b) return 0;
    // Return only -1 or 1: the raw difference would be a heap-allocated number.
    const high = (this.#high[a] ?? 0) - (this.#high[b] ?? 0);
    if (high !== 0) return high < 0 ? -1 : 1;
    const low = (this.#low[a] ?? 0) - (this.#low[b] ?? 0);
    if (low !== 0) return low < 0 ? -1 : 1;
    return compareBytes(this.text(a), this.text(b));
  }

  text(id: number): string {
    const string = this.#strings.get(id);
    if (string !== undefined) return string;
    const start = id * STRIDE;
    return String.fromCharCode(
      ...this.#bytes.subarray(start + 1, start + 1 + (this.#bytes[start] ?? 0)),
    );
  }

  /** Bytes of one entry of a repeated text field: tag, length and text. */
  fieldBytes(id: number): number {
    const length = this.#bytes[id * STRIDE] ?? 0;
    if (length > 0) return length + 2;
    const bytes = Buffer.byteLength(this.#strings.get(id) ?? "");
    return bytes + (bytes < 128 ? 2 : bytes < 16_384 ? 3 : 4);
  }

  /** Writes one entry of a repeated text field. */
  writeField(id: number, tag: number, writer: WireWriter): void {
    const start = id * STRIDE;
    if ((this.#bytes[start] ?? 0) > 0) {
      writer.shortText(tag, this.#bytes, start);
    } else {
      writer.text(tag, this.#strings.get(id) ?? "");
    }
  }

  #internKeyed(text: string): number {
    const { high, low } = this.#keys;
    const hash = hashOf(high, low);
    for (let slot = this.#keyed.seek(hash); slot >= 0; slot = this.#keyed.seek(hash, slot)) {
      const known = this.#keyed.at(slot);
      if (this.#high[known] === high && this.#low[known] === low) return known;
    }
    const id = this.#take();
    this.#keyed.add(hash, id);
    const start = id * STRIDE;
    this.#bytes[start] = text.length;
    for (let index = 0; index < text.length; index++) {
      this.#bytes[start + 1 + index] = text.charCodeAt(index);
    }
    return id;
  }

  #internString(text: string): number {
    const known = this.#byString.get(text);
    if (known !== undefined) return known;
    const id = this.#take();
    this.#bytes[id * STRIDE] = 0;
    this.#strings.set(id, text);
    this.#byString.set(text, id);
    return id;
  }

  /** Allocates an id and stores the sort key that was just computed. */
  #take(): number {
    const id = this.#ids.allocate();
    if (id >= this.#high.length) this.#grow(this.#high.length * 2);
    this.#high[id] = this.#keys.high;
    this.#low[id] = this.#keys.low;
    return id;
  }

  #free(id: number): void {
    const string = this.#strings.get(id);
    if (string === undefined) {
      this.#keyed.remove(hashOf(this.#high[id] ?? 0, this.#low[id] ?? 0), id);
    } else {
      this.#strings.delete(id);
      this.#byString.delete(string);
    }
    this.#ids.free(id);
  }

  /** Grows the arrays and detaches the old buffers to free them at once, like `grown`. */
  #grow(room: number): void {
    const { buffer: high } = this.#high;
    const { buffer: low } = this.#low;
    const { buffer: bytes } = this.#bytes;
    this.#high = new Float64Array(room);
    this.#high.set(new Float64Array(high));
    this.#low = new Float64Array(room);
    this.#low.set(new Float64Array(low));
    this.#bytes = new Uint8Array(room * STRIDE);
    this.#bytes.set(new Uint8Array(bytes));
    for (const buffer of [high, low, bytes]) buffer.transfer?.(0);
  }
}

/** Both keys are integers below 2^50. */
function hashOf(high: number, low: number): number {
  const upper = Math.floor(high / 0x1_0000_0000);
  let hash = Math.imul(upper ^ 0x9e3779b1, 0x85ebca6b) ^ (high >>> 0);
  hash = Math.imul(hash ^ (hash >>> 15), 0xc2b2ae35) ^ (low >>> 0);
  hash = Math.imul(hash ^ (hash >>> 13), 0x27d4eb2f) ^ Math.floor(low / 0x1_0000_0000);
  hash = Math.imul(hash ^ (hash >>> 15), 0x165667b1);
  return smallHash(hash ^ (hash >>> 16));
}
