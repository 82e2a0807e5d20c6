/** Tells the bridges that only the host and its guests see from those that other machines route to. */
import { containsCidr } from "@ringwall/addresses";
import {
  ENGINE_BRIDGE,
  hostOnlyBridges,
  isPrivate,
  NetworkReader,
  readLocalFile,
  roleByName,
} from "@ringwall/host-network";
import { Conntrack } from "@ringwall/nftables";
import { isInPool } from "../table/routed-pool.ts";
import { MasqueradeFinder } from "./masquerade-finder.ts";

/** The subnets of the bridges whose only way out is the host, as CIDRs. */
export interface BridgeSubnets {
  readonly private: readonly string[];
  readonly routed: readonly string[];
}

/**
 * Returns a function that reads this host's bridges, and repeats its last result if it cannot. `pool` has the
 * prefixes of `--routed`.
 */
export function createSubnetReader(pool: readonly string[]): () => Promise<BridgeSubnets> {
  const [nft, network] = [["nft"], new NetworkReader()];
  const host = { nft, network, read: readLocalFile, commandOf: (program: string) => [program] };
  const finder = new MasqueradeFinder({ ...host, conntrack: new Conntrack(nft) });
  let last: BridgeSubnets = { private: [], routed: [] };
  return async () => {
    const found = await network.read().catch(() => undefined);
    if (found === undefined) return last;
    const subnetsOf = (names: readonly string[]) =>
      names.flatMap((name) => found.routes.exclusiveSubnets(name));
    const bridges = [...hostOnlyBridges(found)];
    const custom = subnetsOf(bridges.filter((name) => !isDefaultNetwork(name)));
    const unmasked = await findUnmasked(
      finder,
      custom.filter((each) => !isInPool(pool, each)),
      last.routed,
    );
    const all = subnetsOf(bridges).sort();
    const routed = all.filter((subnet) => isInPool(pool, subnet) || unmasked.includes(subnet));
    last = { private: all.filter((subnet) => !routed.includes(subnet)), routed };
    return last;
  };
}

/** Every host has these with the same subnets. For a container engine's, the engine says if one is routed. */
function isDefaultNetwork(name: string): boolean {
  return ENGINE_BRIDGE.test(name) || (isPrivate(roleByName(name)) && /\D0?$/.test(name));
}

/** Returns the subnets that some other machine sees untranslated. An undecided one stays as it was. */
async function findUnmasked(
  finder: MasqueradeFinder,
  subnets: readonly string[],
  former: readonly string[],
): Promise<string[]> {
  if (subnets.length === 0) return [];
  const addressOf = (subnet: string) => subnet.slice(0, subnet.indexOf("/"));
  const localities = await finder.findLocalities(subnets.map(addressOf));
  const having = (wanted: string) =>
    subnets.filter((each) => localities.get(addressOf(each)) === wanted);
  // A rule for one uplink leaves an address visible, although it exempts no destination.
  const gaps = await finder.find(having("visible").map(addressOf));
  const isExempt = (subnet: string) =>
    gaps.get(addressOf(subnet))?.exempt?.some((prefix) => !containsCidr(subnet, prefix)) ?? true;
  return [
    ...having("visible").filter(isExempt),
    ...having("undecided").filter((each) => former.includes(each)),
  ];
}
