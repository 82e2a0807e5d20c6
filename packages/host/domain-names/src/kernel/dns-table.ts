/** The table that shows DNS traffic to the worker. It drops no DNS packet. */
import { formatIp, isInterfacePattern, parseIp } from "@ringwall/addresses";
import {
  baseChain,
  type Chain,
  type DynamicSet,
  FAMILIES,
  regularChain,
  type Table,
} from "@ringwall/nftables";
import { MAX_GUEST_QUERIES_PER_S } from "../limits.ts";
import { type Channel, COMMAND_MARK, FIELDS, LOG_PREFIXES, OPERATIONS } from "./commands.ts";

export const DNS_TABLE = "inet ringwall_dns";
/** The chain whose only rule queues a packet. */
export const HOLD_CHAIN = "hold";

const CLIENTS = { ip: "clients4", ip6: "clients6" } as const;
const WATCHED = { ip: "watched4", ip6: "watched6" } as const;
const RATES = { ip: "rates4", ip6: "rates6" } as const;
const OVER_RATE = `limit rate over ${MAX_GUEST_QUERIES_PER_S}/second burst ${MAX_GUEST_QUERIES_PER_S} packets`;
const QUERY = "meta l4proto { 6, 17 } th dport 53";
const ANSWER = "meta l4proto { 6, 17 } th sport 53";
/** Queries are seen before any NAT, and answers after all of it, so both have the client's view. */
const PRIORITIES = { authenticate: -360, discard: -352, queries: -350, answers: 300 } as const;

const SETS: readonly DynamicSet[] = [
  {
    name: "alive",
    declaration: "set alive { typeof udp sport; size 1024; flags dynamic,timeout; timeout 1s; }",
  },
  // Without the flag `timeout`, older kernels never collect deleted elements.
  ...[CLIENTS, WATCHED].flatMap((names) =>
    FAMILIES.map((family) => ({
      name: names[family],
      declaration: `set ${names[family]} { typeof ${family} saddr; size 262144; flags dynamic,timeout; }`,
    })),
  ),
  ...FAMILIES.map((family) => ({
    name: RATES[family],
    declaration: `set ${RATES[family]} { typeof iifname . ${family} saddr; size 65536; flags dynamic,timeout; timeout 10s; }`,
  })),
];

/** Throws if a resolver is not an address. Only the user `uid` can send commands. */
export function dnsTable(channel: Channel, resolvers: readonly string[], uid: number): Table {
  const chains = [
    regularChain(HOLD_CHAIN, [`queue num ${channel.queue} bypass`]),
    ...commandChains(channel, uid),
    ...trafficChains(channel, resolvers),
  ];
  return { name: DNS_TABLE, addressSets: [], dynamicSets: SETS, chains };
}

export function withoutQueueRule(table: Table): Table {
  const chains = table.chains.map((chain) =>
    chain.name === HOLD_CHAIN ? regularChain(HOLD_CHAIN, []) : chain,
  );
  return { ...table, chains };
}

/** The policy tables execute marked commands between `authenticate` and `discard`. */
function commandChains(channel: Channel, uid: number): Chain[] {
  const is = (operation: keyof typeof OPERATIONS) => `${FIELDS.operation} ${OPERATIONS[operation]}`;
  const execute = `meta mark set ${COMMAND_MARK} goto execute`;
  return [
    regularChain(
      "execute",
      FAMILIES.flatMap((family) => [
        `${is("addClient")} update @${CLIENTS[family]} { ${family} daddr } drop`,
        `${is("removeClient")} delete @${CLIENTS[family]} { ${family} daddr } drop`,
        `${is("watch")} update @${WATCHED[family]} { ${family} daddr } drop`,
        `${is("unwatch")} delete @${WATCHED[family]} { ${family} daddr } drop`,
        `${is("probe")} ${family} daddr @${CLIENTS[family]} ${copy(channel, "probe")} goto ${HOLD_CHAIN}`,
      ]),
    ),
    regularChain("command", [
      // nft lists a constant key in a form that it cannot load again.
      `${is("hold")} udp dport set 53 update @alive { udp dport } drop`,
      `${is("stopHolding")} udp dport set 53 delete @alive { udp dport } drop`,
      // nft 1.1.3 refuses a raw field as the key of an address set, so the address becomes the destination.
      `${FIELDS.version} 4 @nh,128,32 set ${FIELDS.ipv4} ${execute}`,
      `${FIELDS.version} 6 @nh,192,128 set ${FIELDS.ipv6} ${execute}`,
      `${is("probe")} ${copy(channel, "refused")}`,
      "drop",
    ]),
    baseChain("authenticate", { hook: "output", priority: PRIORITIES.authenticate }, [
      `oif "lo" meta l4proto 17 ${FIELDS.secret} 0x${channel.secret} meta skuid ${uid} goto command`,
      `meta mark ${COMMAND_MARK} drop`,
    ]),
    baseChain("discard", { hook: "output", priority: PRIORITIES.discard }, [
      `meta mark ${COMMAND_MARK} drop`,
    ]),
  ];
}

