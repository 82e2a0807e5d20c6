import { existsSync } from "node:fs";
import type { Server } from "node:http";
import { systemClock } from "@ringwall/actor";
import {
  AgentRuntime,
  type AgentRuntimeOptions,
  containerListPath,
  type HostExemptions,
  type HostTime,
  inspectNodeNetwork,
  loadHostTime,
  lockRuleset,
  lockStateDirectory,
  NftablesGuestBackend,
  networkDirectoryOf,
  requireNftables,
  runtimeDirectoryOf,
} from "@ringwall/agent";
import { AgentError, messageOf } from "@ringwall/basics";
import { SERVICE_VERSION, type ServiceOptions } from "@ringwall/bus";
import { createLinkReader } from "@ringwall/host-network";
import { names } from "@ringwall/streams";
import { startTelemetry, type Telemetry } from "@ringwall/telemetry";
import {
  NODE_ATTRIBUTE,
  type NodeNetwork,
  nodeNetworkAttributes,
  ProblemKind,
  sourceDropKindName,
  withContainerSubnets,
} from "@ringwall/wire";
import { loadExemptions } from "./backend-options.ts";
import { bootAgents } from "./boot-agents.ts";
import {
  areRulesLoaded,
  type BootGateSettings,
  type RunningBootGate,
  readBootGateSettings,
  startBootGate,
} from "./boot-gate.ts";
import { restoreBootScript } from "./boot-script.ts";
import { Connections } from "./connections.ts";
import { ContainerHost } from "./container-host.ts";
import { readDnsOptions } from "./dns-options.ts";
import { DomainNames } from "./domain-names.ts";
import { EngineSubnets } from "./engine-subnets.ts";
import { type GuestOptions, readGuestOptions, takesPods } from "./guest-options.ts";
import { Guests } from "./guests.ts";
import { retireGuests } from "./guests-retirement.ts";
import { startAgentHealth } from "./health.ts";
import { Identity } from "./identity.ts";
import { InventoryReporter } from "./inventory-reporter.ts";
import { mayRenew } from "./may-renew.ts";
import { NatsExemption } from "./nats-exemption.ts";
import { nodeAttributes, readBootId } from "./node-attributes.ts";
import { NodeWatcher } from "./node-watcher.ts";
import type { AgentOptions } from "./options.ts";
import { watchHost } from "./watch-host.ts";
import { createOwnAddressReader, readWorkloads } from "./workloads.ts";

/**
 * Polling interval for the annotations file, a node's network, sshd's ports, and addresses in case their events are
 * unavailable.
 */
const INVENTORY_MS = 10_000;
/** A shutdown creates this file before it stops the network. The package's shutdown unit stops the agent in between. */
const SHUTDOWN_FILE = "/run/nologin";

/** Interval between checks of whether the host's key is due for rotation. */
const RENEWAL_MS = 3600 * 1000;

/** A process that runs agents. */
export class AgentProcess {
  readonly #options: ServiceOptions<AgentOptions>;
  readonly #telemetry: Telemetry;
  readonly #runtime: AgentRuntime;
  readonly #observers: Required<Pick<AgentRuntimeOptions, "log" | "count">>;
  #guests: Guests | undefined;
  #containers: ContainerHost | undefined;
  #subnets: EngineSubnets | undefined;
  #guestBackend: NftablesGuestBackend | undefined;
  #domainNames: DomainNames | undefined;
  #exemptions: HostExemptions | undefined;
  #time: HostTime | undefined;
  #bootGate: RunningBootGate | undefined;
  readonly #inventory: InventoryReporter;
  readonly #connections: Connections;
  readonly #identity: Identity;
  readonly #nats: NatsExemption;
  readonly #unlocks: (() => Promise<void>)[] = [];
  #bootId = "";
  #network: NodeNetwork = { tunnels: [], bridges: [], masqueradesServices: false };
  #server: Server | undefined;
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #nodeWatchers: NodeWatcher[] = [];
  readonly #shutdown = new AbortController();

