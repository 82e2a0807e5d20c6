/** Finds firewalls that drop the packets between the guests of one bridge, once `br_netfilter` shows them those. */
import {
  addressBits,
  containsCidr,
  isIpv6,
  matchesInterface,
  normalizeCidr,
} from "@ringwall/addresses";
import {
  type FirewallHook,
  MAX_DEPTH,
  type Match,
  managerOf,
  readFirewalls,
} from "@ringwall/agent";
import { type InspectedNetwork, isGuestPort } from "@ringwall/host-network";
import { type Check, listed, ok, warn } from "./check.ts";

const SUBJECT = "bridge filtering";

/** The first packet of a call between two guests of a bridge. */
interface Packet {
  readonly bridge: string;
  readonly family: "ip" | "ip6";
  /** Undefined if the host has no address on the bridge. */
  readonly subnet: string | undefined;
}

/** Checks this host. Says nothing without the right to read its firewall, which `nft statements` reports. */
export async function readForwardChecks(network: InspectedNetwork): Promise<Check[]> {
  if (!network.links.some(isGuestPort)) return [];
  const hooks = await readFirewalls(["forward"]);
  if (hooks === undefined) return [];
  const checks = forwardChecks(network, hooks);
  const isComplete = !hooks.some(({ isUnread }) => isUnread);
  return checks.filter(({ verdict }) => isComplete || verdict !== "ok");
}

/** Returns a warning for each firewall that cuts a bridge's guests from each other, or would with bridge filtering. */
export function forwardChecks(
  { links, filtering }: Pick<InspectedNetwork, "links" | "filtering">,
  hooks: readonly FirewallHook[],
): Check[] {
  const withGuests = new Set(links.filter(isGuestPort).map(({ bridge }) => bridge));
  const packets = links
    .filter(({ name }) => withGuests.has(name))
    .flatMap(({ name: bridge, addresses = [] }): Packet[] => {
      const subnets = addresses
        .filter(({ isGlobal }) => isGlobal)
        .map(({ address, length }) => normalizeCidr(`${address}/${length}`));
      const known = subnets.map(
        (subnet): Packet => ({ bridge, family: isIpv6(subnet) ? "ip6" : "ip", subnet }),
      );
      return known.length > 0 ? known : [{ bridge, family: "ip", subnet: undefined }];
    });
  // No firewall is at fault on a bridge that is meant to isolate its guests, and a fix could undo that.
  const wanted = packets.filter(
    (packet) => !hooks.some((hook) => isDropped(hook, packet, "meant")),
  );
  const drops = hooks.flatMap((hook) =>
    wanted
      .filter((packet) => isDropped(hook, packet, "any"))
      .map((packet) => ({ ...packet, ...describe(hook) })),
  );
  if (drops.length === 0)
    return [ok(SUBJECT, "no forward policy drops the packets within a bridge")];
  return [...Map.groupBy(drops, ({ firewall }) => firewall)].map(([firewall, own]) => {
    const bridges = [...new Set(own.map(({ bridge }) => bridge))];
    const guests = `the containers or VMs on ${listed(bridges)} from each other`;
    const isFiltered = own.some(({ bridge, family }) => filtering[family].includes(bridge));
    const found = isFiltered
      ? `the forward policy of ${firewall} cuts ${guests}`
      : `the forward policy of ${firewall} will cut ${guests} once br_netfilter is on, as ringwall-containers needs`;
    const commands = new Set(own.map(({ bridge, fix }) => `\`${fix(bridge)}\``));
    return warn(SUBJECT, found, `run ${[...commands].join(" and ")}${own[0]?.afterwards}`);
  });
}

