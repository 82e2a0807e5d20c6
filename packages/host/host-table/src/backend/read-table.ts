import type { LiveTable, NftLister } from "@ringwall/nftables";
import { EnforcementMode } from "@ringwall/wire";
import { readDenied } from "../table/denied.ts";
import {
  DENIED_SETS,
  type DeniedSets,
  holdsPolicyRules,
  INPUT_CHAIN,
  modeOfComment,
  OUTBOUND_DENIED_SETS,
  type Ruleset,
} from "../table/ruleset.ts";
import type { CounterReading } from "./backend.ts";

const WOULD_DROPS_LIMIT = 100;

/** Reads a ruleset's counters and denied flows. Undefined if the ruleset is not installed. */
export async function readCounters(
  lister: NftLister,
  ruleset: Ruleset,
): Promise<CounterReading | undefined> {
  const live = await lister.listTerse();
  if (live?.body !== ruleset.body) return undefined;
  const packets = packetsByComment(live, holdsPolicyRules);
  const rulePackets = new Map<string, bigint>();
  for (const [comment, ruleId] of ruleset.ruleIds) {
    rulePackets.set(ruleId, packets.get(comment) ?? 0n);
  }
  const newest = async (sets: DeniedSets) => {
    // nft 1.0 finds only the last set when one invocation names several.
    const listed: (readonly unknown[])[] = [];
    for (const set of Object.values(sets)) listed.push(await lister.listElements(set));
    return readDenied(listed.flat()).slice(-WOULD_DROPS_LIMIT);
  };
  const hasOutbound = ruleset.dynamicSets.some(({ name }) => name === OUTBOUND_DENIED_SETS.ports4);
  return {
    rulePackets,
    wouldDrops: await newest(DENIED_SETS),
    ...(hasOutbound && { outboundWouldDrops: await newest(OUTBOUND_DENIED_SETS) }),
  };
}

/** Sums the counters of the rules in some chains, by comment. */
export function packetsByComment(
  live: LiveTable | undefined,
  includes: (chain: string, comment: string) => boolean,
): ReadonlyMap<string, bigint> {
  const sums = new Map<string, bigint>();
  for (const { chain, comment, packets } of live?.rules ?? []) {
    if (includes(chain, comment)) sums.set(comment, (sums.get(comment) ?? 0n) + packets);
  }
  return sums;
}

/**
 * Reads the mode from the last rule of the input chain. Unspecified if that rule is not recognized,
 * the table is dormant, or it has foreign rules, which could accept any traffic.
 */
export function readMode({ rules, isDormant }: LiveTable): EnforcementMode {
  // A rule without a comment is foreign, except in the agent's route chains.
  const hasForeign = rules.some(({ chain, comment }) => comment === "" && !/^route\d/.test(chain));
  if (isDormant || hasForeign) return EnforcementMode.UNSPECIFIED;
  return modeOfComment(rules.findLast(({ chain }) => chain === INPUT_CHAIN)?.comment ?? "");
}
