/** Lets a guest renew and release its lease by unicast, without giving it a way around its rules. */
import {
  type Chain,
  DHCP_RENEWALS,
  type DynamicSet,
  FAMILIES,
  regularChain,
} from "@ringwall/nftables";

const SENDERS = { ip: "renewals4", ip6: "renewals6" } as const;
const RATE = "limit rate 6/minute burst 10 packets";

/** Holds the rate limit of each guest address. */
export const RENEWAL_SETS: readonly DynamicSet[] = FAMILIES.map((family) => ({
  name: SENDERS[family],
  declaration: `set ${SENDERS[family]} { typeof ${family} saddr; size 4096; flags dynamic, timeout; timeout 2m; }`,
}));

/** Must run before the connection is labelled. Otherwise one answer would admit all later packets. */
export const RENEWAL_CHAIN: Chain = regularChain(
  "renewals",
  FAMILIES.map(
    (family) =>
      `${DHCP_RENEWALS[family]} update @${SENDERS[family]} { ${family} saddr ${RATE} } accept comment "DHCP renewal"`,
  ),
);

/** Anyone may send to a guest's DHCP client, so these packets do not pass as replies. */
export const FROM_DHCP_CLIENT: readonly string[] = [
  "udp sport 68 udp dport 67",
  "udp sport 546 udp dport 547",
];
