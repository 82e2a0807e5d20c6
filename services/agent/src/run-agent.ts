import { createHash } from "node:crypto";
import { readlink } from "node:fs/promises";
import type { Server } from "node:http";
import { release } from "node:os";
import { join, resolve } from "node:path";
import { systemClock } from "@ringwall/actor";
import {
  AgentError,
  AgentRuntime,
  type AgentRuntimeOptions,
  canReadNetlink,
  createBackend,
  createFlowSource,
  createGuestFlowSource,
  FileStore,
  formatAlwaysAccept,
  GuestFileStore,
  type HostInventory,
  inventoryReport,
  lockRuleset,
  lockStateDirectory,
  MemoryGuestBackend,
  NftablesGuestBackend,
  natsTransport,
  nftChecker,
  parsePrefixes,
  TableEnforcer,
} from "@ringwall/agent";
import {
  type Bus,
  connectBus,
  SERVICE_VERSION,
  type ServiceOptions,
  traceHeaders,
} from "@ringwall/bus";
import { names } from "@ringwall/streams";
import { startTelemetry, type Telemetry } from "@ringwall/telemetry";
import { readBackendOptions } from "./backend-options.ts";
import { type GuestOptions, readGuestOptions } from "./guest-options.ts";
import { Guests } from "./guests.ts";
import { startAgentHealth } from "./health.ts";
import { Identity } from "./identity.ts";
import { mayRenew } from "./may-renew.ts";
import { NatsExemption } from "./nats-exemption.ts";
import { nodeAttributes, readBootId } from "./node-attributes.ts";
import type { AgentOptions } from "./options.ts";
import { watchHost } from "./watch-host.ts";
import { readWorkloads, type WorkloadConfig } from "./workloads.ts";

/**
 * Polling interval for the annotations file, and for addresses in case their events are
 * unavailable.
 */
const INVENTORY_MS = 10_000;

/** Interval between checks of whether the host's key is due for rotation. */
const RENEWAL_MS = 3600 * 1000;

/** Interval at which the agent of a Kubernetes node checks its attributes and its registration. */
const NODE_CHECK_MS = 500;

