import { join } from "node:path";
import { stateName } from "@ringwall/client";
import { type AttemptResult, BusRelay, Netlab, type PeerPort } from "@ringwall/devenv";
import { AGENT_KEY, eventually } from "@ringwall/testkit";
import { awaitConvergence } from "../kernel/convergence.ts";
import { ControlPlane, type PlaneOptions } from "../plane/control-plane.ts";
import { Host, type HostOptions } from "./host.ts";
import { attachGuest } from "./routed-guest.ts";

/** How long the lab waits for something that must happen. */
export const DEADLINE_MS = 100_000;

/** A machine on the lab's link. */
export interface LabHostOptions extends HostOptions {
  /** With prefix lengths. Default: 10.1.0.N/16 and fd00:1::N/64 for the Nth machine. */
  readonly addresses?: readonly string[];
  /** Admits it with these labels, such as `app=shop role=db`. Without them, it is no workload. */
  readonly labels?: string;
}

/** A machine behind a routed veth pair of a host. */
export interface LabGuestOptions extends Pick<LabHostOptions, "labels" | "ports"> {
  readonly host: string;
  /** An IPv4 address. Its gateway is 10.30.0.1. */
  readonly address: string;
}

/** Options of `Lab.start`. */
export interface LabOptions {
  readonly hosts?: Readonly<Record<string, LabHostOptions>>;
  readonly guests?: Readonly<Record<string, LabGuestOptions>>;
  /** The first commit, as YAML. */
  readonly documents?: string;
  /** The ports of each machine that names none. A machine without either has no server, and cannot call. */
  readonly ports?: readonly PeerPort[];
  readonly plane?: PlaneOptions;
}

/** Makes the names of the namespaces unique in this process. */
let labCount = 0;

/** A real control plane, and machines in network namespaces that can reach it. */
export class Lab implements AsyncDisposable {
  readonly plane: ControlPlane;
  /** The link between the machines. A test can add bare namespaces to it. */
  readonly net: Netlab;
  readonly #resources: AsyncDisposableStack;
  readonly #ports: readonly PeerPort[] | undefined;
  readonly #machines = new Map<string, Host>();
  readonly #workloads = new Set<string>();

  /** Use `start`. */
  constructor(plane: ControlPlane, net: Netlab, owned: AsyncDisposableStack, options: LabOptions) {
    this.plane = plane;
    this.net = net;
    this.#resources = owned;
    this.#ports = options.ports;
  }

