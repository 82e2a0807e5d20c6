import { type MsgHdrs, MsgHdrsImpl } from "@nats-io/nats-core";
import type { Headers } from "@ringwall/actor";
import { HEADER } from "@ringwall/logs";

const VERSION = "NATS/1.0";
const STATUS = /^NATS\/1\.0 +(\d+)(.*)/;
const LINE_BREAK = /[\r\n]/;
const NONE: Headers = Object.freeze({});

const utf8 = new TextDecoder();

interface HeadersOption {
  readonly headers?: MsgHdrs;
}

/** Headers of a core message that belongs to a trace. */
export function traceHeaders(trace: string): MsgHdrs | undefined {
  return toWire({ [HEADER.trace]: trace }).headers;
}

/** The option of the client library that sends headers, if any of them has a value. */
export function toWire(plain: Readonly<Record<string, string | undefined>>): HeadersOption {
  return linesToWire(headerLines(plain));
}

/** The same for what `headerLines` gave. */
export function linesToWire(lines: string): HeadersOption {
  return lines === "" ? {} : { headers: new WrittenHeaders(lines) };
}

/** Headers as they are sent; throws RangeError for a value of several lines. */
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

/** Headers that are only sent: nothing can be looked up in them, or added. */
class WrittenHeaders extends MsgHdrsImpl {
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
 * Reads headers, the first value of each name, and never throws: the server passes on whatever a host
 * sends, and what is thrown while a message is delivered ends the reading of its whole connection.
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
    // A value may be sent on, as a trace is.
    if (colon < 1 || LINE_BREAK.test(line)) continue;
    const name = line.slice(0, colon);
    if (!read.headers.has(name)) read.headers.set(name, [line.slice(colon + 1).trim()]);
  }
  return read;
}

/** Headers as reducers see them: the first value of each name. */
export function fromWire(wire: MsgHdrs | undefined): Headers {
  if (wire === undefined) return NONE;
  const plain: Record<string, string> = {};
  for (const [name, values] of wire) plain[name] = values[0] ?? "";
  return plain;
}
