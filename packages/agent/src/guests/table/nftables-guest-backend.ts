import { join } from "node:path";
import {
  AgentError,
  FAMILIES,
  GUEST_TABLE,
  NftMonitor,
  type NftResponse,
  NftSession,
  removeScript,
  runNft,
} from "@ringwall/nftables";
import type { BodyDigest } from "@ringwall/wire";
import type { DriftReport } from "../../backend/backend.ts";
import { MONITORED_LOAD } from "../../backend/load-planner.ts";
import { NftLister } from "../../backend/nftables-lister.ts";
import { ReferenceListing } from "../../backend/reference-listing.ts";
import { findDifferences } from "../../nftables/compare.ts";
import type { GuestBody } from "../guest.ts";
import type { FoundTable, GuestBackend, GuestTable } from "../guest-backend.ts";
import { bindingDifferences, GUEST_SETS, mapName, readChain, readHolder } from "./bindings.ts";
import {
  bodiesOf,
  type CompiledTable,
  closedNetworks,
  compileTable,
  isEnforcing,
  type TableOptions,
} from "./compile-table.ts";
import { ENFORCING_RULE, waitingChain } from "./fixed-chains.ts";
import { FormerConnections } from "./former-connections.ts";
import {
  findForeignNetworks,
  findLinkBypass,
  type ReadHostFile,
  readLinks,
  readLocalFile,
} from "./host-links.ts";
import { planFullLoad, planUpdate, type TableUpdate } from "./table-update.ts";

export interface NftablesGuestBackendOptions {
  /** The agent's state directory. Temporary scripts go into a directory below it. */
  readonly directory: string;
  /** Command that runs nft; default `["nft"]`. */
  readonly nft?: readonly string[];
  /** Command that runs conntrack; default `["conntrack"]`. */
  readonly conntrack?: readonly string[];
  /** Log rate limit for denied packets, per second. Default: 1. 0 disables logging. */
  readonly logPerSecond?: number;
  /** Reads /proc and /sys. Default: those of this process's network namespace. */
  readonly readHostFile?: ReadHostFile;
}

/** Maximum peers per set in a script that is only checked. */
const CHECK_SAMPLE = 128;
const DETAIL_LIMIT = 1024;
const NO_LINKS = { uplinks: [], guestBridges: [] };
const NONE_REFUSED: ReadonlyMap<BodyDigest, string> = new Map();

/** Enforces the policies of guests in the table `inet ringwall_guests`. No other table is touched. */
export class NftablesGuestBackend implements GuestBackend {
  readonly #options: NftablesGuestBackendOptions;
  readonly #nft: readonly string[];
  readonly #read: ReadHostFile;
  readonly #loader: NftSession;
  readonly #lister: NftLister;
  #monitor: NftMonitor | undefined;
  /** Undefined until the first install has read the table that an earlier agent left. */
  #connections: FormerConnections | undefined;
  /** The table that was installed last. */
  #table: CompiledTable | undefined;
  /** The reference for drift checks. Undefined if the kernel may not have `#table`. */
  #listing: ReferenceListing | undefined;

  constructor(options: NftablesGuestBackendOptions) {
    this.#options = options;
    this.#nft = options.nft ?? ["nft"];
    this.#read = options.readHostFile ?? readLocalFile;
    const directory = join(options.directory, "guest-table");
    this.#loader = new NftSession({ command: this.#nft, directory, purpose: "load" });
    this.#lister = new NftLister(this.#nft, GUEST_TABLE);
  }

  async install(source: GuestTable): Promise<ReadonlyMap<BodyDigest, string>> {
    const before = this.#table;
    // A host has a route for each guest, so they are not read again for a mere change of policies.
    const keepsLinks = before !== undefined && isSameNetwork(before.source, source);
    return this.#install(source, keepsLinks ? before.options : await this.#tableOptions(source));
  }

