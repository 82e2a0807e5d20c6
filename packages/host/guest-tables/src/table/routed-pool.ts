/** Keeps the source addresses of a host's containers in their calls to the fleet (`--routed`). */
import { containsCidr } from "@ringwall/addresses";
import { AgentError } from "@ringwall/basics";
import { SET_KINDS } from "@ringwall/host-table";
import {
  baseChain,
  familyOf,
  GUEST_HOOKS,
  parsePrefixes,
  peerCover,
  type Table,
} from "@ringwall/nftables";
import { peerSet } from "@ringwall/rendered";
import { memoize } from "@ringwall/wire";

/** The chain that keeps the source addresses. */
export const ROUTED_CHAIN = "routed";

/** Canonical CIDRs. */
export interface RoutedPool {
  /** The prefixes that only this host's containers use. */
  readonly pool: readonly string[];
  /** The addresses of all workloads. */
  readonly fleet: readonly string[];
}

/** Parses the value of `--routed`. Throws AgentError `option-invalid`. */
export function parseRoutedPool(text: string): readonly string[] {
  const pool = parsePrefixes(text);
  const whole = pool.find((prefix) => prefix.endsWith("/0"));
  if (whole === undefined) return pool;
  const problem = `--routed: ${whole} cannot be unique to this host; name its containers' address pool`;
  throw new AgentError("option-invalid", problem);
}

/** True if an address or a prefix lies within the pool. */
export function isInPool(pool: readonly string[], address: string): boolean {
  return pool.some((prefix) => containsCidr(prefix, address));
}

const coverOf = memoize((fleet: readonly string[]) => peerCover(peerSet(fleet), "the fleet"));

/**
 * Only the first source translation of a connection counts, so one that changes nothing keeps the engine
 * from masquerading. Calls within the pool are left to the engine, which needs NAT for a container
 * that calls its own published port.
 */
export function routedParts(routed: RoutedPool | undefined): Pick<Table, "addressSets" | "chains"> {
  if (routed === undefined) return { addressSets: [], chains: [] };
  const { pool, fleet } = routed;
  const cover = coverOf(fleet);
  const addressSets = SET_KINDS.map(({ key, family, type, interval }) => ({
    name: `fleet_${key}`,
    family,
    type,
    interval,
    elements: cover[key],
  }));
  const rules = [
    ...pool.map((prefix) => `${familyOf(prefix)} daddr ${prefix} accept comment "own pool"`),
    ...pool.flatMap((prefix) =>
      addressSets
        .filter(({ family }) => family === familyOf(prefix))
        .map(
          ({ name, family }) =>
            `${family} saddr ${prefix} ${family} daddr @${name} snat ${family} to ${family} saddr comment "to the fleet"`,
        ),
    ),
  ];
  return { addressSets, chains: [baseChain(ROUTED_CHAIN, GUEST_HOOKS.routed, rules)] };
}
