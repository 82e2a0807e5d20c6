import { setTimeout as delay } from "node:timers/promises";
import { AgentError, Semaphore } from "@ringwall/basics";
import {
  type HostNetwork,
  type Link,
  listForwarding,
  listLinks,
  type NetworkReader,
  solicit,
  watchNewLinks,
} from "@ringwall/host-network";
import {
  type DriftReport,
  NO_DRIFT,
  planReload,
  planUpdate,
  type Table,
  TableDriver,
  type TableListener,
} from "@ringwall/nftables";
import { type Counters, readCounters } from "../sources/read-drops.ts";
import type { VmTracker } from "../vms/vm-tracker.ts";
import { readClaims, readPlacements } from "./binding-sets.ts";
import { type Learned, learnedPorts, learnedScript, readLearned } from "./learned.ts";
import { LinkLocalLearning } from "./link-local-learning.ts";
import { type Locations, locateGuests } from "./locate.ts";
import type { Placement } from "./placements.ts";
import { PortBinder } from "./port-binder.ts";
import { differsInContainers, isSameGuests, type PortGuests } from "./port-guests.ts";
import {
  COMMON_SET_NAMES,
  compilePortTable,
  PORT_TABLE,
  type PortTable,
  portsOf,
  SHARED_PORTS,
  TAGGED_PORTS,
} from "./port-table.ts";

export interface PortGuardOptions {
  readonly nft: readonly string[] | undefined;
  /** See `TableDriverOptions.directory`. */
  readonly directory: string;
  readonly network: NetworkReader;
  readonly vms: VmTracker;
  /** True while a new link may end a gap that the caller has reported. */
  readonly awaitsLink: () => boolean;
}

interface Followed {
  readonly guests: PortGuests;
  readonly host: HostNetwork;
  readonly binder: PortBinder;
}

/** How long a guest has to answer before it is reported. */
const ANSWER_MS = 100;

const NO_GUESTS: PortGuests = {
  bindings: new Map(),
  isEnforcing: false,
  others: [],
  closed: [],
  shared: [],
};

/**
 * Keeps the port table in the kernel while the host has guests other than pods, or must bind ports, and
 * asks silent guests where they are. A failure never holds up the guests' policies: it shows in `gaps`
 * until a retry works.
 */
export class PortGuard {
  readonly #options: PortGuardOptions;
  readonly #driver: TableDriver<PortTable>;
  readonly #linkLocal: LinkLocalLearning;
  readonly #mutex = new Semaphore(1);
  /** One search runs at a time. It takes the mutex only to read answers, so that an update need not wait for it. */
  readonly #searches = new Semaphore(1);
  #queuedSearch: Promise<boolean> | undefined;
  #guests: PortGuests | undefined;
  /** What the table was made for. Undefined after a failure. */
  #followed: Followed | undefined;
  #table: PortTable = compilePortTable(new Map());
  /** Outlasts the table, so that a guest cannot get out by staying silent after a reload. */
  #learned: Learned = new Map();
  /** Undefined until the table of an earlier process has been read. */
  #binder: PortBinder | undefined;
  #links: readonly Link[] | undefined;
  /** The addresses that may be on a bridge, and would be protected by the table. */
  #exposed: readonly string[] = [];
  #gaps: ReadonlyMap<string, string> = new Map();
  /** An earlier process may have left a table. */
  #mayExist = true;
  #changed: TableListener | undefined;
  #unwatch: (() => void)[] = [];

