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
import type { Attachment, ContainerDetails } from "./engine-api.ts";
import { identify, isSameName } from "./identity.ts";
import type { InspectedContainer } from "./inspect.ts";
import { type EngineNetwork, findNetwork } from "./networks.ts";

const RUN_DIGITS = 16;
const MAX_SHARING_STEPS = 8;
const SHARED = "container:";
const PROTOCOLS: Readonly<Record<string, Protocol>> = {
  tcp: Protocol.TCP,
  udp: Protocol.UDP,
  sctp: Protocol.SCTP,
};

/** Describes some containers for the agent. `all` has those that they may refer to, also stopped ones. */
export function describeContainers(
  some: readonly InspectedContainer[],
  networks: readonly EngineNetwork[],
  all: readonly InspectedContainer[] = some,
): Container[] {
  return some.map((inspected) => {
    const container = describe(inspected, networks, all);
    if (sharedWith(inspected) === undefined) return container;
    const owner = findOwner(inspected, all);
    return inNetworkOf(container, owner && describe(owner, networks, all));
  });
}

function sharedWith({ details }: InspectedContainer): string | undefined {
  const mode = details.HostConfig.NetworkMode ?? "";
  return mode.startsWith(SHARED) ? mode.slice(SHARED.length) : undefined;
}

/** Finds the container whose network namespace it is. The one that is named may share it too. */
function findOwner(
  sharer: InspectedContainer,
  all: readonly InspectedContainer[],
): InspectedContainer | undefined {
  let owner: InspectedContainer | undefined = sharer;
  for (let step = 0; owner !== undefined && step < MAX_SHARING_STEPS; step++) {
    const wanted: string | undefined = sharedWith(owner);
    if (wanted === undefined) return owner;
    owner =
      all.find(({ details }) => titleOf(details) === wanted) ??
      all.find(({ details }) => details.Id.startsWith(wanted));
  }
  return undefined;
}

/**
 * A container in another's network namespace has the rules of that one. Within a project, it therefore counts
 * as a container of that service. Its own service gets no guest, which would promise rules that do not apply.
 */
function inNetworkOf(container: Container, owner: Container | undefined): Container {
  const { name, ...nameless } = container;
  const covered = {
    ...nameless,
    services: [],
    annotations: {},
    ...(name && { coveredName: name }),
  };
  if (owner === undefined)
    return { ...covered, unprotected: "shares the network of a stopped container" };
  const shared = { networkOwner: owner.title, unprotected: owner.unprotected };
  if (isSameName(name, owner.name)) return { ...container, ...shared };
  if (owner.name !== undefined && owner.name.project === name?.project)
    return { ...covered, ...shared, name: owner.name, lacksImage: false };
  const unprotected = `shares the network and the rules of ${owner.title}`;
  return { ...container, ...shared, unprotected };
}

function describe(
  inspected: InspectedContainer,
  networks: readonly EngineNetwork[],
  all: readonly InspectedContainer[],
): Container {
  const { details } = inspected;
  const { Id, State, NetworkSettings } = details;
  // Docker makes new endpoints for each start, and has them before it knows the time of the start.
  const joins = Object.values(NetworkSettings.Networks ?? {})
    .map(({ EndpointID, MacAddress }) => `${EndpointID || State.StartedAt} ${MacAddress}`)
    .sort();
  const starts = joins.length > 0 ? joins : [State.StartedAt];
  const run = createHash("sha256").update([Id, ...starts].join("\n"));
  const { addresses, unprotected } = readAttachments(details, networks);
  return create(ContainerSchema, {
    title: titleOf(details),
    run: run.digest("hex").slice(0, RUN_DIGITS),
    ...identify(inspected, all),
    addresses,
    unprotected,
    publishedPorts: addresses.length === 0 ? [] : readPorts(details, addresses),
    hasUnknownPorts: inspected.publishes === undefined,
    startedUnixMs: BigInt(Math.max(0, Date.parse(State.StartedAt) || 0)),
  });
}

function titleOf({ Name }: ContainerDetails): string {
  return Name.replace(/^\//, "");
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
    if (network?.bridge !== undefined) addresses.push(...addressesOf(attachment));
    else if (name !== "none") drivers.add(network?.driver ?? "unknown");
  }
  const unprotected = drivers.size === 0 ? "" : `${[...drivers].sort().join(" and ")} network`;
  return { addresses: addresses.sort(), unprotected };
}

export function addressesOf({ IPAddress = "", GlobalIPv6Address = "" }: Attachment): string[] {
  return [IPAddress, GlobalIPv6Address].flatMap((ip) => canonicalAddress(ip) ?? []);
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
