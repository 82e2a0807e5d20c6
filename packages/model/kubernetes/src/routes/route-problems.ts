import { memoize } from "@ringwall/wire";
import type { RouteObject } from "./read-route.ts";
import { type Failure, fail } from "./resolve-refs.ts";
import type { RouteVerdict } from "./translate-routes.ts";

/** Something that keeps a route from working as it is written. */
export interface RouteProblem extends Failure {
  readonly route: RouteObject;
}

const LACKS_GROUP = fail("NoMatchingParent", 'a parentRef to a Service needs group: ""');

/**
 * Returns each distinct problem with its effect. The namespaces take turns, so that every namespace
 * has its first problem in a shortened list.
 */
export function routeProblems(verdicts: readonly RouteVerdict[]): RouteProblem[] {
  const byNamespace = Map.groupBy(verdicts.flatMap(problemsOf), ({ route }) => route.namespace);
  const problems: RouteProblem[] = [];
  for (let lists = [...byNamespace.values()], turn = 0; lists.length > 0; turn++) {
    lists = lists.filter(({ length }) => length > turn);
    for (const list of lists) problems.push(...list.slice(turn, turn + 1));
  }
  return problems;
}

const problemsOf = memoize(({ route, parents }: RouteVerdict): RouteProblem[] => {
  const withEffect = (failure: Failure | undefined, effect: string): RouteProblem[] =>
    failure ? [{ route, reason: failure.reason, message: `${effect}: ${failure.message}` }] : [];
  const problems = [
    ...withEffect(route.lacksGroup ? LACKS_GROUP : undefined, "ignored"),
    ...parents.flatMap(({ rejected, unresolved, lost, ignored, fault }) =>
      rejected
        ? withEffect(rejected, "not accepted")
        : [
            ...withEffect(unresolved, "a share is refused"),
            ...withEffect(unresolved ? undefined : fault, "calls fail"),
            ...withEffect(lost, "partly accepted"),
            ...withEffect(ignored, "accepted"),
          ],
    ),
  ];
  return [...new Map(problems.map((each) => [each.message, each])).values()];
});
