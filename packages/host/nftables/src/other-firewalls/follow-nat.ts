/** Follows a guest's new outbound connection through the host's source NAT rules. */
import { addressBits, containsCidr, containsPrefix, parsePrefix } from "@ringwall/addresses";
import { familyOf } from "../rules/protocol-match.ts";
import { type FirewallRule, MAX_DEPTH, type Match } from "./firewall-rules.ts";
import type { NatHook } from "./read-nat.ts";

/** A guest's address, and the interface that leads to it. */
export interface NatSource {
  readonly address: string;
  readonly device: string | undefined;
  /** True if packets to other hosts leave through that interface too. */
  readonly isOnUplink: boolean;
}

const SPECIAL = ["state dnat", "source type local", "destination type local"];

/**
 * Returns the destination prefixes that no rule translates, or undefined if the source is never
 * translated. In doubt, a rule that translates applies, and one that exempts does not.
 */
export async function findTranslation(
  hooks: readonly NatHook[],
  source: NatSource,
): Promise<readonly string[] | undefined> {
  const found: (readonly string[])[] = [];
  for (const hook of hooks) {
    if (hook.family !== "inet" && hook.family !== familyOf(source.address)) continue;
    await walk({ hook, source, found }, hook.chain, [], 0);
  }
  const covers = (list: readonly string[], prefix: string) =>
    list.some((each) => containsCidr(each, prefix));
  if (found.length === 0) return undefined;
  return [...new Set(found.flat())].filter((prefix) => found.every((list) => covers(list, prefix)));
}

interface Walk {
  readonly hook: NatHook;
  readonly source: NatSource;
  /** For each translating rule that can be reached, the destinations that do not reach it. */
  readonly found: (readonly string[])[];
}

/** Returns the destinations that the chain accepts untranslated, or "all" if no packet returns. */
async function walk(
  state: Walk,
  chain: string,
  inherited: readonly string[],
  depth: number,
): Promise<readonly string[] | "all"> {
  const exempt = [...inherited];
  const accepted: string[] = [];
  for (const { matches, action } of depth > MAX_DEPTH ? [] : await state.hook.rulesOf(chain)) {
    const results = matches.map((match) => evaluateNat(match, state.source));
    if (results.includes(false) || action.kind === "drop") continue;
    const open = matches.filter((_, index) => results[index] === undefined);
    const passed = [...exempt, ...accepted, ...destinations(open, true)];
    if ("chain" in action) {
      const inner = await walk(state, action.chain, passed, depth + 1);
      if (open.length > 0) continue;
      if (inner === "all") return inner;
      accepted.push(...inner);
    } else if (action.kind === "unknown" || action.kind === "redirect") {
      state.found.push(passed);
      continue;
    } else if (action.kind === "translate") state.found.push(passed);
    else if (open.length === 1) {
      (action.kind === "accept" ? accepted : exempt).push(...destinations(open, false));
    }
    if (open.length > 0 || action.kind === "jump") continue;
    // Packets that an earlier rule returned go on in the calling chain.
    return action.kind === "accept" && !hasReturn(await state.hook.rulesOf(chain))
      ? "all"
      : accepted;
  }
  return accepted;
}

function hasReturn(rules: readonly FirewallRule[]): boolean {
  return rules.some(({ action }) => action.kind === "return" || action.kind === "goto");
}

function destinations(matches: readonly Match[], isNegated: boolean): string[] {
  return matches.flatMap((match) =>
    match.field === "destination" && match.isNegated === isNegated
      ? match.values.filter((value) => !value.includes("-")).map(withLength)
      : [],
  );
}

function withLength(value: string): string {
  return value.includes("/") ? value : `${value}/${addressBits(value)}`;
}

/** Returns undefined if the answer depends on the connection. */
export function evaluateNat(
  { field, values, isNegated }: Match,
  { address, device, isOnUplink }: NatSource,
): boolean | undefined {
  // Only special packets are marked, redirected or local, such as calls to a published port.
  if (field === "marked" || SPECIAL.includes(`${field} ${values}`)) return isNegated;
  if (field === "family")
    return values.includes(familyOf(address) === "ip" ? "ipv4" : "ipv6") !== isNegated;
  if (field === "input" || field === "output") {
    const isOwn = (name: string) =>
      name.endsWith("*") ? device?.startsWith(name.slice(0, -1)) : name === device;
    if (field === "input")
      return device === undefined ? undefined : values.some(isOwn) !== isNegated;
    const staysHere = values.every((name) => name === "lo" || (isOwn(name) && !isOnUplink));
    return staysHere ? isNegated : undefined;
  }
  if (field !== "source" && field !== "destination") return undefined;
  if (values.every((value) => familyOf(value) !== familyOf(address))) return false;
  if (field === "source") return values.some((value) => includes(value, address)) !== isNegated;
  // Docker translates a container's calls to its own published ports.
  return values.every((value) => withLength(value) === withLength(address)) ? isNegated : undefined;
}

function includes(value: string, address: string): boolean {
  const [from = "", to = from] = value.split("-");
  const [first, last] = [parsePrefix(from), parsePrefix(to)];
  return containsPrefix(first && last && { ...first, last: last.last }, parsePrefix(address));
}
