import { create } from "@bufbuild/protobuf";
import { type Container, type ContainerNetwork, ContainerSchema } from "@ringwall/wire";
import { addressesOf, describeContainers } from "./containers.ts";
import type { ContainerSummary, EngineEvent } from "./engine-api.ts";
import { identify, possibleProjects } from "./identity.ts";
import { ALIVE, type InspectedContainer, type Inspector } from "./inspect.ts";
import { describeNetworks } from "./network-users.ts";
import type { EngineNetwork } from "./networks.ts";

/** What one engine runs. */
export interface Listing {
  readonly containers: readonly Container[];
  readonly ended: readonly Container[];
  readonly networks: readonly ContainerNetwork[];
}

/** Is told what a lister does in the background. */
export interface ListerListener {
  changed(): void;
  /** Takes each piece of work, which rejects if the engine fails. */
  began(work: Promise<void>): void;
}

/** The inspection of one container, from the moment that it is wanted. */
interface Inspection {
  /** True if an event has arrived since the request was sent, so that another must follow. */
  isRepeated: boolean;
  /** Set if such an event says that the container has given up an address. */
  loss: "ended" | "disconnected" | undefined;
  done: Promise<void>;
}

/** Each request has a connection of its own. */
const MAX_INSPECTIONS = 32;
/** Long enough for the agent of a busy host to report an ended container. */
const ENDED_MS = 30_000;
const MAX_ENDED = 64;
const ENDING = /^(die|died|destroy|remove)$/;

/**
 * Keeps what is known of each container current by itself, so that a busy one holds up no other. An event
 * causes an inspection of its container, except that an end counts at once. `survey` repairs lost events.
 */
export class Lister {
  readonly #inspector: Inspector;
  readonly #listener: ListerListener;
  /** By id, also the stopped ones. */
  readonly #containers = new Map<string, InspectedContainer>();
  /** The containers that have just ended, as they were last seen, oldest first. */
  #ended: readonly InspectedContainer[] = [];
  readonly #inspections = new Map<string, Inspection>();
  /** The containers that have joined a network, and whose start no inspection has shown yet. */
  readonly #starts = new Map<string, symbol>();
  readonly #queue: (() => void)[] = [];
  #active = 0;
  #networks: readonly EngineNetwork[] = [];
  #networkRequests = 0;
  /** The number of the request that `#networks` answers. */
  #networksAnswer = 0;

  constructor(inspector: Inspector, listener: ListerListener) {
    this.#inspector = inspector;
    this.#listener = listener;
  }

