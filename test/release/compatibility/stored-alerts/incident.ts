import type { AlertState } from "@ringwall/wire";
import type { AlertEvaluator } from "../../../../services/version-keeper/src/alerts/alert-evaluator.ts";

export const DELAY_MS = 30_000;
export const START_MS = Date.UTC(2026, 0, 1);
export const SINKS = [{ name: "ops", url: "secret:ops", events: ["host-offline"] }];

/** Shows the evaluator the same fleet for ten minutes from `fromMs`. */
export function observe(
  evaluator: AlertEvaluator,
  state: AlertState,
  offline: readonly string[],
  fromMs: number,
): void {
  const observation = {
    conditions: new Map([["host-offline", new Map(offline.map((id) => [id, "silent"]))]] as const),
    driftCounts: new Map([["web-1", 3n]]),
    rollback: { commit: "c0ffee", detail: "nobody confirmed it" },
    endingCommits: [],
  };
  for (let nowMs = fromMs; nowMs < fromMs + 600_000; nowMs += 10_000) {
    evaluator.evaluate(state, observation, { wallMs: nowMs, monotonicMs: nowMs });
  }
}
