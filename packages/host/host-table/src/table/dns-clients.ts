/** Lets untracked DNS answers past the outbound rules, but only to clients whose queries were admitted. */

import {
  AFTER_IPVS,
  type Chain,
  type DynamicSet,
  FAMILIES,
  UNTRACKED_DNS_ANSWERS,
  UNTRACKED_DNS_QUERY,
} from "@ringwall/nftables";

const SETS = { ip: "dns_clients4", ip6: "dns_clients6" } as const;
const MAX_CLIENTS = 16_384;
/** Longer than a DNS server waits for its upstream, or keeps an idle connection. */
const TIMEOUT_S = 120;

/** Pairs of client and server address. They have no ports, so that one client cannot fill a set. */
export const DNS_CLIENT_SETS: readonly DynamicSet[] = FAMILIES.map((family) => ({
  name: SETS[family],
  declaration: `set ${SETS[family]} { typeof ${family} saddr . ${family} daddr; size ${MAX_CLIENTS}; flags dynamic,timeout; timeout ${TIMEOUT_S}s; }`,
}));

/** Fills the sets. It runs after the host's inbound rules and the guests' outbound rules. */
export const DNS_QUERY_CHAIN: Chain = {
  name: "dns_queries",
  hook: `type filter hook input priority ${AFTER_IPVS + 1}; policy accept;`,
  rules: FAMILIES.map(
    (family) =>
      `${UNTRACKED_DNS_QUERY} update @${SETS[family]} { ${family} saddr . ${family} daddr } comment "note clients"`,
  ),
};

/** The rules of the output chain that accept the answers. */
export const DNS_ANSWER_RULES: readonly string[] = FAMILIES.flatMap((family) =>
  Object.values(UNTRACKED_DNS_ANSWERS).map(
    (match) =>
      `${match} ${family} daddr . ${family} saddr @${SETS[family]} counter accept comment "always sent: DNS answers"`,
  ),
);
