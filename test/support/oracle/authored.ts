import { createHash } from "node:crypto";
import type {
  Configuration,
  EntrySpec,
  PeerSpec,
  RuleSpec,
  RulesetSpec,
  WorkloadSpec,
} from "@ringwall/policy";
import { peerText } from "./addresses.ts";
import { deadlineOf, type TimedRuleset } from "./deadlines.ts";
import { type Effective, selects } from "./inventory.ts";
import { nameOf } from "./protocols.ts";
import { isVmOrContainer, privateBridges, siteAround } from "./sites.ts";

/** A workload with its effective labels, mode and outbounds. */
export interface Member extends Effective {
  readonly workload: WorkloadSpec;
}

export type Direction = "inbound" | "outbound";

/** The tiers in the order of evaluation. */
export const TIERS = ["admin", "ordinary", "baseline", "default"] as const;

/** An enabled rule with everything that its ruleset and services contribute. */
export interface Authored {
  /** Without a protocol suffix. */
  readonly id: string;
  readonly direction: Direction;
  readonly action: "allow" | "deny" | "pass";
  readonly tier: (typeof TIERS)[number];
  readonly order: number;
  readonly peers: readonly PeerSpec[];
  readonly interfaces?: readonly string[] | undefined;
  readonly entries: readonly EntrySpec[];
  readonly isQuarantine?: boolean;
  readonly isGrant?: boolean | undefined;
  /** 0 or absent if it never ends. */
  readonly expiresUnixS?: number;
}

/** `ports: []` and `types: []` allow nothing, but deny and pass everything. */
function listsNothing(entry: EntrySpec): boolean {
  const name = nameOf(entry);
  if (name === "icmp") return entry.types?.length === 0;
  return ["tcp", "udp", "sctp"].includes(name) && entry.ports?.length === 0;
}

/** Returns the enabled rules of a ruleset, in both directions. */
export function authoredOf(ruleset: TimedRuleset, { services }: Configuration): Authored[] {
  const { name, tier, priority = 500, isGrant } = ruleset;
  return (["inbound", "outbound"] as const).flatMap((direction) =>
    (listOf(ruleset, direction) ?? []).flatMap((rule, position): Authored[] => {
      if (rule.enabled === false) return [];
      const named = (rule.services ?? []).flatMap(
        (wanted) => services.find((service) => service.name === wanted)?.entries ?? [],
      );
      return [
        {
          id: (isGrant ? "grant:" : idPrefix(name, rule)) + ruleId(name, rule, direction),
          direction,
          action: rule.action ?? "allow",
          tier: tier ?? "ordinary",
          order: tier === undefined ? 0 : 1000 * priority + position,
          peers: rule.peers,
          interfaces: rule.interfaces,
          entries: [...named, ...(rule.entries ?? [])].filter(
            (entry) => (rule.action ?? "allow") !== "allow" || !listsNothing(entry),
          ),
          isQuarantine: name.startsWith("quarantine.") && tier === "admin",
          isGrant,
          expiresUnixS: deadlineOf(rule),
        },
      ];
    }),
  );
}

/** True if a ruleset denies what no ordinary rule allows in a direction. */
export function closes(ruleset: TimedRuleset, direction: Direction): boolean {
  return ruleset.tier === undefined && !ruleset.isGrant && listOf(ruleset, direction) !== undefined;
}

/** Returns the local addresses of the guests of the host on which a workload runs, or that it is. */
export function localAround({ id, host = id }: WorkloadSpec, members: readonly Member[]): string[] {
  return members.flatMap(({ workload }) =>
    workload.host === host ? (workload.local?.addresses ?? []) : [],
  );
}

/**
 * Returns the addresses of the workloads that a peer selects in a rule of `owner`, as they were
 * reported. Without an owner, the rule is on a host that gives no address a meaning of its own.
 */
export function selectedAddresses(
  { workloads }: PeerSpec,
  { action, direction }: Pick<Authored, "action" | "direction">,
  members: readonly Member[],
  owner: WorkloadSpec | undefined,
): string[] {
  if (workloads === undefined) return [];
  const site = owner && siteAround(owner, members);
  const counts = (workload: WorkloadSpec, address: string) => {
    const { id, host, local } = workload;
    const text = site && peerText(address);
    const isLocal = local?.addresses.includes(address);
    const isBridge = privateBridges(workload).includes(address);
    if (site && text) {
      if (site.local.includes(text)) return isLocal && host === site.id;
      if (direction === "outbound" && site.bridges.includes(text))
        return id === site.id && isBridge;
      if (site.inSubnets.includes(text) || (action === "allow" && site.shared.includes(text)))
        return host === site.id && isVmOrContainer(workload);
    }
    if (isBridge) return false;
    return !isLocal || (local?.mayBeRouted && (action !== "allow" || direction === "outbound"));
  };
  return members
    .filter(({ workload }) => action !== "allow" || workload.presence !== "expired")
    .filter(({ labels }) => selects(workloads, labels))
    .flatMap(({ workload }) => workload.addresses.filter((each) => counts(workload, each)));
}

/** Returns the addresses, as other hosts see them, of the selected workloads whose agents are merely silent. */
export function lapsedAddresses({ workloads }: PeerSpec, members: readonly Member[]): string[] {
  const isLapsed = ({ presence, isLapsed, host }: WorkloadSpec) =>
    presence === "expired" &&
    isLapsed &&
    (host === undefined ||
      members.some(({ workload }) => workload.id === host && workload.isLapsed));
  return members
    .filter(({ workload }) => isLapsed(workload))
    .filter(({ labels }) => workloads !== undefined && selects(workloads, labels))
    .flatMap(({ workload }) =>
      workload.addresses.filter(
        (each) =>
          !workload.local?.addresses.includes(each) && !privateBridges(workload).includes(each),
      ),
    );
}

/** Returns the prefixes that a peer names directly or through a group, before `except`. */
export function namedPrefixes(
  { cidr, addressGroup }: PeerSpec,
  { addressGroups }: Configuration,
): readonly string[] {
  if (cidr !== undefined) return [cidr];
  return addressGroups.find(({ name }) => name === addressGroup)?.cidrs ?? [];
}

function listOf(ruleset: RulesetSpec, direction: Direction): readonly RuleSpec[] | undefined {
  return direction === "inbound" ? ruleset.rules : ruleset.outbound;
}

/** The deny rules of a quarantine say in their ids which end they are for. */
function idPrefix(ruleset: string, { action }: RuleSpec): string {
  if (!ruleset.startsWith("quarantine.") || action !== "deny") return "";
  return ruleset.endsWith(".host") ? "quarantine-self:" : "quarantine-peer:";
}

/** Returns the rule's explicit id, or a version 8 UUID derived from the ruleset and rule names. */
function ruleId(ruleset: string, { id, name = "" }: RuleSpec, direction: Direction): string {
  if (id !== undefined) return id;
  const list = direction === "inbound" ? "" : "outbound\0";
  const text = `ringwall:rule:v1\0${ruleset}\0${list}name\0${name}`;
  const bytes = createHash("sha256").update(text).digest().subarray(0, 16);
  bytes[6] = ((bytes[6] ?? 0) & 0x0f) | 0x80;
  bytes[8] = ((bytes[8] ?? 0) & 0x3f) | 0x80;
  return bytes.toString("hex").replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, "$1-$2-$3-$4-$5");
}
