import { normalizeCidr, parseIp, prefixMatcher } from "@ringwall/addresses";
import type { BoundGuest, BoundGuests } from "@ringwall/flow-recorder";
import {
  type EngineLayout,
  type FoundTable,
  type GuestBinding,
  type GuestBody,
  type GuestTable,
  holderOf,
  isClosed,
  type VmState,
} from "@ringwall/guest-tables";
import type { AdmittedProjects } from "@ringwall/rendered";
import {
  type BodyDigest,
  type ContainerName,
  EnforcementMode,
  type GuestGap,
  type PublishedPort,
} from "@ringwall/wire";
import type { Description } from "../endpoint/description.ts";
import type { Guest, GuestList } from "./guest.ts";

/** The default socket on which containerd and CRI-O tell plugins about starting pods. */
export const NRI_SOCKET = "/var/run/nri/nri.sock";

/** A guest that runs on this host, according to the container runtime or the guests file. */
export interface LocalGuest extends BoundGuest {
  /** Unique on the host: the id of a pod's sandbox, or else the workload id. */
  readonly key: string;
  /** If true, the guest is open until its policy arrives. */
  readonly isExempt: boolean;
  /** What applies until its policy arrives. Default: what applies to the host's other guests. */
  readonly withoutPolicy?: "open" | "closed";
  /** A pod's namespace. Absent for other guests. */
  readonly namespace?: string;
  /** What the guests file says that the guest serves. */
  readonly serving?: Description;
  /** Set if only these of `addresses` serve, because other containers run a hook or a job. */
  readonly servingAddresses?: readonly string[];
  /** Set if the guest stands for the containers of this name. */
  readonly container?: ContainerName;
  /** Those of `addresses` that no other machine sees, according to the container engine. */
  readonly localAddresses?: readonly string[];
  /** The host's ports that lead to the guest, according to the container engine. */
  readonly publishedPorts?: readonly PublishedPort[];
}

/** What the containers add to a guest table. */
export interface ContainerPlan {
  readonly projects: AdmittedProjects;
  /** One for each name of an admitted project that has a running container. */
  readonly guests: readonly LocalGuest[];
  /** The names of all guests of admitted projects, running or not, by workload id. */
  readonly names: ReadonlyMap<string, ContainerName>;
  /** `Container.run`, by address. */
  readonly runs: ReadonlyMap<string, string>;
  /** The addresses that are open or closed, whatever policies the host has. */
  readonly fixed: ReadonlyMap<string, GuestBinding>;
  /** The addresses that are closed, because the registry still has them for another guest. */
  readonly reused: readonly string[];
  /** The addresses that the registry last had for any guest, also before the agent restarted. */
  readonly registered: readonly string[];
  readonly engine: EngineLayout;
  readonly gaps: readonly GuestGap[];
}

/** Everything from which a host's guest table follows. */
export interface BindingInputs {
  readonly list: GuestList;
  /** The guests that run here. Undefined to use the addresses in the registry. */
  readonly running: readonly LocalGuest[] | undefined;
  /** The body that each running guest had before, by key. It stays if the list has no other. */
  readonly previous: ReadonlyMap<string, GuestBody>;
  /** Bodies that the host cannot load. */
  readonly refused: ReadonlySet<BodyDigest>;
  /** Replaces the networks of `list`, unless it is empty. */
  readonly networks: readonly string[];
  /** Closes guests without a policy even if no guest is enforced. */
  readonly alwaysCloses: boolean;
  /** The keys of guests that are open without a policy although they are not exempt. Default: none. */
  readonly open?: ReadonlySet<string> | undefined;
  /** The table that this process found in the kernel. Undefined after a reboot. */
  readonly found: FoundTable | undefined;
  /** Guests that came from the store, so that their registered addresses are unknown. */
  readonly restored: Pick<WeakSet<Guest>, "has">;
  /** Addresses in the found table, with their holders, whose policies were lost. Default: none. */
  readonly lost?: ReadonlyMap<string, string>;
  /** True if `running` has the guests of a guests file. */
  readonly hasVms?: boolean;
  /** Present while the host admits containers. Their guests are among `running`. */
  readonly containers?: ContainerPlan | undefined;
}