  constructor(options: PortGuardOptions) {
    this.#options = options;
    this.#linkLocal = new LinkLocalLearning(options.network.netns);
    const refill = () => learnedScript("add", this.#table, this.#learned);
    const { nft, directory } = options;
    this.#driver = new TableDriver({ table: PORT_TABLE, nft, directory, refill });
  }

  /** By address, why its guest may use addresses that are not its own. */
  get gaps(): ReadonlyMap<string, string> {
    return this.#gaps;
  }

  /** Why `retry` has work: a failure has left guests exposed. */
  get pending(): string | undefined {
    return this.#followed === undefined ? [...this.#gaps.values()][0] : undefined;
  }

  /** Brings the table to the guests after a failure, without looking for drift. */
  async retry(): Promise<void> {
    await this.#searchAndReport(() => this.#follow());
  }

  /** The bridges on which a guest can still draw a neighbour's frames to its own port. */
  get learningBridges(): readonly string[] {
    return this.#linkLocal.remaining;
  }

  /** The subnets that the table in the kernel closes port by port. */
  get guardedSubnets(): readonly string[] {
    return this.#driver.installed?.guarded ?? [];
  }

  /** The addresses that the table in the kernel closes at this host's own ports. */
  get arriving(): readonly string[] {
    return this.#driver.installed?.vms?.arriving ?? [];
  }

  get placements(): readonly Placement[] {
    return this.#binder?.placements ?? [];
  }

  /** See `PortTable.mayUse`. False while the kernel's table is not known. */
  mayUse(port: number, address: string): boolean {
    const isInForce = this.#driver.installed === this.#table || !this.#table.bindsPorts;
    return isInForce && this.#table.mayUse(port, address);
  }

  /** Follows the links now, without asking for guests. Never rejects. */
  async followLinks(): Promise<void> {
    await this.#attempt(() => this.#follow());
  }

  /** Returns the bridge port on which a listed address has announced itself. */
  portOf(address: string): Link | undefined {
    if (this.#learned.size === 0) return undefined;
    const listed = this.#table.listed.find((each) => each.address === address);
    const ports = listed === undefined ? [] : learnedPorts(this.#learned, portsOf(listed));
    return this.#links?.find(({ index, bridge }) => bridge && ports.includes(index));
  }

  /** The bound addresses whose frames have lately had a VLAN tag. */
  get tagged(): readonly string[] {
    const ports = learnedPorts(this.#learned, TAGGED_PORTS);
    return this.placements.flatMap(({ address, port }) => (ports.includes(port) ? address : []));
  }

  /** True if the kernel takes a table of the bridge family. Rejects if nft cannot run. */
  accepts(table: Table): Promise<boolean> {
    return this.#mutex.run(
      async () => this.#driver.installed !== undefined || (await this.#driver.check(table)).ok,
    );
  }

  /** Returns the counters of the source checks, if they have dropped anything. */
  readCounters(): Promise<Counters | undefined> {
    return this.#mutex.run(async () =>
      this.#driver.installed?.bindsPorts ? readCounters(this.#driver.lister) : undefined,
    );
  }

  /**
   * Follows the guests' table. Once this resolves, every guest that answers is bound to its port. Only containers
   * that come and go on known networks are sought in the background, because each would delay the next.
   */
  async update(guests: PortGuests): Promise<void> {
    const before = this.#guests;
    if (before !== undefined && isSameGuests(before, guests)) return;
    this.#guests = guests;
    await this.#attempt(() => this.#follow());
    if (before !== undefined && differsInContainers(before, guests)) void this.#searchAndReport();
    else await this.#search();
  }

  /** Repairs drift, forgets ports that are gone, and looks for guests whose port is unknown. */
  async repair(): Promise<DriftReport> {
    let report = NO_DRIFT;
    await this.#attempt(async () => {
      // An update would hide drift, because it replaces the table if it does not fit.
      if (this.#driver.installed === this.#table) {
        await this.#readLearned();
        const stale = learnedScript("delete", this.#table, this.#learned);
        if (stale !== "") await this.#driver.run(stale);
        report = await this.#driver.repair(this.#table);
      }
      await this.#follow();
    });
    await this.#search();
    return report;
  }

  /** Calls `changed` when `repair` should run. Returns a function that stops this. */
  watch(changed: TableListener): () => void {
    this.#changed = changed;
    this.#updateWatchers();
    return () => this.close();
  }

  /** Deletes the table. */
  remove(): Promise<void> {
    this.#guests = undefined;
    return this.#mutex.run(() => {
      this.#exposed = [];
      this.#binder = this.#followed = undefined;
      return this.#load(compilePortTable(new Map()));
    });
  }

  /** Stops watching. The table stays. */
  close(): void {
    this.#changed = undefined;
    this.#updateWatchers();
    this.#driver.close();
  }

  #attempt(work: () => Promise<unknown>): Promise<unknown> {
    return this.#mutex.run(() =>
      work().catch((thrown: unknown) => {
        this.#followed = undefined;
        const [cause] = AgentError.from(thrown, "backend-unavailable").message.split("\n");
        const gap = `a bridged guest may use addresses that are not its own (${cause}): use a kernel with CONFIG_NF_TABLES_BRIDGE`;
        const hasPorts = this.#links?.some(({ bridge }) => bridge !== undefined) ?? true;
        this.#gaps = new Map(hasPorts ? this.#exposed.map((address) => [address, gap]) : []);
      }),
    );
  }

  /** Brings the table to the guests and the links. */
  async #follow(): Promise<void> {
    const guests = this.#guests ?? NO_GUESTS;
    const { bindings, isEnforcing } = guests;
    const host = await this.#options.network.read();
    const withPorts = new Set(host.links.flatMap(({ master }) => master ?? []));
    this.#exposed = [...bindings].flatMap(([address, { isPod }]) => {
      const route = isPod ? host.routes.lookUp(address) : undefined;
      const isRouted = route?.isHostRoute === true && !withPorts.has(route.device);
      return isEnforcing && !isRouted ? address : [];
    });
    this.#links = host.links;
    this.#binder ??= new PortBinder(
      isEnforcing ? await readPlacements(this.#driver.lister, this.#indexes) : [],
      this.#options.network.netns,
    );
    const binder = this.#binder;
    await this.#loadFor({ guests, host, binder });
    const former = this.#followed?.guests.bindings;
    const hasSameRun = ([address]: [string, string]) =>
      former?.get(address)?.run === bindings.get(address)?.run;
    this.#gaps = new Map([...this.#gaps].filter(hasSameRun));
    this.#followed = { guests, host, binder };
  }

  /** Asks the guests without a port where they are. Returns true if some port stays unknown. Never rejects. */
  #search(): Promise<boolean> {
    this.#queuedSearch ??= this.#searches.run(async () => {
      // A free semaphore runs this at once, so wait until `#queuedSearch` has been assigned.
      await Promise.resolve();
      this.#queuedSearch = undefined;
      let found = this.#locate();
      if (found !== undefined && found.targets.length > 0) {
        const asking = solicit(this.#options.network.netns, found.targets);
        await asking.catch(() => undefined);
        await this.#attempt(() => asking.then(() => this.#readAnswers()));
        found = this.#locate();
      }
      if ([...(found?.gaps.keys() ?? [])].some((address) => !this.#gaps.has(address))) {
        await delay(ANSWER_MS);
        await this.#attempt(() => this.#readAnswers());
      }
      await this.#linkLocal.turnOff(this.#links ?? [], this.placements);
      found = this.#locate();
      this.#gaps = found?.gaps ?? this.#gaps;
      return found !== undefined && found.targets.length > 0;
    });
    return this.#queuedSearch;
  }

  #locate(): Locations | undefined {
    if (this.#followed === undefined) return undefined;
    const { guests, host, binder } = this.#followed;
    const closed = this.#table.listed.filter(({ isClosed }) => isClosed);
    const listed = locateGuests(closed, this.#learned, this.#links ?? [], host.routes);
    const bound = binder.locate(guests, host);
    return {
      targets: [...listed.targets, ...bound.targets],
      gaps: new Map([...bound.gaps, ...listed.gaps, ...this.#options.vms.gaps]),
    };
  }

  async #readAnswers(): Promise<void> {
    if (this.#followed === undefined) return;
    const { guests, host, binder } = this.#followed;
    await this.#readLearned();
    if (!this.#table.bindsPorts) return;
    const shared = new Set(learnedPorts(this.#learned, SHARED_PORTS));
    binder.grant(await readClaims(this.#driver.lister, this.#indexes), guests, host, shared);
    await this.#loadFor({ guests, host, binder });
  }

  async #loadFor({ guests, host, binder }: Followed): Promise<void> {
    const { network, vms } = this.#options;
    const binding = await binder.follow(guests, host);
    const hasVms = guests.isEnforcing && guests.vms?.size && host.bridges.size > 0;
    const stations = hasVms ? await listForwarding(network.netns) : [];
    const ofVms = await vms.follow({ guests, host, placements: binder.placements, stations });
    await this.#load(compilePortTable(guests.bindings, binding, ofVms));
  }

  /** Brings the kernel to `table`. */
  async #load(table: PortTable): Promise<void> {
    const { installed } = this.#driver;
    this.#table = table;
    this.#updateWatchers();
    if (table.listed.length === 0 && !table.bindsPorts && !table.vms?.homes.size) {
      this.#gaps = new Map();
      this.#learned = new Map();
      if (this.#mayExist) await this.#driver.removeIfPresent();
      this.#mayExist = false;
      return;
    }
    this.#mayExist = true;
    // An update cannot add or remove the sets that have ports.
    const hasSameSets = installed?.bindingSets?.length === table.bindingSets?.length;
    if (!hasSameSets) {
      await this.#readLearned().catch(() => undefined);
      if (await this.#reload(table)) return;
    }
    const update = installed && hasSameSets ? planUpdate(installed, table) : undefined;
    if (installed !== undefined && update?.transactions.length === 0) {
      this.#table = installed;
      return;
    }
    const { ok, errorText } = await this.#driver.install(table, update);
    if (!ok) throw new AgentError("backend-unavailable", errorText);
  }

  /** Keeps the base chains, because deleting one drops the DNS answers that are held. */
  async #reload(table: PortTable): Promise<boolean> {
    const live = await this.#driver.lister.listTerse().catch(() => undefined);
    const reload = live && planReload(table, live, new Set());
    return reload !== undefined && (await this.#driver.load(table, reload)).ok;
  }

  /** How many of the shared subnets the guests' table can leave to this one. */
  get #guardedShared(): number {
    return this.guardedSubnets.filter((subnet) => this.#guests?.shared.includes(subnet)).length;
  }

  get #indexes(): ReadonlyMap<string, number> {
    return new Map(this.#links?.map(({ name, index }) => [name, index]));
  }

  async #readLearned(): Promise<void> {
    if (this.#table.listed.length === 0) return;
    const { lister } = this.#driver;
    // A host that routes all its guests never learns anything.
    if (this.#learned.size === 0 && (await lister.areKnownEmpty(COMMON_SET_NAMES))) return;
    const live = await lister.listSets();
    this.#links = await listLinks(this.#options.network.netns);
    if (live !== undefined) this.#learned = readLearned(live, this.#indexes);
  }

  #updateWatchers(): void {
    const changed = this.#changed;
    const { listed, vms } = this.#table;
    if (
      changed === undefined ||
      listed.length + this.#exposed.length + (vms?.homes.size ?? 0) === 0
    ) {
      for (const stop of this.#unwatch.splice(0)) stop();
    } else if (this.#unwatch.length === 0) {
      const search = () => this.#searchAndReport(() => this.#follow());
      this.#unwatch = [
        this.#driver.watch(changed),
        watchNewLinks(this.#options.network.netns, search),
      ];
    }
  }

  /** Searches, after `prepare` if there is one, and has the caller check again if that has ended a gap. */
  async #searchAndReport(prepare?: () => Promise<void>): Promise<boolean> {
    const [before, guarded] = [this.#gaps.size, this.#guardedShared];
    if (prepare !== undefined) await this.#attempt(prepare);
    const isSought = await this.#search();
    // A new gap waits for the periodic check, because every guest has one while it boots.
    const hasImproved = this.#gaps.size < before || this.#guardedShared > guarded;
    if (hasImproved || this.#options.awaitsLink() || this.#options.vms.isUnsaved) this.#changed?.();
    return isSought || this.#options.awaitsLink();
  }
}
