import { kubernetesRulesets } from "@ringwall/kubernetes/policies";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  connectionsOf,
  kubectlList,
  translateCluster,
} from "../../support/kubernetes/translated-cluster.ts";
import { evaluate } from "./api-evaluator.ts";
import { clusters, EXTERNALS, PROBES } from "./random-cluster.ts";

/** Set `RINGWALL_TEST_CLUSTERS` for a longer run. */
const RUNS = Number(process.env.RINGWALL_TEST_CLUSTERS ?? 200);

describe("translated network policies", { timeout: 60_000 + RUNS * 500 }, () => {
  it.each([
    ["follow", RUNS],
    ["import", RUNS / 4],
  ] as const)(
    "decide every connection as the API describes, on the same side (%s)",
    { tags: "core" },
    async (way, runs) => {
      const verdicts = new Set<string | undefined>();
      await fc.assert(
        fc.property(clusters, (cluster) => {
          const refusal = translateCluster(cluster, way);
          const wrong = connectionsOf(cluster.pods, EXTERNALS, PROBES).find((connection) => {
            const expected = evaluate(cluster, connection);
            verdicts.add(expected);
            return refusal(connection) !== expected;
          });
          expect(wrong).toBeUndefined();
        }),
        { numRuns: Math.ceil(runs) },
      );
      expect(verdicts).toEqual(new Set([undefined, "ingress", "egress", "both"]));
    },
  );

  it("do not depend on the order of the objects", { tags: "core" }, async () => {
    await fc.assert(
      fc.property(clusters, (cluster) => {
        const list = kubectlList(cluster);
        const reversed = { ...list, items: list.items.toReversed() };
        expect(JSON.stringify(kubernetesRulesets(reversed))).toBe(
          JSON.stringify(kubernetesRulesets(list)),
        );
      }),
      { numRuns: 50 },
    );
  });
});
