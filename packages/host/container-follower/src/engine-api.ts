/**
 * The parts of the Docker Engine API that the follower reads. Podman serves them too. Both are written
 * in Go, which sends an empty list or map as null. https://docs.docker.com/reference/api/engine/
 */

export type Labels = Readonly<Record<string, string>>;

/** Which engine answers on a socket. */
export type EngineKind =
  { readonly name: "docker"; readonly apiMinor: number } | { readonly name: "podman" };

/** One line of `GET /events`. */
export interface EngineEvent {
  readonly Type?: string;
  readonly Action?: string;
  readonly Actor?: { readonly ID?: string; readonly Attributes?: Labels | null };
}

/** One entry of `GET /containers/json`. */
export interface ContainerSummary {
  readonly Id: string;
  readonly State: string;
  readonly Names?: readonly string[] | null;
  readonly ImageID?: string;
  readonly ImageManifestDescriptor?: ContainerDetails["ImageManifestDescriptor"];
  readonly HostConfig?: { readonly NetworkMode?: string };
  readonly Labels?: Labels | null;
  readonly NetworkSettings?: Pick<ContainerDetails["NetworkSettings"], "Networks"> | null;
}

/** One entry of Podman's `GET /libpod/containers/json`. */
export interface PodmanSummary {
  readonly Id: string;
  readonly State: string;
  readonly Ports?: readonly PodmanPorts[] | null;
}

/** A range of published ports. `protocol` can name several, with commas. */
interface PodmanPorts {
  readonly host_ip: string;
  readonly host_port: number;
  readonly container_port: number;
  readonly range?: number;
  readonly protocol: string;
}

/** A container's attachment to one network. */
export interface Attachment {
  readonly NetworkID?: string;
  readonly EndpointID?: string;
  readonly MacAddress?: string;
  readonly IPAddress?: string;
  readonly GlobalIPv6Address?: string;
}

/** A host port that leads to a container's port. */
export interface PortBinding {
  readonly HostIp?: string;
  readonly HostPort?: string;
}

/** The answer to `GET /containers/ID/json`. */
export interface ContainerDetails {
  readonly Id: string;
  readonly Name: string;
  /** The image's id; empty for a Podman container that runs from a directory. */
  readonly Image: string;
  /** With Docker's containerd image store: the part of the image for this platform. */
  readonly ImageManifestDescriptor?: { readonly digest?: string } | null | undefined;
  readonly State: { readonly Status: string; readonly StartedAt: string };
  readonly Config: { readonly Labels?: Labels | null };
  readonly HostConfig: {
    readonly NetworkMode?: string;
    readonly VolumesFrom?: readonly string[] | null;
    readonly PortBindings?: Readonly<Record<string, unknown>> | null;
    readonly PublishAllPorts?: boolean;
  };
  readonly NetworkSettings: {
    readonly Networks?: Readonly<Record<string, Attachment>> | null;
    /** By port and protocol, such as `80/tcp`. */
    readonly Ports?: Readonly<Record<string, readonly PortBinding[] | null>> | null;
  };
}

/** The answer to `GET /images/ID/json`. */
export interface ImageDetails {
  readonly Config?: { readonly Labels?: Labels | null } | null;
}

/** One entry of Docker's `GET /networks`. */
export interface DockerNetwork {
  readonly Id: string;
  readonly Name: string;
  readonly Driver: string;
  readonly Internal?: boolean;
  readonly IPAM?: { readonly Config?: readonly { readonly Subnet?: string }[] | null };
  readonly Options?: Labels | null;
  readonly Labels?: Labels | null;
}

/** The answer to Docker's `GET /networks/ID`. */
export interface DockerEndpoints {
  readonly Name: string;
  /** By the id of the container or the build's step, or else by `ep-` and the endpoint's id. */
  readonly Containers?: Readonly<Record<string, DockerEndpoint>> | null;
}

/** Its addresses have a prefix length. */
interface DockerEndpoint extends Pick<Attachment, "EndpointID" | "MacAddress"> {
  readonly IPv4Address?: string;
  readonly IPv6Address?: string;
}

/** One entry of Podman's `GET /libpod/networks/json`. Its Docker API does not name the bridge. */
export interface PodmanNetwork {
  readonly id: string;
  readonly name: string;
  readonly driver: string;
  readonly network_interface?: string;
  readonly subnets?: readonly { readonly subnet: string }[] | null;
  readonly dns_enabled?: boolean;
  readonly options?: Labels | null;
  readonly labels?: Labels | null;
}
