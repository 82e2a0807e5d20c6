/** A peer written as text, such as `role=web`, `10.20.0.0/16` or `domain:api.example.com`. */
import { formatSelector, isEveryWorkload } from "@ringwall/labels";
import { isAddress } from "../cidr.ts";
import type { PeerSpec } from "../model.ts";
import { DOMAIN_PREFIX, parseNamedDestination } from "../named-destination.ts";
import type { Cursor } from "./cursor.ts";
import { completePrefix, readSelectorText } from "./short-forms.ts";

/** Begins with an address. Admission checks the rest, as it does for the key `cidr`. */
function isNetwork(text: string): boolean {
  return isAddress(text.split(/[/-]/)[0]?.trim() ?? "");
}

const isSelector = (text: string) => text.includes("=");

/** Reads a peer's text. Refuses one that could mean two things. */
export function readPeerText(cursor: Cursor): PeerSpec | undefined {
  const text = cursor.paddedWord("peer-shape")?.trim();
  if (text === undefined) return undefined;
  const ambiguity = ambiguityOf(text);
  if (ambiguity !== undefined) return cursor.report("peer-shape", `"${text}" ${ambiguity}`);
  if (text.startsWith(DOMAIN_PREFIX)) return { domain: text.slice(DOMAIN_PREFIX.length).trim() };
  if (isNetwork(text)) return { cidr: completePrefix(text) };
  const workloads = readSelectorText(cursor);
  return workloads && { workloads };
}

function ambiguityOf(text: string): string | undefined {
  if (text.includes(","))
    return "could be one peer or several; write [a=b c=d] for both labels, or [a=b, c=d] for either";
  if (text.startsWith(DOMAIN_PREFIX) || isNetwork(text) || isSelector(text)) return undefined;
  if (/^(\*|any|all|everyone)$/i.test(text))
    return 'could be every workload or every address; write { workloads: "*" }, or 0.0.0.0/0 and ::/0';
  if (parseNamedDestination(text) !== undefined)
    return `could be a domain or an address group; write ${DOMAIN_PREFIX}${text}, or { addressGroup: ${text} }`;
  if (/^[a-z][\w-]*$/i.test(text))
    return `could be a label's value or an address group; write role=${text}, or { addressGroup: ${text} }`;
  return "is not a selector or a network; write role=web, or 10.20.0.0/16";
}

/**
 * Refuses `[role=web,env=prod]`. For kubectl, that selects the workloads with both labels. YAML
 * makes it two peers, which would admit all of `env=prod`.
 */
export function refuseJoinedSelectors(cursor: Cursor): void {
  const pair = cursor.joinedItems().find((texts) => texts.every(isSelector));
  if (pair === undefined) return;
  const message = `"${pair.join(",")}" could be one peer or two; write [${pair.join(" ")}] for both labels, or [${pair.join(", ")}] for either`;
  cursor.report("peer-shape", message);
}

/** Returns the text that `readPeerText` reads as this peer, if there is one. */
export function peerAsText(peer: PeerSpec): string | undefined {
  const { workloads, cidr, domain, except } = peer;
  if (except !== undefined) return undefined;
  if (workloads !== undefined)
    return isEveryWorkload(workloads) ? undefined : formatSelector(workloads);
  return domain === undefined ? cidr : `${DOMAIN_PREFIX}${domain}`;
}
