/**
 * Readers of values that people write in several ways. Each returns what the long form would give,
 * so the spelling does not change a rule's id. A value that is valid as it is stays untouched,
 * because stored rule ids are derived from its text.
 */
import { LabelsError, parseWildcardSelector } from "@ringwall/labels";
import {
  Protocol,
  parseProtocol,
  parseProtocolPorts,
  protocolHasPorts,
  protocolName,
} from "@ringwall/wire";
import { emptyListMessage } from "../admission/empty-lists.ts";
import { isAddress } from "../cidr.ts";
import type { EntrySpec, SelectorSpec } from "../model.ts";
import { parsePorts } from "../ports.ts";
import type { Cursor, Reader } from "./cursor.ts";
import { withDashRanges } from "./pasted-forms.ts";

const SEPARATORS = /[\s,;]+/;

/** A number with a leading zero after a separator may be part of a larger one, as in `8,080`. */
const THOUSANDS = /\d[\s,]0\d\d\b/;

/** Reads a list, or one text with its items separated by commas. */
export function listOrText(
  read: Reader<string>,
  complete = (item: string) => item,
): Reader<string[]> {
  return (cursor) => {
    const items = cursor.isText ? split(cursor.text() ?? "") : [];
    return (items.length > 0 ? items : cursor.list(read))?.map(complete);
  };
}

/** Splits a text at commas, semicolons and white space. */
export function split(text: string): string[] {
  return text.split(SEPARATORS).filter((item) => item !== "");
}

/** Reads a selector such as `role=web|api env!=lab`. Admission decides where the term `*` is allowed. */
export function readSelectorText(cursor: Cursor): SelectorSpec | undefined {
  try {
    return parseWildcardSelector(cursor.text() ?? "");
  } catch (error) {
    if (error instanceof LabelsError) return cursor.report("selector-syntax", error.message);
    throw error;
  }
}

/** Turns a bare address into a host prefix. */
export function completePrefix(text: string): string {
  const address = text.trim();
  return isAddress(address) ? `${address}/${address.includes(":") ? 128 : 32}` : text;
}

/** Reads `[80, 443]`, `443`, `"80,443"` or `[443/tcp]`. `protocol` is that of the entry. */
export function readPorts(cursor: Cursor, protocol: string): string[] | undefined {
  if (cursor.isEmpty) return cursor.report("ports-empty", emptyListMessage("ports"));
  const read = (item: Cursor) => {
    const text = item.paddedWord("port-spec");
    return text === undefined ? undefined : splitPorts(withDashRanges(text), protocol);
  };
  return cursor.isText ? read(cursor) : cursor.list(read)?.flat();
}

/** Returns `text` itself unless all of its parts are ports, so that admission reports it as typed. */
function splitPorts(text: string, protocol: string): string[] {
  if (parsePorts(text) !== "port-spec" || THOUSANDS.test(text)) return [text];
  const parts = text.split("-").map((part) => part.trim());
  const ports = split(parts.join("-")).map((item) => {
    const entry = shortEntry(item);
    const isOwn = entry !== undefined && parseProtocol(entry.protocol) === parseProtocol(protocol);
    return (isOwn ? entry.ports?.[0] : undefined) ?? item;
  });
  return ports.length > 0 && ports.every((each) => parsePorts(each) !== "port-spec")
    ? ports
    : [text];
}

/**
 * Parses an entry written as `tcp/22`, `22/tcp`, `icmp` or `icmp/echo-request`. A bare `tcp` or `22`
 * is refused, because the other half may have been forgotten.
 */
export function shortEntry(text: string): EntrySpec | undefined {
  const parsed = parsePorts(text) === "port-spec" ? parseProtocolPorts(text) : "";
  if (typeof parsed === "string") return undefined;
  const protocol = protocolName(parsed.protocol);
  const [range] = parsed.ports;
  if (range === undefined) return protocolHasPorts(parsed.protocol) ? undefined : { protocol };
  if (parsed.protocol === Protocol.ICMP) {
    const [first = "", second = ""] = text.split("/").map((part) => part.trim());
    return { protocol, types: [/^\d/.test(second) || !/^\d/.test(first) ? second : first] };
  }
  const { start, end } = range;
  return { protocol, ports: [start === end ? `${start}` : `${start}-${end}`] };
}
