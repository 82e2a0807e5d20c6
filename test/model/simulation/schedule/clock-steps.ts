/** Steps of the NATS server's clock, alone or together with every other clock. */

import type { StreamName } from "@ringwall/streams";
import type { Dice } from "./dice.ts";
import { someDeclaration, WORKLOADS } from "./estate.ts";
import type { Action, Move } from "./move.ts";

/** Seeds from this one on step the server's clock. The even ones lose no CONFIG or REGISTRY. */
export const FIRST_CLOCK_SEED = 2_140_000_000;

/** Returns a step, often followed by a restart, after which the registrars take over again. */
export function someClockStep({ pick, random }: Dice): Move[] {
  const skewMs = Math.round((random() - 0.5) * pick([0, 2000, 20_000, 600_000, 7_200_000]));
  const step: Move = { action: { kind: "clock", skewMs, isShared: random() < 0.5 }, thenMs: 0 };
  return pick([[step], [step, { action: { kind: "server", downMs: 50 }, thenMs: 2000 }]]);
}

/**
 * Returns a restore of the whole store that only the hosts can reveal. No commit is lost, the clock
 * goes back too, and REGISTRY grows past the lost revisions.
 */
export function someHiddenRollback(streams: readonly StreamName[], { pick }: Dice): Move[] {
  const changes = (count: number): Move[] =>
    Array.from({ length: count }, () => ({
      action: { kind: "declare", declaration: someDeclaration(pick(WORKLOADS), pick) },
      thenMs: 500,
    }));
  return [
    { action: { kind: "clock", skewMs: 0, isShared: false }, thenMs: 2000 },
    { action: { kind: "backup" }, thenMs: 0 },
    ...changes(4),
    { action: { kind: "clock", skewMs: -60_000, isShared: false }, thenMs: 0 },
    { action: { kind: "restore", streams, downMs: 50 }, thenMs: 5000 },
    ...changes(8),
    { action: { kind: "accept" }, thenMs: 500 },
  ];
}

/** True if a hold may follow the action. A seed without such actions must never be held. */
export function mayCauseHold(action: Action): boolean {
  if (action.kind === "undo-loss" || action.kind === "start-over") return true;
  if (action.kind !== "restore" && action.kind !== "wipe") return false;
  return action.streams.includes("CONFIG") || action.streams.includes("REGISTRY");
}
