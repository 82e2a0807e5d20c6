import { explainConnection } from "@ringwall/analysis";
import { type EffectiveWorkload, effectiveWorkloads, parseProtocol } from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";
import { type Example, targetsOf } from "../kernel/example.ts";

/**
 * Computes an example's expected matrix cells for each grouping key, by running `explain` for every
 * pair of workloads on every port that the example names. A cell reads `<callers> to <called>:
 * <words>`.
 */
export function explainedCells(
  example: Example,
  keys: readonly string[],
): ReadonlyMap<string, ReadonlySet<string>> {
  const workloads = effectiveWorkloads(example.configuration, example.workloads);
  const isAllowed = allowedPairs(example);
  return new Map(
    keys.map((key) => {
      const groups = Map.groupBy(workloads, ({ workload, labels }) =>
        key === "id" ? workload.id : (labels[key] ?? ""),
      );
      const cells = Array.from(groups, ([from, callers]) =>
        Array.from(groups, ([to, called]) => `${from} to ${to}: ${words(callers, called)}`),
      );
      return [key, new Set(cells.flat())];
    }),
  );

  function words(
    callers: readonly EffectiveWorkload[],
    called: readonly EffectiveWorkload[],
  ): string {
    const pairs = callers.flatMap(({ workload: { id: from } }) =>
      called.flatMap(({ workload: { id: to } }) => (from === to ? [] : [`${from} ${to}`])),
    );
    const allowed = pairs.filter((pair) => isAllowed.has(pair)).length;
    if (pairs.length === 0) return "no pair";
    if (allowed === 0) return "none";
    return allowed === pairs.length ? "all" : `${allowed} of ${pairs.length}`;
  }
}

/** Returns `<from> <to>` for each pair of workloads that a rule allows on at least one port. */
function allowedPairs(example: Example): ReadonlySet<string> {
  const { configuration, workloads } = example;
  const targets = targetsOf(example).map(({ protocol, port }) => ({
    protocol: parseProtocol(protocol) ?? Protocol.UNSPECIFIED,
    port,
  }));
  const pairs = workloads.flatMap(({ id: from }) => workloads.map(({ id: to }) => [from, to]));
  return new Set(
    pairs
      .filter(([from = "", to = ""]) =>
        targets.some(
          ({ protocol, port }) =>
            explainConnection(configuration, workloads, from, to, port, protocol).by === "rule",
        ),
      )
      .map((pair) => pair.join(" ")),
  );
}
