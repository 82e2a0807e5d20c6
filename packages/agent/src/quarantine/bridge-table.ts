/** Stops a quarantined host from bridging. Without br_netfilter, its own table never sees those frames. */
import {
  type DriftReport,
  FAMILIES,
  fullScript,
  NEIGHBOUR_DISCOVERY,
  NO_DRIFT,
  setNames,
  type Table,
  TableDriver,
} from "@ringwall/nftables";
import type { WorkloadPolicy } from "@ringwall/wire";
import { LOAD_GUARD_SETS } from "../nftables/load-guard.ts";
import { allowedMatch, deniedCallers, deniedPeers } from "./denied-peers.ts";
import { DROP, spare } from "./exemptions.ts";

const BRIDGE_TABLE = "bridge ringwall_quarantine";

/**
 * Returns the table for a host's policy, or undefined if the host is not quarantined. Many kernels
 * track no bridged connections, so any packet to an allowed caller passes unless it is a TCP SYN.
 */
export function compileBridgeTable(policy: WorkloadPolicy): Table | undefined {
  const callers = deniedCallers(deniedPeers(policy));
  if (callers.length === 0) return undefined;
  const allowed = (field: string) =>
    FAMILIES.flatMap((family) =>
      spare("allowed", allowedMatch(callers, family, `${family} ${field}`)),
    );
  const rules = [
    ...spare(NEIGHBOUR_DISCOVERY.why, "meta protocol arp", NEIGHBOUR_DISCOVERY.match),
    // A bridge without STP must pass on the switches' BPDUs, or they would open a loop.
    ...spare("spanning tree", "ether daddr 01:80:c2:00:00:00 meta protocol != { ip, ip6 }"),
    ...allowed("saddr"),
    `tcp flags & (syn | ack) == syn ${DROP}`,
    ...allowed("daddr"),
    DROP,
  ];
  return {
    name: BRIDGE_TABLE,
    addressSets: [...callers.flatMap(({ sets }) => sets), ...LOAD_GUARD_SETS],
    dynamicSets: [],
    chains: [
      { name: "forward", hook: "type filter hook forward priority 10; policy accept;", rules },
    ],
  };
}

/** Keeps that table in the kernel while the host is quarantined. Calls must not overlap. */
export class BridgeQuarantine {
  readonly #driver: TableDriver;
  /** True until this process has removed any table that an earlier one left. */
  #mayBeInherited = true;

  constructor(nft: readonly string[] | undefined) {
    this.#driver = new TableDriver({ table: BRIDGE_TABLE, nft });
  }

  /** The script that loads the table at boot. It is empty unless this kernel has accepted the table. */
  get bootScript(): string {
    const { installed } = this.#driver;
    return installed === undefined ? "" : fullScript(installed);
  }

  /**
   * Loads or removes the table. Returns nft's error output, or an empty string on success: a kernel
   * without the bridge family must not refuse the rest of a quarantine.
   */
  async follow(policy: WorkloadPolicy): Promise<string> {
    const table = compileBridgeTable(policy);
    const { installed } = this.#driver;
    if (table === undefined) {
      if (installed !== undefined) await this.remove();
      return "";
    }
    if (installed && setNames(installed).join() === setNames(table).join()) return "";
    this.#mayBeInherited = true;
    const { ok, errorText } = await this.#driver.load(table);
    return ok ? "" : errorText;
  }

  /** Restores the table if it differs, and removes one that is no longer wanted. */
  async repair(policy: WorkloadPolicy): Promise<DriftReport> {
    const problem = await this.follow(policy);
    const { installed } = this.#driver;
    if (installed !== undefined) return this.#driver.repair(installed);
    if (this.#mayBeInherited && problem === "") await this.remove();
    return NO_DRIFT;
  }

  /** Deletes the table if it exists. */
  async remove(): Promise<void> {
    await this.#driver.removeIfPresent();
    this.#mayBeInherited = false;
  }
}
