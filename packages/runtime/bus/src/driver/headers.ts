import { type MsgHdrs, MsgHdrsImpl } from "@nats-io/nats-core";
import type { Headers } from "@ringwall/actor";
import { HEADER } from "@ringwall/streams";

const VERSION = "NATS/1.0";
const STATUS = /^NATS\/1\.0 +(\d+)(.*)/;
const LINE_BREAK = /[\r\n]/;
const NONE: Headers = Object.freeze({});

const utf8 = new TextDecoder();

interface HeadersOption {
  readonly headers?: MsgHdrs;
}

/** Builds the headers that carry a traceparent on a core NATS message. */
export function traceHeaders(trace: string): MsgHdrs | undefined {
  return toWire({ [HEADER.trace]: trace }).headers;
}

/** Builds the NATS client's `headers` option. Leaves it out if no header has a value. */
export function toWire(plain: Readonly<Record<string, string | undefined>>): HeadersOption {
  return linesToWire(headerLines(plain));
}

/** Builds the NATS client's `headers` option from the output of `headerLines`. */
export function linesToWire(lines: string): HeadersOption {
  return lines === "" ? {} : { headers: new PreformattedHeaders(lines) };
}

/** Formats headers as wire lines. Throws RangeError if a value contains a line break. */
export function headerLines(plain: Readonly<Record<string, string | undefined>> = NONE): string {
  let lines = "";
  for (const name in plain) {
    const value = plain[name];
    if (value === undefined) continue;
    if (LINE_BREAK.test(value)) throw new RangeError(`header ${name} has more than one line`);
    lines += `${name}: ${value}\r\n`;
  }
  return lines;
}

/** Preformatted, send-only headers. Lookups and additions do not work on them. */
class PreformattedHeaders extends MsgHdrsImpl {
  readonly #lines: string;

  constructor(lines: string) {
    super();
    this.#lines = lines;
  }

  override encode(): Uint8Array {
    return Buffer.from(`${VERSION}\r\n${this.#lines}\r\n`);
  }
}

/**
 * Parses headers, keeping the first value of each name. Must never throw: the server forwards any
 * bytes that a host sends, and an exception during delivery stops the read loop of the whole
 * connection.
 */
export function decodeHeaders(bytes: Uint8Array): MsgHdrsImpl {
  const text = utf8.decode(bytes);
  let end = text.indexOf("\r\n");
  const status = end === VERSION.length ? null : STATUS.exec(text);
  const read = new MsgHdrsImpl(Number(status?.[1] ?? 0), status?.[2]?.trim());
  while (end >= 0) {
    const start = end + 2;
    end = text.indexOf("\r\n", start);
    const line = end < 0 ? "" : text.slice(start, end);
    const colon = line.indexOf(":");
    // Skip lines with a stray CR or LF: a value such as a traceparent may be forwarded, and
    // `headerLines` would throw on it.
    if (colon < 1 || LINE_BREAK.test(line)) continue;
    const name = line.slice(0, colon);
    if (!read.headers.has(name)) read.headers.set(name, [line.slice(colon + 1).trim()]);
  }
  return read;
}

/** Converts the NATS client's headers to a plain object with the first value of each name. */
export function fromWire(wire: MsgHdrs | undefined): Headers {
  if (wire === undefined) return NONE;
  const plain: Record<string, string> = {};
  for (const [name, values] of wire) plain[name] = values[0] ?? "";
  return plain;
}