/** A guest table, and what it means for each guest. */
export interface Bindings {
  readonly table: GuestTable;
  readonly bound: BoundGuests;
  /** The running guests, with canonical addresses. */
  readonly running: readonly LocalGuest[];
  /** True if two running guests claim one address. */
  readonly hasSharedAddress: boolean;
  /** The body of each running guest that has one, by key. */
  readonly bodies: ReadonlyMap<string, GuestBody>;
  /** Guests of the list whose policy does not apply to all of their addresses, or to none. Sorted. */
  readonly unbound: readonly string[];
  /** Those of `unbound`, except pods, that a local source does not name at all. */
  readonly unlisted: readonly string[];
  /** The entries of `BindingInputs.lost` that the list does not account for. */
  readonly lost: ReadonlyMap<string, string>;
}

/** Returns an address in canonical form without a prefix length, or undefined if it is invalid. */
export function canonicalAddress(text: string): string | undefined {
  const [address = ""] = text.trim().split("/");
  return parseIp(address) === undefined ? undefined : normalizeCidr(address).split("/")[0];
}

/** True if the body drops what it does not allow. */
export function isEnforced(body: GuestBody): boolean {
  return body.policy.mode === EnforcementMode.ENFORCED;
}

/** Returns the body that `list` has for this instance of a guest. */
export function listedBody(list: GuestList, guest: LocalGuest): GuestBody | undefined {
  const listed = list.guests.get(guest.workload);
  return listed?.instance === guest.instance ? listed.body : undefined;
}

/** Decides which rules apply to each address. */
export function bindGuests(inputs: BindingInputs): Bindings {
  const { list, previous, refused, containers } = inputs;
  const running = (inputs.running ?? registeredGuests(inputs)).map((guest) => ({
    ...guest,
    addresses: [...new Set(guest.addresses.flatMap((address) => canonicalAddress(address) ?? []))],
  }));
  const bodies = new Map<string, GuestBody>();
  for (const guest of running) {
    if (guest.isExempt && !previous.has(guest.key) && hasMoved(guest, inputs)) continue;
    const body = listedBody(list, guest) ?? previous.get(guest.key);
    if (body !== undefined) bodies.set(guest.key, body);
  }
  const loaded = loadedBodies(list, bodies);
  // The registry cannot name the exempt pods while the control plane is down. Closing unknown
  // addresses without a local source would keep a control plane in the cluster from starting.
  const hasEnforced = list.hasEnforced === true || loaded.some(isEnforced);
  const closesUnbound = inputs.alwaysCloses || (inputs.running !== undefined && hasEnforced);

  const bindings = new Map<string, GuestBinding>();
  const isRefused = (body: GuestBody) => refused.size > 0 && refused.has(body.digest);
  const rulesOf = (guest: LocalGuest): GuestBinding["rules"] => {
    const body = bodies.get(guest.key);
    const startsOpen = guest.isExempt || inputs.open?.has(guest.key);
    if (body === undefined && list.closedForeign?.has(guest.workload)) return "closed";
    if (body === undefined && guest.withoutPolicy) return guest.withoutPolicy;
    if (body === undefined) return closesUnbound && !startsOpen ? "closed" : "open";
    if (!isRefused(body)) return body;
    return isEnforced(body) ? "closed" : "open";
  };
  let hasSharedAddress = false;
  for (const guest of running) {
    const binding = { workload: guest.workload, instance: guest.instance, rules: rulesOf(guest) };
    for (const address of guest.addresses) {
      const rival = bindings.get(address);
      hasSharedAddress ||= rival !== undefined;
      const run = containers?.runs.get(address);
      const chosen = rival === undefined ? binding : resolveConflict(rival, binding);
      bindings.set(address, run === undefined ? chosen : { ...chosen, run });
    }
  }
  for (const [address, binding] of containers?.fixed ?? []) bindings.set(address, binding);
  const stateOf = (guest: LocalGuest): VmState => {
    const rules = rulesOf(guest);
    if (typeof rules !== "string") return isEnforced(rules) ? "enforced" : "open";
    if (rules === "open") return rules;
    const isForeign = !bodies.has(guest.key) && list.closedForeign?.has(guest.workload);
    return isForeign ? "arriving" : "waiting";
  };
  const inFile = inputs.hasVms ? running.filter(({ container }) => !container) : undefined;
  const vms = inFile && new Map(inFile.map((guest) => [guest.workload, stateOf(guest)]));
  const engine = containers && withFormerHolders(containers, list, bindings);
  const lost = stillLost(inputs);
  // A local source names every running guest, so `closesUnbound` covers those without a policy.
  if (inputs.running === undefined) {
    for (const [address, holder] of lost) {
      // `holderOf` returns a holder unchanged, so the guest keeps its established connections.
      bindings.set(address, { workload: holder, rules: "closed" });
    }
  }

  const bound = new Set<string>();
  for (const guest of running) {
    const body = listedBody(list, guest);
    const rules = guest.addresses.map((address) => bindings.get(address)?.rules);
    const applies = rules.every(
      (each) => typeof each === "object" && (each === body || each.digest === body?.digest),
    );
    if (rules.length > 0 && applies) bound.add(guest.workload);
  }
  const networks =
    inputs.networks.length > 0 ? inputs.networks : trustedNetworks(list, bindings.keys());
  const unbound = [...list.guests.keys()].filter((workload) => !bound.has(workload)).sort();
  const named = new Set([
    ...running.map(({ workload }) => workload),
    ...(containers?.names.keys() ?? []),
  ]);
  const subnets = containers?.engine.networks.flatMap((network) => network.subnets) ?? [];
  return {
    bound: {
      guests: running.filter(({ addresses }) => addresses.length > 0),
      networks: subnets.length === 0 ? networks : [...new Set([...networks, ...subnets])],
    },
    running,
    hasSharedAddress,
    table: {
      bindings,
      bodies: loaded.filter((body) => !isRefused(body)),
      networks,
      closesUnbound,
      ...(vms && { vms }),
      ...(engine && { engine, unregistered: findUnregistered(containers, list) }),
    },
    bodies,
    unbound,
    unlisted: unbound.filter((id) => !named.has(id) && list.guests.get(id)?.instance === ""),
    lost,
  };
}

