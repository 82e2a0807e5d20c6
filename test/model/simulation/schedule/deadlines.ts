/** Episodes with rules that expire, while hosts' clocks step and the store is restored. */

import type { StreamName } from "@ringwall/streams";
import type { Dice } from "./dice.ts";
import { CIDRS, type EstateFile, ROLES, WORKLOADS } from "./estate.ts";
import type { Action, Move, TimedRule } from "./move.ts";

/** Seeds from this one on have rules that expire. Their services' clocks stay right. */
export const FIRST_DEADLINE_SEED = 2_145_000_000;

/** Returns the file of a rule that is committed at a Unix time. */
export function timedFile(timed: TimedRule, nowMs: number): EstateFile {
  const { kind, number, scope, peer, forMs } = timed;
  const name = kind === "grant" ? `grant.${`${number}`.padStart(8, "0")}` : `timed-${kind}`;
  const rule = {
    name: "timed",
    action: kind === "deny" ? "deny" : "allow",
    peers: [peer],
    entries: [{ protocol: "tcp" }],
    expires: new Date(nowMs + forMs).toISOString(),
  };
  const document = {
    kind: "Ruleset",
    name,
    ...(kind === "deny" && { tier: "admin", priority: 5 }),
    scope,
    [kind === "outbound" ? "outbound" : "rules"]: [rule],
  };
  const text = JSON.stringify(document);
  return { layer: "core", path: `policy/ruleset/${name}/ruleset.yaml`, text };
}

/** Returns one episode: some rules begin, something happens to a host or the store, and their deadlines pass. */
export function someDeadline(step: number, streams: readonly StreamName[], { pick }: Dice): Move[] {
  const workload = pick(WORKLOADS);
  const actor = `agent-${workload}`;
  const move = (action: Action, thenMs = 0): Move => ({ action, thenMs });
  const rule = (kind: TimedRule["kind"], at: number): Move => {
    const scope = kind === "grant" ? `ringwall/workload=${workload}` : "env=*";
    const peer = pick([...CIDRS, `role=${pick(ROLES)}`]);
    const forMs = pick([2000, 6000, 15_000]) + (kind === "deny" ? 40_000 : 0);
    return move({ kind: "timed", rule: { kind, number: 2 * step + at, scope, peer, forMs } }, 500);
  };
  const rules = [rule("grant", 0), rule(pick(["grant", "allow", "deny", "outbound"] as const), 1)];
  const skew = move({ kind: "skew", actor, byMs: pick([-86_400_000, -300_000, 0, 300_000]) }, 100);
  const away = move({ kind: "agent-away", workload, forMs: 50_000 }, 200);
  const cut = move({ kind: "cut", actor, forMs: 50_000 });
  const restart = move({ kind: "crash", actor, afterMessages: 1, downMs: 2000 });
  const reboot = move({ kind: "reboot", workload, downMs: pick([500, 20_000]) });
  const wait = [move({ kind: "nothing" }, 17_000), move({ kind: "nothing" }, pick([0, 30_000]))];
  const restore = [
    move({ kind: "restore", streams, downMs: 50 }, 3000),
    move({ kind: "accept" }, 2000),
  ];
  return pick([
    [...rules, ...wait],
    [skew, ...rules, cut, ...wait],
    [...rules, away, skew, ...wait],
    [...rules, cut, skew, restart, ...wait],
    [...rules, reboot, cut, ...wait],
    [...rules, move({ kind: "backup" }), skew, ...wait, ...restore, ...wait],
    [...rules, ...wait, skew, move({ kind: "rollback", operator: 0, changes: 2 }), ...wait],
    [...rules, ...wait, move({ kind: "old-image", workload }), cut, ...wait],
  ]);
}

/** The control plane's clock says what time it is, so only those of hosts and of the NATS server may be wrong. */
export function withRightServiceClocks(move: Move): Move {
  const { action } = move;
  if (action.kind === "clock") return { ...move, action: { ...action, isShared: false } };
  const isService = action.kind === "skew" && !action.actor.startsWith("agent-");
  return isService ? { ...move, action: { kind: "nothing" } } : move;
}
