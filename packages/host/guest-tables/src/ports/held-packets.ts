/**
 * The rules of the port table for packets on their way to the queue, which they reach only through br_netfilter.
 * Their sources are checked after it, by the sets that the agent has loaded meanwhile.
 */
import { PORT_KINDS } from "@ringwall/host-network";
import { baseChain, type Chain, familyOf, regularChain } from "@ringwall/nftables";
import { HELD_MARK } from "../table/marks.ts";
import { CHECK_SOURCE_RULE, OWN_SOURCE_RULES } from "./binding-chains.ts";
import { PORT_SETS } from "./binding-sets.ts";
import { openPortRules } from "./open-ports.ts";

/** Returns the rules that postpone the checks of such a packet from these subnets, and the chains that make them. */
export function heldParts(subnets: readonly string[]): { rules: string[]; chains: Chain[] } {
  if (subnets.length === 0) return { rules: [], chains: [] };
  const sources = subnets.map((subnet) => `${familyOf(subnet)} saddr ${subnet}`);
  const checks = regularChain("after_queue", [
    `iif @${PORT_SETS.exempt} accept comment "any source"`,
    ...openPortRules(subnets).beforeChecks,
    CHECK_SOURCE_RULE,
  ]);
  // Another program can change a mark, so this checks every packet again that may have had one.
  const late = baseChain("prerouting_again", { hook: "prerouting", priority: 10 }, [
    ...OWN_SOURCE_RULES,
    ...PORT_KINDS.flatMap((kind) =>
      sources.map(
        (match) => `meta iifkind "${kind}" ${match} goto ${checks.name} comment "closed bridge"`,
      ),
    ),
  ]);
  return {
    rules: sources.map((match) => `meta mark ${HELD_MARK} ${match} accept comment "held"`),
    chains: [checks, late],
  };
}
