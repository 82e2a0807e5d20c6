/** Decides for each address whether the packets of its link pass this host's nftables. */

import { BRIDGE_SWITCH, type InspectedNetwork, type Link } from "@ringwall/host-network";
import type { Family } from "@ringwall/nftables";
import { familyOf } from "@ringwall/nftables";
import { GuestGapKind } from "@ringwall/wire";
import type { CompiledBinding } from "../table/bindings.ts";
import type { AddressGap } from "./address-gap.ts";

/** The host's network, with its links by name. */
export interface GuestLinks extends Pick<InspectedNetwork, "routes" | "filtering"> {
  readonly links: ReadonlyMap<string, Link>;
  /** Returns the bridge on one of whose ports the address has announced itself. */
  bridgeOf(address: string): string | undefined;
}

type Guest = Pick<CompiledBinding, "holder" | "isPod" | "isClosed">;

type Attachment =
  /** The host routes all packets of the address. */
  | { readonly kind: "routed" }
  /** The address is on one of these Linux bridges. */
  | { readonly kind: "bridged"; readonly bridges: readonly string[] }
  /** No link of this host leads to the address alone. */
  | { readonly kind: "detached" }
  | { readonly kind: "bypass" | "unknown"; readonly where: string };

const PRIVATE_KINDS = new Set(["veth", "tun", "netkit"]);
const BYPASS_KINDS = new Set(["macvlan", "macvtap", "ipvlan", "ipvtap", "openvswitch"]);
/** A physical interface has no kind. Its macvlan children are invisible from this namespace. */
const LAN_KINDS = new Set(["", "bond", "team", "vlan"]);

const FIX = "attach the guest to a Linux bridge, or to a routed veth or tap";

/** The gap of an address to which no link of this host leads. */
export const DETACHED: AddressGap = {
  kind: GuestGapKind.BYPASS,
  detail: `not found on a bridge or routed link of its host; macvlan, ipvlan, SR-IOV and Open vSwitch skip nftables: ${FIX}, or list it as [] if it is not running`,
};

/** The gap of an address whose frames have a VLAN tag that keeps them from br_netfilter. */
export const TAGGED: AddressGap = {
  kind: GuestGapKind.BRIDGE_BYPASS,
  detail:
    "its frames have a VLAN tag, and skip nftables: set net.bridge.bridge-nf-filter-vlan-tagged=1",
};

/** Returns the gap of each address that has one. */
export function findLinkGaps(
  guests: ReadonlyMap<string, Guest>,
  host: GuestLinks,
): Map<string, AddressGap> {
  const found = attachments(guests, host);
  // The registry has a pod's address for a while after its link is gone. All pods of a node use the
  // same network plugin, so one that is attached vouches for the others.
  const hasAttachedPod = found.some(({ guest, how }) => guest.isPod && how.kind !== "detached");
  const gaps = new Map<string, AddressGap>();
  for (const { address, guest, how } of found) {
    if (how.kind === "bridged") {
      const family = familyOf(address);
      for (const bridge of how.bridges) {
        if (!host.filtering[family].includes(bridge)) gaps.set(address, bridgeGap(bridge, family));
      }
    } else if (how.kind === "detached") {
      if (!(guest.isPod && hasAttachedPod)) gaps.set(address, DETACHED);
    } else if (how.kind === "bypass") {
      const detail = `packets on ${how.where} skip nftables: ${FIX}`;
      gaps.set(address, { kind: GuestGapKind.BYPASS, detail });
    } else if (how.kind === "unknown") {
      const detail = `cannot tell whether packets on ${how.where} pass nftables: ${FIX}`;
      gaps.set(address, { kind: GuestGapKind.UNKNOWN_LINK, detail });
    }
  }
  return gaps;
}

function attachments(guests: ReadonlyMap<string, Guest>, host: GuestLinks) {
  const { links, routes } = host;
  const seenOn = new Map<string, string>();
  for (const [address, { holder, isPod }] of guests) {
    const bridge = isPod ? undefined : host.bridgeOf(address);
    if (bridge !== undefined) seenOn.set(holder, bridge);
  }
  // Unlike docker0, these bridges can carry addresses to which the host has no route.
  const ports = [...links.values()].filter(({ kind }) => PRIVATE_KINDS.has(kind));
  const transparent = [...new Set(ports.flatMap(({ bridge }) => bridge ?? []))].filter(
    (bridge) => routes.uplinks.includes(bridge) || !routes.addressed.includes(bridge),
  );
  const attach = (address: string, { holder, isPod, isClosed }: Guest): Attachment => {
    // The agent has asked for this guest on every bridge, so its silence counts.
    const wasSought = isClosed && !isPod;
    const seen = isPod ? undefined : host.bridgeOf(address);
    // Every interface has a route to this prefix. The guest's other addresses tell its link.
    if (seen === undefined && address.startsWith("fe80:")) return { kind: "routed" };
    const routed = followRoute(address, host, wasSought && !seenOn.has(holder));
    if (routed.kind !== "detached") return routed;
    if (seen !== undefined) return { kind: "bridged", bridges: [seen] };
    return wasSought || transparent.length === 0
      ? routed
      : { kind: "bridged", bridges: transparent };
  };
  return [...guests].map(([address, guest]) => ({ address, guest, how: attach(address, guest) }));
}

function followRoute(
  address: string,
  { links, routes }: GuestLinks,
  isSilent: boolean,
): Attachment {
  const route = routes.lookUp(address);
  const link = links.get(route?.device ?? "");
  if (route === undefined || link === undefined) return { kind: "detached" };
  const { name, kind, isPromiscuous } = link;
  if (
    name === "cilium_host" ||
    (name.startsWith("lxc") && links.has("cilium_host") && kind !== "bridge")
  ) {
    return { kind: "bypass", where: "Cilium's interfaces" };
  }
  const isUplink = routes.uplinks.includes(name);
  if (route.hasGateway && isUplink) return { kind: "detached" };
  // A bridge or veth cannot filter by MAC address, so a macvlan child makes it promiscuous.
  const parent = { kind: "unknown", where: `${name}, which may have macvlan children,` } as const;
  if (kind === "bridge") {
    return isSilent && isPromiscuous ? parent : { kind: "bridged", bridges: [name] };
  }
  if (PRIVATE_KINDS.has(kind)) {
    if (isUplink) return { kind: "detached" };
    if (route.isHostRoute) return { kind: "routed" };
    // The userspace datapath of Open vSwitch shows its bridges as taps.
    if (kind === "tun" && links.has("ovs-netdev")) {
      return { kind: "bypass", where: `${name} (openvswitch)` };
    }
    return isPromiscuous ? parent : { kind: "routed" };
  }
  if (BYPASS_KINDS.has(kind)) return { kind: "bypass", where: `${name} (${kind})` };
  if (route.hasGateway || LAN_KINDS.has(kind)) return { kind: "detached" };
  return { kind: "unknown", where: `${name} (${kind})` };
}

function bridgeGap(bridge: string, family: Family): AddressGap {
  return {
    kind: GuestGapKind.BRIDGE_BYPASS,
    detail:
      `packets between guests on bridge ${bridge} skip nftables: load the kernel module ` +
      `br_netfilter and set net.bridge.bridge-nf-call-${BRIDGE_SWITCH[family]}=1`,
  };
}
