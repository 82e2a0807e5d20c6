/** Finds the open connections that a table's rules deny. */
import type { NameLearner } from "@ringwall/domain-names";
import { connectionKey, connectionOf } from "@ringwall/nftables";
import type { Checker, Filter } from "./connection-rules.ts";
import { type Case, findReleased, findTemporary, judge, judgeByName } from "./judge.ts";
import type { OpenConnection, OpenConnections } from "./open-connections.ts";

/** Connections are judged this many at a time, so that the allowed ones take no memory. */
const BATCH_SIZE = 5_000;

/** How many kinds of allowed connection a search remembers, so that it need not judge their like again. */
const MAX_REMEMBERED = 50_000;

/** A connection that one of its ends may not have. */
export interface Denial {
  readonly connection: OpenConnection;
  readonly filter: Filter;
  /** False if only the kernel can tell. */
  readonly isSure: boolean;
  /** As in `Check`. */
  readonly needsNewEntry?: boolean;
}

export interface Search {
  readonly open: OpenConnections;
  readonly local: ReadonlySet<string>;
  /** Returns the rules to judge by. They may change while the connections are listed. */
  readonly rules: () => Checker;
  /** The rules from before the changes that the search follows. */
  readonly earlier: readonly Checker[];
  readonly names: NameLearner | undefined;
  /** Which denied connections to find: all, those that a quarantine of `earlier` has cut, or the reversed ones. */
  readonly scope: "all" | "released" | "reversed";
}

/** Returns the denials, and the number of all connections. Rejects with `backend-unavailable`. */
export async function findDenied(search: Search): Promise<{ denials: Denial[]; total: number }> {
  const { open, local, rules, earlier, names, scope } = search;
  const suspects: OpenConnection[] = [];
  const allowed = new Set<string>();
  let batch: OpenConnection[] = [];
  let total = 0;
  await open.scan(local, (connection) => {
    total += 1;
    if (scope === "reversed" && !connection.isReversed) return;
    if (allowed.has(kindOf(connection)) || batch.push(connection) < BATCH_SIZE) return;
    const cases = casesOf(batch, rules());
    const doubted = [...judge([...cases.keys()]).keys()].flatMap((each) => cases.get(each) ?? []);
    const isDoubted = new Set(doubted);
    for (const each of batch) {
      if (isDoubted.has(each)) suspects.push(each);
      else if (allowed.size < MAX_REMEMBERED) allowed.add(kindOf(each));
    }
    batch = [];
  });
  const cases = casesOf([...suspects, ...batch], rules());
  const judged = [...cases.keys()].filter(
    ({ filter }) => scope === "released" || !filter.isStandIn,
  );
  const verdicts = judge(judged);
  const sessions = [...verdicts].flatMap(([each, verdict]) => (verdict === "session" ? each : []));
  for (const each of new Set(sessions).difference(findTemporary(sessions, earlier)))
    verdicts.delete(each);
  const byName = [...verdicts].flatMap(([each, verdict]) => (verdict === "by-name" ? each : []));
  const addresses = [...new Set(byName.map(({ connection }) => connection.callee))];
  const known = addresses.length > 0 ? await names?.namesOf(addresses) : undefined;
  const deniedByName = judgeByName(byName, known ?? new Map(), earlier);
  const released = scope === "released" ? findReleased([...verdicts.keys()], earlier) : undefined;
  const denials = [...verdicts].flatMap(([each, verdict]) => {
    const isKept = released
      ? !released.has(each)
      : verdict === "by-name" && !deniedByName.has(each);
    const { filter, needsNewEntry = false } = each;
    const denial = { filter, isSure: verdict !== "unsure" && !needsNewEntry, needsNewEntry };
    return isKept ? [] : (cases.get(each) ?? []).map((connection) => ({ ...denial, connection }));
  });
  return { denials, total };
}

/** Returns those of the connections that the rules would deny if the callee had opened them. */
export function findDeniedBothWays(
  connections: readonly OpenConnection[],
  rules: Checker,
): Set<OpenConnection> {
  const mirrors = new Map(
    connections.map((each) => [
      { ...each, original: each.reply, reply: each.original, labels: 0 },
      each,
    ]),
  );
  const cases = casesOf([...mirrors.keys()], rules);
  const denied = [...judge([...cases.keys()])].flatMap(([each, verdict]) =>
    verdict === "unsure" || verdict === "session" || each.needsNewEntry
      ? []
      : (cases.get(each) ?? []),
  );
  return new Set(denied.flatMap((mirror) => mirrors.get(mirror) ?? []));
}

/** Connections that differ only in their source ports are of one kind. */
function kindOf(connection: OpenConnection): string {
  return `${connection.labels} ${connectionKey(connectionOf(connection))}`;
}

/** Returns the cases of the connections. Those of one kind share theirs. */
function casesOf(
  connections: readonly OpenConnection[],
  rules: Checker,
): Map<Case, readonly OpenConnection[]> {
  const cases = new Map<Case, readonly OpenConnection[]>();
  for (const alike of Map.groupBy(connections, kindOf).values()) {
    const [first] = alike;
    if (first === undefined) continue;
    const connection = { ...connectionOf(first), labels: first.labels };
    for (const check of rules(connection)) cases.set({ ...check, connection }, alike);
  }
  return cases;
}
