import { AgentError } from "@ringwall/basics";
import type { ReadProc } from "@ringwall/host-network";
import { readRoutableAddresses } from "@ringwall/host-network";
import {
  type Connection,
  Conntrack,
  type ConntrackEntry,
  isAnswered,
  L4,
  type LiveTable,
  matchesModel,
  type NftResponse,
  planRewrite,
  planUpdate,
  regularChain,
  type Table,
  TableDriver,
  TCP_STATE,
} from "@ringwall/nftables";
import type { FleetNetworkFile } from "../fleet-network-file.ts";
import type { FlowNames } from "../flow-names.ts";
import type { OpenFlow } from "../journal/flow-journal.ts";
import type { PublishedPortOf } from "./direct-flows.ts";
import type { FlowTableReading } from "./parse-flow-table.ts";
import {
  buildTable,
  hashOf,
  isUpgradable,
  markersOf,
  type RecordingLayout,
  SINCE_CHAIN,
  sinceName,
  sinceOf,
  UPGRADED_CHAIN,
  withChain,
  withLostCounts,
} from "./recording-layout.ts";

/** Keeps the time of an upgrade later than any flow from before it, whose times are only accurate to seconds. */
const UPGRADE_MARGIN_S = 5;

export interface KernelFlowTableOptions {
  /** Command that runs nft, such as `["nft"]`. */
  readonly nft: readonly string[];
  /** The tracked connections. Default: those of the network namespace in which nft runs. */
  readonly conntrack?: Conntrack;
  /**
   * CIDRs whose addresses are recorded individually, in addition to private ranges and the host's
   * subnets. Default: none.
   */
  readonly exact?: readonly string[];
  /** The fleet's public prefixes, which are recorded individually too. Default: none. */
  readonly fleet?: FleetNetworkFile;
  /** Returns this host's addresses with prefix length. Default: those of its interfaces. */
  readonly localAddresses?: () => readonly string[];
  /**
   * Reads a file under /proc in the host's network namespace. Default: this process's namespace.
   */
  readonly readProc?: ReadProc;
  /** True if the agent enforces guests. Calls that IPVS forwards are then not the host's flows. */
  readonly hasGuests?: boolean;
  /** True on a Kubernetes node, where NAT is in use anyway. Counts only with `hasGuests`. */
  readonly isNode?: boolean;
  /**
   * While the agent follows a container engine, returns a test for the calls that the host's rules do not
   * decide. Those are not the host's flows.
   */
  readonly exemptCalls?: () => ((call: Connection) => boolean) | undefined;
  /** Knows the ports under which direct calls to containers count. Default: the dialled ones. */
  readonly engines?: { readonly publishedPortOf: PublishedPortOf } | undefined;
  /** Names the destinations of outbound flows. Default: flows have no names. */
  readonly names?: FlowNames | undefined;
}

export interface ReadResult<Reading> {
  readonly reading: Reading;
  /** The Unix second up to which the reading is complete. */
  readonly atS: number;
  /** The external changes for which the table was recreated. */
  readonly repaired?: readonly string[];
}

/**
 * A table in which the kernel records flows. Its `since_…` chain claims that it has missed nothing
 * since that second. A modified table may have missed anything, so it is recreated with a new claim,
 * and the journal reports a gap. Calls must not overlap.
 */
export abstract class RecordingTable<Reading = FlowTableReading, Open = OpenFlow> {
  protected readonly options: KernelFlowTableOptions;
  protected readonly driver: TableDriver;
  protected guestPrefixes: readonly string[] = [];
  /** True once the table has, or is about to get, the layout for names. */
  protected hasNames = false;
  /** True once the table has, or is about to get, the layout for containers. */
  #hasContainers = false;
  readonly #plainLayout: RecordingLayout;
  /** Differences that are not repaired yet. */
  #drift: readonly string[] = [];

  protected constructor(options: KernelFlowTableOptions, layout: RecordingLayout) {
    this.options = options;
    this.#plainLayout = layout;
    this.driver = new TableDriver({ table: layout.name, nft: options.nft });
  }

