/** Reads source NAT rules from nftables, including those that iptables-nft has written. */

import { TABLE } from "@ringwall/host-table";
import {
  GUEST_HOOKS,
  GUEST_TABLE,
  HARMLESS_TARGETS,
  isGuardTable,
  isJsonObject,
  lastListing,
  readGeneration,
  terseListCommand,
} from "@ringwall/nftables";
import { ROUTED_CHAIN } from "../table/routed-pool.ts";
import {
  addressMatch,
  type NatAction,
  type NatHook,
  type NatMatch,
  type NatRule,
} from "./nat-rules.ts";
import type { RunListing } from "./timed-runner.ts";

type Json = Readonly<Record<string, unknown>>;

const UNKNOWN: NatMatch = { field: "unknown" };

/** The iptables targets that rewrite a source address. */
export const NAT_TARGETS: ReadonlySet<unknown> = new Set(["MASQUERADE", "SNAT", "NETMAP"]);

/** The nft statements that are known to leave it alone. */
const HARMLESS_STATEMENTS = new Set(
  "continue counter drop limit log mangle match meter quota reject set".split(" "),
);

/** Stands for a rule whose effect is not known. */
export function assumedTranslation(matches: readonly NatMatch[]): NatRule {
  return { matches: [...matches, UNKNOWN], action: { kind: "translate" }, isAssumed: true };
}

/**
 * Lists the NAT chains at the postrouting hook, except those of the host's routes and of `--routed`. A chain's rules are
 * read once a guest reaches it.
 */
export async function readNftHooks(nft: readonly string[], run: RunListing): Promise<NatHook[]> {
  const { items: chains } = await list(nft, run, "chain", "list chains");
  return chains
    .filter(({ type, hook }) => type === "nat" && hook === "postrouting")
    .filter(({ family, table }) => `${family} ${table}` !== TABLE && !isGuardTable(String(table)))
    .filter(
      ({ family, table, name }) => `${family} ${table}` !== GUEST_TABLE || name !== ROUTED_CHAIN,
    )
    .map(({ family, table, name, prio }) => {
      const precedesRouted = !(Number(prio) > GUEST_HOOKS.routed.priority);
      const cache = new Map<string, readonly NatRule[]>();
      const withMapEntries = (expr: unknown) =>
        inlineNamedMap(expr, async (map) => {
          const command = `list map ${checkNames([String(family), String(table), map])}`;
          return (await list(nft, run, "map", command, [])).items[0]?.elem;
        });
      const rulesOf = async (chain: string) => {
        if (!cache.has(chain)) {
          const command = terseListCommand(
            checkNames([String(family), String(table), chain]),
            "chain",
          );
          const { items, warnings } = await list(nft, run, "rule", command);
          const rules: NatRule[] = [];
          for (const { expr } of items)
            rules.push(...parseNftRule(await withMapEntries(withLostTarget(expr, warnings))));
          cache.set(chain, rules);
        }
        return cache.get(chain) ?? [];
      };
      return { family: String(family), chain: String(name), precedesRouted, rulesOf };
    });
}

function checkNames(names: readonly string[]): string {
  // nft parses its arguments as commands, and another program has chosen these names.
  const odd = names.find((word) => !/^[\w./-]+$/.test(word));
  if (odd !== undefined) throw new Error(`nft cannot list ${JSON.stringify(odd)}`);
  return names.join(" ");
}

async function list(
  nft: readonly string[],
  run: RunListing,
  key: string,
  command: string,
  flags: readonly string[] = ["--terse"],
) {
  const { ok, output, errorText } = await run(nft, ["--json", ...flags, command], () =>
    readGeneration(nft),
  );
  if (!ok) throw new Error(errorText);
  const items = arrayOf(objectOf(JSON.parse(lastListing(output))).nftables)
    .map((item) => objectOf(item)[key])
    .filter(isJsonObject);
  return { items, warnings: errorText };
}

/** Older versions of nft leave out a target whose iptables extension they cannot load, and warn. */
function withLostTarget(expr: unknown, warnings: string): unknown {
  const statements = arrayOf(expr);
  const isLost =
    /XT target \S+ not found/.test(warnings) && "counter" in objectOf(statements.at(-1));
  return isLost ? [...statements, { xt: null }] : statements;
}

