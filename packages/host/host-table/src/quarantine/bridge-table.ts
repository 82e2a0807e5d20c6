/** Stops a quarantined host from bridging. Without br_netfilter, its own table never sees those frames. */

import { AgentError } from "@ringwall/basics";
import { listLinks, type Netns, netnsOf } from "@ringwall/host-network";
import {
  type DriftReport,
  FAMILIES,
  FlushGuard,
  fullScript,
  GUARD_TABLES,
  NEIGHBOUR_DISCOVERY,
  NO_DRIFT,
  setNames,
  type Table,
  TableDriver,
  type TableListener,
} from "@ringwall/nftables";
import type { WorkloadPolicy } from "@ringwall/wire";
import { LOAD_GUARD_SETS } from "../table/load-guard.ts";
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

/** The command that a `BridgeQuarantine` runs, by default `nft`, and its log. */
export interface BridgeCommands {
  readonly nft?: readonly string[] | undefined;
  readonly warn?: ((message: string) => void) | undefined;
}

/**
 * Keeps that table in the kernel while the host is quarantined. A failure to load it becomes `problem`,
 * because it must not stop the rest of a quarantine. Calls must not overlap.
 */
export class BridgeQuarantine {
  readonly #driver: TableDriver;
  /** A copy of the table. */
  readonly #guard: FlushGuard;
  readonly #netns: Netns;
  /** True until this process has removed any table that an earlier one left. */
  #mayBeInherited = true;
  /** True from a failed load or repair until the next load succeeds. */
  #hasFailed = false;
  #problem: string | undefined;
  #changed: TableListener | undefined;

  constructor({ nft, warn }: BridgeCommands) {
    this.#driver = new TableDriver({ table: BRIDGE_TABLE, nft });
    this.#guard = new FlushGuard({
      table: GUARD_TABLES.bridges,
      nft,
      kernel: this.#driver.kernel,
      warn,
    });
    this.#netns = netnsOf(nft ?? []);
  }

  /** Why the host's bridges may still forward. Undefined if they do not, or if it has none. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /** Why a flush would remove the table, if that is loaded. `follow` tries again. */
  get guardProblem(): string | undefined {
    return this.#hasFailed ? undefined : this.#guard.pending;
  }

  /** The script that loads the table at boot. It is empty unless this kernel has accepted the table. */
  get bootScript(): string {
    const { installed } = this.#driver;
    return installed === undefined ? "" : fullScript(installed);
  }

  /** Loads or removes the table. */
  async follow(policy: WorkloadPolicy): Promise<void> {
    const table = compileBridgeTable(policy);
    const { installed } = this.#driver;
    await this.#guard.follow(table);
    if (table === undefined) {
      this.#clearFailure();
      if (installed !== undefined) await this.remove();
      return;
    }
    const isLoaded = installed && setNames(installed).join() === setNames(table).join();
    if (isLoaded && !this.#hasFailed) return;
    this.#mayBeInherited = true;
    if (this.#changed) this.#driver.watch(this.#changed);
    await this.#attempt(async () => {
      const { ok, errorText } = await this.#driver.load(table);
      if (!ok) throw new AgentError("backend-unavailable", errorText);
    });
  }

  /** Loads the table if it is missing or differs, and removes one that is no longer wanted. */
  async repair(policy: WorkloadPolicy): Promise<DriftReport> {
    await this.follow(policy);
    if (this.#hasFailed) return NO_DRIFT;
    const { installed } = this.#driver;
    if (installed !== undefined) {
      return (await this.#attempt(() => this.#driver.repair(installed))) ?? NO_DRIFT;
    }
    if (this.#mayBeInherited) await this.remove();
    return NO_DRIFT;
  }

  /** Calls `changed` when another process modifies the table. Nothing is watched without a quarantine. */
  watch(changed: TableListener): () => void {
    this.#changed = changed;
    this.#guard.activate(() => changed(false));
    if (this.#driver.installed !== undefined) this.#driver.watch(changed);
    return () => this.close();
  }

  /** Stops watching. The table stays. */
  close(): void {
    this.#changed = undefined;
    this.#guard.close();
    this.#driver.close();
  }

  /** Asks the kernel whether the host has a bridge, and lacks the table that `policy` needs. */
  async isMissing(policy: WorkloadPolicy): Promise<boolean> {
    if (compileBridgeTable(policy) === undefined || !(await this.#mayHaveBridges())) return false;
    return (await this.#driver.lister.listTerse().catch(() => undefined)) === undefined;
  }

  /** Deletes the table if it exists. */
  async remove(): Promise<void> {
    await this.#guard.follow(undefined);
    this.#driver.close();
    await this.#driver.removeIfPresent();
    this.#mayBeInherited = false;
  }

  /** Runs a change of the table, and records its failure instead of rejecting. */
  async #attempt<Result>(change: () => Promise<Result>): Promise<Result | undefined> {
    try {
      const result = await change();
      this.#clearFailure();
      return result;
    } catch (thrown) {
      // nft repeats its error for each line of the script, and quotes that line below it.
      const [error] = AgentError.from(thrown, "backend-unavailable").message.split("\n");
      this.#hasFailed = true;
      this.#problem = (await this.#mayHaveBridges())
        ? `cannot load the table ${BRIDGE_TABLE}: ${error}`
        : undefined;
      return undefined;
    }
  }

  #clearFailure(): void {
    this.#hasFailed = false;
    this.#problem = undefined;
  }

  /** A host without bridges needs no table, so its kernel may lack the bridge family. */
  async #mayHaveBridges(): Promise<boolean> {
    const links = await listLinks(this.#netns).catch(() => undefined);
    return links?.some(({ kind }) => kind === "bridge") ?? true;
  }
}
