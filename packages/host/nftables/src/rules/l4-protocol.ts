/**
 * IANA protocol numbers. Scripts use numbers because nft resolves names such as `tcp` through the
 * host's protocol database, which minimal hosts and containers lack.
 */
export const L4 = { tcp: 6, udp: 17, icmp: 1, "ipv6-icmp": 58 } as const;

/** IANA numbers of the protocols that have ports. */
export const PORT_L4 = { tcp: L4.tcp, udp: L4.udp, sctp: 132 } as const;