/** Replaces the name of a verdict map with its entries. Docker's nftables back end has such maps. */
async function inlineNamedMap(
  expr: unknown,
  entriesOf: (map: string) => Promise<unknown>,
): Promise<unknown> {
  const statements = arrayOf(expr);
  const { key, data } = objectOf(objectOf(statements.at(-1)).vmap);
  if (typeof data !== "string" || !data.startsWith("@")) return expr;
  const set = arrayOf(await entriesOf(data.slice(1)));
  return [...statements.slice(0, -1), { vmap: { key, data: { set } } }];
}

/** Converts a rule's statements. A verdict map gives one rule for each entry. */
function parseNftRule(expr: unknown): NatRule[] {
  const statements = arrayOf(expr).map(objectOf);
  const last = statements.pop();
  if (last === undefined) return [];
  const matches = statements.flatMap(parseCondition);
  if ("vmap" in last) {
    const { key, data } = objectOf(last.vmap);
    const { set } = objectOf(data);
    if (!Array.isArray(set)) return [assumedTranslation(matches)];
    return set.flatMap((entry) => {
      // An entry with a comment or a counter is wrapped. Some versions of nft omit the verdict.
      const [element, verdict] = arrayOf(entry);
      const right = objectOf(objectOf(element).elem).val ?? element;
      return parseNftRule([...statements, { match: { op: "==", left: key, right } }, verdict]);
    });
  }
  // nft hides the options of `addrtype`. Docker uses it for the host's own calls into a bridge.
  const entersBridge = matches.some((match) => match.field === "output" && !match.isNegated);
  if (entersBridge && statements.some(({ xt }) => objectOf(xt).name === "addrtype")) return [];
  const action = parseAction(last);
  if (action !== undefined) return [{ matches, action }];
  return isHarmless(last) ? [] : [assumedTranslation(matches)];
}

function isHarmless(statement: Json): boolean {
  const { type, name } = objectOf(statement.xt);
  const [kind = ""] = Object.keys(statement);
  return HARMLESS_STATEMENTS.has(kind) || type === "match" || HARMLESS_TARGETS.has(name);
}

function parseAction(statement: Json): NatAction | undefined {
  const [kind = "", value] = Object.entries(statement)[0] ?? [];
  if (kind === "jump" || kind === "goto") return { kind, chain: String(objectOf(value).target) };
  if (kind === "accept" || kind === "return") return { kind };
  // Older versions of nft do not name an iptables target. At this hook, nearly all translate.
  const isTarget = kind === "xt" && (value === null || NAT_TARGETS.has(objectOf(value).name));
  return isTarget || kind === "masquerade" || kind === "snat" ? { kind: "translate" } : undefined;
}

function parseCondition(statement: Json): NatMatch[] {
  if ("match" in statement) return [parseMatch(objectOf(statement.match))];
  const { name } = objectOf(statement.xt);
  if (name === "comment" || "counter" in statement || "log" in statement) return [];
  return [UNKNOWN];
}

function parseMatch({ op, left, right }: Json): NatMatch {
  if (op !== "==" && op !== "!=" && op !== "in") return UNKNOWN;
  const isNegated = op === "!=";
  const [masked] = arrayOf(objectOf(left)["&"]);
  const { meta, payload, ct, fib } = objectOf(masked ?? left);
  const { key } = objectOf(meta);
  if (key === "mark") return { field: "special", isNegated: isNegated === (right !== 0) };
  if (masked !== undefined) return UNKNOWN;
  if ((ct && right === "dnat") || (fib && right === "local"))
    return { field: "special", isNegated };
  const values = valuesOf(right);
  if (values.some((value) => value.startsWith("@"))) return UNKNOWN;
  if (key === "iifname" || key === "iif") return { field: "input", values, isNegated };
  if (key === "oifname" || key === "oif") return { field: "output", values, isNegated };
  if (key === "nfproto" && values.length === 1) {
    return addressMatch("source", [(right === "ipv4") === isNegated ? "::/0" : "0.0.0.0/0"], false);
  }
  const { field } = objectOf(payload);
  if (field !== "saddr" && field !== "daddr") return UNKNOWN;
  return addressMatch(field === "saddr" ? "source" : "destination", values, isNegated);
}

function valuesOf(value: unknown): string[] {
  const { set, prefix, range } = objectOf(value);
  if (set !== undefined) return [set].flat().flatMap(valuesOf);
  if (isJsonObject(prefix)) return [`${prefix.addr}/${prefix.len}`];
  return [Array.isArray(range) ? range.join("-") : String(value)];
}

function objectOf(value: unknown): Json {
  return isJsonObject(value) ? value : {};
}

function arrayOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
