import type { SourceDrops } from "@ringwall/wire";
import type { AddressGaps } from "./gaps/address-gap.ts";
import type { Locality } from "./gaps/local-addresses.ts";

/** Reads from a host where the installed guest table falls short. It changes no rule. */
export interface GuestSurvey {
  /** Returns the bound addresses whose links let packets skip the rules. It must not overlap an install. */
  findGaps(): Promise<AddressGaps>;
  /** Returns the bound addresses that the host may masquerade. Never rejects. */
  findMasquerades(): Promise<AddressGaps>;
  /** Says for each address, bound or not, whether other machines see it. Never rejects. */
  findLocalities(addresses: readonly string[]): Promise<ReadonlyMap<string, Locality>>;
  /** Returns those of `networks` of which the host routes a part to another machine. */
  findForeignNetworks(networks: readonly string[]): Promise<readonly string[]>;
  /** Returns what the source checks have dropped lately. It must not overlap an install. */
  findDrops(): Promise<readonly SourceDrops[]>;
  /** True while the link with this index exists. */
  hasPort(port: number): Promise<boolean>;
  /** True if `port` is on the bridge, and each of these containers, given by its addresses, is bound to another. */
  isPortOfNone(
    port: number,
    bridge: string,
    containers: readonly (readonly string[])[],
  ): Promise<boolean>;
  /** Why some calls of guests to themselves fail, as of `findGaps`. */
  readonly hairpinProblem: string | undefined;
  /** The bridges with bound ports that still learn MAC addresses from link-local frames. */
  readonly learningBridges: readonly string[];
  /** The open containers and VMs that share a private bridge with a listed guest, as of `findGaps`. */
  readonly unlistedNeighbours: readonly string[];
  /** Those of `EngineLayout.closedBridges` that stay open, because other machines are behind them. */
  readonly unclosedBridges: readonly string[];
}
