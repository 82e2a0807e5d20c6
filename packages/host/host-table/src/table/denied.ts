import { isJsonObject } from "@ringwall/nftables";
import { Protocol, protocolOfIpNumber } from "@ringwall/wire";

/** Packets of one flow that no rule allows. */
export interface DeniedFlow {
  /** The peer's address: the destination of an outbound flow. */
  readonly source: string;
  /** Unspecified for a protocol other than ICMP that is recorded without a port. */
  readonly protocol: Protocol;
  /** The IP protocol number, present if `protocol` is unspecified. */
  readonly ipProtocol?: number;
  /** 0 where the protocol has no ports. */
  readonly port: number;
  readonly packets: bigint;
}

/** Parses the listed elements of the denied sets. Returns the flows, newest last. */
export function readDenied(members: readonly unknown[]): readonly DeniedFlow[] {
  const found = members.flatMap((member) => {
    const elem = isJsonObject(member) && isJsonObject(member.elem) ? member.elem : {};
    const denied = readMember(elem);
    const left = typeof elem.expires === "number" ? elem.expires : 0;
    return denied === undefined ? [] : { denied, left };
  });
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
  const named = protocolOfIpNumber(ipProtocol);
  const protocol = named === Protocol.ICMP || port !== undefined ? named : Protocol.UNSPECIFIED;
  const packets = isJsonObject(counter) ? counter.packets : 0;
  return {
    source,
    protocol,
    ...(protocol === Protocol.UNSPECIFIED && { ipProtocol }),
    port: typeof port === "number" ? port : 0,
    packets: BigInt(typeof packets === "number" ? packets : 0),
  };
}
