/** The sets of the port table that say which port may send from which address. */
import { SET_KINDS } from "@ringwall/host-table";
import {
  type AddressSet,
  type BindingSet,
  type DynamicSet,
  FAMILIES,
  type Family,
  familyOf,
  isJsonObject,
  type NftLister,
  peerCover,
  SetElements,
} from "@ringwall/nftables";
import { type Bindings, RUN_DIGITS } from "../table/bindings.ts";
import type { Claim, Placement } from "./placements.ts";

/** Everything from which the binding of ports follows. Ports are given by their index. */
export interface PortBinding {
  readonly placements: readonly Placement[];
  /** The addresses that only their holders' ports may use. */
  readonly placed: ReadonlySet<string>;
  /** The canonical CIDRs of the host and of other workloads, which no guest's port may use. */
  readonly others: readonly string[];
  /** The ports that may send neither VLAN tags nor router advertisements. */
  readonly strict: readonly number[];
  /** The ports that lead to another bridge of this host, which has checked their frames. */
  readonly transit: readonly number[];
  /** For a container's address without a placement, the only ports that may use it. Default: none. */
  readonly possible?: ReadonlyMap<string, readonly number[]>;
  /** The engine's subnets whose unlisted addresses are closed. Default: none. */
  readonly guarded?: readonly string[];
  /** The ports of open containers in those subnets, at which unlisted addresses stay open. Default: none. */
  readonly open?: readonly number[];
  /** The index of each interface by name, because nft lists names. */
  readonly indexes: ReadonlyMap<string, number>;
}

export const PORT_SETS = {
  owned: "owned",
  strict: "strict",
  transit: "transit",
  open: "open_ports",
  confined: "confined",
  exempt: "any_source",
  macs: "macs",
  containerMacs: "container_macs",
  ownMacs: "own_macs",
  claiming: "claiming",
} as const;
/** The sets of all bound addresses. */
export const BOUND_SETS = { ip: "bound4", ip6: "bound6" } as const;
export const OWN_SETS = { ip: "own4", ip6: "own6" } as const;
export const PLACED_SETS = { ip: "placed4", ip6: "placed6" } as const;
/** The addresses of containers, whose frames may use only their holders' ports. */
export const PINNED_SETS = { ip: "pinned4", ip6: "pinned6" } as const;
export const CLAIM_SETS = { ip: "claims4", ip6: "claims6" } as const;

/** True for the virtual MAC addresses of VRRP, which rightly move between guests (RFC 9568 §7.3). */
export function isVirtualMac(mac: string): boolean {
  return /^00:00:5e:00:0[12]:/.test(mac);
}

/** The comment of a container's placement. */
const WITH_RUN = new RegExp(`^(.+)@([0-9a-f]{${RUN_DIGITS}})$`);

const claimSet = (name: string, key: string): DynamicSet => ({
  name,
  declaration: `set ${name} { typeof ${key}; size 16384; flags dynamic, timeout; timeout 1m; }`,
});

/** The sets in which the kernel records claims. */
export const CLAIMS: readonly DynamicSet[] = [
  claimSet(PORT_SETS.claiming, "iif"),
  ...FAMILIES.map((family) => claimSet(CLAIM_SETS[family], `iif . ether saddr . ${family} saddr`)),
];

/** Returns the names of the sets that hold `PortBinding.others` in one family. */
export function otherSets(family: Family): string[] {
  return SET_KINDS.filter((kind) => kind.family === family).map(({ key }) => `others_${key}`);
}

export function portAddressSets({ placed, others }: PortBinding): AddressSet[] {
  const cover = peerCover(others, "other workloads");
  return SET_KINDS.flatMap(({ key, family, type, interval }) => {
    const own = [...placed].filter((address) => familyOf(address) === family);
    return [
      { name: `others_${key}`, type, interval, elements: cover[key] },
      ...(interval
        ? []
        : [{ name: PLACED_SETS[family], type, interval, elements: SetElements.of(own) }]),
    ];
  });
}

/** Returns `PINNED_SETS`. */
export function pinnedSets({ placements, possible }: PortBinding): AddressSet[] {
  const pinned = new Set(placements.flatMap(({ address, run }) => (run ? address : [])));
  for (const address of possible?.keys() ?? []) pinned.add(address);
  return FAMILIES.map((family) => ({
    name: PINNED_SETS[family],
    type: family === "ip" ? "ipv4_addr" : "ipv6_addr",
    interval: false,
    elements: SetElements.of([...pinned].filter((address) => familyOf(address) === family)),
  }));
}

/** Returns each address with the ports of its holder. A guest may send any of them through any port. */
export function ownPorts(
  bindings: Bindings,
  { placements, possible }: PortBinding,
): [address: string, port: number][] {
  const byHolder = Map.groupBy(placements, ({ holder }) => holder);
  return [...bindings].flatMap(([address, { holder }]) => {
    const ports = new Set(byHolder.get(holder)?.map(({ port }) => port));
    for (const port of possible?.get(address) ?? []) ports.add(port);
    return [...ports].map((port): [string, number] => [address, port]);
  });
}

