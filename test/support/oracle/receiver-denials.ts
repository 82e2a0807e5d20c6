/** What a masqueraded guest's host drops, because a receiver's deny names the guest. */
import { createHash } from "node:crypto";
import type { Configuration, EntrySpec, PeerSpec, WorkloadSpec } from "@ringwall/policy";
import { RuleAction, RuleDirection, RuleTier } from "@ringwall/wire";
import { covers, familyOf, peerText, prefixesExcept } from "./addresses.ts";
import {
  type Authored,
  authoredOf,
  closes,
  type Member,
  namedPrefixes,
  TIERS,
} from "./authored.ts";
import { byBytes, selects } from "./inventory.ts";
import { enumValueOf, nameOf, type Ports, portsOf, typesOf } from "./protocols.ts";
import type { OracleRule } from "./rendered-rule.ts";
import { isVmOrContainer, privateBridges, siteAround } from "./sites.ts";

/** Some traffic to one address. `rule` is undefined for an exception from a denial of every protocol. */
interface Entry {
  readonly rule: string | undefined;
  readonly protocol: string;
  /** An ICMPv6 type is the port 256 + type. */
  readonly ports: readonly Ports[];
}

/** An entry with its addresses, in the period that ends at `until`, or never if that is 0. */
interface Placed {
  readonly id: string;
  readonly entry: Entry;
  readonly order: number;
  readonly period: { readonly until: number; readonly at: number };
  readonly peers: Set<string>;
}

const EVERYTHING: Entry = { rule: undefined, protocol: "any", ports: [] };
const TIES = ["deny", "pass", "allow"];
const WITH_PORTS: Readonly<Record<number, string>> = { 1: "tcp", 2: "udp", 4: "sctp" };

/** Returns a guest's rules of the receiver tier. */
export function receiverRulesOf(
  configuration: Configuration,
  members: readonly Member[],
  guest: Member,
): OracleRule[] {
  const { workload } = guest;
  if (!isVmOrContainer(workload)) return [];
  const host = members.find((each) => each.workload.id === workload.host);
  if (!mayBeMasqueraded(workload, host?.workload)) return [];
  // Without a deny that names the guest, a receiver contributes nothing. Skipping those keeps large fleets fast.
  const naming = configuration.rulesets.filter(({ rules = [] }) =>
    rules.some(
      ({ action, peers }) =>
        action === "deny" &&
        peers.some(({ workloads }) => workloads && selects(workloads, guest.labels)),
    ),
  );
  const receivers = members.filter(
    ({ mode, labels }) => mode === "enforced" && naming.some(({ scope }) => selects(scope, labels)),
  );
  if (receivers.length === 0) return [];
  const known = new Map<string, Authored[]>();
  const rulesIn = (receiver: Member, family: 4 | 6) =>
    known.getOrInsertComputed(JSON.stringify([receiver.labels, family]), () =>
      matching(configuration, receiver, guest, host, family),
    );
  const deadlines = new Set<number>();
  for (const receiver of receivers) {
    entriesOf(receiver, members, (family) => {
      const rules = rulesIn(receiver, family).filter(({ entries }) => entries.length > 0);
      const last = rules.findLast(({ action }) => action === "deny");
      for (const rule of rules) {
        const mayMatter = last !== undefined && rank(rule, last) <= 0;
        if (mayMatter && rule.expiresUnixS) deadlines.add(rule.expiresUnixS);
      }
      return rules;
    });
  }
  // Each period has its own rules. While it lasts, a pass rule skips those of the later periods.
  const periods = [...[...deadlines].sort((a, b) => a - b), 0].map((until, at) => ({ until, at }));
  const byId = new Map<string, Placed>();
  for (const period of periods.toReversed()) {
    const later = [...byId.values()].flatMap(({ entry, peers }) => (entry.rule ? [...peers] : []));
    if (later.length > 0) {
      const id = `receiver-until:${period.until}:${period.at}/any`;
      byId.set(id, { id, entry: EVERYTHING, order: 4, period, peers: new Set(later) });
    }
    const lasts = ({ expiresUnixS }: Authored) =>
      !expiresUnixS || (period.until > 0 && expiresUnixS >= period.until);
    for (const receiver of receivers) {
      const lasting = (family: 4 | 6) => rulesIn(receiver, family).filter(lasts);
      for (const [address, entry] of entriesOf(receiver, members, lasting)) {
        const id = idOf(entry, periods.length > 1 ? `@${period.at}:${period.until}` : "");
        const order = entry.rule === undefined ? 2 : entry.protocol === "any" ? 3 : 1;
        const create = () => ({ id, entry, order, period, peers: new Set<string>() });
        byId.getOrInsertComputed(id, create).peers.add(peerText(address));
      }
    }
  }
  const own = [
    ...members.flatMap((each) =>
      each === host || (each.workload.host === workload.host && isVmOrContainer(each.workload))
        ? each.workload.addresses.map(peerText)
        : [],
    ),
    ...(siteAround(workload, members)?.inSubnets ?? []),
  ];
  const kept = [...byId.values()].filter(({ peers }) =>
    [...peers].some((each) => !own.includes(each)),
  );
  const denied = kept.flatMap(({ entry, peers }) => (entry.rule === undefined ? [] : [...peers]));
  if (denied.length === 0) return [];
  const spared = new Set(denied.filter((each) => own.includes(each)));
  const always = { until: 0, at: 0 };
  const site = {
    id: "receiver-site/any",
    entry: EVERYTHING,
    order: 0,
    period: always,
    peers: spared,
  };
  return [...kept, ...(spared.size === 0 ? [] : [site])].map(render);
}

