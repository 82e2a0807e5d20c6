import { platform } from "node:os";
import { systemClock } from "@ringwall/actor";
import { type AgentRuntime, type AgentTransport, natsTransport } from "@ringwall/agent";
import {
  type Bus,
  connectBus,
  type ServiceOptions,
  startFailover,
  traceHeaders,
} from "@ringwall/bus";
import { hasSourceAddress } from "@ringwall/host-network";
import type { Telemetry } from "@ringwall/telemetry";
import type { Identity } from "./identity.ts";
import type { InventoryReporter } from "./inventory-reporter.ts";
import type { NatsExemption } from "./nats-exemption.ts";
import type { AgentOptions } from "./options.ts";

/** A gateway is silent for at most one and a half pulse intervals. */
const SILENT_PULSES = 2;

/** What the connections need from their process. */
export interface ConnectionsDeps {
  readonly options: ServiceOptions<AgentOptions>;
  readonly identity: Identity;
  readonly nats: NatsExemption;
  readonly inventory: InventoryReporter;
  readonly runtime: AgentRuntime;
  readonly log: Telemetry["log"];
}

/** The NATS connections that the agents of one process share. */
export class Connections {
  readonly #deps: ConnectionsDeps;
  #buses: readonly Bus[] = [];
  /** True from the loss of a source address until the next reconnect. */
  #hasLostSource = false;

  constructor(deps: ConnectionsDeps) {
    this.#deps = deps;
  }

  /** True once `open` has succeeded. */
  get isOpen(): boolean {
    return this.#buses.length > 0;
  }

  /**
   * Opens new connections with the host's current key, moves the agents to them and closes the old
   * ones.
   */
  async open(failFast: boolean, signal: AbortSignal): Promise<void> {
    const { options, identity, nats, inventory, runtime, log } = this.#deps;
    const { prefix, instance, own } = options;
    const access = identity.read();
    const { publicKey } = access.keys().key;
    await nats.allow(access.url);
    const former = this.#buses;
    const buses: Bus[] = [];
    for (let index = 0; index < own.connections; index += 1) {
      const bus = await connectBus({
        ...access,
        name: `${prefix}-agent-${instance}`,
        prefix,
        failFast,
        log,
        signal,
      });
      buses.push(bus);
      await nats.follow(bus);
    }
    const transports = buses.map((bus) => this.#transportOn(bus));
    // Refresh the inventory on every connect. A host has no addresses while its network is down,
    // and reporting that stale list would make its peers block it.
    for (const transport of transports) transport.onReconnect(() => void this.#onReconnect());
    await inventory.refresh();
    this.#buses = buses;
    identity.setSubjectKey(publicKey);
    runtime.open(transports);
    await Promise.all(former.map((bus) => bus.close()));
  }

  /**
   * Replaces each connection whose source address is gone. The kernel reports no error on such a socket,
   * so peers would not learn the host's new address until the client's pings time out.
   */
  checkSources(): void {
    if (platform() !== "linux") return;
    for (const bus of this.#buses) {
      const address = bus.sourceAddress;
      if (address === undefined || !this.#isGone(address)) continue;
      this.#deps.log.info({ address }, "the source address of the NATS connection is gone");
      this.#hasLostSource = true;
      bus.reconnect();
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#buses.map((bus) => bus.close()));
  }

  /** Creates a transport that moves to another server of a cluster if no gateway serves its agents. */
  #transportOn(bus: Bus): AgentTransport {
    const { runtime, log } = this.#deps;
    const transport = natsTransport(bus.nc, traceHeaders);
    const openedMs = systemClock.monotonicMs();
    const outage = () => {
      const contact = runtime.contactOn(transport);
      if (contact === undefined) return undefined;
      const forMs = systemClock.monotonicMs() - Math.max(contact.atMs, openedMs);
      const reason = `no agent-gateway has answered for ${Math.round(forMs / 1000)} s`;
      return { reason, forMs, patienceMs: contact.pulseIntervalMs * SILENT_PULSES };
    };
    const restMs = () => {
      // Only a session says how often the gateway sends pulses.
      const known = runtime.statuses().some(({ phase }) => phase === "open") ? outage() : undefined;
      return known === undefined ? 0 : known.patienceMs - known.forMs;
    };
    startFailover(bus, { log, outage, restMs });
    return transport;
  }

  #isGone(address: string): boolean {
    try {
      return !hasSourceAddress(address);
    } catch {
      // The addresses cannot be read. The client's pings still find a dead connection.
      return false;
    }
  }

  async #onReconnect(): Promise<void> {
    const { inventory, runtime } = this.#deps;
    await inventory.refresh();
    if (!this.#hasLostSource) return;
    this.#hasLostSource = false;
    // Only this host has reconnected, so there is no thundering herd to avoid.
    for (const { workload } of runtime.statuses()) runtime.get(workload)?.sendHello();
  }
}