/**
 * Keeps a container guest's registered addresses from other containers, because its peers allow them. It closes
 * those in `bindings` that another container has, and returns the layout with those that none has.
 */
function withFormerHolders(
  { engine, names, runs, registered }: ContainerPlan,
  list: GuestList,
  bindings: Map<string, GuestBinding>,
): EngineLayout {
  if (!engine.closesNewBridges) return engine;
  const all = new Set(registered);
  // The plan learns of a registered address only after this install, in which peers begin to allow it.
  for (const id of names.keys()) {
    for (const address of list.guests
      .get(id)
      ?.addresses.flatMap((each) => canonicalAddress(each) ?? []) ?? []) {
      const heir = runs.has(address) ? bindings.get(address) : undefined;
      if (heir !== undefined && heir.workload !== id)
        bindings.set(address, { ...heir, rules: "closed" });
      all.add(address);
    }
  }
  // Elsewhere every unbound address is closed, and a change of this list would only cost an install.
  const open = [...bindings].flatMap(([address, binding]) => (isClosed(binding) ? [] : address));
  const shared = engine.networks.filter(({ subnets }) => open.some(prefixMatcher(subnets)));
  const isShared = prefixMatcher(shared.flatMap(({ subnets }) => subnets));
  const givenUp = [...all].filter((address) => !bindings.has(address) && isShared(address)).sort();
  return givenUp.length === 0 ? engine : { ...engine, givenUp };
}

function findUnregistered({ guests }: ContainerPlan, list: GuestList): Set<string> {
  const unregistered = guests.flatMap(({ workload, addresses }) => {
    const registered = list.guests.get(workload)?.addresses.map(canonicalAddress) ?? [];
    return addresses.filter((address) => !registered.includes(address));
  });
  return new Set(unregistered);
}

/** Returns the distinct bodies of the listed guests and of the running ones. */
export function loadedBodies(list: GuestList, running: Bindings["bodies"]): GuestBody[] {
  const loaded = new Set<GuestBody>();
  for (const { body } of list.guests.values()) loaded.add(body);
  for (const body of running.values()) loaded.add(body);
  return [...loaded];
}

