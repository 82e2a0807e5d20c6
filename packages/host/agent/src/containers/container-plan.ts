/** Turns a list of containers into guests, and decides what applies to all other addresses. */

import { create } from "@bufbuild/protobuf";
import { prefixMatcher } from "@ringwall/addresses";
import type { GuestBinding } from "@ringwall/guest-tables";
import { isInPool } from "@ringwall/guest-tables";
import type { AdmittedProjects } from "@ringwall/rendered";
import {
  type Container,
  type ContainerList,
  type ContainerName,
  ContainerNameSchema,
  type ContainerNetwork,
  createGuestGap,
  type GuestGap,
  GuestGapKind,
  MAX_GUEST_ADDRESSES,
  type PublishedPort,
} from "@ringwall/wire";
import { containerGuestId } from "@ringwall/wire/node";
import type { ContainerPlan, LocalGuest } from "../guests/bindings.ts";
import {
  blindNetworks,
  enforcedNetworks,
  type NetworkUser,
  networksOf,
  useNetworks,
} from "./closed-networks.ts";
import { findContainerGaps, findCoveredGaps } from "./container-gaps.ts";
import { problemOf } from "./container-list.ts";
import { findClosedByDoubt, standInsOf } from "./doubted-containers.ts";
import { findUnreportedJobs } from "./ended-jobs.ts";

/** Bounds the memory of a host whose services keep getting new names. */
const MAX_KNOWN_GUESTS = 2000;

/** A guest that has had containers on this host. */
export interface KnownGuest extends NetworkUser {
  /** The addresses that the registry last had for it, and that its peers' rules allow. */
  readonly registered: readonly string[];
}

export interface ContainerInputs {
  readonly host: string;
  readonly projects: AdmittedProjects;
  readonly list: ContainerList;
  /** Why `list` may be out of date; empty if it is current. */
  readonly problem: string;
  readonly known: ReadonlyMap<string, KnownGuest>;
  /** The titles of the networks on which a container has published a port of NATS. Default: none. */
  readonly natsNetworks?: readonly string[] | undefined;
  /** The runs that the registry has had, which need no report once they end. Default: none. */
  readonly reportedRuns?: ReadonlySet<string>;
  /** The port of each build's step in `list`, by its address. Default: none. */
  readonly buildPorts?: ReadonlyMap<string, number>;
  /** The guest of the guests file that has each address. */
  readonly listed: ReadonlyMap<string, string>;
  /** The networks in which the operator wants unknown addresses closed. */
  readonly guestNetworks: readonly string[];
  readonly alwaysCloses: boolean;
  /** The prefixes whose addresses other hosts see, although the engine masquerades them. Default: none. */
  readonly routedPool?: readonly string[] | undefined;
}

/**
 * Returns the name under which a table records a container's addresses. It does not depend on the
 * admission, because an address that changes its holder loses its connections.
 */
export function holderOfContainer(host: string, { name, title }: Container): string {
  return name ? containerGuestId(host, name) : `container:${title.replaceAll("/", "")}`;
}

/** Returns `known` with the guests that have containers in `list`. `former` is the list before it. */
export function rememberGuests(
  { host, projects, list, known }: Pick<ContainerInputs, "host" | "projects" | "list" | "known">,
  former: ContainerList = list,
): ReadonlyMap<string, KnownGuest> {
  const formerRuns = new Set(former.containers.map(({ run }) => run));
  const jobs = findUnreportedJobs(list, projects);
  const next = new Map(known);
  const containers = [...list.containers, ...standInsOf(list, projects), ...jobs];
  for (const [id, own] of Map.groupBy(containers, (each) => holderOfContainer(host, each))) {
    const name = own[0]?.name;
    if (name === undefined || !projects.has(name.project)) continue;
    const before = next.get(id);
    const isReplaced = !own.some(({ run }) => formerRuns.has(run));
    next.delete(id);
    next.set(id, {
      project: name.project,
      service: name.service,
      ...useNetworks(before, networksOf(own, list.networks), isReplaced),
      registered: before?.registered ?? [],
    });
  }
  return new Map([...next].slice(-MAX_KNOWN_GUESTS));
}