  get #layout(): RecordingLayout {
    const { withNames, withContainers } = this.#plainLayout;
    return (
      (this.hasNames && withNames) || (this.#hasContainers && withContainers) || this.#plainLayout
    );
  }

  /** Returns the open TCP and UDP connections of the kind that the table records. */
  abstract listOpenFlows(): Promise<readonly Open[]>;

  protected abstract parse(live: LiveTable): Reading | Promise<Reading>;

  /** Reads the flow table without repairing it. Returns undefined if it is missing or modified. */
  async list(): Promise<Reading | undefined> {
    const live = await this.driver.lister.listFull();
    return live && this.#isCurrent(live) ? this.parse(live) : undefined;
  }

  /** Reads the flow table, after creating, upgrading or repairing it. Rejects with `backend-unavailable`. */
  async read(nowS: () => number): Promise<ReadResult<Reading>> {
    const { driver } = this;
    this.hasNames ||= this.options.names?.isActive === true;
    this.#hasContainers ||= this.options.exemptCalls?.() !== undefined;
    const isKept = this.#drift.length === 0 && (await this.#update(nowS));
    const sinceS = isKept ? 0 : await this.recreate(nowS);
    const repaired = this.#drift;
    this.#drift = [];
    const atS = Math.max(sinceS, nowS());
    const live = await driver.lister.listFull();
    this.#drift = await driver.differences(live);
    if (live && this.#drift.length === 0) return { reading: await this.parse(live), atS, repaired };
    if (isKept) return this.read(nowS);
    const message = `another process is modifying table ${this.#layout.name}`;
    throw new AgentError("backend-unavailable", message);
  }

  /** True if the next `read` will repair the table. This check is cheap, because it lists no elements. */
  async hasDrifted(): Promise<boolean> {
    const { installed, lister } = this.driver;
    if (installed !== undefined && this.#drift.length === 0) {
      this.#drift = await this.driver.differences(await lister.listTerse(), "structure");
    }
    return this.#drift.length > 0;
  }

  /** Recreates the table and returns the Unix second from which it is complete. */
  async recreate(nowS: () => number): Promise<number> {
    const table = await this.#withOptionalRules(this.#model());
    this.mustLoad(await this.driver.load(table));
    // The claim is added last, once the table is counting.
    const random = Math.floor(Math.random() * 0xffff_ffff).toString(16);
    const sinceS = nowS() + 1;
    await this.#mark(table, sinceName(sinceS, random, this.#layout.hash));
    return sinceS;
  }

  /** Deletes the table if it exists. */
  remove(): Promise<void> {
    return this.driver.remove();
  }

  /** A refusal is never final, because the table holds no policy: the next reading tries again. */
  protected mustLoad({ ok, errorText }: NftResponse): void {
    if (ok) return;
    throw new AgentError(
      "backend-unavailable",
      `${this.#layout.name} can't be loaded: ${errorText}`,
    );
  }

  /** Brings the table up to date and keeps its flows. Returns false if it must be recreated instead. */
  async #update(nowS: () => number): Promise<boolean> {
    const { driver } = this;
    const { installed } = driver;
    if (!installed?.chains.some(({ name }) => name.startsWith(SINCE_CHAIN)))
      return this.#takeOver(nowS);
    const next = this.#model();
    const lacksRules =
      this.#layout === this.#plainLayout.withContainers &&
      !installed.chains.some(({ name }) => name.includes(`_${this.#layout.hash}_`));
    if (lacksRules || installed.dynamicSets.length < next.dynamicSets.length) {
      // The upgrade would overwrite an external change.
      this.#drift = await driver.differences(await driver.lister.listFull());
      return this.#drift.length === 0 && this.#takeOver(nowS);
    }
    const table = { ...next, chains: installed.chains };
    const update = planUpdate(installed, table);
    if (update?.transactions.length === 0) return true;
    // New addresses would overwrite an external change to the old ones.
    const live = await driver.lister.listFull();
    this.#drift = await driver.differences(live);
    if (live === undefined || this.#drift.length > 0) return false;
    if (update !== undefined && (await driver.load(table, update)).ok) return true;
    this.mustLoad(await driver.load(table, planRewrite(withLostCounts(table, live))));
    return true;
  }

  /**
   * Rewrites the rules of the table that an earlier process left. The listing from before becomes the
   * reference, so a rule that was modified while no agent ran shows as a difference.
   */
  async #takeOver(nowS: () => number): Promise<boolean> {
    const { driver } = this;
    const before = await driver.lister.listTerse();
    if (before === undefined) return false;
    // The sets for names stay, because they may hold flows.
    this.hasNames ||=
      this.#plainLayout.withNames?.sets.every(({ name }) => before.members.has(name)) === true;
    const { hash, formerHash = hash } = this.#plainLayout.withContainers ?? {};
    this.#hasContainers ||= [hash, formerHash].includes(hashOf(before));
    const isUpgrade = isUpgradable(this.#layout, before);
    if (!isUpgrade && !this.#isCurrent(before)) return false;
    const table = isUpgrade
      ? await this.#withOptionalRules(this.#model(before))
      : this.#model(before);
    const retired = isUpgrade ? this.#layout.retiredChains : [];
    const rewrite = () => driver.load(table, planRewrite(withLostCounts(table, before), retired));
    // Giving up costs the recorded flows, so nft must refuse twice.
    if (!(await rewrite()).ok && !(await rewrite()).ok) return false;
    if (!isUpgrade) return driver.adopt(table, before);
    // The latest marker names the layout, even after two upgrades within a second.
    const atS = Math.max(
      nowS() + UPGRADE_MARGIN_S,
      ...markersOf(before).map((name) => sinceOf(name) + 1),
    );
    await this.#mark(table, `${UPGRADED_CHAIN}${this.#layout.hash}_${atS}`);
    return true;
  }

  async #mark(table: Table, marker: string): Promise<void> {
    const { driver } = this;
    const marked = withChain(table, regularChain(marker, []));
    this.mustLoad(await driver.load(marked, planUpdate(table, marked)));
  }

  /** Adds the optional rules, unless nft refuses them twice. */
  async #withOptionalRules(table: Table): Promise<Table> {
    const { optional } = this.#layout;
    if (optional === undefined) return table;
    const whole = withChain(table, optional);
    const isSupported = async () => (await this.driver.check(whole)).ok;
    return (await isSupported()) || (await isSupported()) ? whole : table;
  }

