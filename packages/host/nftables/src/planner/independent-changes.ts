/** Recognizes the updates that need no order, because no packet can meet two of their changes. */
import { type Chain, type Table, typedRulesOf, type VerdictMap } from "../table/table.ts";
import type { SetChange } from "./peer-steps.ts";

/**
 * True if no packet's verdict depends on more than one of these changes of sets and of the changed
 * elements of verdict maps. In one transaction, each packet then meets its change or does not, and gets
 * its new or its old verdict. No chain that both tables have may differ.
 *
 * For example, a guest that changes its labels gets another inbound chain, leaves one set and joins
 * another. That is independent unless one guest's rules have both sets, or its own have either.
 */
export function areIndependent(from: Table, to: Table, changes: readonly SetChange[]): boolean {
  const { exclusiveMaps } = to;
  if (exclusiveMaps === undefined) return false;
  if (changes.some(({ set }) => set.interval || set.action === undefined)) return false;
  const chains = new Map([...from.chains, ...to.chains].map((chain) => [chain.name, chain]));
  if (chains.values().some((chain) => mayHideLookup(chain, changes))) return false;
  const changesBehind = followChains(chains, changes);
  const groups = new Set<readonly string[] | undefined>();
  for (const set of to.bindingSets ?? []) {
    const former = from.bindingSets?.find(({ name }) => name === set.name);
    if (former === undefined || !hasSameKeys(former.entries, set.entries)) return false;
    if (!("targets" in set && "targets" in former)) {
      if (set.entries.entries().some(([key, rest]) => former.entries.get(key) !== rest))
        return false;
      continue;
    }
    const most = mostChangesMet(former, set, changesBehind);
    if (most > 1) return false;
    if (most === 1) groups.add(exclusiveMaps.find((names) => names.includes(set.name)));
  }
  return groups.size <= 1 && !groups.has(undefined);
}

type ChangesBehind = (chain: string) => readonly SetChange[];

/** Returns how many changes one packet can meet in a map and behind it: 0, 1, or 2 for several. */
function mostChangesMet(from: VerdictMap, to: VerdictMap, changesBehind: ChangesBehind): number {
  const unchanged = new Set<string>();
  let most = 0;
  for (const [key, chain] of to.targets) {
    const former = from.targets.get(key) ?? chain;
    if (former === chain) unchanged.add(chain);
    else if (changesBehind(former).length + changesBehind(chain).length > 0) return 2;
    else most = 1;
  }
  for (const met of unchanged.values().map(changesBehind)) {
    // All lookups behind one map are for the same address: that of the packet's other end.
    const addresses =
      met.length > 1 ? met.flatMap(({ added, removed }) => [...added, ...removed]) : [];
    if (new Set(addresses).size < addresses.length) return 2;
    if (met.length > 0) most = 1;
  }
  return most;
}

/** Returns a function that finds the changed sets in a chain, and in those that it leads to. */
function followChains(
  chains: ReadonlyMap<string, Chain>,
  changes: readonly SetChange[],
): ChangesBehind {
  const bySet = new Map(changes.map((change) => [change.set.name, change]));
  const known = new Map<string, readonly SetChange[]>();
  const changesBehind: ChangesBehind = (name) =>
    known.getOrInsertComputed(name, () => {
      const chain = chains.get(name);
      const found = new Set<SetChange | undefined>();
      for (const { terms } of (chain && typedRulesOf(chain)) ?? []) {
        for (const term of terms) {
          if (term.kind === "address") found.add(bySet.get(term.set));
          else if ("chain" in term) for (const each of changesBehind(term.chain)) found.add(each);
        }
      }
      return [...found].filter((change) => change !== undefined);
    });
  return changesBehind;
}

/** True if a changed set may be used by text, which `followChains` cannot read. */
function mayHideLookup(chain: Chain, changes: readonly SetChange[]): boolean {
  const isTyped = typedRulesOf(chain)?.every(({ terms }) =>
    terms.every(({ kind }) => kind !== "text"),
  );
  return !isTyped && chain.rules.some((rule) => changes.some(({ set }) => rule.includes(set.name)));
}

function hasSameKeys(
  one: ReadonlyMap<string, string>,
  other: ReadonlyMap<string, string>,
): boolean {
  return one === other || (one.size === other.size && one.keys().every((key) => other.has(key)));
}