export function planContainers(inputs: ContainerInputs): ContainerPlan {
  const { host, projects, list, problem, listed } = inputs;
  const known = [...inputs.known].filter(([, { project }]) => projects.has(project));
  const closes = [...projects.values()].some(({ isEnforced }) => isEnforced);
  const isInGuestNetwork = prefixMatcher(inputs.guestNetworks);
  const runs = new Map<string, string>();
  const fixed = new Map<string, GuestBinding>();
  const fix = (address: string, workload: string, rules: "open" | "closed"): void => {
    fixed.set(address, { workload, rules, run: runs.get(address) ?? "" });
  };
  const holders = new Map<string, string>();
  const guests: LocalGuest[] = [];
  const gaps: GuestGap[] = [];
  const closedPorts: PublishedPort[] = [];
  const enforced = enforcedNetworks(list, projects, [...inputs.known.values()]);
  const doubted = findClosedByDoubt(list, projects, enforced);
  const doubtedAddresses = new Set(doubted.flatMap(({ addresses }) => addresses));
  const jobs = problem === "" ? findUnreportedJobs(list, projects, inputs.reportedRuns) : [];
  // Containers that share a network namespace have one address, and an admitted one decides its rules.
  const rank = ({ name }: Container): number => Number(!name || !projects.has(name.project));
  const present = [...list.containers, ...standInsOf(list, projects), ...jobs];
  const ordered = present.sort((a, b) => rank(a) - rank(b));
  for (const [id, all] of Map.groupBy(ordered, (each) => holderOfContainer(host, each))) {
    const isFree = (address: string): boolean =>
      !listed.has(address) && !(all.some(rank) && holders.has(address));
    const containers = all.map((container) => ({
      ...container,
      addresses: container.addresses.filter(isFree),
    }));
    for (const { addresses, run } of containers) for (const each of addresses) runs.set(each, run);
    const name = all[0]?.name;
    const project = name && projects.get(name.project);
    const { fitting, excess } = fitContainers(containers, inputs.known.get(id));
    const ruleless = project === undefined ? containers : excess;
    for (const address of ruleless.flatMap(({ addresses }) => addresses)) {
      if (project?.isEnforced || doubtedAddresses.has(address)) fix(address, id, "closed");
      // Following an engine must not open what `--guest-networks` closes.
      else if (!isInGuestNetwork(address)) fix(address, id, "open");
      if (fixed.has(address)) holders.set(address, id);
    }
    if (name === undefined || project === undefined) continue;
    // Otherwise docker-proxy would reach the containers that are closed for lack of room.
    closedPorts.push(...excess.flatMap(({ publishedPorts }) => publishedPorts));
    const guest = toGuest(id, name, fitting, list.networks, inputs.routedPool ?? []);
    const isClosed = project.isEnforced || inputs.alwaysCloses;
    const isOpen = !isClosed && !guest.addresses.some(isInGuestNetwork);
    guests.push({
      ...guest,
      ...(isClosed && { withoutPolicy: "closed" }),
      ...(isOpen && { withoutPolicy: "open" }),
    });
    for (const address of guest.addresses) holders.set(address, id);
    gaps.push(...findContainerGaps(id, all, excess, listed, project.isEnforced));
  }
  // An ended job's address is free, so it must give no access to the container that takes it next.
  const isOnEnforced = prefixMatcher(enforced.flatMap(({ subnets }) => subnets));
  for (const address of jobs.flatMap(({ addresses }) => addresses)) {
    const isGuarded = isOnEnforced(address) || isInGuestNetwork(address);
    if (isGuarded && !listed.has(address)) fix(address, holders.get(address) ?? "", "closed");
  }
  gaps.push(...findCoveredGaps(host, list, new Set(known.map(([id]) => id))));
  // Until the control plane has rendered the change, peers allow the former holder's access.
  const reused = (closes ? known : []).flatMap(([id, { registered }]) =>
    registered.filter((address) => (holders.get(address) ?? id) !== id),
  );
  for (const address of reused) fix(address, holders.get(address) ?? "", "closed");
  for (const [workload] of problem === "" ? [] : known)
    gaps.push(createGuestGap({ workload, kind: GuestGapKind.NOT_FOLLOWED, detail: problem }));
  // A late list still has every start, because each container is inspected by itself.
  const isBlind = closes && problem !== "" && !(list.isLate && problem === problemOf(list));
  const closed = isBlind ? blindNetworks(list, enforced, inputs.natsNetworks ?? []) : enforced;
  const withUnknownPorts = list.containers.flatMap(({ name, hasUnknownPorts, addresses }) =>
    hasUnknownPorts && name && projects.has(name.project) ? addresses : [],
  );
  const { buildPorts } = inputs;
  return {
    projects,
    guests,
    names: new Map(
      known.map(([id, { project, service }]) => [
        id,
        create(ContainerNameSchema, { project, service }),
      ]),
    ),
    runs,
    fixed,
    reused,
    registered: known.flatMap(([, { registered }]) => registered),
    engine: {
      publishedPorts: [
        ...guests.flatMap(({ publishedPorts = [] }) => publishedPorts),
        ...closedPorts,
        ...doubted.flatMap(({ publishedPorts }) => publishedPorts),
      ],
      networks: list.networks,
      closedBridges: closed.map(({ bridge }) => bridge),
      closesNewBridges: closes,
      ...(withUnknownPorts.length > 0 && { withUnknownPorts }),
      ...(buildPorts?.size && { buildPorts }),
      ...(problem !== "" && { isOutdated: true }),
    },
    gaps,
  };
}

