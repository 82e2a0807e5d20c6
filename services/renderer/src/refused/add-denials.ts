import { LIMITS } from "@ringwall/policy";
import { type BodyRule, compareRules, peerSet } from "@ringwall/rendered";
import { RuleAction, RuleTier } from "@ringwall/wire";
import { covers, endOf } from "./narrow-rules.ts";

/** Upper bounds on encoded sizes: a rule's fixed fields, a port range, and a peer's framing. */
const RULE_BYTES = 64;
const RANGE_BYTES = 10;
const PEER_FRAME_BYTES = 2;

/** Tracks how much room a policy has left within the limits. */
export class SizeBudget {
  #rules: number;
  #peers: number;
  #bytes: number;

  constructor(rules: readonly BodyRule[], bytes: number) {
    this.#rules = LIMITS.rulesPerPolicy - rules.length;
    this.#peers = rules.reduce<number>(
      (left, rule) => left - rule.peerCidrs.length,
      LIMITS.peersPerPolicy,
    );
    this.#bytes = LIMITS.policyBytes - bytes;
  }

  /** Reserves room for a rule that is new or replaces a smaller one. Returns false if there is none. */
  reserve(rule: BodyRule, replaced: BodyRule | undefined): boolean {
    const rules = replaced === undefined ? 1 : 0;
    const peers = rule.peerCidrs.length - (replaced?.peerCidrs.length ?? 0);
    if (rule.peerCidrs.length > LIMITS.peersPerRule) return false;
    if (rules > this.#rules || peers > this.#peers) return false;
    const replacedBytes = replaced === undefined ? 0 : peerBytes(replaced);
    const ownBytes = RULE_BYTES + Buffer.byteLength(rule.id) + RANGE_BYTES * rule.ports.length;
    const bytes = ownBytes + peerBytes(rule) - replacedBytes;
    if (bytes > this.#bytes) return false;
    this.#rules -= rules;
    this.#peers -= peers;
    this.#bytes -= bytes;
    return true;
  }
}

/**
 * Adds to `kept` what `wanted` denies, in evaluation order and as far as the budget lasts: new deny
 * rules of the admin tier, and new peers of the deny rules that `kept` has.
 */
export function addDenials(
  kept: readonly BodyRule[],
  wanted: readonly BodyRule[],
  budget: SizeBudget,
): BodyRule[] {
  const rules = new Map(kept.map((rule) => [rule.id, rule]));
  const added: BodyRule[] = [];
  const denials = wanted.filter(({ action }) => action === RuleAction.DENY).sort(compareRules);
  for (const denial of denials) {
    const known = rules.get(denial.id);
    const rule = known === undefined ? denial : widened(known, denial);
    if (rule === known || (known === undefined && denial.tier !== RuleTier.ADMIN)) continue;
    if (!budget.reserve(rule, known)) continue;
    rules.set(rule.id, rule);
    if (known === undefined) added.push(rule);
  }
  // A new exception to a new denial becomes a pass rule, so that the connections it covers are
  // decided as before. It must not skip an older denial. A pass rule has no interfaces or domains, so
  // what those would allow stays denied.
  const older = kept.filter(({ action }) => action === RuleAction.DENY);
  for (const { interfaces, domains: _, ...rule } of wanted) {
    if (interfaces !== undefined) continue;
    if (rule.tier !== RuleTier.ADMIN || rule.action === RuleAction.DENY || rules.has(rule.id))
      continue;
    const exception = { ...rule, action: RuleAction.PASS };
    const skips = (other: BodyRule) =>
      other.direction === rule.direction &&
      other.tier === rule.tier &&
      compareRules(exception, other) < 0;
    if (added.some(skips) && !older.some(skips) && budget.reserve(exception, undefined)) {
      rules.set(rule.id, exception);
    }
  }
  return [...rules.values()];
}

/** Returns a rule that denies all that `known` does, and the peers, the time and if possible the ports of `denial`. */
function widened(known: BodyRule, denial: BodyRule): BodyRule {
  if (known.action !== RuleAction.DENY || known.direction !== denial.direction) return known;
  const union = peerSet([...known.peerCidrs, ...denial.peerCidrs]);
  const hasMorePorts = covers(denial, known) && !covers(known, denial);
  const lastsLonger = endOf(denial) > endOf(known);
  if (union.length === known.peerCidrs.length && !hasMorePorts && !lastsLonger) return known;
  const { expiresUnixS: _, ...lasting } = known;
  const { expiresUnixS } = lastsLonger ? denial : known;
  const ports = hasMorePorts ? denial.ports : known.ports;
  return { ...lasting, ...(expiresUnixS && { expiresUnixS }), peerCidrs: union, ports };
}

function peerBytes({ peerCidrs }: BodyRule): number {
  return peerCidrs.reduce((sum, cidr) => sum + cidr.length + PEER_FRAME_BYTES, 0);
}
