/**
 * Parses the firewall rules that see forwarded packets. A rule with a condition that is not known here, such as a
 * port or a mark, concerns only some traffic, and is left out.
 */

/** Values are names that may end in `*`, addresses or prefixes, conntrack states, or `ipv4` and `ipv6`. */
export interface Match {
  readonly field: "input" | "output" | "address" | "state" | "family";
  readonly values: readonly string[];
  readonly isNegated: boolean;
}

export type Action =
  | { readonly kind: "accept" | "drop" | "return" }
  | { readonly kind: "jump" | "goto"; readonly chain: string };

export interface ForwardRule {
  readonly matches: readonly Match[];
  readonly action: Action;
}

/** A chain at the forward hook, with the other chains of its table. */
export interface ForwardHook {
  readonly tool: "iptables" | "iptables-legacy" | "nft";
  readonly family: string;
  readonly table: string;
  readonly chain: string;
  readonly policy: "accept" | "drop";
  readonly chains: ReadonlyMap<string, readonly ForwardRule[]>;
}

type Json = Readonly<Record<string, unknown>>;

/** An option of iptables, with its negation and its first value. */
const OPTION = /(! )?(-[\w-]+)(?: ("(?:\\.|[^"\\])*"|[^\s!-]\S*))?/g;
const IPTABLES_FIELDS: Readonly<Record<string, Match["field"]>> = {
  "-i": "input",
  "-o": "output",
  "-s": "address",
  "-d": "address",
  "--state": "state",
  "--ctstate": "state",
};
const ALWAYS_TRUE = ["-m", "--comment", "--physdev-is-bridged"];
const TARGETS: Readonly<Record<string, Action>> = {
  ACCEPT: { kind: "accept" },
  DROP: { kind: "drop" },
  REJECT: { kind: "drop" },
  RETURN: { kind: "return" },
};
const NFT_FIELDS: Readonly<Record<string, Match["field"]>> = {
  iif: "input",
  iifname: "input",
  oif: "output",
  oifname: "output",
  saddr: "address",
  daddr: "address",
  state: "state",
  nfproto: "family",
};

/** Parses what `iptables-save -t filter` prints. Returns nothing if that has no FORWARD chain. */
export function parseIptables(
  tool: ForwardHook["tool"],
  family: string,
  saved: string,
): ForwardHook[] {
  const [, policy] = /^:FORWARD (\w+)/m.exec(saved) ?? [];
  if (policy === undefined) return [];
  const chains = new Map<string, ForwardRule[]>();
  for (const [, chain = "", line = ""] of saved.matchAll(/^-A (\S+) (.*)$/gm))
    append(chains, chain, parseIptablesRule(line));
  return [
    {
      tool,
      family,
      table: "filter",
      chain: "FORWARD",
      policy: policy === "DROP" ? "drop" : "accept",
      chains,
    },
  ];
}

function parseIptablesRule(line: string): ForwardRule[] {
  const matches: Match[] = [];
  for (const [, negation, option = "", value = ""] of line.matchAll(OPTION)) {
    // A target such as LOG acts like a jump to an empty chain.
    if (option === "-j")
      return [{ matches, action: TARGETS[value] ?? { kind: "jump", chain: value } }];
    if (option === "-g") return [{ matches, action: { kind: "goto", chain: value } }];
    const isNegated = negation !== undefined;
    if (ALWAYS_TRUE.includes(option) && !isNegated) continue;
    const field = IPTABLES_FIELDS[option];
    if (field === undefined) return [];
    const values = field === "state" ? value.toLowerCase().split(",") : [value.replace(/\+$/, "*")];
    matches.push({ field, values, isNegated });
  }
  return [];
}

/** Returns the chains at the forward hook in a listing of `nft --json`. They have rules if it lists one table. */
export function parseNft(listing: string): ForwardHook[] {
  const items = arrayOf(objectOf(JSON.parse(listing)).nftables).map(objectOf);
  const all = (kind: string) =>
    items.filter((item) => kind in item).map((item) => objectOf(item[kind]));
  const sets = new Map(
    [...all("set"), ...all("map")].map(({ name, elem }) => [`@${name}`, arrayOf(elem)]),
  );
  const chains = new Map<string, ForwardRule[]>();
  for (const { chain, expr } of all("rule"))
    append(chains, String(chain), parseNftRule(arrayOf(expr).map(objectOf), sets));
  return all("chain")
    .filter(({ hook, family }) => hook === "forward" && family !== "bridge")
    .map(({ family, table, name, policy }) => ({
      tool: "nft",
      family: String(family),
      table: String(table),
      chain: String(name),
      policy: policy === "drop" ? "drop" : "accept",
      chains,
    }));
}

type NamedSets = ReadonlyMap<unknown, readonly unknown[]>;

function parseNftRule(statements: readonly Json[], sets: NamedSets): ForwardRule[] {
  const matches: Match[] = [];
  for (const statement of statements) {
    const [kind = "", value] = Object.entries(statement)[0] ?? [];
    const { left, op, right, key, data, target } = objectOf(value);
    if (kind === "accept" || kind === "drop" || kind === "return")
      return [{ matches, action: { kind } }];
    if (kind === "reject") return [{ matches, action: { kind: "drop" } }];
    if (kind === "jump" || kind === "goto")
      return [{ matches, action: { kind, chain: String(target) } }];
    if (kind === "vmap") {
      const before = statements.slice(0, statements.indexOf(statement));
      return elementsOf(data, sets).flatMap((entry) => {
        const [element, verdict] = arrayOf(entry);
        const match = { op: "==", left: key, right: element };
        return parseNftRule([...before, { match }, objectOf(verdict)], sets);
      });
    }
    if (kind === "counter" || kind === "log") continue;
    const { meta, ct, payload } = objectOf(left);
    const { protocol, field: header } = objectOf(payload);
    const isIp = protocol === "ip" || protocol === "ip6";
    const field = NFT_FIELDS[String(isIp ? header : objectOf(meta ?? ct).key)];
    if (field === undefined || (op !== "==" && op !== "!=" && op !== "in")) return [];
    matches.push({ field, values: elementsOf(right, sets).map(textOf), isNegated: op === "!=" });
  }
  return [];
}

function elementsOf(value: unknown, sets: NamedSets): readonly unknown[] {
  return sets.get(value) ?? [objectOf(value).set ?? value].flat();
}

function textOf(element: unknown): string {
  const { elem, prefix, range } = objectOf(element);
  if (elem !== undefined) return textOf(objectOf(elem).val);
  if (prefix !== undefined) return `${objectOf(prefix).addr}/${objectOf(prefix).len}`;
  return Array.isArray(range) ? range.join("-") : String(element);
}

function append(
  chains: Map<string, ForwardRule[]>,
  chain: string,
  rules: readonly ForwardRule[],
): void {
  if (!chains.has(chain)) chains.set(chain, []);
  for (const rule of rules) chains.get(chain)?.push(rule);
}

function objectOf(value: unknown): Json {
  return typeof value === "object" && value !== null ? { ...value } : {};
}

function arrayOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