/** True if the sets let a port send from a bound address. */
export function mayUse(
  bindings: Bindings,
  binding: PortBinding,
  port: number,
  address: string,
): boolean {
  if (!binding.placed.has(address) && !binding.possible?.has(address)) return true;
  return ownPorts(bindings, binding).some((own) => own[0] === address && own[1] === port);
}

/** Returns a set whose keys may start with a port. */
export function portSet(
  name: string,
  key: string,
  entries: readonly (readonly [key: string, comment: string])[],
  indexes: PortBinding["indexes"],
): BindingSet {
  return {
    name,
    declaration: `set ${name} { typeof ${key}; }`,
    entries: new Map(entries),
    read: (listed) => {
      const { key, comment } = readElement(listed, indexes);
      return [[key.join(" . "), commentOf(comment)]];
    },
  };
}

/** A granted claim has its holder and run as a comment, so that the next process can take it over. */
export function portBindingSets(bindings: Bindings, binding: PortBinding): BindingSet[] {
  const { placements, strict, transit, open = [], indexes } = binding;
  const set = (name: string, key: string, entries: readonly (readonly [string, string])[]) =>
    portSet(name, key, entries, indexes);
  const plain = (keys: readonly (string | number)[]) => keys.map((key) => [`${key}`, ""] as const);
  const portsOf = (some: readonly Placement[]) => plain(some.map(({ port }) => port));
  const stations = placements.filter(({ mac }) => mac !== "" && !isVirtualMac(mac));
  const exempt = placements.filter(({ address }) => bindings.get(address)?.mayUseAnySource);
  const confined = placements.filter(({ address }) => bindings.get(address)?.isConfined);
  const holders = new Map(
    placements.map(({ port, address, holder, run }) => [
      `${port} . ${address}`,
      run ? `${holder}@${run}` : holder,
    ]),
  );
  const own = ownPorts(bindings, binding);
  return [
    set(PORT_SETS.owned, "iif", portsOf(placements)),
    set(PORT_SETS.strict, "iif", plain(strict)),
    set(PORT_SETS.transit, "iif", plain(transit)),
    set(PORT_SETS.open, "iif", plain(open)),
    set(PORT_SETS.confined, "iif", portsOf(confined)),
    set(PORT_SETS.exempt, "iif", portsOf(exempt)),
    set(PORT_SETS.macs, "ether saddr", plain(stations.flatMap(({ mac, run }) => (run ? [] : mac)))),
    set(
      PORT_SETS.containerMacs,
      "ether saddr",
      plain(stations.flatMap(({ mac, run }) => (run ? mac : []))),
    ),
    set(
      PORT_SETS.ownMacs,
      "iif . ether saddr",
      plain(stations.map(({ port, mac }) => `${port} . ${mac}`)),
    ),
    ...FAMILIES.map((family) => {
      const keys = own.flatMap(([address, port]) =>
        familyOf(address) === family ? `${port} . ${address}` : [],
      );
      const entries = keys.map((key) => [key, commentOf(holders.get(key))] as const);
      return set(OWN_SETS[family], `iif . ${family} saddr`, entries);
    }),
  ];
}

/** Reads the placements in the table of an earlier process. */
export async function readPlacements(
  lister: NftLister,
  indexes: PortBinding["indexes"],
): Promise<Placement[]> {
  const own = await readSets(lister, Object.values(OWN_SETS), indexes);
  const stations = own.length === 0 ? [] : await readSets(lister, [PORT_SETS.ownMacs], indexes);
  const macs = new Map(stations.map(({ key: [port, mac] }) => [port, mac]));
  return own.flatMap(({ key: [port, address = ""], comment }) => {
    const [, holder = comment, run] = WITH_RUN.exec(comment ?? "") ?? [];
    const mac = macs.get(port) ?? "";
    return holder ? { port: Number(port), mac, address, holder, ...(run && { run }) } : [];
  });
}

/** Reads the claims of the last minute. */
export async function readClaims(
  lister: NftLister,
  indexes: PortBinding["indexes"],
): Promise<Claim[]> {
  const claims = await readSets(lister, Object.values(CLAIM_SETS), indexes);
  return claims.map(({ key: [port, mac = "", address = ""] }) => ({
    port: Number(port),
    mac,
    address,
  }));
}

interface Element {
  readonly key: readonly string[];
  readonly comment: string | undefined;
}

async function readSets(
  lister: NftLister,
  names: readonly string[],
  indexes: PortBinding["indexes"],
): Promise<Element[]> {
  const listed: unknown[] = [];
  for (const name of names) listed.push(...(await lister.listElements(name)));
  return listed.map((each) => readElement(each, indexes));
}

/** Parses a listed element, and replaces the name of a port with its index. */
export function readElement(listed: unknown, indexes: PortBinding["indexes"]): Element {
  const { val = listed, comment } =
    isJsonObject(listed) && isJsonObject(listed.elem) ? listed.elem : {};
  const [first, ...rest]: unknown[] =
    isJsonObject(val) && Array.isArray(val.concat) ? val.concat : [val];
  // nft prints the index of an interface that no longer exists.
  const port = (typeof first === "string" ? indexes.get(first) : undefined) ?? first;
  return {
    key: [port, ...rest].map(String),
    comment: typeof comment === "string" ? comment : undefined,
  };
}

function commentOf(holder: string | undefined): string {
  return holder === undefined ? "" : `comment "${holder}"`;
}