/** A process that runs agents. */
export class AgentProcess {
  readonly #options: ServiceOptions<AgentOptions>;
  readonly #telemetry: Telemetry;
  readonly #runtime: AgentRuntime;
  readonly #observers: Required<Pick<AgentRuntimeOptions, "log" | "count">>;
  #guests: Guests | undefined;
  #guestBackend: NftablesGuestBackend | undefined;
  readonly #reported = new Map<string, string>();
  #workloads: readonly WorkloadConfig[] = [];
  #buses: readonly Bus[] = [];
  readonly #identity: Identity;
  readonly #nats: NatsExemption;
  readonly #unlocks: (() => Promise<void>)[] = [];
  #bootId = "";
  #server: Server | undefined;
  readonly #timers: NodeJS.Timeout[] = [];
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
  }

  /**
   * Starts this process's agents, installing stored policies before connecting. Rejects if an
   * option is invalid, another agent holds a state directory, or no policy is stored and the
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
    await this.#runtime.stop();
    await this.#guests?.stop();
    this.#guestBackend?.close();
    await Promise.all(this.#buses.map((bus) => bus.close()));
    this.#server?.close();
    this.#server?.closeAllConnections();
    await Promise.all(this.#unlocks.map((unlock) => unlock()));
    await this.#telemetry.shutdown();
  }

  async #start(signal: AbortSignal): Promise<void> {
    const workloads = await readWorkloads(this.#options.own);
    const guestOptions = readGuestOptions(this.#options.own);
    const locks = workloads.map(({ stateDir }) => this.#lock(() => lockStateDirectory(stateDir)));
    if (this.#options.own.backend === "nftables") {
      const take = async () => {
        const network = (await readlink("/proc/self/ns/net")).replaceAll(/\D/g, "");
        return lockRuleset(join(this.#runtimeDirectory, `net-${network}`));
      };
      locks.push(this.#lock(take));
    }
    await Promise.all(locks);
    this.#workloads = workloads;
    this.#bootId = await readBootId();
    if (guestOptions !== undefined) await this.#startGuests(guestOptions);
    await this.#boot(workloads);
    const { own, httpPort, httpHost } = this.#options;
    watchHost(own, this.#telemetry, () => void this.#refreshInventory(), this.#shutdown.signal);
    if (httpPort !== undefined) {
      this.#server = await startAgentHealth(httpHost, httpPort, {
        statuses: () => this.#runtime.statuses(),
        guests: this.#guests,
        metricsPage: () => this.#telemetry.metrics.page(),
      });
    }
    const ids = workloads.map(({ workload }) => workload);
    await this.#identity.join(ids, this.#telemetry.log, signal);
    await this.#connect(this.#options.failFast, signal);
    void this.#renew(ids);
    this.#timers.push(
      setInterval(() => void this.#refreshInventory(), INVENTORY_MS),
      setInterval(() => void this.#renew(ids), RENEWAL_MS),
    );
    if (this.#identity.canRejoin || own.pods !== "off") for (const id of ids) this.#watchNode(id);
  }

  /** Reports changes of a node's attributes, and joins again when a gateway asks for it. */
  #watchNode(workload: string): void {
    const requests = () => this.#runtime.get(workload)?.status.rejoinRequests ?? 0;
    let answered = 0;
    let isJoining = false;
    let reported = "";
    const check = async () => {
      const attributes = JSON.stringify(this.#nodeAttributes(workload));
      if (attributes !== reported) void this.#refreshInventory();
      reported = attributes;
      if (isJoining || requests() === answered) return;
      isJoining = true;
      await this.#rejoin(workload);
      answered = requests();
      isJoining = false;
    };
    this.#timers.push(setInterval(() => void check(), NODE_CHECK_MS));
  }

  /** The rules stay in force meanwhile. After a failure, the gateway asks again at the next heartbeat. */
  async #rejoin(workload: string): Promise<void> {
    const { log } = this.#telemetry;
    // The gateway keeps this report until the node is registered.
    this.#reported.delete(workload);
    await this.#refreshInventory();
    try {
      await this.#identity.rejoin([workload], log, this.#shutdown.signal);
      log.info({}, "this node has joined again");
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      log.warn({ reason }, "this node was removed from the registry and cannot join again");
    }
  }

  #nodeAttributes(workload: string): Record<string, string> {
    return nodeAttributes({
      canRejoin: this.#identity.canRejoin,
      bootId: this.#bootId,
      guests: this.#guests,
      status: this.#runtime.get(workload)?.status,
    });
  }

  #withNodeAttributes(workload: string, inventory: HostInventory): HostInventory {
    const attributes = { ...inventory.attributes, ...this.#nodeAttributes(workload) };
    return { ...inventory, attributes };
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
        await this.#connect(false, signal);
        log.info({}, "host key renewed");
      }
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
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
      const reason = error instanceof Error ? error.message : String(error);
      this.#telemetry.log.warn({ reason }, "cannot take the agent lock; continuing without it");
    }
  }

  async #warnWithoutNetlink(): Promise<void> {
    if (await canReadNetlink([this.#options.own.nft])) return;
    this.#telemetry.log.warn(
      { hint: "install perl, and leave --nft at its default" },
      "listing tables with nft, which can stall while other programs change nftables",
    );
  }

  async #startGuests(options: GuestOptions): Promise<void> {
    const { stateDir, nft, logPerSecond } = this.#options.own;
    const backend = new NftablesGuestBackend({
      directory: stateDir,
      nft: [nft],
      logPerSecond,
      natsPorts: () => this.#nats.traffic.ports,
      warn: (message) => this.#telemetry.log.warn({}, message),
    });
    this.#guestBackend = backend;
    // A table that cannot be read may be enforcing, so it is kept like one that is.
    const found = await backend.current().catch(() => ({ isEnforcing: true }));
    this.#guests = new Guests(options, {
      log: this.#observers.log,
      backend,
      found,
      clock: systemClock,
    });
    await this.#guests.start();
  }

  async #boot(workloads: readonly WorkloadConfig[]): Promise<void> {
    const { own } = this.#options;
    const guests = this.#guests;
    const nats = this.#nats;
    await nats.allow(await this.#identity.serverUrls());
    const parts = {
      ...(await readBackendOptions(own, workloads)),
      checker: nftChecker(own.nft),
      agent: nats.traffic,
      warn: (message: string) => this.#telemetry.log.warn({}, message),
      hasGuests: guests !== undefined,
    };
    const { alwaysAccept, alwaysSend } = parts;
    const facts = {
      kernel: release(),
      quarantine: "isolates",
      always_accept: formatAlwaysAccept(alwaysAccept),
      always_send: formatAlwaysAccept(alwaysSend),
      get always_send_agent() {
        return nats.fact;
      },
    };
    guests?.addFactsTo(facts, () => {
      if (this.#buses.length === 0) return;
      for (const { workload } of workloads) this.#runtime.get(workload)?.reconnected();
    });
    const flowOptions = {
      alwaysAccept,
      alwaysSend,
      agent: parts.agent,
      hasGuests: parts.hasGuests,
      nft: [own.nft],
      exact: parsePrefixes(own.flowExact),
    };
    if (own.backend === "nftables") void this.#warnWithoutNetlink();
    const pace = own.flowIntervalMs === 0 ? {} : { readMs: own.flowIntervalMs };
    await Promise.all(
      workloads.map(async ({ workload, stateDir, inventory, hasMemoryGuests, sampleFlows }) => {
        const backend = createBackend(own.backend, { ...parts, stateDir });
        const fallback = this.#fallbackDirectoryOf(stateDir);
        const store = new FileStore(workload, stateDir, fallback);
        const flows =
          own.backend === "nftables"
            ? { ...(await createFlowSource({ ...flowOptions, workload, stateDir })), ...pace }
            : sampleFlows === undefined
              ? "no kernel"
              : { sample: sampleFlows };
        const enforcer = hasMemoryGuests
          ? new TableEnforcer({ backend: new MemoryGuestBackend(), source: "registry" })
          : guests?.enforcer;
        const source =
          enforcer === undefined || hasMemoryGuests
            ? undefined
            : { ...(await createGuestFlowSource({ ...flowOptions, workload, stateDir })), ...pace };
        const hosted = enforcer && {
          guests: {
            enforcer,
            store: new GuestFileStore(workload, stateDir, fallback),
            flows: { enforcer, source },
          },
        };
        const agent = await this.#runtime.add({
          workload,
          store,
          backend,
          facts,
          flows,
          ...hosted,
        });
        guests?.reportAddressesTo((guest, addresses, instance) =>
          agent.reportGuest(guest, { ...inventoryReport({ addresses }), instance }),
        );
        if (agent.status.version === 0n) {
          // Without a stored policy, fail now if the backend is unusable, instead of at the first
          // push. With one, the agent retries until it is installed.
          await backend.current();
        }
        await nats.attach(backend);
        const served = this.#withNodeAttributes(workload, await inventory());
        this.#reported.set(workload, JSON.stringify(served));
        agent.report(inventoryReport(served));
      }),
    );
  }

  /**
   * Returns the memory-backed fallback directory for policies that can't be written to `stateDir`.
   * Each state directory has its own.
   */
  #fallbackDirectoryOf(stateDir: string): string {
    const name = createHash("sha256").update(resolve(stateDir)).digest("hex").slice(0, 16);
    return join(this.#runtimeDirectory, name);
  }

  /** A memory-backed directory shared by all agents on the machine. */
  get #runtimeDirectory(): string {
    return this.#options.processEnvironment.RUNTIME_DIRECTORY ?? "/run/ringwall";
  }

  /**
   * Opens new connections with the host's current key, moves the agents to them and closes the old
   * ones.
   */
  async #connect(failFast: boolean, signal: AbortSignal): Promise<void> {
    const { prefix, instance, own } = this.#options;
    const access = this.#identity.read();
    const { publicKey } = access.keys().key;
    await this.#nats.allow(access.url);
    const former = this.#buses;
    const buses: Bus[] = [];
    for (let index = 0; index < own.connections; index += 1) {
      const bus = await connectBus({
        ...access,
        name: `${prefix}-agent-${instance}`,
        prefix,
        failFast,
        log: this.#telemetry.log,
        signal,
      });
      buses.push(bus);
      await this.#nats.follow(bus);
    }
    const transports = buses.map((bus) => natsTransport(bus.nc, traceHeaders));
    // Refresh the inventory on every connect. A host has no addresses while its network is down,
    // and reporting that stale list would make its peers block it.
    for (const transport of transports) transport.onReconnect(() => void this.#refreshInventory());
    await this.#refreshInventory();
    this.#buses = buses;
    this.#identity.setSubjectKey(publicKey);
    this.#runtime.open(transports);
    await Promise.all(former.map((bus) => bus.close()));
  }

  /**
   * Re-reads each workload's inventory and reports changes. After a read error the last report
   * stands.
   */
  async #refreshInventory(): Promise<void> {
    for (const { workload, inventory } of this.#workloads) {
      try {
        const parts = this.#withNodeAttributes(workload, await inventory());
        const text = JSON.stringify(parts);
        if (text !== this.#reported.get(workload)) {
          this.#reported.set(workload, text);
          this.#runtime.get(workload)?.report(inventoryReport(parts));
        }
      } catch (error) {
        const reason = error instanceof Error ? error.message : String(error);
        this.#telemetry.log.warn({ workload, reason }, "cannot read the host's inventory");
      }
    }
  }
}
