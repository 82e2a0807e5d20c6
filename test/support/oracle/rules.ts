import { createHash } from "node:crypto";
import type { Configuration, EntrySpec, RuleSpec, WorkloadSpec } from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";
import { peerText } from "./addresses.ts";
import { byBytes, type Effective, selects } from "./inventory.ts";

/** A workload with its effective labels, mode and outbounds. */
export interface Member extends Effective {
  readonly workload: WorkloadSpec;
}

/** A rendered rule. */
export interface OracleRule {
  readonly id: string;
  readonly protocol: Protocol;
  readonly ports: readonly { readonly start: number; readonly end: number }[];
  readonly peerCidrs: readonly string[];
}

/** Returns a function that renders a workload's rules, sorted by id in byte order. */
export function rulesOf(
  configuration: Configuration,
  members: readonly Member[],
): (member: Member) => OracleRule[] {
  const peerLists = new Map<string, readonly string[]>();
  const rulesets = configuration.rulesets
    .filter(({ enabled }) => enabled !== false)
    .map((ruleset) => {
      const rules: OracleRule[] = [];
      for (const rule of (ruleset.rules ?? []).filter(({ enabled }) => enabled !== false)) {
        const text = JSON.stringify(rule.peers);
        const peerCidrs = peerLists.get(text) ?? peersOf(rule, configuration, members);
        peerLists.set(text, peerCidrs);
        for (const { name, protocol, ports } of portsOf(entriesOf(rule, configuration))) {
          rules.push({ id: `${ruleId(ruleset.name, rule)}/${name}`, protocol, ports, peerCidrs });
        }
      }
      return { scope: ruleset.scope, rules };
    });
  return ({ labels }) =>
    rulesets
      .flatMap(({ scope, rules }) => (selects(scope, labels) ? rules : []))
      .sort((a, b) => byBytes(a.id, b.id));
}

function peersOf(
  rule: RuleSpec,
  configuration: Configuration,
  members: readonly Member[],
): readonly string[] {
  const peers = new Set<string>();
  for (const { workloads, addressGroup, cidr } of rule.peers) {
    if (cidr !== undefined) peers.add(peerText(cidr));
    for (const group of configuration.addressGroups) {
      if (group.name === addressGroup) {
        group.cidrs.forEach((each) => {
          peers.add(peerText(each));
        });
      }
    }
    for (const { workload, labels } of workloads === undefined ? [] : members) {
      if (workload.presence !== "expired" && selects(workloads ?? {}, labels)) {
        workload.addresses.forEach((address) => {
          peers.add(peerText(address));
        });
      }
    }
  }
  const bytes = Array.from(peers, (text) => Buffer.from(text));
  return bytes.sort(Buffer.compare).map(String);
}

function entriesOf(rule: RuleSpec, { services }: Configuration): EntrySpec[] {
  const named = (rule.services ?? []).flatMap(
    (name) => services.find((service) => service.name === name)?.entries ?? [],
  );
  return [...named, ...(rule.entries ?? [])];
}

/** Port ranges of each protocol; an entry without ports means every port of its protocol. */
function portsOf(entries: readonly EntrySpec[]) {
  const result: (Pick<OracleRule, "protocol" | "ports"> & { readonly name: string })[] = [];
  const names = { tcp: Protocol.TCP, udp: Protocol.UDP, icmp: Protocol.ICMP };
  for (const [name, protocol] of Object.entries(names)) {
    const own = entries.filter((entry) => entry.protocol.toLowerCase() === name);
    if (own.length === 0) continue;
    const everyPort = name === "icmp" || own.some(({ ports = [] }) => ports.length === 0);
    const texts = everyPort ? [] : own.flatMap(({ ports = [] }) => ports);
    const ranges = texts.map((text) => {
      const [start = 0, end = start] = text.split("-").map(Number);
      return { start, end };
    });
    const sorted = ranges.sort((a, b) => a.start - b.start || a.end - b.end);
    const distinct = sorted.filter(
      ({ start, end }, at) => start !== sorted[at - 1]?.start || end !== sorted[at - 1]?.end,
    );
    result.push({ name, protocol, ports: distinct });
  }
  return result;
}

/** Returns the rule's explicit id, or a version 8 UUID derived from the ruleset and rule names. */
function ruleId(ruleset: string, { id, name = "" }: RuleSpec): string {
  if (id !== undefined) return id;
  const hash = createHash("sha256");
  const bytes = hash.update(`ringwall:rule:v1\0${ruleset}\0name\0${name}`).digest().subarray(0, 16);
  bytes[6] = ((bytes[6] ?? 0) & 0x0f) | 0x80;
  bytes[8] = ((bytes[8] ?? 0) & 0x3f) | 0x80;
  return bytes.toString("hex").replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, "$1-$2-$3-$4-$5");
}
