/** Parses the rules of other programs' firewalls and NAT. What is not known here stays in a rule, as `unknown`. */
import { parseIp } from "@ringwall/addresses";
import { isJsonObject } from "../table/live-table.ts";

export interface Match {
  readonly field:
    | "input" // Names, which may end in `*`.
    | "output"
    | "source" // Addresses, prefixes, or ranges such as `10.0.0.1-10.0.0.9`.
    | "destination"
    | "source type" // Such as `local`.
    | "destination type"
    | "marked" // It has no values. The packet has some mark.
    | "state" // Conntrack states and statuses, such as `new` and `dnat`.
    | "family" // `ipv4` or `ipv6`.
    | "protocol" // Names or numbers.
    | "port" // Destination ports, or ranges such as `80-89`.
    | "unknown";
  readonly values: readonly string[];
  readonly isNegated: boolean;
}

/** An `unknown` action may do anything to the packet, such as queue it. `translate` rewrites its source. */
export type Action =
  | { readonly kind: "accept" | "drop" | "return" | "translate" | "unknown" }
  | { readonly kind: "jump" | "goto"; readonly chain: string }
  /** Destination NAT. Without a port, the packet keeps its own. */
  | { readonly kind: "redirect"; readonly address: string; readonly port: string | undefined };

export interface FirewallRule {
  readonly matches: readonly Match[];
  readonly action: Action;
}

/** The filter chains at two hooks, and the NAT chains for arriving and for leaving packets. */
export type HookName = "input" | "forward" | "dnat" | "snat";

/** A base chain, with the other chains of its table. */
export interface FirewallHook {
  readonly tool: "iptables" | "iptables-legacy" | "nft";
  readonly hook: HookName;
  readonly family: string;
  readonly table: string;
  readonly chain: string;
  readonly policy: "accept" | "drop";
  readonly chains: ReadonlyMap<string, readonly FirewallRule[]>;
  /** Set if its table could not be listed. */
  readonly isUnread?: true;
}

/** The kernel allows no deeper jumps in nftables. */
export const MAX_DEPTH = 16;

type Json = Readonly<Record<string, unknown>>;

const UNKNOWN: Match = { field: "unknown", values: [], isNegated: false };

/** The built-in chains of iptables that matter here, by table. */
export const IPTABLES_HOOKS = {
  filter: { INPUT: "input", FORWARD: "forward" },
  nat: { PREROUTING: "dnat", POSTROUTING: "snat" },
} as const satisfies Record<string, Record<string, HookName>>;

/** An option of iptables, with its negation and its first value. */
const OPTION = /(! )?(-[\w-]+)(?: ("(?:\\.|[^"\\])*"|[^\s!-]\S*))?/g;
const DESTINATION = / --to-destination (?:\[(\S+)\]|([\d.]+))(?::(\S+))?(?: |$)/;
const IPTABLES_FIELDS: Readonly<Record<string, Match["field"]>> = {
  "-i": "input",
  "-o": "output",
  "-s": "source",
  "--src-range": "source",
  "-d": "destination",
  "--dst-range": "destination",
  "--src-type": "source type",
  "--dst-type": "destination type",
  "--state": "state",
  "--ctstate": "state",
  "-p": "protocol",
  "--dport": "port",
  "--dports": "port",
};
/** These modules match nothing without an option of their own. */
const ALWAYS_TRUE =
  /^(--comment .*|--physdev-is-bridged |-m (addrtype|comment|conntrack|iprange|mark|multiport|physdev|state|tcp|udp))$/;
const TARGETS: Readonly<Record<string, Action>> = {
  ACCEPT: { kind: "accept" },
  DROP: { kind: "drop" },
  REJECT: { kind: "drop" },
  RETURN: { kind: "return" },
  MASQUERADE: { kind: "translate" },
  NETMAP: { kind: "translate" },
  SNAT: { kind: "translate" },
};
/** The iptables targets after which a packet goes on to the next rule, with its addresses and ports. */
const HARMLESS_TARGETS: ReadonlySet<unknown> = new Set(
  "AUDIT CLASSIFY CONNMARK LOG MARK NFLOG SET TCPMSS TRACE".split(" "),
);

