import { existsSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import {
  type AgentLog,
  type ContainerPlan,
  type Containers,
  closedSubnets,
  GuestsFileCopy,
  isEnforcing,
  type LocalGuest,
  TableEnforcer,
  type TableEnforcerOptions,
} from "@ringwall/agent";
import {
  type GuestGapView,
  guestGapView,
  type InventoryReport,
  type ReportedFacts,
  type SourceDropsView,
  sourceDropsView,
} from "@ringwall/wire";
import type { Placement } from "./guest-locator.ts";
import { type GuestOptions, takesPods } from "./guest-options.ts";
import { GuestReporter } from "./guest-reporter.ts";
import { watchGuestsFile } from "./guests-file-watcher.ts";
import { NriPlugin } from "./nri/nri-plugin.ts";

/** How long the stored policies wait for a container runtime that accepts but does not answer. */
const FIRST_ATTEMPT_MS = 3000;

/** A gateway discards a host's facts if they are too long, so lists for display are cut to this. */
const MAX_LIST_FACT = 60;
/** For the same reason, `doctor` learns only this many prefixes of a routed pool. */
const MAX_POOL_FACT = 2;

export interface GuestsDeps
  extends Pick<TableEnforcerOptions, "backend" | "found" | "clock" | "countDrops"> {
  readonly log: AgentLog;
  /** Absent if the agent follows no container engine. */
  readonly containers?: Containers | undefined;
}

/** The guests' part of the agent's `/status`. */
export interface GuestsView {
  /** Where the addresses come from. */
  readonly source: "file" | "containers" | "nri" | "registry";
  /** The number of addresses with a policy, and of those that are open or closed without one. */
  readonly addresses: Readonly<Record<"bound" | "open" | "closed", number>>;
  /** The prefixes in which an unknown address is closed. */
  readonly closedNetworks: readonly string[];
  /** The namespaces whose pods are opened if their policies are overdue. */
  readonly openNamespaces: readonly string[];
  readonly unbound: readonly string[];
  readonly problem: string;
  /** Absent if no guest has any. */
  readonly gaps?: readonly GuestGapView[];
  /** Absent if the source checks have dropped nothing lately. */
  readonly sourceDrops?: readonly SourceDropsView[];
}

/** Feeds a host's guest enforcer from the configured source of addresses. */
export class Guests {
  readonly enforcer: TableEnforcer;
  readonly #options: GuestOptions;
  readonly #log: AgentLog;
  readonly #found: GuestsDeps["found"];
  readonly #backend: GuestsDeps["backend"];
  readonly #stopped = new AbortController();
  readonly #containers: Containers | undefined;
  /** The guests in the file. Undefined until a valid file has been read. */
  #inFile: readonly LocalGuest[] | undefined;
  #plan: ContainerPlan | undefined;
  /** The guests in the file and those of the containers. Undefined while `#inFile` is. */
  #listed: readonly Placement[] | undefined;
  /** Never reset, because a change of this fact costs a new session. */
  #haveContainersServed = false;
  #reported: ReadonlyMap<string, Placement> = new Map();
  /** The lists that `#reported` follows from. A change of rules alone keeps both. */
  #reportedLists: readonly [readonly Placement[], readonly string[]] | undefined;
  /** The registered container guests that run without an address, as on the host's network. */
  #withoutAddress: ReadonlySet<string> = new Set();
  #reporter: GuestReporter | undefined;
  #updateFacts: (() => void) | undefined;
  #plugin: NriPlugin | undefined;
  #lacksNetworks = false;

  constructor(options: GuestOptions, deps: GuestsDeps) {
    const { source, networks, alwaysCloses } = options;
    const lacksNri = source.kind === "nri" && source.mayFallBack && !existsSync(source.socket);
    if (lacksNri) {
      const message = "no NRI socket; pods are open until the registry has their addresses";
      deps.log("warn", message, { socket: source.socket });
    }
    this.#options = options;
    this.#log = deps.log;
    this.#found = deps.found;
    this.#backend = deps.backend;
    this.#containers = deps.containers;
    this.enforcer = new TableEnforcer({
      ...deps,
      source: source.kind === "registry" || lacksNri ? "registry" : "local",
      networks,
      alwaysCloses,
      // An agent that falls back on the registry could not open the pods of the control plane.
      bootsOpenNetworks: source.kind === "nri" && source.mayFallBack && !alwaysCloses,
      listsStopped: !this.takesPods,
      needsContainers: source.kind === "containers",
      followsDecision: source.kind === "nri" && !alwaysCloses,
    });
    let gaps = this.enforcer.status().gaps;
    this.enforcer.watch(() => {
      this.#reportAddresses();
      this.#reportDeregistered();
      // A guest's link or masquerading has appeared or gone.
      if (gaps !== this.enforcer.status().gaps) this.#reporter?.recheck();
      gaps = this.enforcer.status().gaps;
      if (this.takesPods) this.#checkNetworks();
      this.#containers?.followRegistry(this.enforcer.installed?.inputs);
    });
  }

  /**
   * Starts the source, and waits for its first answer. The first table then binds the running guests
   * at once, instead of closing them for a moment.
   */
  async start(): Promise<void> {
    const { source, exemptNamespaces } = this.#options;
    const { enforcer } = this;
    this.#containers?.confirmWith(this.#found);
    this.#containers?.watch(() => this.#feed(false));
    if (source.kind === "containers") {
      this.#inFile = [];
      this.#feed(true);
    } else if (source.kind === "file") {
      const listener = {
        loaded: (guests: readonly LocalGuest[]) => this.#onFileLoaded(guests),
        reported: (problem: string | undefined) => enforcer.setSourceProblem(problem ?? ""),
      };
      const copy = new GuestsFileCopy(source.stateDir, this.#found);
      await watchGuestsFile(source.path, copy, listener, this.#stopped.signal);
      this.#feed(false);
    } else if (source.kind === "nri") {
      this.#plugin = new NriPlugin({ ...source, enforcer, exemptNamespaces, log: this.#log });
      const timeout = delay(FIRST_ATTEMPT_MS, undefined, { ref: false });
      await Promise.race([this.#plugin.firstAttempt, timeout]);
    }
  }

  /** Calls `report` with the inventory of each guest in the file or the runtime, now and when it changes. */
  reportTo(report: (guest: string, inventory: InventoryReport) => void): void {
    this.#reporter?.stop();
    const isFile = this.#options.source.kind === "file";
    const findLocalities = isFile ? this.#backend.findLocalities?.bind(this.#backend) : undefined;
    this.#reporter = new GuestReporter(report, findLocalities);
    this.#reportAddresses();
  }

  /** True on a Kubernetes node. */
  get takesPods(): boolean {
    return takesPods(this.#options);
  }

  /** The titles of an enforced project's networks that stay open, because other machines are on their bridges. */
  get openNetworks(): readonly string[] {
    const { networks = [] } = this.enforcer.table?.engine ?? {};
    const unclosed = this.#backend.unclosedBridges ?? [];
    return networks.flatMap(({ title, bridge }) => (unclosed.includes(bridge) ? title : []));
  }

  /** The open containers and VMs that share a private bridge with a guest of the file. */
  get unlistedNeighbours(): readonly string[] {
    return this.#backend.unlistedNeighbours ?? [];
  }

  /** The addresses in the guests file. */
  get fileAddresses(): ReadonlySet<string> {
    return new Set(this.#inFile?.flatMap(({ addresses }) => addresses));
  }

  get source(): GuestsView["source"] {
    return this.enforcer.source === "registry" ? "registry" : this.#options.source.kind;
  }

  /**
   * Adds to the host's facts, and keeps them current. Facts travel only in a Hello, so `changed` must
   * start a new session. Otherwise `doctor` would go on showing NRI for a node that has fallen back.
   */
  addFactsTo(facts: ReportedFacts, changed: () => void): void {
    const update = () => {
      const before = JSON.stringify(facts);
      const networks = this.enforcer.ignoresNetworks ? "unused" : this.#options.networks.join(",");
      facts.guests = this.source;
      if (networks === "") delete facts.guest_networks;
      else facts.guest_networks = networks;
      // The gateway then asks for frequent heartbeats, so that callers soon avoid a dead host's guests.
      const serves = this.#haveContainersServed || this.#inFile?.some(({ serving }) => serving);
      if (serves) facts.guests_serve = "yes";
      else delete facts.guests_serve;
      const { learningBridges } = this.enforcer.status();
      if (learningBridges === undefined) delete facts.learning_bridges;
      else facts.learning_bridges = shorten(learningBridges);
      return JSON.stringify(facts) !== before;
    };
    if (this.#options.alwaysCloses) facts.close_unknown = "always";
    const { anySource, routedPool } = this.#options;
    if (routedPool.length > 0) facts.routed = routedPool.slice(0, MAX_POOL_FACT).join();
    if (anySource.length > 0) facts.any_source = shorten(anySource.join());
    update();
    this.#updateFacts = () => {
      if (update()) changed();
    };
    this.enforcer.watch(this.#updateFacts);
  }

  /** The networks in which an address without a binding is closed. */
  get closedNetworks(): readonly string[] {
    const { table } = this.enforcer;
    const ofEngines = closedSubnets(table?.engine, this.#backend.unclosedBridges);
    return [...(table?.closesUnbound ? table.networks : []), ...ofEngines];
  }

  /** True while no guest can send from another workload's address, unless its status says so. */
  get checksSources(): boolean {
    const { table } = this.enforcer;
    return table !== undefined && isEnforcing(table);
  }

  view(): GuestsView {
    const { table, openNamespaces } = this.enforcer;
    const addresses = { bound: 0, open: 0, closed: 0 };
    for (const { rules } of table?.bindings.values() ?? []) {
      addresses[typeof rules === "string" ? rules : "bound"] += 1;
    }
    const { unbound, problem, gaps, drops } = this.enforcer.status();
    return {
      source: this.source,
      addresses,
      closedNetworks: this.closedNetworks,
      openNamespaces,
      unbound,
      problem,
      ...(gaps && { gaps: gaps.map(guestGapView) }),
      ...(drops && { sourceDrops: drops.map(sourceDropsView) }),
    };
  }

  /** Stops the source. The rules stay. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    this.#plugin?.stop();
    this.#reporter?.stop();
    await this.enforcer.stop();
  }

  #onFileLoaded(guests: readonly LocalGuest[]): void {
    this.#log("info", "guests file loaded", { guests: guests.length });
    this.#inFile = guests;
    this.#feed(true);
  }

  /** Hands the guests of the file and the containers to the enforcer, if either have changed. */
  #feed(isFileNew: boolean): void {
    const inFile = this.#inFile;
    const plan = this.#containers?.plan(inFile ?? [], this.#options);
    if (this.#stopped.signal.aborted || (!isFileNew && isDeepStrictEqual(plan, this.#plan))) return;
    this.#plan = plan;
    this.enforcer.replace(inFile, plan);
    this.#listed = inFile && [...inFile, ...(plan?.guests ?? [])];
    this.#haveContainersServed ||= plan?.guests.some(({ serving }) => serving) === true;
    this.#updateFacts?.();
    this.#reportAddresses();
  }

  /**
   * A guest that the source lacks has no address. It may have stopped while the agent was down,
   * and its peers must stop allowing an address that another guest may now have.
   */
  #reportAddresses(): void {
    const running = this.source === "nri" ? this.enforcer.bound()?.guests : this.#listed;
    if (running === undefined || this.#reporter === undefined) return;
    const { unbound } = this.enforcer.status();
    if (this.#reportedLists?.[0] === running && this.#reportedLists[1] === unbound) return;
    this.#reportedLists = [running, unbound];
    const before = this.#reported;
    const stopped = (workload: string): Placement => {
      const container = this.#plan?.names.get(workload);
      const instance = before.get(workload)?.instance ?? "";
      return {
        workload,
        addresses: [],
        instance,
        ...(container && { container, isStopped: true }),
      };
    };
    const next = new Map<string, Placement>(running.map((each) => [each.workload, each]));
    for (const guest of unbound) next.set(guest, next.get(guest) ?? stopped(guest));
    this.#reported = next;
    for (const guest of new Set([...before.keys(), ...next.keys()])) {
      const placement = next.get(guest) ?? stopped(guest);
      const last = before.get(guest);
      if (!last || !isSamePlacement(placement, last)) this.#reporter.set(placement);
    }
  }

  /** The session takes a guest without an address for stopped, and would not register it again. */
  #reportDeregistered(): void {
    const held = this.enforcer.installed?.inputs.list.guests;
    const before = this.#withoutAddress;
    const registered = new Set<string>();
    for (const guest of this.#plan?.guests ?? []) {
      if (guest.addresses.length > 0) continue;
      const record = held?.get(guest.workload);
      if (record !== undefined && !record.isDeparted) registered.add(guest.workload);
      else if (before.has(guest.workload)) this.#reporter?.set(guest);
    }
    this.#withoutAddress = registered;
  }

  #checkNetworks(): void {
    const { table } = this.enforcer;
    const lacksNetworks = table?.closesUnbound === true && table.networks.length === 0;
    if (lacksNetworks && !this.#lacksNetworks) {
      const message =
        "this node's pod CIDRs are unknown, so pods that start while the agent is down are open; set --guest-networks";
      this.#log("warn", message, {});
    }
    this.#lacksNetworks = lacksNetworks;
  }
}

function isSamePlacement(a: Partial<Placement>, b: Partial<Placement>): boolean {
  const fields = [
    "addresses",
    "instance",
    "serving",
    "servingAddresses",
    "container",
    "localAddresses",
    "publishedPorts",
    "isStopped",
  ] as const;
  return fields.every((field) => isDeepStrictEqual(a[field], b[field]));
}

function shorten(list: string): string {
  return list.length <= MAX_LIST_FACT ? list : `${list.slice(0, MAX_LIST_FACT - 3)}...`;
}
