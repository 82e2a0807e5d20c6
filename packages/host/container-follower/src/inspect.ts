import type {
  Attachment,
  ContainerDetails,
  ContainerSummary,
  DockerEndpoints,
  DockerNetwork,
  EngineKind,
  ImageDetails,
  Labels,
  PodmanNetwork,
  PodmanSummary,
} from "./engine-api.ts";
import type { EngineConnection } from "./engine-connection.ts";
import type { ImageMemory } from "./image-memory.ts";
import { hasRelevantLabels } from "./labels.ts";
import { type EngineNetwork, readDockerNetwork, readPodmanNetwork } from "./networks.ts";

/** A container, as its engine describes it. */
export interface InspectedContainer {
  readonly details: ContainerDetails;
  /** Undefined if the image is gone, and its labels were never seen. */
  readonly imageLabels: Labels | undefined;
  /** Whether it asks for published ports. Undefined if only its summary has been read. */
  readonly publishes?: boolean;
}

/** Whatever has an address on a network. */
export interface Endpoint {
  readonly id: string;
  readonly network: string;
  readonly attachment: Attachment;
}

/** The states in which a container has processes and a network. */
export const ALIVE: ReadonlySet<string> = new Set(["running", "paused", "stopping"]);

const LIBPOD = "/v4.0.0/libpod";
/** BuildKit's id for a step. A container's has 64 digits. */
const BUILD_STEP = /^[a-z0-9]{25}$/;
/** The states of a Podman container without a network. */
const WITHOUT_NETWORK: ReadonlySet<string> = new Set(["created", "configured", "exited"]);
const ANY_IPV4 = "0.0.0.0";

/** Asks an engine about its containers and networks, and hides how the engines differ. */
export class Inspector {
  readonly #connection: EngineConnection;
  readonly #kind: EngineKind;
  readonly #images: ImageMemory;

  constructor(connection: EngineConnection, kind: EngineKind, images: ImageMemory) {
    this.#connection = connection;
    this.#kind = kind;
    this.#images = images;
  }

  summaries(): Promise<ContainerSummary[]> {
    return this.#connection.list("/containers/json?all=true");
  }

  async networks(): Promise<EngineNetwork[]> {
    const kind = this.#kind;
    if (kind.name === "podman") {
      const networks = await this.#connection.list<PodmanNetwork>(`${LIBPOD}/networks/json`);
      return networks.map(readPodmanNetwork);
    }
    const networks = await this.#connection.list<DockerNetwork>("/networks");
    return networks.map((network) => readDockerNetwork(network, kind.apiMinor));
  }