  private constructor(options: ServiceOptions<AgentOptions>, telemetry: Telemetry) {
    this.#options = options;
    this.#telemetry = telemetry;
    this.#identity = new Identity(names(options.prefix), options);
    this.#nats = new NatsExemption(telemetry.log);
    this.#observers = {
      log: (level, message, fields) => telemetry.perform({ kind: "log", level, message, fields }),
      count: (name, by, labels) =>
        telemetry.perform({ kind: "count", name: `ringwall_${name}`, by, labels }),
    };
    this.#runtime = new AgentRuntime({
      ...this.#observers,
      agentVersion: SERVICE_VERSION,
      driftMs: options.own.driftIntervalMs,
      subjects: (workload) => this.#identity.subjects(workload),
      span: (span) => telemetry.perform(span),
    });
    this.#inventory = new InventoryReporter(this.#runtime, telemetry.log, (workload) =>
      this.#nodeAttributes(workload),
    );
    this.#connections = new Connections({
      options,
      identity: this.#identity,
      nats: this.#nats,
      inventory: this.#inventory,
      runtime: this.#runtime,
      log: telemetry.log,
    });
  }

  /**
   * Starts this process's agents, installing stored policies before connecting. Rejects if an
   * option is invalid, nftables may not be used, another agent holds a state directory, or no policy is stored and the
   * directory is not writable.
   */
  static async start(
    options: ServiceOptions<AgentOptions>,
    signal: AbortSignal,
  ): Promise<AgentProcess> {
    const telemetry = await startTelemetry({
      service: "agent",
      instance: options.instance,
      environment: options.processEnvironment,
    });
    const agents = new AgentProcess(options, telemetry);
    try {
      await agents.#start(signal);
      return agents;
    } catch (error) {
      await agents.stop();
      throw error;
    }
  }

  get host(): AgentRuntime {
    return this.#runtime;
  }

  /** Ends the sessions. Policies stay installed. */
  async stop(): Promise<void> {
    this.#shutdown.abort();
    for (const timer of this.#timers) clearInterval(timer);
    for (const watcher of this.#nodeWatchers) watcher.stop();
    this.#inventory.stop();
    await this.#bootGate?.stopped;
    await this.#exemptions?.stop();
    await this.#containers?.stop();
    await this.#subnets?.stop();
    await this.#runtime.stop(existsSync(SHUTDOWN_FILE));
    await this.#guests?.stop();
    this.#guestBackend?.close();
    await this.#domainNames?.stop();
    await this.#connections.close();
    this.#server?.close();
    this.#server?.closeAllConnections();
    await Promise.all(this.#unlocks.map((unlock) => unlock()));
    await this.#telemetry.shutdown();
  }

  async #start(signal: AbortSignal): Promise<void> {
    const { own, httpPort, httpHost, processEnvironment } = this.#options;
    const workloads = await readWorkloads(own);
    const guestOptions = readGuestOptions(own);
    const gateSettings = readBootGateSettings(own, processEnvironment);
    const dnsOptions = readDnsOptions(own);
    if (own.backend === "nftables") await requireNftables();
    const locks = workloads.map(({ stateDir }) => this.#lock(() => lockStateDirectory(stateDir)));
    if (own.backend === "nftables") {
      locks.push(this.#lock(async () => lockRuleset(await networkDirectoryOf(processEnvironment))));
    }
    await Promise.all(locks);
    this.#bootId = await readBootId();
    if (own.backend === "nftables")
      this.#time = await loadHostTime(workloads[0]?.stateDir ?? own.stateDir, this.#observers.log);
    await this.#startBootGate(gateSettings, workloads[0]?.workload ?? "");
    const isInPod = processEnvironment.RINGWALL_POD_NAMESPACE !== undefined;
    const exemptions = await loadExemptions(
      own,
      workloads[0]?.stateDir,
      isInPod,
      this.#observers.log,
    );
    this.#exemptions = exemptions;
    if (dnsOptions !== undefined) {
      // Taking the lock has reported a directory that cannot be used.
      const directory = await networkDirectoryOf(processEnvironment).catch(() => undefined);
      this.#domainNames = new DomainNames(dnsOptions, own.nft, this.#telemetry, directory);
      await this.#domainNames.listen();
    }
    if (guestOptions !== undefined) {
      this.#containers = await ContainerHost.start({
        host: workloads[0]?.workload ?? "",
        stateDir: own.stateDir,
        path: takesPods(guestOptions) ? undefined : containerListPath(processEnvironment),
        routedPool: guestOptions.routedPool,
        natsPorts: () => this.#nats.traffic.ports,
        log: this.#observers.log,
        clock: systemClock,
      });
      await this.#followSubnets(guestOptions.routedPool);
      if (guestOptions.source.kind !== "containers")
        await this.#startGuests(guestOptions, exemptions);
    }
    for (const config of own.backend === "nftables" ? workloads : []) {
      await restoreBootScript(config, own.nft, this.#observers.log);
    }
    await this.#nats.allow(await this.#identity.serverUrls());
    const isNode = this.#identity.canRejoin || own.pods !== "off";
    await bootAgents(workloads, {
      own,
      isNode,
      routedPool: guestOptions?.routedPool ?? [],
      runtime: this.#runtime,
      guests: this.#guests,
      ownHostCalls: () => this.#guestBackend?.ownHostCalls,
      containers: this.#containers &&
        guestOptions && {
          host: this.#containers,
          startGuests: () => this.#startGuests(guestOptions, exemptions),
        },
      exemptions,
      time: this.#time,
      nats: this.#nats,
      inventory: this.#inventory,
      log: this.#telemetry.log,
      runtimeDirectory: runtimeDirectoryOf(processEnvironment),
      names: this.#domainNames?.learner,
      isConnected: () => this.#connections.isOpen,
      signal: this.#shutdown.signal,
    });
    if (guestOptions?.source.kind === "containers")
      await retireGuests(own, this.#containers?.followed, this.#observers.log);
    const checkHost = () => {
      this.#connections.checkSources();
      this.#containers?.refresh();
      void this.#inventory.refresh();
    };
    watchHost(own, this.#telemetry, checkHost, this.#shutdown.signal);
    if (httpPort !== undefined) {
      this.#server = await startAgentHealth(httpHost, httpPort, {
        statuses: () => this.#runtime.statuses(),
        guests: () => this.#guests,
        containers: this.#containers,
        names: this.#domainNames?.learner,
        metricsPage: () => this.#telemetry.metrics.page(),
      });
    }
    const ids = workloads.map(({ workload }) => workload);
    const hasNetwork = isNode && own.backend === "nftables";
    if (hasNetwork) await this.#inspectNetwork();
    const poll = () => {
      exemptions.refresh();
      void this.#nats.retry();
      if (this.#connections.isOpen) checkHost();
      if (hasNetwork) void this.#inspectNetwork();
    };
    this.#timers.push(setInterval(poll, INVENTORY_MS));
    await this.#identity.connect(ids, this.#telemetry.log, signal, (attempt) =>
      this.#connections.open(this.#options.failFast, attempt),
    );
    void this.#renew(ids);
    this.#timers.push(setInterval(() => void this.#renew(ids), RENEWAL_MS));
    if (isNode || this.#identity.isDisposable) for (const id of ids) this.#watchNode(id);
  }

  /** Runs before the rules are loaded, so that the gate also holds pods if loading them fails. */
  async #startBootGate(settings: BootGateSettings, workload: string): Promise<void> {
    this.#bootGate = await startBootGate(settings, {
      log: this.#observers.log,
      areRulesLoaded: async () =>
        this.#guests !== undefined &&
        areRulesLoaded(this.#guests, this.#runtime.get(workload)?.status),
      checked: (problem) => {
        this.#runtime.get(workload)?.reportProblem(ProblemKind.PODS_OPEN_AT_BOOT, problem);
        this.#checkNode();
      },
      signal: this.#shutdown.signal,
    });
  }

  /** A network plugin creates its tunnels after the agent has started, and adds a route for each new node. */
  async #inspectNetwork(): Promise<void> {
    this.#network = await inspectNodeNetwork(this.#network);
    this.#checkNode();
  }

  #watchNode(workload: string): void {
    const agent = this.#runtime.get(workload);
    const watcher = new NodeWatcher({
      attributes: () => this.#nodeAttributes(workload),
      report: () => void this.#inventory.refresh(),
      rejoinRequests: () => agent?.status.rejoinRequests ?? 0,
      rejoin: () => this.#rejoin(workload),
    });
    agent?.watch(() => watcher.check());
    this.#nodeWatchers.push(watcher);
  }

  #checkNode(): void {
    for (const watcher of this.#nodeWatchers) watcher.check();
  }

  /** The rules stay in force meanwhile. After a failure, the gateway asks again at the next heartbeat. */
  async #rejoin(workload: string): Promise<void> {
    const { log } = this.#telemetry;
    // The gateway keeps this report until the node is registered.
    this.#inventory.forget(workload);
    await this.#inventory.refresh();
    try {
      await this.#identity.rejoin([workload], log, this.#shutdown.signal);
      log.info({}, "this host has joined again");
    } catch (error) {
      const reason = messageOf(error);
      log.warn({ reason }, "this host was removed from the registry and cannot join again");
    }
  }

  #nodeAttributes(workload: string): Record<string, string> {
    const own = nodeAttributes({
      canRejoin: this.#identity.canRejoin || this.#identity.isDisposable,
      bootId: this.#bootId,
      guests: this.#guests,
      status: this.#runtime.get(workload)?.status,
    });
    const gate = this.#bootGate && { [NODE_ATTRIBUTE.bootGate]: this.#bootGate.gate.state };
    const attributes = { ...own, ...gate, ...nodeNetworkAttributes(this.#network) };
    const subnets = this.#subnets?.update(this.#containers?.followed?.list.networks ?? []);
    return subnets === undefined ? attributes : withContainerSubnets(attributes, subnets);
  }

  /** Reports each change of the engines' networks at once, because one may not last until the next poll. */
  async #followSubnets(routedPool: readonly string[]): Promise<void> {
    const containers = this.#containers?.followed;
    if (containers === undefined) return;
    this.#subnets = await EngineSubnets.load({
      stateDir: this.#options.own.stateDir,
      routedPool,
      readLinks: createLinkReader(),
      nowMs: Date.now,
      log: this.#observers.log,
    });
    let reported = "";
    containers.watch(() => {
      const listed = containers.list.networks.flatMap(({ subnets }) => subnets).join();
      if (listed !== reported) void this.#inventory.refresh();
      reported = listed;
    });
  }

  /**
   * Rotates the host's key if it is due. After a failure the old key stays valid, and a later check
   * retries.
   */
  async #renew(ids: readonly string[]): Promise<void> {
    const { log } = this.#telemetry;
    const { signal } = this.#shutdown;
    if (!(await mayRenew(() => this.#runtime.statuses(), signal))) return;
    try {
      if (await this.#identity.renew(ids, log, signal)) {
        await this.#connections.open(false, signal);
        log.info({}, "host key renewed");
      }
    } catch (error) {
      const reason = messageOf(error);
      log.warn({ reason }, "cannot renew the host key");
    }
  }

  /**
   * Takes a lock. Throws if another agent holds it. A file system error is only logged, because the
   * stored policy must still be installed.
   */
  async #lock(take: () => Promise<() => Promise<void>>): Promise<void> {
    try {
      this.#unlocks.push(await take());
    } catch (error) {
      if (error instanceof AgentError) throw error;
      const reason = messageOf(error);
      this.#telemetry.log.warn({ reason }, "cannot take the agent lock; continuing without it");
    }
  }

  async #startGuests(options: GuestOptions, exemptions: HostExemptions): Promise<Guests> {
    const { stateDir, nft, logPerSecond } = this.#options.own;
    const containers = this.#containers?.followed;
    const backend: NftablesGuestBackend = new NftablesGuestBackend({
      directory: stateDir,
      nft: [nft],
      logPerSecond,
      clock: this.#time?.clock,
      cutEstablished: this.#options.own.cutEstablished === "yes",
      get alwaysAccept() {
        return exemptions.rescuePorts;
      },
      anySource: options.anySource,
      routedPool: options.routedPool,
      names: this.#domainNames?.learner,
      ownNamespace: this.#options.processEnvironment.RINGWALL_POD_NAMESPACE,
      ownAddresses: createOwnAddressReader(this.#options.own),
      natsPorts: () => this.#nats.traffic.ports,
      unlisted: (sender) => void containers?.builds.examine(sender, backend.survey),
      warn: (message) => this.#telemetry.log.warn({}, message),
    });
    this.#guestBackend = backend;
    // A table that cannot be read may be enforcing, so it is kept like one that is.
    const found = await backend.current().catch(() => ({ isEnforcing: true }));
    this.#guests = new Guests(options, {
      log: this.#observers.log,
      backend,
      found,
      containers,
      clock: systemClock,
      countDrops: (kind, by) => {
        const labels = { kind: sourceDropKindName(kind) };
        const name = "ringwall_agent_source_drops_total";
        this.#telemetry.perform({ kind: "count", name, by, labels });
      },
    });
    await this.#guests.start();
    return this.#guests;
  }
}
