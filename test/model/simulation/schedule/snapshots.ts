/** Restarts from snapshots of REGISTRY that are old, damaged, or from a lost history. */

import type { StreamName } from "@ringwall/streams";
import type { Dice } from "./dice.ts";
import { MARKER_LIFE_MS } from "./markers.ts";
import type { Action, Move } from "./move.ts";
import { someVisitor } from "./ordered-rules.ts";

/** Seeds from this one up to the first with clock steps restart services from snapshots. */
export const FIRST_SNAPSHOT_SEED = 2_130_000_000;

/** A registrar renews its snapshot after two quiet rounds of upkeep. */
const RENEWAL_MS = 11_000;

/** The last two are past the life of a snapshot, and of the markers that follow it. */
const AGES_MS = [0, 0, 0, 3000, 3000, 20_000, MARKER_LIFE_MS * 0.6, MARKER_LIFE_MS * 1.1];

/** Returns a snapshot, some changes after it, perhaps a fault, and a restart of some services. */
export function someSnapshotRestart(
  step: number,
  actors: readonly string[],
  streams: readonly StreamName[],
  { pick, random }: Dice,
): Move[] {
  const move = (action: Action, thenMs = 0): Move => ({ action, thenMs });
  const visitor = (name: string) => someVisitor(`visitor-${step}-${name}`, pick);
  const declare = (name: string) => move({ kind: "declare", declaration: visitor(name) }, 300);
  const remove = (name: string) =>
    move({ kind: "deregister", workload: visitor(name).workload }, 300);
  const wait = (ms: number) => move({ kind: "nothing" }, ms);
  const ageMs = pick(AGES_MS);
  const filter = "$KV.rw-REGISTRY.s.>";
  const faults: Move[][] = [
    [],
    [],
    [move({ kind: "snapshot", how: pick(["truncate", "garble", "drop"]) })],
    [move({ kind: "snapshot", how: "plant" })],
    [move({ kind: "restore", streams, downMs: 50 })],
    [
      move({ kind: "restore", streams, downMs: 50 }, RENEWAL_MS),
      move({ kind: "snapshot", how: "plant" }),
    ],
  ];
  return [
    declare("a"),
    move({ kind: "snapshot", how: "copy" }),
    wait(pick([0, RENEWAL_MS])),
    move({ kind: "backup" }),
    declare("b"),
    wait(RENEWAL_MS),
    ...pick([[], [move({ kind: "snapshot", how: "copy" })]]),
    ...actors
      .filter((actor) => actor.startsWith("registrar"))
      .map((actor) => move({ kind: "deny", actor, filter, forMs: ageMs + 2000 })),
    remove("a"),
    declare("c"),
    wait(ageMs),
    ...pick(faults),
    ...actors
      .filter(() => random() < 0.7)
      .map((actor) => move({ kind: "crash", actor, afterMessages: 0, downMs: 50 })),
    wait(pick([500, 8000])),
    remove("b"),
    remove("c"),
  ];
}
