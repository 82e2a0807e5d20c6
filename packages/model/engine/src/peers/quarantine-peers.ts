import type { EngineState } from "../state.ts";
import { ScratchIdSet } from "../store/scratch-id-set.ts";
import { allows } from "./wide-sets.ts";

/**
 * Returns the ids of some workloads, and then of their peers: the workloads that an allow rule connects
 * with them through a selector. The peers of narrow rules come first. There are at most `limit` ids.
 */
export function withPeers(state: EngineState, ids: readonly string[], limit: number): string[] {
  const { classes, fleet, labels, roles, sources } = state;
  const known = ids.filter((id) => fleet.find(id) >= 0 && classes.of(fleet.find(id)) !== undefined);
  const selecting = new Set<number>();
  const allowed = new Set<number>();
  for (const workload of known.map((id) => fleet.find(id))) {
    for (const rule of classes.of(workload)?.list.rules ?? [])
      if (allows(rule)) allowed.add(rule.source);
    const set = roles.sets.of(workload);
    for (let at = labels.selectorCount(set) - 1; at >= 0; at--) {
      const selector = labels.selectorAt(set, at);
      for (let index = sources.countOfSelector(selector) - 1; index >= 0; index--)
        selecting.add(sources.ofSelectorAt(selector, index));
    }
  }
  // Only the sources of deny and pass rules include expired workloads.
  const admitting = [...selecting].filter((source) => !sources.includesExpired(source));
  const groups = [
    ...admitting.map((source) => usersOf(state, source)),
    ...[...allowed].map((source) => selectedBy(state, source)),
  ]
    .map((group) => firstOf(group, limit))
    .sort((a, b) => a.length - b.length);
  return [...new Set([...known, ...groups.flat()])].slice(0, limit);
}

/** The console shares this code, and its browsers may lack iterator helpers. */
function firstOf(ids: Iterable<string>, limit: number): string[] {
  const first: string[] = [];
  for (const id of ids) if (first.push(id) >= limit) break;
  return first;
}

function* usersOf({ classes }: EngineState, source: number): Generator<string> {
  for (const policyClass of classes.usersOf(source))
    yield* classes.names(policyClass, new ScratchIdSet());
}

function* selectedBy(state: EngineState, source: number): Generator<string> {
  const { fleet, labels, roles, sources } = state;
  for (let term = sources.termCount(source) - 1; term >= 0; term--) {
    const selector = sources.selectorAt(source, term);
    for (let at = selector < 0 ? -1 : labels.setCount(selector) - 1; at >= 0; at--) {
      const set = labels.setAt(selector, at);
      for (let member = roles.sets.count(set) - 1; member >= 0; member--)
        yield fleet.name(roles.sets.at(set, member));
    }
  }
}
