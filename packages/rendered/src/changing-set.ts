import { WireWriter } from "./wire-writer.ts";

/** A buffer larger than this is released after use. */
const KEPT_BYTES = 4 * 1024 * 1024;
/** Size of the tag and length that precede a string shorter than 128 bytes. */
const HEAD_BYTES = 2;

/**
 * Incremental protobuf encoder for a repeated string field. It reuses the bytes of the prefix and
 * suffix that a list shares with the previous list, and encodes only the strings in between.
 */
export class ChangingSet {
  readonly #writer = new WireWriter();
  readonly #tag: number;
  /**
   * The list that the previous `write` encoded into `#bytes`. Empty if those bytes cannot be reused,
   * because a string was long or not ASCII, or the buffer was released.
   */
  #texts: readonly string[] = [];
  #bytes = new Uint8Array(0);
  #length = 0;

  constructor(tag: number) {
    this.#tag = tag;
  }

  /**
   * Returns the byte `first` followed by the encoded strings. The next call invalidates the view.
   */
  write(first: number, texts: readonly string[]): Uint8Array {
    const { head, tail, headBytes, tailBytes } = this.#shared(texts);
    const rest = texts.slice(head, texts.length - tail);
    this.#writer.reset();
    this.#writer.texts(this.#tag, rest);
    const written = this.#writer.view();
    const length = 1 + headBytes + written.length + tailBytes;
    this.#reserve(length);
    this.#bytes.copyWithin(length - tailBytes, this.#length - tailBytes, this.#length);
    this.#bytes.set(written, 1 + headBytes);
    this.#bytes[0] = first;
    this.#length = length;
    const isPlain = written.length === rest.reduce((sum, text) => sum + bytesOf(text), 0);
    this.#texts = isPlain && length <= KEPT_BYTES ? texts : [];
    const view = this.#bytes.subarray(0, length);
    if (length > KEPT_BYTES) this.#bytes = new Uint8Array(0);
    return view;
  }

  #shared(texts: readonly string[]) {
    const before = this.#texts;
    const limit = Math.min(before.length, texts.length);
    let head = 0;
    let headBytes = 0;
    for (; head < limit && before[head] === texts[head]; head += 1) {
      headBytes += bytesOf(texts[head] ?? "");
    }
    let tail = 0;
    let tailBytes = 0;
    for (; tail < limit - head; tail += 1) {
      const text = texts[texts.length - 1 - tail] ?? "";
      if (before[before.length - 1 - tail] !== text) break;
      tailBytes += bytesOf(text);
    }
    return { head, tail, headBytes, tailBytes };
  }

  #reserve(length: number): void {
    if (length <= this.#bytes.length) return;
    const larger = new Uint8Array(Math.ceil(length * 1.25));
    larger.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = larger;
  }
}

/** Encoded size of an ASCII string shorter than 128 characters. Any other string takes more. */
function bytesOf(text: string): number {
  return HEAD_BYTES + text.length;
}
