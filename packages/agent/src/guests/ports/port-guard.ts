import { setTimeout as delay } from "node:timers/promises";
import { AgentError } from "@ringwall/basics";
import {
  type DriftReport,
  NO_DRIFT,
  planReload,
  planUpdate,
  type Table,
  TableDriver,
} from "@ringwall/nftables";
import { Semaphore } from "../../runtime/semaphore.ts";
import { type Bindings, isSameBindings } from "../table/bindings.ts";
import { type ReadHostFile, readRouteTable } from "../table/host-links.ts";
import { type Link, listLinks, solicit } from "./ip-tool.ts";
import { type Learned, learnedPorts, learnedScript, readLearned } from "./learned.ts";
import { type Locations, locateGuests } from "./locate.ts";
import {
  COMMON_SET_NAMES,
  compilePortTable,
  PORT_TABLE,
  type PortTable,
  portsOf,
} from "./port-table.ts";
import { watchNewLinks } from "./watch-new-links.ts";

export interface PortGuardOptions {
  readonly nft: readonly string[] | undefined;
  readonly ip: readonly string[];
  readonly read: ReadHostFile;
  /** True while a new link may end a gap that the caller has reported. */
  readonly awaitsLink: () => boolean;
}

/** How long a guest has to answer before it is reported. */
const ANSWER_MS = 100;

/**
 * Keeps the port table in the kernel while the host has guests other than pods, and asks silent guests
 * where they are. A failure never holds up the guests' policies: it shows in `gaps` until a repair works.
 */
export class PortGuard {
  readonly #options: PortGuardOptions;
  readonly #driver: TableDriver<PortTable>;
  readonly #mutex = new Semaphore(1);
  #bindings: Bindings | undefined;
  #table: PortTable = compilePortTable(new Map());
  /** Outlasts the table, so that a guest cannot get out by staying silent after a reload. */
  #learned: Learned = new Map();
  #links: readonly Link[] | undefined;
  #gaps: ReadonlyMap<string, string> = new Map();
  /** An earlier process may have left a table. */
  #mayExist = true;
  #changed: (() => void) | undefined;
  #unwatch: (() => void)[] = [];

