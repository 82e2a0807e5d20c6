const LINE_END = Buffer.from("\r\n");

/**
 * Splits one direction of a NATS connection into protocol messages, so that single ones can be dropped.
 */
export class Frames {
  readonly #keeps: (frame: Buffer) => boolean;
  #rest: Buffer = Buffer.alloc(0);

  /** `keeps` decides whether each complete message is forwarded. */
  constructor(keeps: (frame: Buffer) => boolean) {
    this.#keeps = keeps;
  }

  /** Consumes bytes and returns those to forward. An incomplete message is buffered. */
  pass(bytes: Buffer): Buffer {
    let rest = this.#rest.length === 0 ? bytes : Buffer.concat([this.#rest, bytes]);
    const kept: Buffer[] = [];
    for (let length = frameLength(rest); length !== undefined; length = frameLength(rest)) {
      const frame = rest.subarray(0, length);
      if (this.#keeps(frame)) kept.push(frame);
      rest = rest.subarray(length);
    }
    this.#rest = rest;
    return Buffer.concat(kept);
  }
}

/** Returns the length of the first message, or undefined if it is incomplete. */
function frameLength(bytes: Buffer): number | undefined {
  const end = bytes.indexOf(LINE_END);
  if (end < 0) return undefined;
  const line = bytes.toString("latin1", 0, end);
  const payload = /^H?(MSG|PUB) /.test(line)
    ? Number(line.slice(line.lastIndexOf(" ") + 1)) + 2
    : 0;
  const length = end + 2 + payload;
  return bytes.length < length ? undefined : length;
}
