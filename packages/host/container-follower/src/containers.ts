import { createHash } from "node:crypto";
import { create } from "@bufbuild/protobuf";
import { canonicalAddress } from "@ringwall/endpointmeta";
import {
  type Container,
  ContainerSchema,
  Protocol,
  type PublishedPort,
  PublishedPortSchema,
} from "@ringwall/wire";
import type { ContainerDetails, Labels } from "./engine-api.ts";
import { readLabels } from "./labels.ts";
import { type EngineNetwork, findNetwork } from "./networks.ts";

/** A running container, as its engine describes it. */
export interface InspectedContainer {
  readonly details: ContainerDetails;
  /** Undefined if the engine no longer has the image. */
  readonly imageLabels: Labels | undefined;
}

const RUN_DIGITS = 16;
const SHARED = "container:";
const PROTOCOLS: Readonly<Record<string, Protocol>> = {
  tcp: Protocol.TCP,
  udp: Protocol.UDP,
  sctp: Protocol.SCTP,
};

/** Describes an engine's containers for the agent, sorted by title. */
export function describeContainers(
  inspected: readonly InspectedContainer[],
  networks: readonly EngineNetwork[],
): Container[] {
  const described = inspected.map((each) => ({ ...each, container: describe(each, networks) }));
  for (const { details, container } of described) {
    const mode = details.HostConfig.NetworkMode ?? "";
    if (!mode.startsWith(SHARED)) continue;
    const wanted = mode.slice(SHARED.length);
    const owner =
      described.find((other) => other.container.title === wanted) ??
      described.find((other) => other.details.Id.startsWith(wanted));
    container.unprotected ||= sharingProblem(container, owner?.container);
  }
  return described
    .map(({ container }) => container)
    .sort((one, other) => (one.title < other.title ? -1 : 1));
}

/** A container in another's network namespace has the rules of that one, which may be its own too. */
function sharingProblem({ name }: Container, owner: Container | undefined): string {
  if (owner === undefined) return "shares the network of a stopped container";
  const isSameGuest =
    owner.name?.project === name?.project && owner.name?.service === name?.service;
  return isSameGuest ? owner.unprotected : `shares the network and the rules of ${owner.title}`;
}

function describe(
  { details, imageLabels }: InspectedContainer,
  networks: readonly EngineNetwork[],
): Container {
  const { Id, Name, State, Config, NetworkSettings } = details;
  const joins = Object.values(NetworkSettings.Networks ?? {})
    .map(({ EndpointID, MacAddress }) => `${EndpointID} ${MacAddress}`)
    .sort();
  const run = createHash("sha256").update([Id, State.StartedAt, ...joins].join("\n"));
  const container = create(ContainerSchema, {
    title: Name.replace(/^\//, ""),
    run: run.digest("hex").slice(0, RUN_DIGITS),
    ...readLabels(Config.Labels ?? {}, imageLabels ?? {}),
  });
  // Its name may be inherited, so it gets no address: that would give it the name's access.
  if (imageLabels === undefined) {
    const unprotected = "its image is gone, so its labels cannot be verified";
    return { ...container, services: [], annotations: {}, unprotected };
  }
  const { addresses, unprotected } = readAttachments(details, networks);
  const publishedPorts = addresses.length === 0 ? [] : readPorts(details, addresses);
  return { ...container, addresses, unprotected, publishedPorts };
}

function readAttachments(
  { HostConfig, NetworkSettings }: ContainerDetails,
  networks: readonly EngineNetwork[],
): Pick<Container, "addresses" | "unprotected"> {
  const mode = HostConfig.NetworkMode ?? "";
  // Podman repeats the owner's addresses for a container that shares its network.
  if (mode.startsWith(SHARED)) return { addresses: [], unprotected: "" };
  const foreign = /^(host$|slirp4netns(?=:|$)|pasta(?=:|$)|ns(?=:))/.exec(mode)?.[0];
  if (foreign !== undefined) {
    return { addresses: [], unprotected: `${foreign === "ns" ? "external" : foreign} network` };
  }
  const addresses: string[] = [];
  const drivers = new Set<string>();
  for (const [name, attachment] of Object.entries(NetworkSettings.Networks ?? {})) {
    const network = findNetwork(networks, name, attachment);
    if (network?.bridge !== undefined) {
      const { IPAddress = "", GlobalIPv6Address = "" } = attachment;
      addresses.push(...[IPAddress, GlobalIPv6Address].flatMap((ip) => canonicalAddress(ip) ?? []));
    } else if (name !== "none") drivers.add(network?.driver ?? "unknown");
  }
  const unprotected = drivers.size === 0 ? "" : `${[...drivers].sort().join(" and ")} network`;
  return { addresses: addresses.sort(), unprotected };
}

function readPorts({ NetworkSettings }: ContainerDetails, addresses: string[]): PublishedPort[] {
  return Object.entries(NetworkSettings.Ports ?? {}).flatMap(([key, bindings]) => {
    const [port, protocolName = "tcp"] = key.split("/");
    const protocol = PROTOCOLS[protocolName];
    if (protocol === undefined) return [];
    return (bindings ?? []).flatMap(({ HostIp, HostPort }) => {
      // A routed Docker network opens the port without one on the host.
      if (!Number(HostPort)) return [];
      return (HostIp ? [HostIp] : ["0.0.0.0", "::"]).map((hostAddress) =>
        create(PublishedPortSchema, {
          protocol,
          hostAddress,
          hostPort: Number(HostPort),
          port: Number(port),
          addresses,
        }),
      );
    });
  });
}
