import {
  type AgentLog,
  closedSubnets,
  GuestsFileCopy,
  isEnforcing,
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
import type { GuestOptions } from "./guest-options.ts";
import { GuestReporter } from "./guest-reporter.ts";
import { PlacementReports } from "./placement-reports.ts";
import { ContainerSource, type ContainerSourceDeps } from "./sources/container-source.ts";
import type { GuestSource } from "./sources/guest-source.ts";
import { PodSource, REGISTERED_PODS } from "./sources/pod-source.ts";
import { VmSource } from "./sources/vm-source.ts";

/** A gateway discards a host's facts if they are too long, so lists for display are cut to this. */
const MAX_LIST_FACT = 60;
/** For the same reason, `doctor` learns only this many prefixes of a routed pool. */
const MAX_POOL_FACT = 2;

export interface GuestsDeps
  extends Pick<TableEnforcerOptions, "backend" | "clock" | "countDrops">,
    ContainerSourceDeps {
  readonly log: AgentLog;
}

/** The guests' part of the agent's `/status`. */
export interface GuestsView {
  /** Where the addresses come from. */
  readonly source: GuestSource["name"];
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
  readonly #survey: GuestsDeps["backend"]["survey"];
  readonly #containers: ContainerSource;
  readonly #source: GuestSource;
  /** Never reset, because a change of this fact costs a new session. */
  #haveContainersServed = false;
  #reporter: GuestReporter | undefined;
  #reports: PlacementReports | undefined;
  #updateFacts: (() => void) | undefined;
  #lacksNetworks = false;

  constructor(options: GuestOptions, deps: GuestsDeps) {
    const { networks, alwaysCloses } = options;
    this.#options = options;
    this.#log = deps.log;
    this.#survey = deps.backend.survey;
    this.#containers = new ContainerSource(options, deps);
    this.#source = createSource(options, deps, this.#containers);
    this.enforcer = new TableEnforcer({
      ...deps,
      source: this.#source === REGISTERED_PODS ? "registry" : "local",
      kind: this.#source.kind,
      networks,
      alwaysCloses,
    });
    let gaps = this.enforcer.status().gaps;
    this.enforcer.watch(() => {
      this.#reportAddresses();
      // A guest's link or masquerading has appeared or gone.
      if (gaps !== this.enforcer.status().gaps) this.#reporter?.recheck();
      gaps = this.enforcer.status().gaps;
      if (this.takesPods) this.#checkNetworks();
    });
  }

  /** Starts the source, and waits for its first answer. */
  start(): Promise<void> {
    return this.#source.start(this.enforcer, () => {
      const { guests = [] } = this.#containers.plan ?? {};
      this.#haveContainersServed ||= guests.some(({ serving }) => serving);
      this.#updateFacts?.();
      this.#reportAddresses();
    });
  }

  /** Calls `report` with the inventory of each guest of the source, now and when it changes. */
  reportTo(report: (guest: string, inventory: InventoryReport) => void): void {
    this.#reporter?.stop();
    const survey = this.#source.kind === "vms" ? this.#survey : undefined;
    const reporter = new GuestReporter(report, survey?.findLocalities.bind(survey));
    this.#reporter = reporter;
    this.#reports = new PlacementReports(this.enforcer, (placement) => reporter.set(placement));
    this.#reportAddresses();
  }

  /** True on a Kubernetes node. */
  get takesPods(): boolean {
    return this.#source.kind === "pods";
  }

  /** The titles of an enforced project's networks that stay open, because other machines are on their bridges. */
  get openNetworks(): readonly string[] {
    const { networks = [] } = this.enforcer.table?.engine ?? {};
    const unclosed = this.#survey?.unclosedBridges ?? [];
    return networks.flatMap(({ title, bridge }) => (unclosed.includes(bridge) ? title : []));
  }

  /** The open containers and VMs that share a private bridge with a guest of the file. */
  get unlistedNeighbours(): readonly string[] {
    return this.#survey?.unlistedNeighbours ?? [];
  }

  /** The addresses in the guests file. */
  get fileAddresses(): ReadonlySet<string> {
    return new Set(this.#containers.vms?.flatMap(({ addresses }) => addresses));
  }

  get source(): GuestsView["source"] {
    return this.#source.name;
  }

  /** Adds to the host's facts, and keeps them current. Facts travel only in a Hello, so `changed` must start a new session. */
  addFactsTo(facts: ReportedFacts, changed: () => void): void {
    const update = () => {
      const before = JSON.stringify(facts);
      const networks = this.enforcer.ignoresNetworks ? "unused" : this.#options.networks.join(",");
      facts.guests = this.source;
      if (networks === "") delete facts.guest_networks;
      else facts.guest_networks = networks;
      // The gateway then asks for frequent heartbeats, so that callers soon avoid a dead host's guests.
      const serves =
        this.#haveContainersServed || this.#containers.vms?.some(({ serving }) => serving);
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
    const ofEngines = closedSubnets(table?.engine, this.#survey?.unclosedBridges);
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
    this.#source.stop();
    this.#reporter?.stop();
    await this.enforcer.stop();
  }

  #reportAddresses(): void {
    const { running } = this.#source;
    if (running !== undefined) this.#reports?.follow(running, this.#containers.plan);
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

function createSource(
  { source, exemptNamespaces }: GuestOptions,
  { log, found }: GuestsDeps,
  containers: ContainerSource,
): GuestSource {
  switch (source.kind) {
    case "registry":
      return REGISTERED_PODS;
    case "nri":
      return new PodSource({ socket: source.socket, exemptNamespaces, log });
    case "containers":
      return containers;
    case "file": {
      const copy = new GuestsFileCopy(source.stateDir, found);
      return new VmSource({ path: source.path, copy, containers, log });
    }
  }
}

function shorten(list: string): string {
  return list.length <= MAX_LIST_FACT ? list : `${list.slice(0, MAX_LIST_FACT - 3)}...`;
}
