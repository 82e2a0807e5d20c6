import type { Container, ContainerNetwork } from "@ringwall/wire";
import { describeContainers, type InspectedContainer } from "./containers.ts";
import type {
  ContainerDetails,
  ContainerSummary,
  DockerNetwork,
  EngineKind,
  ImageDetails,
  Labels,
  PodmanNetwork,
} from "./engine-api.ts";
import type { EngineConnection } from "./engine-connection.ts";
import { hasRelevantLabels, possibleProjects } from "./labels.ts";
import { describeNetworks, type NetworkUser } from "./network-users.ts";
import { type EngineNetwork, readDockerNetwork, readPodmanNetwork } from "./networks.ts";

/** What one engine runs. */
export interface Listing {
  readonly containers: readonly Container[];
  readonly networks: readonly ContainerNetwork[];
}

interface CacheEntry extends InspectedContainer {
  /** The parts of the container's summary that change when it restarts or joins a network. */
  readonly summary: string;
}

/** The states in which a container has processes and a network. */
const ALIVE: ReadonlySet<string> = new Set(["running", "paused", "stopping"]);

/** Lists an engine's containers and networks. It inspects only the containers that have changed. */
export class Lister {
  readonly #connection: EngineConnection;
  readonly #kind: EngineKind;
  #cache = new Map<string, CacheEntry>();
  /** The labels of the images in use, by id. */
  #images = new Map<string, Labels | undefined>();

  constructor(connection: EngineConnection, kind: EngineKind) {
    this.#connection = connection;
    this.#kind = kind;
  }

  /**
   * `changed` has the ids that events have named. Docker sends some events before it updates its
   * summaries, but an inspection waits for the container's lock, and so for the whole change.
   */
  async list(changed: ReadonlySet<string>): Promise<Listing> {
    const path = "/containers/json?all=true";
    const users: NetworkUser[] = [];
    const images = new Map<string, Labels | undefined>();
    const cache = new Map<string, CacheEntry>();
    for (const entry of await this.#connection.list<ContainerSummary>(path)) {
      const { ImageID: image = "", Labels: labels, NetworkSettings: settings } = entry;
      const imageLabels = await this.#findImageLabels(image, labels ?? {});
      if (this.#images.has(image)) images.set(image, this.#images.get(image));
      const projects = possibleProjects(labels ?? {}, imageLabels);
      users.push({ projects, attachments: settings?.Networks ?? {} });
      if (!ALIVE.has(entry.State)) continue;
      const summary = JSON.stringify(entry.NetworkSettings ?? null);
      const known = this.#cache.get(entry.Id);
      const isCurrent = known?.summary === summary && !changed.has(entry.Id);
      const inspected = isCurrent ? known : await this.#inspect(entry.Id, known);
      if (inspected !== undefined) cache.set(entry.Id, { ...inspected, summary });
    }
    this.#cache = cache;
    this.#images = images;
    // Networks come second, so that those of every listed container are among them.
    const networks = await this.#listNetworks();
    return {
      containers: describeContainers([...cache.values()], networks),
      networks: describeNetworks(networks, users),
    };
  }

  async #inspect(id: string, known?: CacheEntry): Promise<InspectedContainer | undefined> {
    const details = await this.#connection.find<ContainerDetails>(`/containers/${id}/json`);
    if (details === undefined || !ALIVE.has(details.State.Status)) return undefined;
    // The answer also holds the container's variables, which are often secrets. They are not kept.
    const { Id, Name, Image, State, Config, HostConfig, NetworkSettings } = details;
    return {
      details: {
        Id,
        Name,
        Image,
        State: { Status: State.Status, StartedAt: State.StartedAt },
        Config: { Labels: Config.Labels ?? {} },
        HostConfig: { NetworkMode: HostConfig.NetworkMode ?? "" },
        NetworkSettings,
      },
      imageLabels: known?.imageLabels ?? (await this.#findImageLabels(Image, Config.Labels ?? {})),
    };
  }

  async #findImageLabels(id: string, labels: Labels): Promise<Labels | undefined> {
    if (/^(sha256:)?$/.test(id) || !hasRelevantLabels(labels)) return {};
    if (!this.#images.has(id)) {
      const image = await this.#connection.find<ImageDetails>(`/images/${id}/json`);
      this.#images.set(id, image && (image.Config?.Labels ?? {}));
    }
    return this.#images.get(id);
  }

  async #listNetworks(): Promise<EngineNetwork[]> {
    const kind = this.#kind;
    if (kind.name === "podman") {
      const networks = await this.#connection.list<PodmanNetwork>("/v4.0.0/libpod/networks/json");
      return networks.map(readPodmanNetwork);
    }
    const networks = await this.#connection.list<DockerNetwork>("/networks");
    return networks.map((network) => readDockerNetwork(network, kind.apiMinor));
  }
}