/** By the kind of nft's expression, or by the protocol of a header, and by its key. */
const NFT_FIELDS: Readonly<Record<string, Match["field"]>> = {
  "meta iif": "input",
  "meta iifname": "input",
  "meta oif": "output",
  "meta oifname": "output",
  "meta nfproto": "family",
  "meta l4proto": "protocol",
  "ct state": "state",
  "ct status": "state",
  "ip saddr": "source",
  "ip6 saddr": "source",
  "ip daddr": "destination",
  "ip6 daddr": "destination",
  "ip protocol": "protocol",
  "ip6 nexthdr": "protocol",
  "tcp dport": "port",
  "udp dport": "port",
  "th dport": "port",
  "fib saddr type": "source type",
  "fib daddr type": "destination type",
};
const NFT_FAMILIES: Readonly<Record<string, string>> = { ip: "ipv4", ip6: "ipv6" };
const NFT_PROTOCOLS = new Set("ah dccp esp icmp icmpv6 igmp sctp tcp udp udplite".split(" "));
/** The statements that neither end a rule nor decide anything. */
const NFT_HARMLESS = new Set(["comment", "continue", "counter", "log"]);
/** The statements that may end a rule early, but leave the packet to the next one. */
const NFT_CONDITIONS = new Set(["ct count", "limit", "meter", "quota", "set"]);

/** Parses what `iptables-save -t TABLE` prints. */
export function parseIptables(
  tool: FirewallHook["tool"],
  family: string,
  saved: string,
  table: keyof typeof IPTABLES_HOOKS = "filter",
): FirewallHook[] {
  const { filled, rulesOf } = splitIptables(saved);
  const chains = new Map(filled.map((name) => [name, rulesOf(name)]));
  return Object.entries(IPTABLES_HOOKS[table]).flatMap(([chain, hook]): FirewallHook[] => {
    const [, policy] = new RegExp(`^:${chain} (\\w+)`, "m").exec(saved) ?? [];
    if (policy === undefined) return [];
    const verdict = policy === "DROP" ? "drop" : "accept";
    return [{ tool, hook, family, table, chain, policy: verdict, chains }];
  });
}

/** Splits what `iptables-save` prints into its chains. Each is parsed when it is first needed. */
export function splitIptables(saved: string): {
  /** The chains that have rules. */
  readonly filled: readonly string[];
  readonly rulesOf: (chain: string) => readonly FirewallRule[];
} {
  const names = new Set(Array.from(saved.matchAll(/^(?::|-A )(\S+)/gm), ([, name]) => name));
  const lines = Map.groupBy(saved.matchAll(/^-A (\S+) (.*)$/gm), ([, chain = ""]) => chain);
  const parsed = new Map<string, readonly FirewallRule[]>();
  const parse = (chain: string) =>
    (lines.get(chain) ?? []).flatMap(([, , line = ""]) => parseIptablesRule(line, names));
  return {
    filled: [...lines.keys()],
    rulesOf: (chain) => parsed.getOrInsertComputed(chain, parse),
  };
}

function parseIptablesRule(line: string, chains: ReadonlySet<unknown>): FirewallRule[] {
  const matches: Match[] = [];
  for (const [, negation, option = "", value = ""] of line.matchAll(OPTION)) {
    if (option === "-g") return [{ matches, action: { kind: "goto", chain: value } }];
    if (option === "-j") {
      if (chains.has(value)) return [{ matches, action: { kind: "jump", chain: value } }];
      const [, v6, v4, port] = (value === "DNAT" && DESTINATION.exec(line)) || [];
      const address = v6 ?? v4;
      if (address !== undefined) return [{ matches, action: { kind: "redirect", address, port } }];
      const action = TARGETS[value] ?? { kind: "unknown" };
      return HARMLESS_TARGETS.has(value) ? [] : [{ matches, action }];
    }
    const isNegated = negation !== undefined;
    if (!isNegated && ALWAYS_TRUE.test(`${option} ${value}`)) continue;
    const field = IPTABLES_FIELDS[option];
    if (option === "--mark") matches.push(markMatch(Number.parseInt(value, 16), isNegated));
    else
      matches.push(field ? matchOf(field, parseIptablesValues(field, value), isNegated) : UNKNOWN);
  }
  return [];
}