function rank(a: Authored, b: Authored): number {
  return (
    TIERS.indexOf(a.tier) - TIERS.indexOf(b.tier) ||
    a.order - b.order ||
    TIES.indexOf(a.action) - TIES.indexOf(b.action) ||
    byBytes(a.id, b.id)
  );
}

function mayBeMasqueraded(guest: WorkloadSpec, host: WorkloadSpec | undefined): boolean {
  const { local, container, addresses } = guest;
  const isBehind = (address: string) => host?.privateSubnets?.some((each) => covers(each, address));
  const isStopped = container !== undefined && addresses.length === 0;
  return local !== undefined || isStopped || addresses.some(isBehind);
}

/** Returns the receiver's rules that the guest meets, in order. */
function matching(
  configuration: Configuration,
  receiver: Member,
  guest: Member,
  host: Member | undefined,
  family: 4 | 6,
): Authored[] {
  const rulesets = configuration.rulesets.filter(
    ({ enabled, scope }) => enabled !== false && selects(scope, receiver.labels),
  );
  const isClosed = rulesets.some((each) => closes(each, "inbound"));
  const own = guest.workload.addresses.filter((each) => familyOf(each) === family);
  const sources = own.length > 0 ? own : [family === 4 ? "0.0.0.0/0" : "::/0"];
  const has = ({ labels }: Member, { workloads }: PeerSpec) =>
    workloads !== undefined && selects(workloads, labels);
  const hasSource = (peer: PeerSpec) =>
    namedPrefixes(peer, configuration)
      .flatMap((cidr) => prefixesExcept(cidr, peer.except ?? []))
      .some((cidr) => sources.some((each) => covers(cidr, each)));
  return rulesets
    .flatMap((each) => authoredOf(each, configuration))
    .filter(({ direction, tier }) => direction === "inbound" && (tier === "admin" || !isClosed))
    .filter(({ isGrant }) => !isGrant)
    .filter(({ action, peers, isQuarantine }) =>
      action === "deny"
        ? !isQuarantine && peers.some((peer) => has(guest, peer) && !(host && has(host, peer)))
        : peers.some((peer) => has(guest, peer) || hasSource(peer)),
    )
    .sort(rank);
}

/** Returns what a receiver denies at each of its addresses, and at the ports that its host publishes for it. */
function entriesOf(
  { workload }: Member,
  members: readonly Member[],
  rulesIn: (family: 4 | 6) => readonly Authored[],
): (readonly [string, Entry])[] {
  const { id, addresses, local } = workload;
  const inner = members
    .filter((each) => each.workload.host === id && each.mode === "enforced")
    .flatMap((each) => socketsOf(each.workload, members));
  const direct = addresses
    .filter((each) => !privateBridges(workload).includes(each))
    .filter((each) => local?.mayBeRouted || !local?.addresses.includes(each))
    .flatMap((address) => {
      const left = inner
        .filter((each) => peerText(each.address) === peerText(address))
        .map(({ protocol, hostPort }): Authored => {
          const entries = [{ protocol, ports: [`${hostPort}`] }];
          return {
            id: "",
            direction: "inbound",
            action: "allow",
            tier: "ordinary",
            order: 0,
            peers: [],
            entries,
          };
        });
      return allDenied([...rulesIn(familyOf(address)), ...left]).map(
        (each) => [address, each] as const,
      );
    });
  const published = socketsOf(workload, members).flatMap(
    ({ address, protocol, hostPort, port }) => {
      const rule = denial(rulesIn(familyOf(address)), protocol, port);
      const ports = [{ start: hostPort, end: hostPort }];
      return rule === undefined ? [] : [[address, { rule, protocol, ports }] as const];
    },
  );
  return [...direct, ...published];
}

