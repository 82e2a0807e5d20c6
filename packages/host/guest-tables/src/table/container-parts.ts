/** The sets and base chains that the guests' table has only on a host with containers. */

import { counting, logRules } from "@ringwall/host-table";
import {
  baseChain,
  GUEST_HOOKS,
  OWN_ENDPOINT_LABELS,
  regularChain,
  type Table,
} from "@ringwall/nftables";
import type { Endpoint } from "@ringwall/routes";
import type { GuestTable } from "../guest-backend.ts";
import type { Bindings } from "./bindings.ts";
import { resolverRules } from "./bridge-rules.ts";
import type { EngineBridges } from "./engine-bridges.ts";
import { passLoopback } from "./fixed-chains.ts";
import { PROXY_DENIED_CHAIN, proxiedCalls } from "./proxied-calls.ts";
import {
  type EnginePort,
  enginePorts,
  PUBLISHED_SETS,
  proxyMatches,
  publishedChains,
  publishedSets,
} from "./published-ports.ts";
import type { MatchedSets } from "./shared-sets.ts";

interface ContainerPartOptions {
  readonly ownEndpoints: readonly Endpoint[];
  /** The sets of the guests' rules. */
  readonly ruleSets: MatchedSets;
  readonly logPerSecond?: number | undefined;
}

import { DenialCause, EnforcementMode } from "@ringwall/wire";

const PROXY_COUNTING = counting({
  reason: DenialCause.PROXY,
  direction: "inbound",
  hasPassed: false,
});

/** Once a table has these parts, its successors keep them, so that they empty in a safe order. */
export function containerParts(
  source: GuestTable,
  bindings: Bindings,
  bridges: EngineBridges,
  { ownEndpoints, ruleSets, logPerSecond }: ContainerPartOptions,
  before: Table | undefined,
): Pick<Table, "addressSets" | "chains"> {
  const hadParts = before?.addressSets.some(({ name }) => name === PUBLISHED_SETS.ip) === true;
  const listed = enginePorts(source.engine);
  const published = listed.filter(({ address }) => bindings.get(address)?.isClosed);
  const enforced = source.engine
    ? [...bindings].flatMap(([address, { isClosed }]) => (isClosed ? address : []))
    : [];
  if (!hadParts && enforced.length + listed.length + bridges.resolvers.length === 0)
    return { addressSets: [], chains: [] };
  const calls = proxiedCalls(source, published, ruleSets);
  const drop = (ports: readonly EnginePort[]) =>
    proxyMatches(ports).map((match) => `${match} goto ${PROXY_DENIED_CHAIN} comment "published"`);
  const proxyRules = drop(published);
  // A call on a mapped port may have dialled 53, but is none to the resolver.
  const mappedRules = [...proxyRules, 'accept comment "routed"'].map(
    (rule) => `${OWN_ENDPOINT_LABELS.mapped.match} ${rule}`,
  );
  return {
    addressSets: publishedSets(enforced),
    chains: [
      ...publishedChains(published, ownEndpoints.length > 0),
      ...PROXY_COUNTING.chains,
      regularChain(PROXY_DENIED_CHAIN, [
        ...PROXY_COUNTING.rules,
        ...logRules("call to docker-proxy", EnforcementMode.ENFORCED, logPerSecond),
        'counter drop comment "docker-proxy"',
      ]),
      ...calls.chains,
      // A call that DNAT leads to a container never comes here. docker-proxy takes all others, and
      // connects again as the host, which no guest's rules deny.
      baseChain("container_input", GUEST_HOOKS.container_input, [
        passLoopback("iif"),
        'ct direction reply accept comment "reply"',
        ...(ownEndpoints.length > 0 ? mappedRules : []),
        ...resolverRules(bridges),
        ...drop(calls.closed),
        ...calls.admissions,
        ...drop(calls.open),
      ]),
    ],
  };
}
