/** A connection as the kernel tracks it. */
import type { ConntrackLabel } from "../rules/conntrack-labels.ts";

/** The addresses and ports in the packets that one end of a connection sends, before any NAT. */
export interface Tuple {
  readonly source: string;
  /** Both ports are 0 for a protocol without ports, except that GRE has its keys here. */
  readonly sourcePort: number;
  readonly destination: string;
  readonly destinationPort: number;
}

/** The fields that take the place of ports in an ICMP or ICMPv6 request. */
export interface IcmpRequest {
  readonly id: number;
  readonly type: number;
  readonly code: number;
}

export interface ConntrackEntry {
  /** The IP protocol number. */
  readonly protocol: number;
  readonly original: Tuple;
  readonly reply: Tuple;
  readonly icmp: IcmpRequest | undefined;
  /** The bits of `CONNTRACK_STATUS`, and others. */
  readonly status: number;
  /** One of `TCP_STATE`, or another state. It is 0 for other protocols. */
  readonly tcpState: number;
  /** The labels 96 to 127, which include all of Ringwall's. Read them with `hasLabel`. */
  readonly labels: number;
  /** The zone of the original direction. */
  readonly zone: number;
  /** A hash of the original tuple and of the entry's place in the kernel's memory. */
  readonly id: number;
}

/** From linux/netfilter/nf_conntrack_common.h. */
export const CONNTRACK_STATUS = { expected: 0x1, seenReply: 0x2, sourceNat: 0x10 } as const;

/** From linux/netfilter/nf_conntrack_tcp.h. */
export const TCP_STATE = {
  synSent: 1,
  synReceived: 2,
  established: 3,
  closeWait: 5,
  lastAck: 6,
  timeWait: 7,
} as const;

export const FIRST_LABEL_BIT = 96;

export function hasLabel(
  { labels }: Pick<ConntrackEntry, "labels">,
  { bit }: ConntrackLabel,
): boolean {
  return (labels & (1 << (bit - FIRST_LABEL_BIT))) !== 0;
}

/** True for a TCP connection that can carry data. */
export function isOpenTcp({ tcpState }: ConntrackEntry): boolean {
  return tcpState >= TCP_STATE.synReceived && tcpState <= TCP_STATE.closeWait;
}

/** True once the callee has sent a packet. */
export function isAnswered({ status }: ConntrackEntry): boolean {
  return (status & CONNTRACK_STATUS.seenReply) !== 0;
}

/** True if the connection ends at another address or port than its caller has dialled. */
export function isRedirected({ original, reply }: ConntrackEntry): boolean {
  return original.destination !== reply.source || original.destinationPort !== reply.sourcePort;
}
