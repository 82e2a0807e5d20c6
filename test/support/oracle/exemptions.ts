import type { EntrySpec } from "@ringwall/policy";
import { covers } from "./addresses.ts";
import { nameOf, nameOfNumber, portsOf } from "./protocols.ts";

/**
 * What a host passes without a rule. Each entry is `PROTOCOL[/PORT[-PORT]][@PREFIX]`, and only those of
 * the two absolute lists have a prefix.
 */
export interface Exemptions {
  readonly alwaysAccept?: readonly string[];
  readonly alwaysSend?: readonly string[];
  readonly fallback?: readonly string[];
  readonly fallbackSend?: readonly string[];
}

/** True if one of the entries covers a protocol number, a port and the address of the other end. */
export function exempts(
  entries: readonly string[] | undefined,
  protocol: number,
  port: number,
  peer: string,
): boolean {
  return (entries ?? []).some((entry) => {
    const [traffic = "", prefix] = entry.split("@");
    const [name, first, last = first] = traffic.split(/\/|(?<=\d)-/);
    return (
      (name === "any" || name === nameOfNumber(protocol)) &&
      (first === undefined || (Number(first) <= port && port <= Number(last))) &&
      (prefix === undefined || covers(prefix, peer))
    );
  });
}

/** True if a rule's entries list a port. They list none if one of them is for the whole protocol. */
export function listsPort(entries: readonly EntrySpec[], protocol: number, port: number): boolean {
  const lists = entries.filter((entry) => nameOf(entry) === nameOfNumber(protocol)).map(portsOf);
  return (
    !lists.includes(undefined) &&
    lists.some((ranges) => ranges?.some(({ start, end }) => start <= port && port <= end))
  );
}