function parseIptablesValues(field: Match["field"], text: string): string[] {
  if (field === "input" || field === "output") return [text.replace(/\+$/, "*")];
  return (field === "port" ? text.replaceAll(":", "-") : text.toLowerCase()).split(",");
}

/** Parses what `nft --json list table` prints. A named set whose elements are not `listed` is unknown. */
export function parseNft(listing: string, sets: "listed" | "terse" = "listed"): FirewallHook[] {
  const all = itemsOf(listing);
  const named = sets === "listed" ? [...all("set"), ...all("map")] : [];
  const elements = new Map(named.map(({ name, elem }) => [name, elem]));
  const chains = new Map<string, FirewallRule[]>();
  for (const { chain, expr } of all("rule"))
    for (const rule of parseNftRule(expr, elements))
      chains.getOrInsert(String(chain), []).push(rule);
  return all("chain").flatMap(({ family, table, name, policy, ...place }): FirewallHook[] => {
    const hook = hookOf(place.hook, place.type);
    if (hook === undefined) return [];
    const names = { family: String(family), table: String(table), chain: String(name) };
    return [{ tool: "nft", hook, ...names, policy: policy === "drop" ? "drop" : "accept", chains }];
  });
}

/** Returns a function that finds the objects of one kind, such as `rule`, in a JSON listing of nft. */
export function itemsOf(listing: string): (kind: string) => Json[] {
  const items = arrayOf(objectOf(JSON.parse(listing)).nftables).map(objectOf);
  return (kind) => items.map((item) => item[kind]).filter(isJsonObject);
}

/** False for a name that nft would take for a command. Another program has chosen it. */
export function isListable(name: string): boolean {
  return /^[\w./-]+$/.test(name);
}

/** Returns the name of the verdict map with which a rule ends, if it has one. */
export function verdictMapOf(expr: unknown): string | undefined {
  return setNameOf(objectOf(objectOf(arrayOf(expr).at(-1)).vmap).data);
}

/** Returns the hook of a chain, given nft's names of its hook and its type. */
export function hookOf(hook: unknown, type: unknown): HookName | undefined {
  if (type === "nat")
    return hook === "prerouting" ? "dnat" : hook === "postrouting" ? "snat" : undefined;
  return hook === "input" || hook === "forward" ? hook : undefined;
}

/** Returns the program that writes a chain, if it is one that has commands of its own. */
export function managerOf({ table, chains }: FirewallHook): "ufw" | "firewalld" | undefined {
  // A disabled ufw leaves its chains, but empties them.
  if (["ufw", "ufw6"].some((name) => chains.has(`${name}-before-forward`))) return "ufw";
  return table === "firewalld" ? table : undefined;
}

/** The `elem` of each set or map that was listed, by name. */
type NamedSets = ReadonlyMap<unknown, unknown>;

/** Parses a rule's statements, given what nft has printed as `warnings`. A verdict map gives one rule for each entry. */
export function parseNftRule(expr: unknown, sets: NamedSets, warnings = ""): FirewallRule[] {
  const statements = arrayOf(expr).map(objectOf);
  // Older versions of nft leave out a target whose iptables extension they cannot load.
  if (/XT target \S+ not found/.test(warnings) && "counter" in objectOf(statements.at(-1)))
    statements.push({ xt: null });
  const matches: Match[] = [];
  for (const [index, statement] of statements.entries()) {
    const [kind = "", value] = Object.entries(statement)[0] ?? [];
    const { key, data, target, type, name, addr, port } = objectOf(value);
    if (kind === "accept" || kind === "drop" || kind === "return")
      return [{ matches, action: { kind } }];
    if (kind === "reject") return [{ matches, action: { kind: "drop" } }];
    if (kind === "masquerade" || kind === "snat")
      return [{ matches, action: { kind: "translate" } }];
    if (kind === "dnat" && typeof addr === "string") {
      const to = { address: addr, port: port === undefined ? undefined : textOf(port) };
      return [{ matches, action: { kind: "redirect", ...to } }];
    }
    if (kind === "jump" || kind === "goto")
      return [{ matches, action: { kind, chain: String(target) } }];
    const entries = kind === "vmap" ? elementsOf(data, sets) : undefined;
    if (entries !== undefined) {
      return entries.flatMap((entry) => {
        const [element, verdict] = arrayOf(entry);
        const match = { op: "==", left: key, right: element };
        return parseNftRule([...statements.slice(0, index), { match }, verdict], sets);
      });
    }
    // nft before 1.0.7 does not say whether an extension of iptables is a match, but a target comes last.
    const isExtension = kind === "xt" && (type === "match" || index < statements.length - 1);
    if (kind === "match") matches.push(...parseNftMatch(objectOf(value), sets));
    else if (isExtension) matches.push(...parseNftExtension(name, matches));
    else if (NFT_CONDITIONS.has(kind)) matches.push(UNKNOWN);
    else if (kind === "xt") {
      // Nor does it name a target. In source NAT nearly all translate, and elsewhere that counts as unknown.
      const action = TARGETS[value === null ? "SNAT" : String(name)] ?? { kind: "unknown" };
      return HARMLESS_TARGETS.has(name) ? [] : [{ matches, action }];
    } else if (!NFT_HARMLESS.has(kind) && !(kind === "mangle" && !("payload" in objectOf(key))))
      return [{ matches, action: { kind: "unknown" } }];
  }
  return [];
}