  /**
   * Adds the machines, commits the documents, and starts an agent on each host that has labels. With
   * documents, it returns once every workload is SYNCED. On a subclass, it returns one of those.
   */
  static async start<Scenario extends Lab>(
    this: new (
      ...parts: ConstructorParameters<typeof Lab>
    ) => Scenario,
    options: LabOptions = {},
  ): Promise<Scenario> {
    await using made = new AsyncDisposableStack();
    const plane = made.use(await ControlPlane.start(withoutGuard(options.plane)));
    const net = made.use(await Netlab.open(`lab${++labCount}`));
    made.use(await BusRelay.open(net, plane.directory, plane.nats.port));
    const lab = new this(plane, net, made.move(), options);
    return lab.setUp(() => lab.#populate(options));
  }

  /** Runs more of a scenario's setup, and closes the lab if that fails. */
  async setUp(work: () => Promise<unknown>): Promise<this> {
    try {
      await work();
      return this;
    } catch (error) {
      await this[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Closes a resource with the lab, and before all that the lab has so far. */
  use<Resource extends AsyncDisposable | Disposable>(resource: Resource): Resource {
    return this.#resources.use(resource);
  }

  /** Returns a path in a folder that goes with the lab. */
  file(name: string): string {
    return join(this.plane.directory, name);
  }

  /** Returns a machine that `start`, `addHost` or `addRoutedGuest` has added. */
  host(name: string): Host {
    const host = this.#machines.get(name);
    if (host === undefined) throw new Error(`the lab has no machine ${name}`);
    return host;
  }

  /** Adds a machine, without starting its agent. */
  async addHost(name: string, options: LabHostOptions = {}): Promise<Host> {
    const number = this.net.hosts.size + 1;
    const { addresses = [`10.1.0.${number}/16`, `fd00:1::${number}/64`] } = options;
    const host = await this.#addMachine(await this.net.addHost(name, addresses), options);
    if (options.labels !== undefined) await this.admit(name, options.labels);
    return host;
  }

  /** Adds a guest, without listing it in its host's guests file. The hosts so far get a route to it. */
  async addRoutedGuest(name: string, options: LabGuestOptions): Promise<Host> {
    const { address, labels } = options;
    const host = this.host(options.host);
    const namespace = await this.net.addHost(name, []);
    await attachGuest(host.host, namespace, address);
    for (const other of this.#machines.values())
      if (other !== host && this.net.hosts.get(other.name)?.addresses.length)
        await other.sh(`ip route add ${address} via ${host.address()} dev eth0 onlink`);
    const guest = await this.#addMachine({ ...namespace, addresses: [`${address}/32`] }, options);
    if (labels !== undefined) await this.admit(name, labels, host.name);
    return guest;
  }

  /** Admits a workload in the namespace `shop`: a host with the agents' key, or a guest of `host`. */
  async admit(name: string, labels: string, host?: string): Promise<void> {
    const place = host === undefined ? `--key ${AGENT_KEY}` : `--host ${host}`;
    await this.ringwall(`workload admit ${name} ${this.plane.inShop.join(" ")} ${place} ${labels}`);
    this.#workloads.add(name);
  }

  /** Runs the CLI as an admin, and returns its stdout and then its stderr. Throws unless it exits with 0. */
  async ringwall(line: string, stdin?: string): Promise<string> {
    const { stdout, stderr } = await this.plane.succeed(line.split(" "), stdin);
    return stdout + stderr;
  }

  /** Runs the CLI with `--json`, and returns the result. Throws unless it exits with 0. */
  async json(line: string): Promise<ReturnType<typeof JSON.parse>> {
    return JSON.parse(await this.plane.must([...line.split(" "), "--json"]));
  }

  /** Commits documents, and returns the command's stdout. */
  apply(documents: string, ...flags: readonly string[]): Promise<string> {
    return this.plane.must(["apply", "-f", "-", ...flags], documents);
  }

  /** Waits until a command's output matches, whatever its exit code. */
  shows(line: string, pattern: RegExp): Promise<string> {
    const read = () => this.ringwall(line).catch(String);
    return eventually(`${line}: ${pattern}`, read, (text) => pattern.test(text), DEADLINE_MS);
  }

  /**
   * Waits until these workloads are SYNCED, and enforce the latest commit and registry. From then on,
   * no packet may leak. Default: all that the lab has admitted.
   */
  async synced(ids: readonly string[] = [...this.#workloads]): Promise<void> {
    const others = async () => {
      const statuses = await this.plane.operator.statuses().catch(() => []);
      const states = new Map(statuses.map(({ workload, state }) => [workload, stateName(state)]));
      return ids.flatMap((id) => (states.get(id) === "SYNCED" ? [] : `${id} ${states.get(id)}`));
    };
    await eventually(`SYNCED of ${ids}`, others, ({ length }) => length === 0, 2 * DEADLINE_MS);
    await awaitConvergence(this.plane, ids);
  }

  /** Opens a TCP connection over IPv4. A late answer looks like a drop, so give an allowed call `ANSWER_MS`. */
  probe(
    from: string,
    to: string,
    port: number,
    waitMs?: number,
  ): Promise<AttemptResult["outcome"]> {
    const address = this.host(to).address();
    return this.host(from).peer.try({ protocol: "tcp", address, port }, waitMs);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#resources.disposeAsync();
  }

  async #addMachine(namespace: Host["host"], options: HostOptions): Promise<Host> {
    const ports = options.ports ?? this.#ports;
    const directory = this.file(namespace.name);
    const host = this.use(new Host(namespace, directory, { ...options, ...(ports && { ports }) }));
    this.#machines.set(host.name, host);
    if (ports !== undefined) await host.startServer();
    return host;
  }

  async #populate({ hosts = {}, guests = {}, documents }: LabOptions): Promise<void> {
    const listedOn = (name: string) =>
      Object.entries(guests).flatMap(([id, { host, address, labels }]) =>
        host === name && labels !== undefined ? [[id, address] as const] : [],
      );
    for (const [name, options] of Object.entries(hosts)) {
      const listed = listedOn(name);
      const host = await this.addHost(name, { hasGuests: listed.length > 0, ...options });
      if (listed.length > 0) await host.listGuests(Object.fromEntries(listed));
    }
    for (const [name, options] of Object.entries(guests)) await this.addRoutedGuest(name, options);
    if (documents !== undefined) await this.apply(documents);
    for (const [name, { labels }] of Object.entries(hosts))
      if (labels !== undefined) this.host(name).startAgent();
    if (documents !== undefined) await this.synced();
  }
}

/**
 * Scenarios probe ports and then close them, which the flow guard would refuse once a host has reported.
 * Earlier releases have it off already.
 */
function withoutGuard(plane: PlaneOptions = {}): PlaneOptions {
  if (plane.root !== undefined || plane.environment?.RINGWALL_GUARD !== undefined) return plane;
  const settings = { ...plane.settings };
  for (const name of ["control-plane", "version-keeper"] as const) {
    const environment = { RINGWALL_GUARD: "off", ...settings[name]?.environment };
    settings[name] = { ...settings[name], environment };
  }
  return { ...plane, settings };
}
