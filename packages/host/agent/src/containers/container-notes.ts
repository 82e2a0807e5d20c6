import { isIpv6 } from "@ringwall/addresses";
import type { AdmittedProjects } from "@ringwall/rendered";
import {
  type Container,
  type ContainerList,
  type ContainerNote,
  ContainerNoteKind,
  containerNotes,
} from "@ringwall/wire";
import { enforcedNetworks, type NetworkUser } from "./closed-networks.ts";

/**
 * Returns the containers that no rules protect, or that need attention. Those with one of the
 * `listed` addresses have the rules of a guest in the guests file. `known` has the guests that have had containers here.
 */
export function noteContainers(
  list: ContainerList,
  projects: AdmittedProjects,
  listed: Pick<ReadonlySet<string>, "has">,
  known: readonly NetworkUser[],
): ContainerNote[] {
  const { containers, rootlessUsers } = list;
  const isAdmitted = ({ name }: Container): boolean =>
    name !== undefined && projects.has(name.project);
  const isListed = ({ addresses }: Container): boolean =>
    addresses.length > 0 && addresses.every((address) => listed.has(address));
  const ruleless = containers.filter(
    (each) => each.unprotected === "" && !isAdmitted(each) && !isListed(each),
  );
  const unprotected = containers.flatMap(({ title, unprotected: why }) =>
    why === "" ? [] : `${title} (${why})`,
  );
  return [
    ...containerNotes(
      ContainerNoteKind.NOT_ADMITTED,
      ruleless.map(({ title }) => title),
    ),
    ...containerNotes(ContainerNoteKind.UNPROTECTED, unprotected),
    ...containerNotes(ContainerNoteKind.ROOTLESS, rootlessUsers),
    ...containerNotes(
      ContainerNoteKind.IPV6_PORT,
      containers.filter(isAdmitted).flatMap(ipv6Ports),
    ),
    ...containerNotes(
      ContainerNoteKind.DEFAULT_NETWORK,
      [...projects.keys()].flatMap((project) => defaultNetworkUse(list, project, known)),
    ),
  ];
}

/** Names a project that closes the default network if it is enforced, with the services that cause it. */
function defaultNetworkUse(
  list: ContainerList,
  project: string,
  known: readonly NetworkUser[],
): string[] {
  const enforced = new Map([[project, { isEnforced: true }]]);
  const networks = list.networks.filter(({ isDefault }) => isDefault);
  const guests = known.filter((guest) => guest.project === project);
  if (enforcedNetworks({ ...list, networks }, enforced, guests).length === 0) return [];
  const services = guests
    .filter(({ usedDefaultNetwork, service }) => usedDefaultNetwork && service !== "")
    .map(({ service }) => service)
    .sort();
  return [services.length === 0 ? project : `${project} (${services.join(", ")})`];
}

/** Names the IPv6 ports of a container that only a proxy on the host could serve. */
function ipv6Ports({ title, addresses, publishedPorts }: Container): string[] {
  if (addresses.some(isIpv6)) return [];
  const ports = publishedPorts.filter(({ hostAddress }) => isIpv6(hostAddress));
  const numbers = [...new Set(ports.map(({ hostPort }) => hostPort))];
  return numbers.length === 0 ? [] : [`${title} (${numbers.join(", ")})`];
}
