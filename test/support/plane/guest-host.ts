import { join } from "node:path";
import {
  type AgentDriver,
  AgentRuntime,
  FileStore,
  GuestFileStore,
  inventoryReport,
  MemoryGuestBackend,
  natsTransport,
  TableEnforcer,
} from "@ringwall/agent";
import { MemoryBackend } from "@ringwall/agent/testing";
import { type Bus, connectBus } from "@ringwall/bus";
import { names } from "@ringwall/streams";
import { AGENT_KEY, accessTo } from "@ringwall/testkit";
import type { InventoryReport, WorkloadPolicy } from "@ringwall/wire";
import type { GuestFlowSource } from "../../../packages/host/flow-recorder/src/guests/guest-flow-source.ts";

/** The classes of this release's agent. */
export const CURRENT_AGENT = {
  AgentRuntime,
  FileStore,
  GuestFileStore,
  MemoryBackend,
  MemoryGuestBackend,
  TableEnforcer,
};

interface StartOptions {
  /** The classes of another release's agent. */
  readonly release?: typeof CURRENT_AGENT;
  /** Default: the guests' flows are not recorded. */
  readonly flowSource?: GuestFlowSource;
  readonly facts?: Readonly<Record<string, string>>;
}

interface MemoryGuests {
  readonly enforcer: TableEnforcer;
  readonly backend: MemoryGuestBackend;
  readonly store: GuestFileStore;
}

/**
 * A host with guests that runs in this process, with a real session and state directory. Its rules
 * are kept in memory, and are lost with each `start`, as in a reboot.
 */
export class GuestHost implements AsyncDisposable {
  readonly id: string;
  readonly #url: string;
  readonly #directory: string;
  /** The address of each guest that runs here. */
  readonly #running = new Map<string, string>();
  /** What is reported about a guest besides its address. */
  readonly #details = new Map<string, Partial<InventoryReport>>();
  /** Every guest whose policy the agent has passed to its enforcer. */
  readonly #applied = new Set<string>();
  #process:
    | { runtime: AgentRuntime; agent: AgentDriver; guests: MemoryGuests; bus?: Bus }
    | undefined;

  constructor(id: string, natsUrl: string, parentDirectory: string) {
    this.id = id;
    this.#url = natsUrl;
    this.#directory = join(parentDirectory, id);
  }

  /** Restores the stored policies, without connecting. */
  async start({
    release = CURRENT_AGENT,
    flowSource,
    facts = {},
  }: StartOptions = {}): Promise<void> {
    await this[Symbol.asyncDispose]();
    const runtime = new release.AgentRuntime({
      agentVersion: "test",
      subjects: (workload) => names().agent(AGENT_KEY, workload),
    });
    const backend = new release.MemoryGuestBackend();
    const enforcer = new release.TableEnforcer({ backend, source: "local" });
    const apply = enforcer.apply.bind(enforcer);
    enforcer.apply = (list, ...rest) => {
      for (const id of list.guests.keys()) this.#applied.add(id);
      return apply(list, ...rest);
    };
    const guests = {
      backend,
      enforcer,
      store: new release.GuestFileStore(this.id, this.#directory),
    };
    const store = new release.FileStore(this.id, this.#directory);
    const agent = await runtime.add({
      workload: this.id,
      facts,
      store,
      backend: new release.MemoryBackend(),
      guests: { ...guests, ...(flowSource && { flows: { source: flowSource, enforcer } }) },
    });
    this.#process = { runtime, agent, guests };
    await this.#bind(this.#running.keys());
  }

  async connect(): Promise<void> {
    const bus = await connectBus({ ...(await accessTo(this.#url, "agents")), name: this.id });
    this.#started.bus = bus;
    this.#started.runtime.open([natsTransport(bus.nc)]);
  }

  /** Starts a guest with this address, or stops it without one, as a `--guests` file would. */
  async setGuest(
    workload: string,
    address?: string,
    details?: Partial<InventoryReport>,
  ): Promise<void> {
    if (details !== undefined) this.#details.set(workload, details);
    if (address === undefined) this.#running.delete(workload);
    else this.#running.set(workload, address);
    await this.#bind([workload]);
  }

  /** Reports the host's own address. */
  setAddress(address: string): void {
    this.report({ addresses: [address] });
  }

  /** Reports the host's own addresses, services and checks. */
  report(inventory: Parameters<typeof inventoryReport>[0]): void {
    this.#started.agent.report(inventoryReport(inventory));
  }

  get guests(): MemoryGuests {
    return this.#started.guests;
  }

  /** The session's side for guests. */
  get link(): AgentDriver["guests"] {
    return this.#started.agent.guests;
  }

  /** The guests whose policies the agent holds, sorted. */
  get held(): readonly string[] {
    return [...this.#applied].filter((id) => this.link?.policyOf(id) !== undefined).sort();
  }

  /** Returns what the table does with an address. Undefined if the address is not bound. */
  rulesOf(address: string): WorkloadPolicy | "open" | "closed" | undefined {
    const rules = this.guests.backend.table?.bindings.get(address)?.rules;
    return typeof rules === "object" ? rules.policy : rules;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process?.runtime.stop();
    await this.#process?.guests.enforcer.stop();
    await this.#process?.bus?.close();
    this.#process = undefined;
  }

  get #started() {
    if (this.#process === undefined) throw new Error(`${this.id} is not started`);
    return this.#process;
  }

  async #bind(changed: Iterable<string>): Promise<void> {
    const { agent, guests } = this.#started;
    guests.enforcer.replace(
      [...this.#running].map(([workload, address]) => ({
        key: workload,
        workload,
        instance: "",
        addresses: [address],
        isExempt: false,
      })),
    );
    for (const workload of changed) {
      const address = this.#running.get(workload);
      const report = inventoryReport({ addresses: address ? [address] : [] });
      agent.reportGuest(workload, Object.assign(report, this.#details.get(workload)));
    }
    await guests.enforcer.settled();
  }
}