/** Returns the addresses that an enforcing table has for workloads that the stored list lacks. */
export function lostAddresses(
  stored: GuestList,
  found: FoundTable | undefined,
): ReadonlyMap<string, string> {
  const holders = found?.isEnforcing === true ? [...(found.holders ?? [])] : [];
  const known = new Set([...stored.guests.values()].map(holderOf));
  // A holder is a workload id and an instance. If the store has another instance, this one is gone.
  const isKnown = (holder: string) =>
    known.has(holder) || stored.guests.has(holder.split("/")[0] ?? "");
  return new Map(holders.filter(([, holder]) => !isKnown(holder)));
}

/** Returns the lost addresses whose holder has no policy yet, and that no guest has registered. */
function stillLost({ list, lost }: BindingInputs): ReadonlyMap<string, string> {
  if (!lost?.size) return new Map();
  const guests = [...list.guests.values()];
  const holders = new Set(guests.map(holderOf));
  const registered = new Set(guests.flatMap(({ addresses }) => addresses.map(canonicalAddress)));
  return new Map(
    [...lost].filter(([address, holder]) => !holders.has(holder) && !registered.has(address)),
  );
}

/**
 * True if the guest may have another address than when its policy was rendered. After a power cut, its
 * peers do too, so that policy would keep the control plane's pods from reaching each other and DNS.
 */
function hasMoved(guest: LocalGuest, { list, found, restored }: BindingInputs): boolean {
  const listed = list.guests.get(guest.workload);
  if (listed !== undefined && restored.has(listed)) {
    if (found === undefined || guest.startedMs !== undefined) return true;
    // The previous process may have left the guest open for this very reason.
    const { holders } = found;
    return (
      holders !== undefined &&
      !guest.addresses.some((each) => holders.get(each) === holderOf(guest))
    );
  }
  const registered = (listed?.addresses ?? []).map(canonicalAddress);
  return registered.length > 0 && !guest.addresses.some((each) => registered.includes(each));
}

/**
 * Returns the guests with their registered addresses. A gateway can send them in several pushes, or
 * withhold some. A restored guest therefore keeps those addresses that it had in the found table and
 * that no other guest has registered.
 */
function registeredGuests({ list, found, restored }: BindingInputs): readonly LocalGuest[] {
  const guests = [...list.guests.values()];
  const holders = guests.some((guest) => restored.has(guest)) ? found?.holders : undefined;
  const registered = new Set(
    holders && guests.flatMap(({ addresses }) => addresses.map(canonicalAddress)),
  );
  const byHolder = new Map<string, string[]>();
  for (const [address, holder] of holders ?? []) {
    if (!registered.has(address)) byHolder.set(holder, [...(byHolder.get(holder) ?? []), address]);
  }
  return guests.map((guest) => {
    const { workload, instance } = guest;
    const inherited = restored.has(guest) ? byHolder.get(holderOf(guest)) : undefined;
    const addresses = inherited ?? guest.addresses;
    return { key: workload, workload, instance, addresses, isExempt: false };
  });
}

/** Of two guests that claim one address, either may be its holder, so neither's allow rules count. */
function resolveConflict(first: GuestBinding, second: GuestBinding): GuestBinding {
  const both = [first.rules, second.rules];
  const names = both.map((rules) => (typeof rules === "string" ? rules : rules.digest));
  if (names[0] === names[1]) return first;
  const filters = both.some(
    (rules) => rules === "closed" || (rules !== "open" && isEnforced(rules)),
  );
  return { ...first, rules: filters ? "closed" : "open" };
}

/**
 * Returns the registry's networks, or none if guests run here but all outside of them. A network
 * plugin with its own address management, such as Calico, ignores a node's pod CIDRs, and may give
 * their addresses to pods on other nodes. Closing those addresses here would cut such pods off.
 */
function trustedNetworks({ networks }: GuestList, bound: Iterable<string>): readonly string[] {
  if (networks.length === 0) return networks;
  const addresses = [...bound];
  return addresses.length === 0 || addresses.some(prefixMatcher(networks)) ? networks : [];
}
