/** The rules of the port table that keep a VM closed at an address or on a host where it has no policy (ADR 55). */
import { PORT_KINDS } from "@ringwall/host-network";
import {
  type BindingSet,
  BRIDGE_ESSENTIAL,
  type Chain,
  type Direction,
  FAMILIES,
  familyOf,
  regularChain,
} from "@ringwall/nftables";
import { BOUND_SETS, type PortBinding, portSet } from "../ports/binding-sets.ts";

/** What follows from the machines that the agent has seen. The boot rules have it too. */
export interface KnownVms {
  /** The listed addresses of each closed VM, by each of its MAC addresses. */
  readonly homes: ReadonlyMap<string, readonly string[]>;
  /** The subnets in which a new port is closed, unless it has one of `openMacs`. */
  readonly subnets: readonly string[];
  readonly openMacs: readonly string[];
  /** The addresses of enforced VMs of other hosts, which are closed at this host's own ports. */
  readonly arriving: readonly string[];
}

/** Ports are given by their index. */
export interface VmPorts {
  /** Where closed VMs have answered at their listed addresses. */
  readonly home: readonly number[];
  /** The other ports at which a closed VM is, or may be. */
  readonly closed: readonly number[];
  /** The remaining ports that exist. */
  readonly open: readonly number[];
  /** The ports that lead to other machines, although a guest's could be of their kind. */
  readonly outer: readonly number[];
  readonly indexes: PortBinding["indexes"];
}

export interface VmRules extends KnownVms {
  /** Absent at boot. */
  readonly ports?: VmPorts;
}

/** The parts of the port table. */
export interface VmParts {
  readonly sets: readonly BindingSet[];
  readonly chains: readonly Chain[];
  /** The first rules for a frame from a guest's port, and for one to any port. */
  readonly fromPort: readonly string[];
  readonly toPort: readonly string[];
}

export const NO_VM_PARTS: VmParts = { sets: [], chains: [], fromPort: [], toPort: [] };

const FIELDS = {
  outbound: { port: "iif", field: "saddr" },
  inbound: { port: "oif", field: "daddr" },
} as const;

export function vmParts(rules: VmRules): VmParts {
  const { home = [], closed = [], open = [], outer = [], indexes = new Map() } = rules.ports ?? {};
  const set = (name: string, key: string, keys: readonly (string | number)[]) =>
    portSet(
      name,
      key,
      keys.map((each) => [`${each}`, ""]),
      indexes,
    );
  return {
    sets: [
      set("vm_macs", "ether saddr", [...rules.homes.keys()]),
      set("vm_open_macs", "ether saddr", rules.openMacs),
      set("vm_home", "iif", home),
      set("vm_closed", "iif", closed),
      set("vm_open", "iif", open),
      set("vm_outer", "iif", outer),
    ],
    chains: [...directionChains("outbound", rules), ...directionChains("inbound", rules)],
    fromPort: ['iif != @vm_outer jump vm_outbound comment "VMs"'],
    toPort: PORT_KINDS.map(
      (kind) => `meta oifkind "${kind}" oif != @vm_outer jump vm_inbound comment "VMs"`,
    ),
  };
}

/** These chains accept nothing, so that the source checks still follow. */
function directionChains(direction: Direction, { homes, subnets, arriving }: KnownVms): Chain[] {
  const { port, field } = FIELDS[direction];
  const at = (address: string) => `${familyOf(address)} ${field} ${address}`;
  const closed = regularChain(`vm_closed_${direction}`, [
    ...BRIDGE_ESSENTIAL[direction].map(({ match, why }) => `${match} return comment "${why}"`),
    ...FAMILIES.map((family) => `meta protocol ${family} counter drop comment "closed VM"`),
  ]);
  const close = (match: string, why: string) => `${match} jump ${closed.name} comment "${why}"`;
  // Without ARP, a stray cannot claim the address of another guest.
  const arp = (addresses: readonly string[], mac: string) =>
    (direction === "outbound" ? addresses : [])
      .filter((address) => familyOf(address) === "ip")
      .map((address) => `ether saddr ${mac} meta protocol arp arp saddr ip ${address}`);
  const stray = regularChain(`vm_stray_${direction}`, [
    ...[...homes].flatMap(([mac, addresses]) =>
      [...addresses.map((each) => `ether ${field} ${mac} ${at(each)}`), ...arp(addresses, mac)].map(
        (match) => `${match} return comment "listed address"`,
      ),
    ),
    ...(direction === "outbound"
      ? ['meta protocol arp arp saddr ip != 0.0.0.0 counter drop comment "closed VM"']
      : []),
    `goto ${closed.name} comment "another address"`,
  ]);
  const newcomer = regularChain(`vm_new_${direction}`, [
    ...FAMILIES.map(
      (family) => `${family} ${field} @${BOUND_SETS[family]} return comment "bound address"`,
    ),
    close(`${port} @vm_closed`, "closed port"),
    ...subnets.map((subnet) => close(at(subnet), "new port")),
  ]);
  return [
    closed,
    stray,
    newcomer,
    regularChain(`vm_${direction}`, [
      ...arriving.map((address) => close(at(address), "VM of another host")),
      `${port} @vm_home return comment "at home"`,
      `ether ${field} @vm_macs goto ${stray.name} comment "known VM"`,
      `${port} != @vm_open ether ${field} != @vm_open_macs goto ${newcomer.name} comment "unknown machine"`,
    ]),
  ];
}