  #isCurrent(live: LiveTable): boolean {
    return hashOf(live) === this.#layout.hash && matchesModel(this.#model(live), live);
  }

  /** Returns the table for the current addresses, with the markers and optional rules that `live` has. */
  #model(live?: LiveTable): Table {
    const { optional } = this.#layout;
    const added = (live ? markersOf(live) : []).map((name) => regularChain(name, []));
    if (optional && live?.rules.some(({ chain }) => chain === optional.name)) added.push(optional);
    return added.reduce(withChain, buildTable(this.#layout, this.exact(), this.guestPrefixes));
  }

  /** Visits the established TCP connections and the answered UDP exchanges. */
  protected scanOpenConnections(visit: (entry: ConntrackEntry) => void): Promise<void> {
    const { nft, conntrack = new Conntrack(nft) } = this.options;
    return conntrack.scan({}, (entry) => {
      const isOpen =
        entry.protocol === L4.udp ? isAnswered(entry) : entry.tcpState === TCP_STATE.established;
      if (isOpen) visit(entry);
    });
  }

  /** Returns the CIDRs that are recorded individually, besides the private ranges. */
  protected exact(): readonly string[] {
    const { exact = [], fleet } = this.options;
    return [...exact, ...(fleet?.cidrs ?? []), ...this.#local()];
  }

  /** Returns this host's addresses, without prefix lengths. */
  protected localAddresses(): ReadonlySet<string> {
    return new Set(this.#local().map((address) => address.split("/")[0] ?? ""));
  }

  #local(): readonly string[] {
    return this.options.localAddresses?.() ?? readRoutableAddresses();
  }
}
