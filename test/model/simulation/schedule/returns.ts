/** Episodes in which workloads are removed, forgotten and registered again. */

import type { StreamName } from "@ringwall/streams";
import type { Dice } from "./dice.ts";
import { someDeclaration, WORKLOADS } from "./estate.ts";
import { GUESTS, someGuest } from "./guests.ts";
import type { Action, Move } from "./move.ts";

/** Seeds from this one on keep tombstones only briefly, and bring removed workloads back. */
export const FIRST_RETURN_SEED = 2_120_000_000;

/** Long enough for a change to be versioned. */
const CHANGE_MS = 500;

/** Returns the moves of one episode. Between the removals and the returns comes a restart or a loss. */
export function someReturn(
  step: number,
  instances: number,
  streams: readonly StreamName[],
  dice: Dice,
): Move[] {
  const { pick } = dice;
  const workload = pick(WORKLOADS);
  const guests = [...new Set([pick(GUESTS), pick(GUESTS)])];
  const move = (action: Action, thenMs = CHANGE_MS): Move => ({ action, thenMs });
  const restarts = Array.from({ length: instances }, (_, at) =>
    ["keeper", "gateway"].map((name) =>
      move({ kind: "replace", actor: `${name}-${at + 1}`, downMs: 100 }, 0),
    ),
  ).flat();
  const backup = move({ kind: "backup" }, 0);
  const restore = move({ kind: "restore", streams, downMs: 50 }, 3000);
  const accept = move({ kind: "accept" });
  const removals = [
    move({ kind: "deregister", workload }),
    ...guests.map((id) => move({ kind: "guest", change: { kind: "remove", id, stopMs: 50 } })),
    // The longer wait lets a hurried keeper write a checkpoint.
    move({ kind: "nothing" }, pick([0, 23_000])),
  ];
  const returns = [
    move({ kind: "declare", declaration: someDeclaration(workload, pick) }),
    ...guests.map((id) =>
      move({
        kind: "guest",
        change: { kind: "place", guest: someGuest(id, step, dice), startMs: 50, stopMs: 0 },
      }),
    ),
  ];
  return pick([
    [...removals, ...returns],
    [...removals, ...restarts, ...returns],
    [...removals, move({ kind: "wipe", streams: ["VERSIONS"], downMs: 50 }, 3000), ...returns],
    [backup, ...removals, restore, accept, ...returns],
    [...removals, backup, ...returns, restore, accept, ...returns],
  ]);
}
