/** The key `ports` of a rule or a Service, such as `[8080, 53/udp]`. It stands for entries. */
import { parseProtocolPorts } from "@ringwall/wire";
import type { EntrySpec } from "../model.ts";
import type { Cursor } from "./cursor.ts";
import { joinRanges, withDashRanges } from "./pasted-forms.ts";
import { rightForm } from "./right-forms.ts";
import { shortEntry, split } from "./short-forms.ts";

const BARE_PORTS = /^\d+(-\d+)?$/;

/** Reads the key as one entry for each protocol. */
export function readShortPorts(cursor: Cursor): EntrySpec[] | undefined {
  const noPorts = () =>
    cursor.report("ports-empty", `no ports are listed; write ${rightForm("ports")}`) ?? [];
  if (cursor.isEmpty || cursor.isEmptyList) return noPorts();
  refuseSharedProtocol(cursor, cursor.joinedItems());
  const lists = cursor.isText ? [readItems(cursor)] : cursor.list(readItems);
  return mergeEntries(lists?.flat() ?? []);
}

/** Reads one text, which may have several ports. */
function readItems(cursor: Cursor): EntrySpec[] {
  const text = cursor.paddedWord("port-spec");
  if (text === undefined) return [];
  const items = split(joinRanges(withDashRanges(text)));
  const pairs = items.slice(1).map((item, index) => [items[index] ?? "", item] as const);
  refuseSharedProtocol(cursor, pairs);
  return (items.length > 0 ? items : [text]).flatMap((item) => {
    const entry = entryOf(item);
    return typeof entry === "string" ? (cursor.report("port-spec", entry) ?? []) : [entry];
  });
}

/** Refuses `53,123/udp`, which means two UDP ports to ufw, but would begin with a TCP port here. */
function refuseSharedProtocol(cursor: Cursor, pairs: readonly (readonly [string, string])[]): void {
  for (const [first, second] of pairs) {
    const protocol = /^[\d:-]+\/(udp|sctp)$/i.exec(second)?.[1];
    if (protocol === undefined || !BARE_PORTS.test(withDashRanges(first))) continue;
    const message = `"${first}" before "${second}" could be tcp or ${protocol}; write ${first}/tcp or ${first}/${protocol}`;
    cursor.report("port-spec", message);
  }
}

/** Returns the entry of one item, or what is wrong with it. */
export function entryOf(item: string): EntrySpec | string {
  // In `[8,080]`, the comma was meant to separate thousands.
  if (/^0\d/.test(item))
    return `"${item}" begins with a zero; write a port as in ${rightForm("ports")}`;
  if (/^(any|all|\*)$/i.test(item))
    return `"${item}" could be every TCP port or every protocol; write ports: [0-65535], or entries: [any]`;
  const text = BARE_PORTS.test(item) ? `${item}/tcp` : item;
  const entry = shortEntry(text);
  if (entry !== undefined) return entry;
  const parsed = parseProtocolPorts(text);
  if (typeof parsed !== "string")
    return `"${item}" has no port; write ports: [0-65535/${item}] for all`;
  if (text.includes("/")) return parsed;
  return `"${item}" is not a port; write ports: [8080, 53/udp], or for a Service, services: [${item}]`;
}

/** Joins the ports, or the ICMP types, of each protocol. An entry for a whole protocol stays apart. */
function mergeEntries(entries: readonly EntrySpec[]): EntrySpec[] {
  const merged = new Map<string, { protocol: string; ports?: string[]; types?: string[] }>();
  for (const { protocol, ports, types } of entries) {
    const key = ports === undefined && types === undefined ? protocol : `${protocol}/`;
    const entry = merged.get(key) ?? {
      protocol,
      ...(ports && { ports: [] }),
      ...(types && { types: [] }),
    };
    entry.ports?.push(...(ports ?? []));
    entry.types?.push(...(types ?? []));
    merged.set(key, entry);
  }
  return [...merged.values()];
}

/**
 * Returns the items of `ports` that are read as exactly these entries, if there are such. Anything
 * less than that could change the id of a rule without a name.
 */
export function entriesAsPorts(entries: readonly EntrySpec[]): (string | number)[] | undefined {
  const items = entries.flatMap(({ protocol, ports, types }) => {
    if (types !== undefined) return types.map((type) => `${protocol}/${type}`);
    return ports?.map((port) => (protocol === "tcp" ? port : `${port}/${protocol}`)) ?? [protocol];
  });
  const read = items.map(entryOf).filter((entry) => typeof entry !== "string");
  const textOf = (list: readonly EntrySpec[]) =>
    JSON.stringify(list.map(({ protocol, ports, types }) => [protocol, ports, types]));
  if (items.length === 0 || textOf(mergeEntries(read)) !== textOf(entries)) return undefined;
  return items.map((item) => (/^\d+$/.test(item) ? Number(item) : item));
}