/** Splits a guest's containers at the limit of addresses. Those that are registered keep their place. */
function fitContainers(
  containers: readonly Container[],
  known: KnownGuest | undefined,
): Record<"fitting" | "excess", Container[]> {
  const isNew = ({ addresses }: Container): number =>
    Number(!addresses.some((address) => known?.registered.includes(address)));
  const byTitle = (a: Container, b: Container): number => a.title.localeCompare(b.title, "en");
  const fitting: Container[] = [];
  const excess: Container[] = [];
  let room = MAX_GUEST_ADDRESSES;
  for (const container of [...containers].sort((a, b) => isNew(a) - isNew(b) || byTitle(a, b))) {
    const fits = container.addresses.length <= room;
    if (fits) room -= container.addresses.length;
    (fits ? fitting : excess).push(container);
  }
  return { fitting: fitting.sort(byTitle), excess };
}

function toGuest(
  workload: string,
  container: ContainerName,
  containers: readonly Container[],
  networks: readonly ContainerNetwork[],
  routedPool: readonly string[],
): LocalGuest {
  const addresses = [...new Set(containers.flatMap((each) => each.addresses))];
  const isLocal = prefixMatcher(networks.flatMap(({ localSubnets }) => localSubnets));
  // Replicas have the same labels, except while they are being replaced. Hooks and jobs serve nothing.
  const servers = containers.filter((each) => each.services.length > 0);
  const { services = [], annotations = {} } = servers[0] ?? {};
  const servingAddresses = [...new Set(servers.flatMap((each) => each.addresses))];
  const hasOthers = servers.length > 0 && servingAddresses.length < addresses.length;
  const starts = containers
    .filter((each) => each.addresses.length > 0)
    .map((each) => Number(each.startedUnixMs));
  return {
    // The guests file may name the same workload.
    key: `container/${workload}`,
    workload,
    instance: "",
    isExempt: false,
    container,
    addresses,
    localAddresses: addresses.filter((each) => isLocal(each) && !isInPool(routedPool, each)),
    publishedPorts: containers
      .flatMap(({ publishedPorts }) => publishedPorts)
      .filter((port) => port.addresses.every((address) => addresses.includes(address))),
    ...(starts.length > 0 && !starts.includes(0) && { heldSinceMs: Math.max(...starts) }),
    ...(hasOthers && { servingAddresses }),
    ...(services.length > 0 && { serving: { services, annotations } }),
  };
}
