/**
 * The peers that many guests allow are a wide set, which their bodies only name. See
 * ADR 23.
 *
 *     in a guest's body             an allow rule whose only peer is "set:HEX"
 *     in the list of wide sets      a rule "set:HEX/tcp" with the members
 */
import {
  type BodyManifest,
  memoize,
  Protocol,
  type ResolvedRule,
  type RuleManifest,
  type WorkloadPolicy,
} from "@ringwall/wire";
import type { Canonical } from "./brand.ts";
import { canonical } from "./canonical.ts";
import type { ContentSet } from "./content.ts";
import { digestOfSet } from "./digest.ts";
import { RenderedError } from "./errors.ts";
import { matchOf } from "./ordered-rule.ts";
import { authoredIdOf, ruleId } from "./rule-id.ts";
import type { RulePool } from "./rule-pool.ts";
import { peerSet } from "./sets.ts";
import { swapSets } from "./swap-sets.ts";

/** No address begins like this. */
export const WIDE_SET_PREFIX = "set:";

/** The id under which the list of wide sets has its history. No workload can have it. */
export const WIDE_SETS_ID = "ringwall:wide-sets";

/** Returns the distinct names of the wide sets that a body needs, in order of appearance. */
export const wideSetNames: (policy: WorkloadPolicy) => readonly string[] = memoize(
  ({ inboundRules, orderedRules }: WorkloadPolicy) => [
    ...new Set(
      [...inboundRules, ...orderedRules.map(matchOf)].flatMap((rule) => nameIn(rule) ?? []),
    ),
  ],
);

/** Returns a set's entry in the manifest of the list of wide sets. */
export function wideSetEntry(name: string, peers: RuleManifest["peers"]): RuleManifest {
  const protocol = Protocol.TCP;
  const id = ruleId(name, protocol);
  return { $typeName: "ringwall.v1.RuleManifest", id, protocol, ports: [], peers };
}

/** Returns the sets of a list of wide sets, by name. */
export function listedSets({ inboundRules }: WorkloadPolicy): Map<string, ContentSet> {
  return new Map(
    inboundRules.map(({ ruleId: id, peerCidrs }) => {
      const members = peerSet(peerCidrs);
      return [authoredIdOf(id), { kind: "peers", digest: digestOfSet(members, "peers"), members }];
    }),
  );
}

/**
 * Returns a guest's policy with the members of the sets that it names.
 *
 * @throws RenderedError `missing-content` if `membersOf` does not know one of them
 */
export function withWideSets(
  policy: WorkloadPolicy,
  membersOf: (name: string) => Canonical<string[]> | undefined,
  pool?: RulePool,
): Canonical<WorkloadPolicy> {
  const join = (rule: ResolvedRule): ResolvedRule => {
    const name = nameIn(rule);
    if (name === undefined) return rule;
    const peerCidrs = membersOf(name);
    if (peerCidrs === undefined)
      throw new RenderedError("missing-content", `the members of ${name} are missing`);
    const joined = { ...rule, peerCidrs };
    return pool?.intern(joined) ?? joined;
  };
  return canonical({
    ...policy,
    inboundRules: policy.inboundRules.map(join),
    orderedRules: policy.orderedRules.map((rule) => {
      const match = join(matchOf(rule));
      if (match === rule.match) return rule;
      return pool?.internOrdered({ ...rule, match }) ?? { ...rule, match };
    }),
  });
}

/** Like `withWideSets`, for manifests. A name that `list` lacks stays. */
export function joinManifest(manifest: BodyManifest, list: BodyManifest): BodyManifest {
  const digestOfName = (id: string) => digestOfSet(peerSet([authoredIdOf(id)]), "peers");
  return swapSets(manifest, new Map(list.rules.map(({ id, peers }) => [digestOfName(id), peers])));
}

function nameIn({ peerCidrs }: ResolvedRule): string | undefined {
  const only = peerCidrs.length === 1 ? peerCidrs[0] : undefined;
  return only?.startsWith(WIDE_SET_PREFIX) ? only : undefined;
}