  constructor(options: PortGuardOptions) {
    this.#options = options;
    const refill = () => learnedScript("add", this.#table, this.#learned);
    this.#driver = new TableDriver({ table: PORT_TABLE, nft: options.nft, refill });
  }

  /** By address, why its guest may be open at addresses that are not listed. */
  get gaps(): ReadonlyMap<string, string> {
    return this.#gaps;
  }

  /** Returns the bridge port on which an address has announced itself. */
  portOf(address: string): Link | undefined {
    if (this.#learned.size === 0) return undefined;
    const listed = this.#table.listed.find((each) => each.address === address);
    const ports = listed === undefined ? [] : learnedPorts(this.#learned, portsOf(listed));
    return this.#links?.find(({ index, bridge }) => bridge && ports.includes(index));
  }

  /** True if the kernel takes a table of the bridge family. Rejects if nft cannot run. */
  accepts(table: Table): Promise<boolean> {
    return this.#mutex.run(
      async () => this.#driver.installed !== undefined || (await this.#driver.check(table)).ok,
    );
  }

  /** Follows the bindings that the guests' table now has. */
  async update(bindings: Bindings): Promise<void> {
    if (isSameBindings(this.#bindings, bindings)) return;
    this.#bindings = bindings;
    await this.#attempt(async () => {
      this.#table = compilePortTable(bindings);
      if (await this.#load()) await this.#locate();
    });
  }

  /** Repairs drift, forgets ports that are gone, and looks for guests whose port is unknown. */
  async repair(): Promise<DriftReport> {
    let report = NO_DRIFT;
    await this.#attempt(async () => {
      await this.#load();
      if (this.#table.listed.length === 0) return;
      await this.#read();
      const stale = learnedScript("delete", this.#table, this.#learned);
      if (stale !== "") await this.#driver.run(stale);
      report = await this.#driver.repair(this.#table);
      await this.#locate({ isRead: report.repaired === 0 });
    });
    return report;
  }

  /** Calls `changed` when `repair` should run. Returns a function that stops this. */
  watch(changed: () => void): () => void {
    this.#changed = changed;
    this.#updateWatchers();
    return () => this.close();
  }

  /** Deletes the table. */
  remove(): Promise<void> {
    this.#bindings = undefined;
    return this.#mutex.run(async () => {
      this.#table = compilePortTable(new Map());
      await this.#load();
    });
  }

  /** Stops watching. The table stays. */
  close(): void {
    this.#changed = undefined;
    this.#updateWatchers();
  }

  #attempt(work: () => Promise<void>): Promise<void> {
    return this.#mutex.run(() =>
      work().catch((thrown: unknown) => {
        const [cause] = AgentError.from(thrown, "backend-unavailable").message.split("\n");
        const gap = `a bridged guest may be open at its link-local address (${cause}): install iproute2, and use a kernel with CONFIG_NF_TABLES_BRIDGE`;
        const hasPorts = this.#links?.some(({ bridge }) => bridge !== undefined) ?? true;
        this.#gaps = new Map(hasPorts ? this.#closed().map(({ address }) => [address, gap]) : []);
      }),
    );
  }

  /** Brings the kernel to `#table`. Returns true if it wrote any rules or addresses. */
  async #load(): Promise<boolean> {
    const table = this.#table;
    this.#updateWatchers();
    if (table.listed.length === 0) {
      this.#gaps = new Map();
      this.#learned = new Map();
      if (!this.#mayExist) return false;
      await this.#driver.removeIfPresent();
      this.#mayExist = false;
      return false;
    }
    const { installed } = this.#driver;
    if (installed === table) return false;
    // The table works without `ip`, whose failure `#locate` reports.
    if (installed === undefined) await this.#read().catch(() => undefined);
    this.#mayExist = true;
    if (installed === undefined && (await this.#reload(table))) return true;
    const update = installed && planUpdate(installed, table);
    const { ok, errorText } = await this.#driver.install(table, update);
    if (!ok) throw new AgentError("backend-unavailable", errorText);
    return update?.transactions.length !== 0;
  }

  /** Keeps an earlier process's base chains, because deleting one drops the DNS answers that are held. */
  async #reload(table: PortTable): Promise<boolean> {
    const live = await this.#driver.lister.listTerse().catch(() => undefined);
    const reload = live && planReload(table, live, new Set());
    return reload !== undefined && (await this.#driver.load(table, reload)).ok;
  }

  async #read(): Promise<void> {
    const { lister } = this.#driver;
    // A host that routes all its guests never learns anything.
    const isEmpty = this.#learned.size === 0 && (await lister.areKnownEmpty(COMMON_SET_NAMES));
    const live = isEmpty ? undefined : await lister.listSets();
    this.#links = await listLinks(this.#options.ip);
    const indexes = new Map(this.#links.map(({ name, index }) => [name, index]));
    if (live !== undefined) this.#learned = readLearned(live, indexes);
  }

  async #locate({ isRead } = { isRead: false }): Promise<void> {
    const closed = this.#closed();
    const routes = await readRouteTable(this.#options.read);
    const survey = (): Locations => locateGuests(closed, this.#learned, this.#links ?? [], routes);
    if (closed.length > 0 && !isRead) await this.#read();
    let found = survey();
    await solicit(this.#options.ip, found.targets);
    if (found.gaps.size > 0) {
      await delay(ANSWER_MS);
      await this.#read();
      found = survey();
    }
    this.#gaps = found.gaps;
  }

  #closed(): PortTable["listed"] {
    return this.#table.listed.filter(({ isClosed }) => isClosed);
  }

  #updateWatchers(): void {
    const changed = this.#changed;
    if (changed === undefined || this.#table.listed.length === 0) {
      for (const stop of this.#unwatch.splice(0)) stop();
    } else if (this.#unwatch.length === 0) {
      const search = () => this.#attempt(() => this.#searchNewLinks());
      this.#unwatch = [this.#driver.watch(changed), watchNewLinks(this.#options.read, search)];
    }
  }

  async #searchNewLinks(): Promise<void> {
    if (this.#driver.installed !== this.#table) return;
    const before = this.#gaps.size;
    await this.#locate();
    // A new gap waits for the periodic check, because every guest has one while it boots.
    if (this.#gaps.size < before || this.#options.awaitsLink()) this.#changed?.();
  }
}
