/** The numbers of conntrack's netlink messages, from linux/netfilter/nfnetlink_conntrack.h. */

export const MESSAGE = { entry: 0x100, get: 0x101, delete: 0x102 } as const;

export const FAMILY = { any: 0, ip: 2, ip6: 10 } as const;

export const ENTRY = {
  original: 1,
  reply: 2,
  status: 3,
  protocolInfo: 4,
  id: 12,
  zone: 18,
  labels: 22,
  labelMask: 23,
  filter: 25,
  statusMask: 26,
} as const;

export const TUPLE = { addresses: 1, protocol: 2, zone: 3 } as const;

export const ADDRESSES = { source4: 1, destination4: 2, source6: 3, destination6: 4 } as const;

export const PROTOCOL = {
  number: 1,
  sourcePort: 2,
  destinationPort: 3,
  icmpId: 4,
  icmpType: 5,
  icmpCode: 6,
  icmp6Id: 7,
  icmp6Type: 8,
  icmp6Code: 9,
} as const;

export const PROTOCOL_INFO = { tcp: 1 } as const;

export const TCP_INFO = { state: 1 } as const;

export const FILTER = { originalFlags: 1 } as const;

/** `CTA_FILTER_F_CTA_PROTO_NUM` in net/netfilter/nf_internals.h. */
export const FILTER_BY_PROTOCOL = 0x8;
