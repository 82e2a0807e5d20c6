/** The chains of a host's table that stop open connections and forwarding under a quarantine. */
import {
  ADDRESSED_HERE,
  AFTER_IPVS,
  baseChain,
  type Chain,
  DIALLED_PORT,
  type Direction,
  DNS,
  ESSENTIAL_OUTBOUND,
  ESSENTIAL_TRAFFIC,
  FAMILIES,
  FIRST_EPHEMERAL_PORT,
  FORWARDED_BY_IPVS,
  NEIGHBOUR_DISCOVERY,
  regularChain,
  SKIP_KNOWN_DIRECTION,
  TO_GUEST,
  trafficOf,
} from "@ringwall/nftables";
import { Protocol } from "@ringwall/wire";
import type { CompileOptions } from "../table/compile-options.ts";
import {
  allowedMatch,
  connectionEnd,
  type DeniedPeers,
  deniedCallers,
  deniedMatches,
} from "./denied-peers.ts";
import {
  DROP,
  DROP_PICKUP,
  NATS_CHAIN,
  OWN_AGENT_CHAIN,
  quarantineAgentChains,
  ROUTE_RESET,
  SERVED_PORT,
  spare,
  trafficMatches,
} from "./exemptions.ts";
import { spareTunnelledNats, tunnelChains } from "./tunnels.ts";

/** After the chains that evaluate and record new connections, and after IPVS has taken its packets. */
const PRIORITY = AFTER_IPVS + 10;

/** Returns the chains for `denials`, each before the chains that refer to it. */
export function hostQuarantineChains(
  denials: readonly DeniedPeers[],
  options: CompileOptions,
): Chain[] {
  if (denials.length === 0) return [];
  const { alwaysAccept = [], alwaysSend = DNS, agent, hasGuests, isNode } = options;
  const tunnel = (direction: Direction) => (isNode ? [spareTunnelledNats(direction)] : []);
  const callers = deniedCallers(denials);
  const isQuarantined = callers.length > 0;
  const rescue = alwaysAccept.filter((entry) => trafficOf(entry).protocol === Protocol.TCP);
  const essential = [...new Set([...ESSENTIAL_TRAFFIC, ...ESSENTIAL_OUTBOUND])];
  return [
    ...quarantineAgentChains(agent),
    ...(isNode ? tunnelChains(denials) : []),
    regularChain("quarantine_cut", [
      ...spare("loopback", 'iif "lo"', "fib saddr type local fib daddr type local"),
      ...essential.flatMap(({ match, why }) => spare(why, match)),
      `jump ${OWN_AGENT_CHAIN} comment "agent"`,
      DROP,
    ]),
    ...directionChains("inbound", denials, [
      ...spare(
        "always accept",
        ...trafficMatches(alwaysAccept, ["caller"], SERVED_PORT, DIALLED_PORT),
      ),
      ...(isQuarantined ? [] : [`jump ${NATS_CHAIN} comment "NATS"`]),
      ...tunnel("inbound"),
    ]),
    // A rescue session that is older than conntrack can look outbound.
    regularChain("quarantine_reversed", [
      SKIP_KNOWN_DIRECTION,
      ...spare("always accept", ...trafficMatches(rescue, ["dialled"], "ct original proto-src")),
    ]),
    ...directionChains("outbound", denials, [
      `meta l4proto 6 ${SERVED_PORT} >= ${FIRST_EPHEMERAL_PORT} ct state established jump quarantine_reversed comment "reversed"`,
      ...spare("always send", ...trafficMatches(alwaysSend, ["callee", "dialled"], SERVED_PORT)),
      ...spare("route reset", ROUTE_RESET),
      ...tunnel("outbound"),
      ...(hasGuests
        ? [`${TO_GUEST.match} ${DROP_PICKUP}`, ...spare("guests", TO_GUEST.match)]
        : []),
    ]),
    regularChain(
      "quarantine_forwarded",
      isQuarantined ? closedForwardRules(callers, options) : PUBLISHED_RULES,
    ),
    baseChain(
      "quarantine_input",
      { hook: "input", priority: PRIORITY },
      byDirection("inbound", "outbound"),
    ),
    baseChain("quarantine_output", { hook: "output", priority: PRIORITY }, [
      ...(hasGuests ? [`${FORWARDED_BY_IPVS} goto quarantine_forwarded comment "IPVS"`] : []),
      ...byDirection("outbound", "inbound"),
    ]),
    baseChain("quarantine_forward", { hook: "forward", priority: PRIORITY }, [
      'goto quarantine_forwarded comment "forwarded"',
    ]),
  ];
}

/** A connection to a published port that is older than the table has no label. */
const PUBLISHED_RULES = [ADDRESSED_HERE, "ct status dnat"].map(
  (match) => `${match} goto quarantine_inbound comment "published"`,
);

/** A quarantined host forwards only connections from allowed callers and to always-accept ports. */
function closedForwardRules(
  callers: readonly DeniedPeers[],
  { alwaysAccept = [] }: CompileOptions,
): string[] {
  const published = alwaysAccept.filter((entry) => trafficOf(entry).protocol !== Protocol.ICMP);
  return [
    // With br_netfilter, bridged frames come here too.
    ...spare(NEIGHBOUR_DISCOVERY.why, NEIGHBOUR_DISCOVERY.match),
    ...FAMILIES.flatMap((family) =>
      spare("allowed", allowedMatch(callers, family, connectionEnd("caller", family))),
    ),
    ...trafficMatches(published, ["caller"], DIALLED_PORT).flatMap((match) =>
      spare("always accept", `ct status dnat ${ADDRESSED_HERE} ${match}`),
    ),
    DROP,
  ];
}

/** Returns the chain that finds the denied connections of a direction, after the chain that cuts them. */
function directionChains(
  direction: Direction,
  denials: readonly DeniedPeers[],
  exemptions: readonly string[],
): Chain[] {
  const cut = `quarantine_cut_${direction}`;
  const matches = denials
    .filter((denial) => denial.direction === direction)
    .flatMap((denial) => FAMILIES.flatMap((family) => deniedMatches(denial, family)));
  return [
    regularChain(cut, [...exemptions, 'goto quarantine_cut comment "cut"']),
    regularChain(
      `quarantine_${direction}`,
      matches.map((match) => `${match} goto ${cut} comment "denied peer"`),
    ),
  ];
}

/** A packet without a connection matches neither rule. The policy's rules have decided it. */
function byDirection(original: Direction, reply: Direction): string[] {
  return [
    `ct direction original goto quarantine_${original} comment "${original}"`,
    `ct direction reply goto quarantine_${reply} comment "${reply}"`,
  ];
}