/** nft hides the options of iptables' matches. Docker uses `addrtype` for the host's own calls into a bridge. */
function parseNftExtension(name: unknown, earlier: readonly Match[]): Match[] {
  if (name === "comment") return [];
  const entersBridge = earlier.some(({ field, isNegated }) => field === "output" && !isNegated);
  return [name === "addrtype" && entersBridge ? matchOf("source type", ["local"], false) : UNKNOWN];
}

/** A match on a header also requires that header. */
function parseNftMatch({ left, op, right }: Json, sets: NamedSets): Match[] {
  const isComparison = op === "==" || op === "!=" || op === "in";
  const [masked] = arrayOf(objectOf(left)["&"]);
  if (isComparison && objectOf(objectOf(masked ?? left).meta).key === "mark")
    return [markMatch(right, op === "!=")];
  const [kind = "", expression] = Object.entries(objectOf(left))[0] ?? [];
  const { protocol, field: header, key, flags, result } = objectOf(expression);
  const name = kind === "payload" ? String(protocol) : kind;
  const implied = (field: Match["field"], value: string | undefined): Match[] =>
    value === undefined ? [] : [{ field, values: [value], isNegated: false }];
  const field = NFT_FIELDS[`${name} ${header ?? key ?? `${flags} ${result}`}`];
  const elements = isComparison ? elementsOf(right, sets) : undefined;
  return [
    ...implied("family", NFT_FAMILIES[name]),
    ...implied("protocol", NFT_PROTOCOLS.has(name) ? name : undefined),
    field && elements ? matchOf(field, elements.map(textOf), op === "!=") : UNKNOWN,
  ];
}

/** An address with an irregular mask makes a match unknown. */
function matchOf(field: Match["field"], values: readonly string[], isNegated: boolean): Match {
  const isAddress = (text: string) => parseIp(text.replace(/\/\d+$/, "")) !== undefined;
  const isValid =
    (field !== "source" && field !== "destination") ||
    values.every((value) => value.split("-").every(isAddress));
  return isValid ? { field, values, isNegated } : UNKNOWN;
}

function markMatch(mark: unknown, isNegated: boolean): Match {
  return matchOf("marked", [], isNegated === (mark !== 0));
}

function setNameOf(value: unknown): string | undefined {
  return typeof value === "string" && value.startsWith("@") ? value.slice(1) : undefined;
}

function elementsOf(value: unknown, sets: NamedSets): readonly unknown[] | undefined {
  const name = setNameOf(value);
  if (name !== undefined) return sets.has(name) ? arrayOf(sets.get(name)) : undefined;
  return [objectOf(value).set ?? value].flat();
}

function textOf(element: unknown): string {
  const { elem, prefix, range } = objectOf(element);
  if (elem !== undefined) return textOf(objectOf(elem).val);
  if (prefix !== undefined) return `${objectOf(prefix).addr}/${objectOf(prefix).len}`;
  return Array.isArray(range) ? range.join("-") : String(element);
}

function objectOf(value: unknown): Json {
  return isJsonObject(value) ? value : {};
}

function arrayOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
