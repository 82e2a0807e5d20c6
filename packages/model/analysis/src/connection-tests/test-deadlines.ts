/** Finds the connection tests that pass now, but fail once a rule has ended. */
import type { Configuration, ExpiringRule } from "@ringwall/policy";
import { afterDeadline, deadlinesOf, temporaryRules } from "../deadlines/later-rules.ts";
import type { FailedTest } from "./failed-tests.ts";
import { partPath } from "./test-part.ts";

/** An assertion that fails from a deadline on. */
export interface LaterFailure extends FailedTest {
  readonly fromUnixS: number;
}

/** Returns a key that is equal for the failures of one assertion. */
export function assertionKey({ document, test, part }: FailedTest): string {
  return `connectionTests[${document}].tests[${test}].${partPath(part)}`;
}

type Run = (later: Configuration) => readonly FailedTest[];

/** False if no assertion that passes now fails later. */
export function failsAtSomeDeadline(configuration: Configuration, run: Run): boolean {
  return monotonicStretches(temporaryRules(configuration)).some(
    (times) => run(afterDeadline(configuration, times.at(-1) ?? 0)).length > 0,
  );
}

/**
 * Returns the first failure of each assertion that passes now, and that `run` fails at some future deadline.
 * While only allow rules end, connections only close, and while only deny rules end, they only open. So each such
 * stretch of deadlines takes one run at its end, and a binary search if something fails there. `narrow` may drop
 * the rulesets that cannot affect the remaining tests, which shortens that search.
 */
export function laterFailures(
  configuration: Configuration,
  run: Run,
  narrow: (some: Configuration) => Configuration = (some) => some,
): LaterFailure[] {
  const found: LaterFailure[] = [];
  const known = new Set<string>();
  const unknown = (failures: readonly FailedTest[]) =>
    failures.filter((each) => !known.has(assertionKey(each)));
  /** `atLast` has the failures at the last of `times`. */
  const search = (
    start: Configuration,
    times: readonly number[],
    atLast: readonly FailedTest[],
  ) => {
    const open = unknown(atLast);
    if (open.length === 0) return;
    if (times.length <= 1) {
      for (const each of open) found.push({ ...each, fromUnixS: times[0] ?? 0 });
      for (const each of open) known.add(assertionKey(each));
      return;
    }
    const earlier = times.slice(0, times.length >> 1);
    search(start, earlier, run(afterDeadline(start, earlier.at(-1) ?? 0)));
    search(start, times.slice(earlier.length), open);
  };
  for (const stretch of monotonicStretches(temporaryRules(configuration))) {
    const failures = unknown(run(afterDeadline(configuration, stretch.at(-1) ?? 0)));
    if (failures.length === 0) continue;
    const start = narrow(withTestsOf(configuration, failures));
    for (const each of run(start)) known.add(assertionKey(each));
    const relevant = new Set(deadlinesOf(temporaryRules(start)));
    search(
      start,
      stretch.filter((unixS) => relevant.has(unixS)),
      failures,
    );
  }
  return found;
}

/** Keeps the tests that have these failures. Copies without assertions hold the positions of the others. */
function withTestsOf(configuration: Configuration, failures: readonly FailedTest[]): Configuration {
  const connectionTests = (configuration.connectionTests ?? []).map((each, at) => {
    const kept = new Set(failures.flatMap(({ document, test }) => (document === at ? test : [])));
    const first = each.tests.find((_, position) => kept.has(position));
    if (first === undefined) return { ...each, tests: [] };
    const filler = { from: first.from, to: first.to };
    return {
      ...each,
      tests: each.tests.map((test, position) => (kept.has(position) ? test : filler)),
    };
  });
  return { ...configuration, connectionTests };
}

/** A deadline at which a pass rule ends, or both an allow and a deny rule, is a stretch of its own. */
function monotonicStretches(rules: readonly ExpiringRule[]): number[][] {
  const stretches: number[][] = [];
  let previous: string | undefined;
  for (const [unixS, ending] of Map.groupBy(rules, ({ expiresUnixS }) => expiresUnixS)) {
    const [action, other] = new Set(ending.map(({ rule }) => rule.action ?? "allow"));
    const kind = other === undefined && action !== "pass" ? action : undefined;
    if (kind === undefined || kind !== previous) stretches.push([]);
    stretches.at(-1)?.push(unixS);
    previous = kind;
  }
  return stretches;
}
