import {
  DENIED_SETS,
  type DeniedSets,
  OUTBOUND_DENIED_SETS,
  type Ruleset,
} from "@ringwall/nftables";
import type { CounterReading } from "./backend.ts";
import type { NftLister } from "./nftables-lister.ts";

const WOULD_DROPS_LIMIT = 100;

/** Reads a ruleset's counters and denied flows. Undefined if the ruleset is not installed. */
export async function readCounters(
  lister: NftLister,
  ruleset: Ruleset,
): Promise<CounterReading | undefined> {
  const live = await lister.listTerse();
  if (live?.body !== ruleset.body) return undefined;
  const rulePackets = new Map<string, bigint>();
  for (const [comment, ruleId] of ruleset.ruleIds) {
    rulePackets.set(ruleId, live.packets.get(comment) ?? 0n);
  }
  const newest = async (sets: DeniedSets) => (await lister.denied(sets)).slice(-WOULD_DROPS_LIMIT);
  const hasOutbound = ruleset.flowSets.some(({ name }) => name === OUTBOUND_DENIED_SETS.ports4);
  return {
    rulePackets,
    wouldDrops: await newest(DENIED_SETS),
    ...(hasOutbound && { outboundWouldDrops: await newest(OUTBOUND_DENIED_SETS) }),
  };
}
