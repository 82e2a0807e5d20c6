/** The chains that find the direct calls among the new connections that a host forwards. */

import { containsCidr } from "@ringwall/addresses";
import {
  type Chain,
  familyOf,
  PORT_L4,
  type PublishedPort,
  regularChain,
} from "@ringwall/nftables";
import type { CompileOptions } from "../table/compile-options.ts";
import { NFPROTO } from "../table/ruleset.ts";
import { ENGINE_NAMES, isEngineBridge, NO_ENGINE_NETWORKS } from "./engine-networks.ts";

const [FROM, TO, FOUND] = ["direct_from", "direct_to", "direct_found"];

/** The rule that leads from a base chain on the forward hook to `selectChains`. */
export const SELECT_DIRECT = `ct state new ct status & dnat == 0 meta l4proto { ${Object.values(PORT_L4).join(", ")} } goto ${FROM} comment "untranslated"`;

/** Returns chains that apply `rule` to a direct call, and accept any other. */
export function selectChains(options: CompileOptions, rule: string): Chain[] {
  const { engineNetworks = NO_ENGINE_NETWORKS, routedPool = [] } = options;
  const { ownBridges, lookalikes, subnets, ports } = engineNetworks;
  const found = (match: string) => `${match} goto ${FOUND} comment "container"`;
  const masqueraded = subnets.flatMap(({ bridge, subnet, routed }) => {
    if (routed === undefined) return [];
    const family = familyOf(subnet);
    const into = `oifname "${bridge}" ${family} daddr ${subnet}`;
    const published = ports.filter(({ address }) => containsCidr(subnet, address));
    const targets = isEngineBridge(bridge)
      ? [into]
      : published.map((each) => `oifname "${bridge}" ${targetMatch(each)}`);
    return [
      ...routed.map((prefix) => accept(`${into} ${family} saddr ${prefix}`, "routed")),
      ...targets.map(found),
    ];
  });
  // This also spares the networks behind a container, such as a VPN's.
  const surveyed = subnets
    .filter(({ bridge }) => isEngineBridge(bridge))
    .map(({ bridge, subnet }) => `oifname "${bridge}" meta nfproto ${NFPROTO[familyOf(subnet)]}`);
  return [
    regularChain(FOUND, [rule]),
    regularChain(TO, [
      ...routedPool.map((prefix) => accept(`${familyOf(prefix)} daddr ${prefix}`, "routed")),
      ...masqueraded,
      ...[...new Set(surveyed)].map((match) => accept(match, "routed")),
      ...lookalikes.map((name) => accept(`oifname "${name}"`, "not an engine's")),
      ...ENGINE_NAMES.map((name) => found(`oifname "${name}"`)),
    ]),
    regularChain(FROM, [
      ...ownBridges.map((name) => accept(`iifname "${name}"`, "own bridge")),
      ...lookalikes.map((name) => `iifname "${name}" goto ${TO} comment "not an engine's"`),
      ...ENGINE_NAMES.map((name) => accept(`iifname "${name}"`, "own bridge")),
      `goto ${TO} comment "other link"`,
    ]),
  ];
}

/** Matches the packets to a published port's target. */
export function targetMatch({ address, protocol, port }: PublishedPort): string {
  return `${familyOf(address)} daddr ${address} meta l4proto ${protocol} th dport ${port}`;
}

function accept(match: string, comment: string): string {
  return `${match} accept comment "${comment}"`;
}