function trafficChains(channel: Channel, resolvers: readonly string[]): Chain[] {
  const trusted = (field: "saddr" | "daddr", action: string) =>
    resolvers
      .flatMap((resolver) => resolverMatches(resolver, field))
      .map((match) => `${match} ${action}`);
  const guests = (match: string, field: string, chain: string) =>
    FAMILIES.map((family) => `${match} ${family} ${field} @${CLIENTS[family]} goto ${chain}`);
  // This comes before the policies, so it also sees a call to an address that has expired.
  const calls = (ofGuests: boolean) =>
    FAMILIES.map((family) => {
      const caller = ofGuests ? ` ${family} saddr @${CLIENTS[family]}` : "";
      const set = `@${WATCHED[family]}`;
      return `${family} daddr ${set}${caller} delete ${set} { ${family} daddr } ${copy(channel, "call")}`;
    });
  return [
    regularChain("query", trusted("daddr", `${copy(channel, "query")} accept`)),
    // A guest's flood passes unseen, so that it cannot crowd out the other clients.
    regularChain("guest_query", [
      ...FAMILIES.map(
        (family) => `update @${RATES[family]} { iifname . ${family} saddr ${OVER_RATE} } accept`,
      ),
      "goto query",
    ]),
    // An answer that cannot wait is still copied, because its client may cache it.
    regularChain("trusted_answer", [`th sport @alive goto ${HOLD_CHAIN}`, copy(channel, "answer")]),
    regularChain("solicited", trusted("saddr", "goto trusted_answer")),
    // A query that a policy dropped has no conntrack entry, so nothing counts as a reply to it.
    regularChain("answer", [
      "ct direction reply goto solicited",
      "ct state untracked goto solicited",
    ]),
    baseChain("host_queries", { hook: "output", priority: PRIORITIES.queries }, [
      ...calls(false),
      `${QUERY} goto query`,
    ]),
    baseChain("host_answers", { hook: "input", priority: PRIORITIES.answers }, [
      `${ANSWER} goto answer`,
    ]),
    baseChain("guest_queries", { hook: "prerouting", priority: PRIORITIES.queries }, [
      ...calls(true),
      ...guests(`${QUERY} iif != "lo"`, "saddr", "guest_query"),
    ]),
    baseChain(
      "guest_answers",
      { hook: "postrouting", priority: PRIORITIES.answers },
      guests(`${ANSWER} oif != "lo"`, "daddr", "answer"),
    ),
  ];
}

/** An address with a zone, such as `fe80::1%eth0`, is trusted only on that interface. */
function resolverMatches(resolver: string, field: "saddr" | "daddr"): string[] {
  const [address = "", zone] = resolver.split("%");
  const groups = parseIp(address);
  if (groups === undefined || (zone !== undefined && !isInterfacePattern(zone))) {
    throw new Error(`the resolver ${JSON.stringify(resolver)} is not an IP address`);
  }
  const match = `${groups.length === 2 ? "ip" : "ip6"} ${field} ${formatIp(groups)}`;
  if (zone === undefined) return [match];
  return ["iif", "oif"].map((key) =>
    /^\d+$/.test(zone) ? `${match} ${key} ${zone}` : `${match} ${key}name "${zone}"`,
  );
}

function copy({ logGroup }: Channel, reason: keyof typeof LOG_PREFIXES): string {
  return `log prefix "${LOG_PREFIXES[reason]}" group ${logGroup} queue-threshold 1`;
}
