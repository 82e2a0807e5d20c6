/**
 * Derives the next table from the previous one when every guest keeps its chains: peers have changed, or
 * the ports of a rule that has a chain of its own.
 */
import { AgentError } from "@ringwall/basics";
import { quarantineRole } from "@ringwall/rendered";
import type { GuestTable } from "../guest-backend.ts";
import type { GuestBody } from "../guest-body.ts";
import { routeKeys } from "../routes/caller-chains.ts";
import { type GuestRule, listedRules, type RuleMoves } from "./body-rules.ts";
import { type CompiledTable, isSameNetwork } from "./compile-table.ts";
import { changeSharedRules } from "./shared-rules.ts";
import { changeSetsInPlace } from "./shared-sets.ts";

/** Returns `before` with the rules of `source`, or undefined if anything else may have to change. */
export function changeRules(before: CompiledTable, source: GuestTable): CompiledTable | undefined {
  if (before.source === source) return before;
  if (!isSameNetwork(before.source, source)) return undefined;
  try {
    const bodies = pairBodies(before.source, source);
    const moves = bodies && pairRules(bodies);
    const changed = moves && changeSetsInPlace(before.sets, moves);
    if (moves === undefined || changed === undefined) return undefined;
    const sets = { byKey: changed.sets.byKey, omitted: new Set(before.names.omitted) };
    const shared = changeSharedRules(before.sharedRules, moves, sets);
    // The chains for published ports have the rules that cover those ports.
    if (shared === undefined || (shared.chains.size > 0 && source.engine)) return undefined;
    const { chains } = before;
    return {
      ...before,
      source,
      sets: changed.sets,
      sharedRules: shared.rules,
      addressSets: before.addressSets.map((set) => changed.parts.get(set.name) ?? set),
      chains:
        shared.chains.size > 0
          ? chains.map((each) => shared.chains.get(each.name) ?? each)
          : chains,
    };
  } catch (thrown) {
    // The compiler finds all the bodies to refuse.
    if (thrown instanceof AgentError && thrown.code === "policy-not-expressible") return undefined;
    throw thrown;
  }
}

/** Returns the body that replaces each body, if there is just one for all its guests. */
function pairBodies(from: GuestTable, to: GuestTable): Map<GuestBody, GuestBody> | undefined {
  if (from.bodies.length !== to.bodies.length) return undefined;
  const pairs = new Map(from.bodies.map((body, at) => [body, to.bodies[at] ?? body]));
  for (const [address, { rules: next }] of to.bindings) {
    const former = from.bindings.get(address)?.rules;
    if (typeof former === "object" && typeof next === "object") {
      if (pairs.getOrInsert(former, next) !== next) return undefined;
    } else if (former !== next) return undefined;
  }
  return pairs;
}

/** Undefined if the bodies need other chains. */
function pairRules(bodies: ReadonlyMap<GuestBody, GuestBody>): RuleMoves | undefined {
  const moves = new Map<GuestRule, GuestRule>();
  for (const [former, next] of bodies) {
    const [before, after] = [listedRules(former), listedRules(next)];
    if (before.length !== after.length || !hasSameFrame(former, next)) return undefined;
    for (const [at, from] of before.entries()) {
      const to = after[at] ?? from;
      if (moves.getOrInsert(from, to) !== to && moves.get(from)?.key !== to.key) return undefined;
      if (from !== to && !hasSamePlace(from, to)) return undefined;
    }
  }
  return moves;
}

function hasSameFrame(one: GuestBody, other: GuestBody): boolean {
  if (one === other) return true;
  const [a, b] = [one.policy, other.policy];
  const hasRoutes = a.outboundRoutes.length + b.outboundRoutes.length > 0;
  return a.mode === b.mode && (!hasRoutes || routeKeys(one).join() === routeKeys(other).join());
}

/** True if two rules differ at most in their peers and ports. */
function hasSamePlace(from: GuestRule, to: GuestRule): boolean {
  const [a, b] = [from.rule, to.rule];
  // The sets that cut open connections are named after a quarantine's peers.
  if (from.key !== to.key && quarantineRole(a)) return false;
  return (
    from.identity === to.identity &&
    a.action === b.action &&
    a.tier === b.tier &&
    a.order === b.order &&
    a.expiresUnixS === b.expiresUnixS &&
    (a.shape === b.shape || (a.hasPorts && b.hasPorts && a.domains.join() === b.domains.join()))
  );
}
