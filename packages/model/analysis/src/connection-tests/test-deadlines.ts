/** Finds the connection tests that pass now, but fail once a rule has ended. */
import type { Configuration, ExpiringRule } from "@ringwall/policy";
import { afterDeadline, temporaryRules } from "../deadlines/later-rules.ts";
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
 * stretch of deadlines takes one run at its end, and a binary search if something fails there.
 */
export function laterFailures(configuration: Configuration, run: Run): LaterFailure[] {
  if (!failsAtSomeDeadline(configuration, run)) return [];
  const known = new Set(run(configuration).map(assertionKey));
  const found: LaterFailure[] = [];
  const failuresAt = (unixS: number, among?: readonly FailedTest[]) =>
    run(withTestsOf(afterDeadline(configuration, unixS), among)).filter(
      (each) => !known.has(assertionKey(each)),
    );
  /** `failures` are those at the last of `times`. */
  const search = (times: readonly number[], failures: readonly FailedTest[]): void => {
    const open = failures.filter((each) => !known.has(assertionKey(each)));
    if (open.length === 0) return;
    if (times.length === 1) {
      for (const each of open) found.push({ ...each, fromUnixS: times[0] ?? 0 });
      for (const each of open) known.add(assertionKey(each));
      return;
    }
    const earlier = times.slice(0, times.length >> 1);
    search(earlier, failuresAt(earlier.at(-1) ?? 0, open));
    search(times.slice(earlier.length), open);
  };
  for (const times of monotonicStretches(temporaryRules(configuration)))
    search(times, failuresAt(times.at(-1) ?? 0));
  return found;
}

/** Empties the documents that have none of these failures, so that the others keep their positions. */
function withTestsOf(configuration: Configuration, among?: readonly FailedTest[]): Configuration {
  if (among === undefined) return configuration;
  const connectionTests = (configuration.connectionTests ?? []).map((each, at) =>
    among.some(({ document }) => document === at) ? each : { ...each, tests: [] },
  );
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
