const LENGTH_BYTES = 2;
const MAX_EARLY_SEGMENTS = 64;

/** Joins the TCP segments of one direction, and splits them into DNS messages (RFC 1035 §4.2.2). */
export class MessageStream {
  readonly #limit: number;
  #next: number;
  #partial = Buffer.alloc(0);
  #early: { readonly sequence: number; readonly bytes: Buffer }[] = [];

  /** The stream keeps at most `limit` bytes between segments. It stalls if it needs more. */
  constructor(firstSequence: number, limit: number) {
    this.#next = firstSequence;
    this.#limit = limit;
  }

  /** True if all bytes before `sequence` have arrived. */
  hasReached(sequence: number): boolean {
    return this.#distanceTo(sequence) <= 0;
  }

  /** Returns the messages that the segment completes. */
  push(sequence: number, bytes: Buffer): Buffer[] {
    if (bytes.length === 0) return [];
    if (!this.hasReached(sequence)) {
      this.#keepEarly(sequence, bytes);
      return [];
    }
    const parts: Buffer[] = [this.#partial];
    for (const segment of [{ sequence, bytes }, ...this.#early.splice(0)]) {
      if (this.hasReached(segment.sequence)) {
        const unseen = segment.bytes.subarray(-this.#distanceTo(segment.sequence));
        parts.push(unseen);
        this.#next += unseen.length;
      } else {
        this.#early.push(segment);
      }
    }
    return this.#split(Buffer.concat(parts));
  }

  #split(bytes: Buffer): Buffer[] {
    const messages: Buffer[] = [];
    let rest = bytes;
    while (rest.length >= LENGTH_BYTES && rest.length >= LENGTH_BYTES + rest.readUInt16BE(0)) {
      const end = LENGTH_BYTES + rest.readUInt16BE(0);
      messages.push(rest.subarray(LENGTH_BYTES, end));
      rest = rest.subarray(end);
    }
    this.#partial = copyOf(rest.subarray(0, this.#limit));
    this.#next -= rest.length - this.#partial.length;
    return messages;
  }

  #keepEarly(sequence: number, bytes: Buffer): void {
    const kept = this.#early.reduce((sum, each) => sum + each.bytes.length, this.#partial.length);
    if (kept + bytes.length > this.#limit || this.#early.length === MAX_EARLY_SEGMENTS) return;
    this.#early.push({ sequence, bytes: copyOf(bytes) });
    this.#early.sort((a, b) => (a.sequence - b.sequence) | 0);
  }

  /** Sequence numbers wrap at 32 bits. */
  #distanceTo(sequence: number): number {
    return (sequence - this.#next) | 0;
  }
}

/** A view, or a copy in Node's pool, would keep a much larger buffer alive. */
function copyOf(bytes: Buffer): Buffer<ArrayBuffer> {
  return Buffer.from(new Uint8Array(bytes).buffer);
}
