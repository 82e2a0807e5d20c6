/** Derives the next table from the previous one when only the members of peer sets differ. */

import { AgentError } from "@ringwall/basics";
import { quarantineRole } from "@ringwall/rendered";
import type { BodyDigest } from "@ringwall/wire";
import type { GuestTable } from "../guest-backend.ts";
import type { GuestBody } from "../guest-body.ts";
import { routeKeys } from "../routes/caller-chains.ts";
import { shapeOf } from "./body-chains.ts";
import { guestRules, type RuleChange } from "./body-rules.ts";
import { bodiesOf, type CompiledTable, isSameNetwork } from "./compile-table.ts";
import { rekeySharedRules } from "./shared-rules.ts";
import { changeSetsInPlace } from "./shared-sets.ts";

type BodyChange = readonly [from: GuestBody, to: GuestBody];

/**
 * Returns `before` with the peers of `source`, or undefined if anything else may have to change. It
 * reads the rules of changed bodies only.
 */
export function changePeers(before: CompiledTable, source: GuestTable): CompiledTable | undefined {
  if (before.source === source) return before;
  if (!isSameNetwork(before.source, source)) return undefined;
  try {
    const bodies = pairBodies(before.source, source);
    const rules = bodies && pairRules(bodies);
    const changed = rules && changeSetsInPlace(before.sets, rules);
    if (rules === undefined || changed === undefined) return undefined;
    return {
      ...before,
      source,
      sets: changed.sets,
      sharedRules: rekeySharedRules(before.sharedRules, rules),
      addressSets: before.addressSets.map((set) => changed.parts.get(set.name) ?? set),
    };
  } catch (thrown) {
    // The compiler finds all the bodies to refuse.
    if (thrown instanceof AgentError && thrown.code === "policy-not-expressible") return undefined;
    throw thrown;
  }
}

/** Pairs each body that leaves with the new body that replaces it for all its guests, if there is one. */
function pairBodies(from: GuestTable, to: GuestTable): BodyChange[] | undefined {
  const leaving = new Map(bodiesOf(from).map((body) => [body.digest, body]));
  const coming = new Map<BodyDigest, GuestBody>();
  for (const body of bodiesOf(to)) if (!leaving.delete(body.digest)) coming.set(body.digest, body);
  if (leaving.size !== coming.size) return undefined;
  const pairs = new Map<BodyDigest, BodyChange>();
  for (const [address, { rules: next }] of to.bindings) {
    const former = from.bindings.get(address)?.rules;
    if (former === next) continue;
    if (typeof former !== "object" || typeof next !== "object") return undefined;
    if ((pairs.get(former.digest)?.[1] ?? former).digest === next.digest) continue;
    if (!leaving.delete(former.digest) || !coming.delete(next.digest)) return undefined;
    pairs.set(former.digest, [former, next]);
  }
  // No packet reaches the remaining bodies, so any pairing by shape is safe.
  for (const former of leaving.values()) {
    const next = [...coming.values()].find((body) => isAlike(former, body));
    if (next === undefined) return undefined;
    coming.delete(next.digest);
    pairs.set(former.digest, [former, next]);
  }
  return [...pairs.values()];
}

/** Returns the rules whose peers change. Undefined if the bodies need other chains. */
function pairRules(bodies: readonly BodyChange[]): RuleChange[] | undefined {
  const changes: RuleChange[] = [];
  for (const [former, next] of bodies) {
    if (!isAlike(former, next)) return undefined;
    const nextRules = guestRules(next);
    for (const [id, from] of guestRules(former)) {
      const to = nextRules.get(id);
      if (to?.setKey === from.setKey) continue;
      // The sets that cut open connections are named after a quarantine's peers.
      if (to === undefined || quarantineRole({ id })) return undefined;
      changes.push({ from, to });
    }
  }
  return changes;
}

/** True if two bodies differ in nothing but their peers. */
function isAlike(a: GuestBody, b: GuestBody): boolean {
  return shapeOf(a) === shapeOf(b) && routeKeys(a).join() === routeKeys(b).join();
}