  async #install(
    source: GuestTable,
    options: TableOptions,
  ): Promise<ReadonlyMap<BodyDigest, string>> {
    const before = this.#table;
    const compiled = compileTable(source, options, before);
    if (!compiled.ok) return compiled.refused;
    const { table } = compiled;
    this.#connections ??= await this.#inheritConnections();
    const isKnown = before !== undefined && this.#listing !== undefined;
    const isUpdated = isKnown && (await this.#load(table, planUpdate(before, table))).ok;
    // If an update fails, the live table is not what it expected, or nft refuses a body.
    const answer = isUpdated ? undefined : await this.#load(table);
    if (answer?.ok === false) {
      if (before !== undefined) await this.#load(before);
      return this.#findRefused(source, answer.errorText);
    }
    await this.#connections.update(table.bindings);
    return NONE_REFUSED;
  }

  async current(): Promise<FoundTable | undefined> {
    const live = await this.#lister.listFull();
    if (live === undefined) return undefined;
    const elements = (names: string[]) => names.flatMap((name) => live.members.get(name) ?? []);
    const holders = new Map(elements(Object.values(GUEST_SETS)).flatMap(readHolder));
    const maps = FAMILIES.map((family) => mapName("inbound", family));
    for (const [address, chain] of elements(maps).flatMap(readChain)) {
      if (chain === waitingChain("inbound", "open")) holders.delete(address);
    }
    return { isEnforcing: live.rules.includes(ENFORCING_RULE), holders };
  }

  async findBypass(): Promise<string> {
    const addresses = [...(this.#table?.bindings.keys() ?? [])];
    return (await findLinkBypass(this.#read, addresses)) || (this.#connections?.problem() ?? "");
  }

  findForeignNetworks(networks: readonly string[]): Promise<readonly string[]> {
    return findForeignNetworks(this.#read, networks);
  }

  async repairDrift(): Promise<DriftReport> {
    const table = this.#table;
    if (table === undefined) return { repaired: 0, detail: "" };
    const found = await this.#differences(table);
    if (found.length > 0) {
      const { ok, errorText } = await this.#load(table);
      if (!ok) throw new AgentError("backend-unavailable", `drift can't be repaired: ${errorText}`);
    }
    // Follow new uplinks and bridges. If there are none, this changes nothing.
    await this.#install(table.source, await this.#tableOptions(table.source));
    await this.#connections?.retry();
    return { repaired: found.length, detail: found.join("; ").slice(0, DETAIL_LIMIT) };
  }

  watch(changed: () => void): () => void {
    this.#monitor ??= new NftMonitor({
      command: this.#nft,
      table: GUEST_TABLE,
      load: (script) => this.#loader.run(script),
      changed,
    });
    return () => this.#stopMonitor();
  }

  async remove(): Promise<void> {
    await this.#listing?.reading;
    this.#stopMonitor();
    this.#table = undefined;
    this.#listing = undefined;
    this.#connections = undefined;
    const { ok, errorText } = await runNft(this.#nft, ["-f", "-"], removeScript(GUEST_TABLE));
    if (!ok) throw new AgentError("backend-unavailable", errorText);
    this.close();
  }

  /** Stops the backend's nft processes. The installed rules stay. */
  close(): void {
    this.#stopMonitor();
    this.#loader.close();
    void Promise.resolve(this.#listing?.reading).then(() => this.#lister.close());
  }

  #stopMonitor(): void {
    this.#monitor?.stop();
    this.#monitor = undefined;
  }

  async #tableOptions(source: GuestTable): Promise<TableOptions> {
    const links = isEnforcing(source)
      ? await readLinks(this.#read, closedNetworks(source))
      : NO_LINKS;
    return { ...links, logPerSecond: this.#options.logPerSecond };
  }

  async #inheritConnections(): Promise<FormerConnections> {
    const sets = Object.values(GUEST_SETS);
    const listed = await Promise.all(sets.map((set) => this.#lister.listElements(set)));
    const holders = new Map(listed.flat().flatMap(readHolder));
    return new FormerConnections(this.#options.conntrack ?? ["conntrack"], holders);
  }

  /** Brings the kernel to `table`, by an incremental `update` or else by a full load. */
  async #load(table: CompiledTable, update?: TableUpdate): Promise<NftResponse> {
    const [before, listing] = [this.#table, this.#listing];
    const { transactions, changesStructure, size } = update ?? planFullLoad(table);
    const paused = size > MONITORED_LOAD ? this.#monitor : undefined;
    // Take any deferred listing now, while the monitor can still confirm it.
    if (paused !== undefined && update !== undefined && before !== undefined) {
      await listing?.read(() => this.#lister.listStructure(before));
    }
    if (changesStructure) await listing?.reading;
    const tracker = this.#monitor?.tracker;
    // If nft refuses or does not answer, the next load must be a full one.
    this.#listing = undefined;
    paused?.pause();
    try {
      for (const script of transactions) {
        const answer = await this.#loader.run(script, this.#monitor?.sign());
        if (!answer.ok) return answer;
      }
    } finally {
      if (paused === this.#monitor) paused?.resume();
    }
    const print = () => this.#lister.listStructure(table);
    this.#table = table;
    if (update === undefined) this.#listing = new ReferenceListing(print, tracker);
    else this.#listing = changesStructure ? listing?.afterUpdate(print, tracker) : listing;
    return { ok: true, errorText: "" };
  }

  async #differences(ruleset: CompiledTable): Promise<readonly string[]> {
    if (this.#listing === undefined) return ["the rules were not in force"];
    const live = await this.#lister.listFull();
    const loaded = await this.#listing.read(async () => live && { ruleset, frame: live.frame });
    return [
      ...findDifferences(ruleset, loaded?.frame, live),
      ...(live === undefined ? [] : bindingDifferences(ruleset.bindings, live)),
    ];
  }

  /** Checks each new body alone. If none is to blame for nft's error, the host is. */
  async #findRefused(
    source: GuestTable,
    errorText: string,
  ): Promise<ReadonlyMap<BodyDigest, string>> {
    const accepted = new Set(
      this.#table && bodiesOf(this.#table.source).map(({ digest }) => digest),
    );
    const suspects = bodiesOf(source).filter(({ digest }) => !accepted.has(digest));
    const refused = new Map<BodyDigest, string>();
    for (const body of (await this.#check([])) === undefined ? suspects : []) {
      const error = await this.#check([body]);
      if (error !== undefined) refused.set(body.digest, error.slice(0, DETAIL_LIMIT));
    }
    if (refused.size > 0) return refused;
    const detail = errorText.slice(0, DETAIL_LIMIT);
    throw new AgentError("backend-unavailable", `nft rejected the rules for guests: ${detail}`);
  }

  /** Returns nft's error output for a table with only these bodies, or undefined if it accepts it. */
  async #check(bodies: readonly GuestBody[]): Promise<string | undefined> {
    const source = { bindings: new Map(), bodies, networks: [], closesUnbound: false };
    const compiled = compileTable(source, await this.#tableOptions(source));
    if (!compiled.ok) return [...compiled.refused.values()].join("; ");
    const [script] = planFullLoad(compiled.table, CHECK_SAMPLE).transactions;
    const { ok, errorText } = await runNft(this.#nft, ["-c", "-f", "-"], script);
    return ok ? undefined : errorText;
  }
}

/** True if both tables have the same guests at the same addresses, and close the same networks. */
function isSameNetwork(from: GuestTable, to: GuestTable): boolean {
  return (
    isEnforcing(from) === isEnforcing(to) &&
    closedNetworks(from).join() === closedNetworks(to).join() &&
    from.bindings.size === to.bindings.size &&
    [...to.bindings].every(([address, { workload, instance }]) => {
      const former = from.bindings.get(address);
      return former?.workload === workload && former.instance === instance;
    })
  );
}