function socketsOf({ host, local }: WorkloadSpec, members: readonly Member[]) {
  const machine = members.find(({ workload }) => workload.id === host)?.workload;
  const outer = machine?.addresses.filter((each) => !machine.bridgeAddresses?.includes(each)) ?? [];
  return (local?.publishedPorts ?? []).flatMap(({ protocol, hostAddress, hostPort, port }) =>
    outer
      .filter((each) =>
        ["0.0.0.0", "::"].includes(hostAddress)
          ? each.includes(":") === hostAddress.includes(":")
          : each === hostAddress,
      )
      .map((address) => ({ address, protocol: WITH_PORTS[protocol] ?? "", hostPort, port })),
  );
}

function allDenied(rules: readonly Authored[]): Entry[] {
  const rest = denial(rules, "any", 0);
  const entries = rules.flatMap((rule) => rule.entries).filter((each) => nameOf(each) !== "any");
  const named = [...Map.groupBy(entries, nameOf)].flatMap(([protocol, some]) => {
    const edges = some
      .flatMap((each) => spansOf(each) ?? [])
      .flatMap(({ start, end }) => [start, end + 1]);
    const starts = [...new Set([0, ...edges])]
      .filter((port) => port < (protocol === "icmp" ? 512 : 65_536))
      .sort((a, b) => a - b)
      .map((start) => ({ start, rule: denial(rules, protocol, start) }))
      .filter(({ rule }, at, all) => at === 0 || rule !== all[at - 1]?.rule);
    const spans = starts.map((each, at) => ({
      ...each,
      end: (starts[at + 1]?.start ?? 65_536) - 1,
    }));
    return [...Map.groupBy(spans, ({ rule }) => rule)]
      .filter(([rule]) => rule !== rest)
      .map(([rule, own]) => ({
        rule,
        protocol,
        ports: spans.length === 1 ? [] : own.map(({ start, end }) => ({ start, end })),
      }));
  });
  return rest === undefined ? named : [...named, { rule: rest, protocol: "any", ports: [] }];
}

/** Returns the id of the deny that decides a port. */
function denial(rules: readonly Authored[], protocol: string, port: number): string | undefined {
  const hasPort = (entry: EntrySpec) =>
    nameOf(entry) === "any" ||
    (nameOf(entry) === protocol &&
      (spansOf(entry)?.some(({ start, end }) => start <= port && port <= end) ?? true));
  for (const tier of TIERS) {
    const first = rules.find((rule) => rule.tier === tier && rule.entries.some(hasPort));
    if (first !== undefined && first.action !== "pass")
      return first.action === "deny" ? first.id : undefined;
  }
  return undefined;
}

function spansOf(entry: EntrySpec): Ports[] | undefined {
  const [v4, v6 = []] = [typesOf(entry, 4), typesOf(entry, 6)];
  if (v4 === undefined) return portsOf(entry);
  return [...v4, ...v6.map((type) => 256 + type)].map((port) => ({ start: port, end: port }));
}

function idOf({ rule, protocol, ports }: Entry, period: string): string {
  const text = ports.map(({ start, end }) => `${start}-${end}`).join();
  const suffix = createHash("sha256")
    .update(text + period)
    .digest("hex")
    .slice(0, 12);
  return `${rule === undefined ? "receiver-except" : `receiver:${rule}`}:${suffix}/${protocol}`;
}

function render({ id, entry, order, period, peers }: Placed): OracleRule {
  const { rule, protocol, ports } = entry;
  const isIcmp = protocol === "icmp";
  const types = (first: number) =>
    [...Array(isIcmp ? 256 : 0).keys()].filter((type) =>
      ports.some(({ start, end }) => start <= first + type && first + type <= end),
    );
  return {
    id,
    protocol: enumValueOf(protocol),
    ports: isIcmp ? [] : ports,
    peerCidrs: [...peers].sort(byBytes),
    ordered: {
      direction: RuleDirection.OUTBOUND,
      action: rule === undefined ? RuleAction.PASS : RuleAction.DENY,
      tier: RuleTier.RECEIVER,
      order: 4 * period.at + order,
      expiresUnixS: period.until,
      icmpTypes: types(0),
      icmpv6Types: types(256),
      interfaces: [],
      domains: [],
    },
  };
}