/** Names the firewall behind a chain, and the command that lets a bridge's own packets through it. */
function describe(hook: FirewallHook): {
  firewall: string;
  fix: (bridge: string) => string;
  afterwards: string;
} {
  const { tool, family, table, chain } = hook;
  if (managerOf(hook) === "ufw")
    return {
      firewall: "ufw",
      fix: (bridge) => `ufw route allow in on ${bridge} out on ${bridge}`,
      afterwards: "",
    };
  if (managerOf(hook) === "firewalld") {
    const fix = (bridge: string) => `firewall-cmd --permanent --add-interface=${bridge}`;
    return {
      firewall: table,
      fix,
      afterwards: ", then `firewall-cmd --permanent --add-forward` and `firewall-cmd --reload`",
    };
  }
  const afterwards = ", and add the same to the rules that the host loads at boot";
  if (tool === "nft") {
    const place = `${family} ${table} ${chain}`;
    const fix = (bridge: string) =>
      `nft insert rule ${place} iifname ${bridge} oifname ${bridge} accept`;
    return { firewall: `the nftables chain ${place}`, fix, afterwards };
  }
  const program = tool.replace("ip", family);
  return {
    firewall: program,
    fix: (bridge) => `${program} -I FORWARD -i ${bridge} -o ${bridge} -j ACCEPT`,
    afterwards,
  };
}

/** With `meant`, only the rules that isolate a bridge's guests count as drops. */
function isDropped(hook: FirewallHook, packet: Packet, drops: "any" | "meant"): boolean {
  if (hook.family !== "inet" && hook.family !== packet.family) return false;
  // Returns a chain's verdict, or undefined if the packet returns from it.
  const follow = (chain: string, depth: number): "accept" | "drop" | undefined => {
    for (const { matches, action } of depth > MAX_DEPTH ? [] : (hook.chains.get(chain) ?? [])) {
      if (!matches.every((match) => holds(match, packet))) continue;
      if ("chain" in action) {
        const verdict = follow(action.chain, depth + 1);
        if (verdict !== undefined || action.kind === "goto") return verdict;
      } else if (action.kind === "return") return undefined;
      else if (action.kind === "accept") return "accept";
      else if (action.kind === "drop" && (drops === "any" || isMeant(chain, matches, packet)))
        return "drop";
    }
    return undefined;
  };
  return (follow(hook.chain, 0) ?? (drops === "any" ? hook.policy : "accept")) === "drop";
}

/** True for a drop that is meant for the packets within a bridge, as Docker writes it for `icc=false`. */
function isMeant(chain: string, matches: readonly Match[], { bridge }: Packet): boolean {
  const names = (field: Match["field"]) =>
    matches.some((each) => each.field === field && !each.isNegated);
  // Docker's nftables back end has a chain for each bridge. For an internal network, the drop there names no interface.
  return chain === `filter-forward-in__${bridge}` || (names("input") && names("output"));
}

/**
 * A match on addresses holds only if it does for the whole subnet. One on a port, a mark or the like concerns only
 * some of the bridge's traffic, so it does not hold.
 */
function holds({ field, values, isNegated }: Match, { bridge, family, subnet }: Packet): boolean {
  switch (field) {
    case "input":
    case "output":
      return values.some((value) => matchesInterface(value, bridge)) !== isNegated;
    case "state":
      return values.includes("new") !== isNegated;
    case "family":
      return values.includes(family === "ip" ? "ipv4" : "ipv6") !== isNegated;
    case "source type":
    case "destination type":
    case "marked":
    case "protocol":
    case "port":
    case "unknown":
      return false;
    case "source":
    case "destination": {
      // firewalld rejects IPv4-mapped addresses, which `containsCidr` would take for IPv4.
      if (subnet === undefined || values.some((value) => isIpv6(value) !== isIpv6(subnet)))
        return false;
      const prefixes = values.map((value) =>
        value.includes("/") ? value : `${value}/${addressBits(value)}`,
      );
      if (!isNegated) return prefixes.some((prefix) => containsCidr(prefix, subnet));
      const isApart = (prefix: string) =>
        !containsCidr(prefix, subnet) && !containsCidr(subnet, prefix);
      return prefixes.every(isApart);
    }
  }
}
