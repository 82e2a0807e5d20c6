import { Protocol } from "@ringwall/wire";
import { L4 } from "./l4-protocol.ts";
import { isJsonObject } from "./live-table.ts";
import { DENIED_SETS, TABLE } from "./ruleset.ts";

/** Packets of one flow that no rule allows. */
export interface DeniedFlow {
  readonly source: string;
  /** Unspecified for a protocol other than TCP, UDP and ICMP. */
  readonly protocol: Protocol;
  /** The IP protocol number, present if `protocol` is unspecified. */
  readonly ipProtocol?: number;
  /** 0 where the protocol has no ports. */
  readonly port: number;
  readonly packets: bigint;
}

/**
 * Arguments of the nft commands whose output `readDenied` parses. There is one command per set,
 * because nft 1.0 finds only the last set when one invocation names several.
 */
export const DENIED_LISTINGS: readonly (readonly string[])[] = Object.values(DENIED_SETS).map(
  (name) => ["-n", "list", "set", ...TABLE.split(" "), name],
);

/** Parses nft's JSON listings of the denied sets. Returns the flows, newest last. */
export function readDenied(listings: readonly string[]): readonly DeniedFlow[] {
  const found: { readonly denied: DeniedFlow; readonly left: number }[] = [];
  for (const listing of listings) {
    const document: unknown = JSON.parse(listing);
    const entries =
      isJsonObject(document) && Array.isArray(document.nftables) ? document.nftables : [];
    for (const entry of entries) {
      const set = isJsonObject(entry) ? entry.set : undefined;
      for (const member of isJsonObject(set) && Array.isArray(set.elem) ? set.elem : []) {
        const elem = isJsonObject(member) ? member.elem : undefined;
        const denied = isJsonObject(elem) ? readMember(elem) : undefined;
        if (denied !== undefined && isJsonObject(elem)) {
          found.push({ denied, left: typeof elem.expires === "number" ? elem.expires : 0 });
        }
      }
    }
  }
  // An entry expires an hour after its last packet, so the newest has the most time left.
  return found.sort((a, b) => a.left - b.left).map(({ denied }) => denied);
}

function readMember(elem: Readonly<Record<string, unknown>>): DeniedFlow | undefined {
  const { val, counter } = elem;
  const parts: unknown = isJsonObject(val) ? val.concat : undefined;
  if (!Array.isArray(parts)) return undefined;
  const [source, ipProtocol, port]: readonly unknown[] = parts;
  // With -n, nft prints protocols as numbers even on a host that has a protocol database.
  if (typeof source !== "string" || typeof ipProtocol !== "number") return undefined;
  const protocol = protocolOf(ipProtocol);
  const packets = isJsonObject(counter) ? counter.packets : 0;
  return {
    source,
    protocol,
    ...(protocol === Protocol.UNSPECIFIED && { ipProtocol }),
    port: typeof port === "number" ? port : 0,
    packets: BigInt(typeof packets === "number" ? packets : 0),
  };
}

function protocolOf(ipProtocol: number): Protocol {
  switch (ipProtocol) {
    case L4.tcp:
      return Protocol.TCP;
    case L4.udp:
      return Protocol.UDP;
    case L4.icmp:
    case L4["ipv6-icmp"]:
      return Protocol.ICMP;
    default:
      return Protocol.UNSPECIFIED;
  }
}
