import { pause, type Task } from "@ringwall/actor";
import { serviceContext } from "@ringwall/bus";
import { names } from "@ringwall/streams";
import { expect, it } from "vitest";
import type { KeeperLogs } from "../../context.ts";
import { RollbackTimer } from "./rollback-timer.ts";

const WITHIN_MS = 5000;

it.each([
  ["rolls back at the deadline", 0, true, 1],
  ["waits for the deadline although its clock is ahead", -1, false, 0],
  ["lets a confirmation that waited during its stall go first", 20_000, true, 0],
  ["rolls back after its stall if no confirmation waited", 20_000, false, 1],
])("the rollback timer %s", (_, stallMs, isConfirmedNext, expected) => {
  let nowMs = 0;
  let rollbacks = 0;
  const env = { names: names(), instance: "one", environment: "prod" };
  const context = serviceContext(env, {}, () => ({
    wallMs: nowMs + 3600_000,
    monotonicMs: nowMs,
    random: () => 0,
  }));
  const log: { unconfirmed?: object } = {
    unconfirmed: {
      commit: { id: "a" },
      stored: { timeUnixMs: 0, storedAtMs: 0 },
      withinMs: WITHIN_MS,
    },
  };
  const fireTimers = () => {
    for (const effect of context.outbox.takeEffects()) {
      if (effect.kind === "timer") context.tasks.handleMessage({ kind: "timer", id: effect.id });
    }
  };
  function* rollBack(): Task<never> {
    rollbacks += 1;
    for (;;) yield* pause(WITHIN_MS);
  }
  // The timer reads no log.
  new RollbackTimer(context as KeeperLogs, rollBack, () => log.unconfirmed).start();
  nowMs = WITHIN_MS + stallMs;
  fireTimers();
  if (isConfirmedNext) delete log.unconfirmed;
  fireTimers();
  expect(rollbacks).toBe(expected);
});