  /** Waits for the container's lock, and so for a start that is under way. Undefined if it is gone. */
  async container(id: string): Promise<InspectedContainer | undefined> {
    const answer = await this.#connection.find<ContainerDetails>(`/containers/${id}/json`);
    if (answer === undefined) return undefined;
    // The answer also holds the container's variables, which are often secrets. They are not kept.
    const { Id, Name, Image, ImageManifestDescriptor, State, Config, HostConfig } = answer;
    const Networks = answer.NetworkSettings.Networks ?? {};
    const inspected = await this.#withImage({
      Id,
      Name,
      Image,
      ImageManifestDescriptor,
      State: { Status: State.Status, StartedAt: State.StartedAt },
      Config: { Labels: Config.Labels ?? {} },
      HostConfig: {
        NetworkMode: HostConfig.NetworkMode ?? "",
        VolumesFrom: HostConfig.VolumesFrom ?? [],
      },
      NetworkSettings: { Networks, Ports: await this.#portsOf(answer) },
    });
    const { PublishAllPorts = false, PortBindings } = HostConfig;
    return {
      ...inspected,
      publishes: PublishAllPorts || Object.keys(PortBindings ?? {}).length > 0,
    };
  }

  /** Reads one container's summary, which does not wait for its lock. Undefined if it is gone. */
  async summarized(id: string): Promise<InspectedContainer | undefined> {
    const [summary] = await this.#connection.list<ContainerSummary>(`/containers/json?${only(id)}`);
    return summary && this.stopped(summary);
  }

  /** Lists a network's endpoints, also those of containers that are still starting. Podman names none. */
  async endpoints(NetworkID: string): Promise<Endpoint[]> {
    if (this.#kind.name === "podman") return [];
    const answer = await this.#connection.find<DockerEndpoints>(`/networks/${NetworkID}`);
    const bare = (cidr = ""): string => cidr.replace(/\/.*/, "");
    return Object.entries(answer?.Containers ?? {}).map(([id, endpoint]) => {
      const { EndpointID = "", MacAddress = "", IPv4Address, IPv6Address } = endpoint;
      const addresses = { IPAddress: bare(IPv4Address), GlobalIPv6Address: bare(IPv6Address) };
      const attachment = { NetworkID, EndpointID, MacAddress, ...addresses };
      return { id, network: answer?.Name ?? "", attachment };
    });
  }

  /**
   * Returns the networks that builds can use, and the endpoints of everything else on them. Undefined while a
   * Podman container is about to start or has just ended, because its addresses may be missing.
   */
  async census(): Promise<{ networks: EngineNetwork[]; endpoints: Endpoint[] } | undefined> {
    const networks = await this.networks();
    if (this.#kind.name === "docker") {
      const network = networks.find(({ bridge }) => bridge?.isDefault);
      const all = network ? await this.endpoints(network.id) : [];
      const endpoints = all.filter(({ id }) => !BUILD_STEP.test(id));
      return network && endpoints.length < all.length
        ? { networks: [network], endpoints }
        : undefined;
    }
    const endpoints: Endpoint[] = [];
    const path = `${LIBPOD}/containers/json?all=true`;
    for (const { Id: id, State } of await this.#connection.list<PodmanSummary>(path)) {
      if (WITHOUT_NETWORK.has(State)) continue;
      const found = await this.#connection.find<ContainerDetails>(`/containers/${id}/json`);
      if (found === undefined || !ALIVE.has(found.State.Status)) return undefined;
      for (const [network, attachment] of Object.entries(found.NetworkSettings.Networks ?? {}))
        endpoints.push({ id, network, attachment });
    }
    return { networks, endpoints };
  }

  /** A host can have thousands of stopped containers, and their summaries say enough. */
  stopped(summary: ContainerSummary): Promise<InspectedContainer> {
    return this.#withImage({
      Id: summary.Id,
      Name: summary.Names?.[0] ?? "",
      Image: summary.ImageID ?? "",
      ImageManifestDescriptor: summary.ImageManifestDescriptor,
      State: { Status: summary.State, StartedAt: "" },
      Config: { Labels: summary.Labels ?? {} },
      HostConfig: { NetworkMode: summary.HostConfig?.NetworkMode ?? "" },
      NetworkSettings: summary.NetworkSettings ?? {},
    });
  }

  async #withImage(details: ContainerDetails): Promise<InspectedContainer> {
    const id = details.Image;
    if (/^(sha256:)?$/.test(id) || !hasRelevantLabels(details.Config.Labels ?? {}))
      return { details, imageLabels: {} };
    if (this.#images.use(id) === undefined) {
      const image = await this.#connection.find<ImageDetails>(`/images/${id}/json`);
      if (image !== undefined) this.#images.add(id, image.Config?.Labels ?? {});
    }
    return { details, imageLabels: this.#images.use(id) };
  }

  /** Podman 5 shows a port of both families as one for IPv4 only. Its own list tells them apart. */
  async #portsOf({ Id, State, NetworkSettings }: ContainerDetails) {
    const ports = Object.entries(NetworkSettings.Ports ?? {});
    const isUnclear = ports.some(([, each]) => each?.some(({ HostIp }) => HostIp === ANY_IPV4));
    if (this.#kind.name !== "podman" || !isUnclear || !ALIVE.has(State.Status))
      return Object.fromEntries(ports);
    const path = `${LIBPOD}/containers/json?${only(Id)}`;
    const [summary] = await this.#connection.list<PodmanSummary>(path);
    return Object.fromEntries(
      ports.map(([key, bindings]) => [
        key,
        (bindings ?? []).map((binding) => {
          const isDual =
            binding.HostIp === ANY_IPV4 && hasNoAddress(summary, key, binding.HostPort);
          return isDual ? { ...binding, HostIp: "" } : binding;
        }),
      ]),
    );
  }
}

/** Returns the query that lists one container. */
function only(id: string): string {
  return `all=true&filters=${encodeURIComponent(JSON.stringify({ id: [id] }))}`;
}

/** True if a port, such as `80/tcp`, is published at `hostPort` without a host address. */
function hasNoAddress(summary: PodmanSummary | undefined, key: string, hostPort = ""): boolean {
  return (summary?.Ports ?? []).some(({ host_ip, host_port, container_port, range, protocol }) => {
    const offset = Number(hostPort) - host_port;
    const keys = protocol.split(",").map((name) => `${container_port + offset}/${name}`);
    return host_ip === "" && offset >= 0 && offset < (range || 1) && keys.includes(key);
  });
}