  listing(): Listing {
    const all = [...this.#containers.values()];
    const networks = this.#networks;
    const users = all.map((each) => ({
      projects: possibleProjects(identify(each, all)),
      attachments: each.details.NetworkSettings.Networks ?? {},
    }));
    const running = describeContainers(all.filter(isAlive), networks, all);
    return {
      containers: running.sort((one, other) => (one.title < other.title ? -1 : 1)),
      ended: describeContainers(this.#ended, networks, all),
      networks: describeNetworks(networks, users),
    };
  }

  take({ Type, Action = "", Actor }: EngineEvent): void {
    const isNetwork = Type === "network";
    if (isNetwork && !Action.endsWith("connect")) {
      this.#listener.began(this.#listNetworks());
      return;
    }
    // A container's own events have its labels as attributes.
    const id = (isNetwork && Actor?.Attributes?.container) || Actor?.ID;
    if (!id) return;
    const earlier = this.#inspections.get(id);
    if (earlier !== undefined && Action === "disconnect") earlier.loss ??= "disconnected";
    if (ENDING.test(Action)) {
      if (earlier !== undefined) earlier.loss = "ended";
      this.#end(id, Action.startsWith("di"));
    }
    if (Action === "disconnect" || ENDING.test(Action)) this.#starts.delete(id);
    this.#inspect(id);
    if (Action === "connect" && Actor?.ID) this.#listener.began(this.#listEarly(id, Actor.ID));
  }

  /** See `censusSocketOf`. */
  async census(): Promise<Omit<Listing, "ended">> {
    const { networks = [], endpoints = [] } = (await this.#inspector.census()) ?? {};
    return {
      networks: networks.flatMap(({ bridge }) => bridge ?? []),
      containers: endpoints.map(({ id, attachment }) =>
        create(ContainerSchema, { run: id, addresses: addressesOf(attachment) }),
      ),
    };
  }

  /** Compares all containers with the engine's summaries, and inspects those that differ. */
  async survey(): Promise<void> {
    const missing = new Set(this.#containers.keys());
    const inspections: Inspection[] = [];
    for (const summary of await this.#inspector.summaries()) {
      const id = summary.Id;
      missing.delete(id);
      const isNew = (): boolean => !this.#containers.has(id) && !this.#inspections.has(id);
      if (isNew() && !ALIVE.has(summary.State)) {
        const stopped = await this.#inspector.stopped(summary);
        if (isNew()) this.#containers.set(id, stopped);
      } else if (!isAsSummarized(this.#containers.get(id), summary)) {
        inspections.push(this.#inspect(id));
      }
    }
    // A summary may be older than an inspection, so it never overrules one.
    for (const id of missing) if (this.#containers.has(id)) inspections.push(this.#inspect(id));
    await Promise.all([this.#listNetworks(), ...inspections.map(({ done }) => done)]);
  }

  /**
   * Lists a container as soon as Docker has given it an address. Its inspection waits for the whole start, and a
   * short job may have ended by then. A server stays unlisted, so that it gets no calls before it runs.
   */
  async #listEarly(id: string, networkId: string): Promise<void> {
    const before = this.#containers.get(id);
    if (before?.publishes || (before && isAlive(before) && !this.#starts.has(id))) return;
    const start = this.#starts.get(id) ?? Symbol();
    this.#starts.set(id, start);
    const endpoint = (await this.#inspector.endpoints(networkId)).find((each) => each.id === id);
    const found = endpoint && (this.#containers.get(id) ?? (await this.#inspector.summarized(id)));
    if (endpoint === undefined || found === undefined || this.#starts.get(id) !== start) return;
    const known = this.#containers.get(id) ?? found;
    const isNetworkKnown = this.#networks.some((each) => each.id === networkId);
    const { services, claims } = identify(known, []);
    if (!isNetworkKnown || known.publishes || services.length + claims.length > 0) return;
    const joined = isAlive(known) ? known.details.NetworkSettings.Networks : {};
    const details = {
      ...known.details,
      State: { Status: "running", StartedAt: new Date().toISOString() },
      NetworkSettings: { Networks: { ...joined, [endpoint.network]: endpoint.attachment } },
    };
    this.#containers.set(id, { ...known, details });
    this.#listener.changed();
  }

  #inspect(id: string): Inspection {
    const earlier = this.#inspections.get(id);
    if (earlier !== undefined) {
      earlier.isRepeated = true;
      return earlier;
    }
    const inspection: Inspection = { isRepeated: false, loss: undefined, done: Promise.resolve() };
    this.#inspections.set(id, inspection);
    inspection.done = this.#run(id, inspection);
    this.#listener.began(inspection.done);
    return inspection;
  }

  async #run(id: string, inspection: Inspection): Promise<void> {
    if (this.#active < MAX_INSPECTIONS) this.#active += 1;
    else await new Promise<void>((resolve) => this.#queue.push(resolve));
    inspection.isRepeated = false;
    inspection.loss = undefined;
    try {
      const found = await this.#inspector.container(id);
      if (found !== undefined && !this.#knowsNetworksOf(found)) await this.#listNetworks();
      this.#apply(id, found, inspection);
    } finally {
      const next = this.#queue.shift();
      if (next === undefined) this.#active -= 1;
      else next();
    }
    this.#inspections.delete(id);
    if (inspection.isRepeated) this.#inspect(id);
  }

  /** An answer that a loss has overtaken is history, because its addresses may have changed hands. */
  #apply(id: string, found: InspectedContainer | undefined, inspection: Inspection): void {
    const { loss, isRepeated } = inspection;
    // Such an answer may be from before the start.
    const isEarly = isRepeated && found !== undefined && !isAlive(found) && this.#starts.has(id);
    const known = this.#containers.get(id);
    if (isEarly && known !== undefined && isAlive(known)) return;
    if (!isEarly) this.#starts.delete(id);
    if (found === undefined || !isAlive(found)) {
      this.#end(id, false);
      if (found === undefined) this.#containers.delete(id);
      else this.#containers.set(id, found);
      if (found !== undefined && (loss === "ended" || awaitsCleanup(found))) this.#noteEnded(found);
    } else if (loss === "ended") this.#noteEnded(found);
    else if (loss === undefined) this.#containers.set(id, found);
    this.#listener.changed();
  }

  /** `hasRun` is true if even a container that was never seen running has run. */
  #end(id: string, hasRun: boolean): void {
    const known = this.#containers.get(id);
    if (known === undefined || !(hasRun || isAlive(known))) return;
    const State = { ...known.details.State, Status: "exited" };
    this.#containers.set(id, { ...known, details: { ...known.details, State } });
    this.#noteEnded(known);
    this.#listener.changed();
  }

  #noteEnded(container: InspectedContainer): void {
    const isOther = ({ details }: InspectedContainer) => details.Id !== container.details.Id;
    if (!hasAddress(container) && !this.#ended.every(isOther)) return;
    this.#ended = [...this.#ended.filter(isOther), container].slice(-MAX_ENDED);
    setTimeout(() => {
      this.#ended = this.#ended.filter((each) => each !== container);
      this.#listener.changed();
    }, ENDED_MS).unref();
  }

  /** Podman 4 sends no event for a new network, and gives no id that tells it from a former one. */
  #knowsNetworksOf({ details }: InspectedContainer): boolean {
    return Object.values(details.NetworkSettings.Networks ?? {}).every(({ NetworkID }) =>
      this.#networks.some(({ id }) => id === NetworkID),
    );
  }

  async #listNetworks(): Promise<void> {
    const request = ++this.#networkRequests;
    const networks = await this.#inspector.networks();
    if (request < this.#networksAnswer) return;
    this.#networksAnswer = request;
    this.#networks = networks;
    this.#listener.changed();
  }
}

function isAlive({ details }: InspectedContainer): boolean {
  return ALIVE.has(details.State.Status);
}

function hasAddress({ details }: InspectedContainer): boolean {
  const attachments = Object.values(details.NetworkSettings.Networks ?? {});
  return attachments.some((each) => each.IPAddress || each.GlobalIPv6Address);
}

/** Podman shows the addresses of an ended container until it has cleaned up. Before 5.6, it calls it `stopped`. */
function awaitsCleanup(container: InspectedContainer): boolean {
  return ["stopped", "exited"].includes(container.details.State.Status) && hasAddress(container);
}

/** Compares what changes when a container starts, ends or joins a network. */
function isAsSummarized(known: InspectedContainer | undefined, summary: ContainerSummary): boolean {
  if (known === undefined || isAlive(known) !== ALIVE.has(summary.State)) return false;
  const joins = (settings: ContainerSummary["NetworkSettings"]): string =>
    Object.entries(settings?.Networks ?? {})
      .map(([name, each]) => [name, each.EndpointID, each.MacAddress, each.IPAddress].join())
      .sort()
      .join();
  return joins(known.details.NetworkSettings) === joins(summary.NetworkSettings);
}
