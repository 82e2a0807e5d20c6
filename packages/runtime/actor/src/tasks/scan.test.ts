import { expect, it } from "vitest";
import { Context } from "./context.ts";
import { Outbox } from "./outbox.ts";
import { scan } from "./scan.ts";

it("a scan times out on a silent stream, but not on a stall of its own process", () => {
  const out = new Outbox();
  let monotonicMs = 0;
  const context = new Context(out, () => ({ wallMs: 0, monotonicMs, random: () => 0 }));
  const outcomes: unknown[] = [];
  const task = scan(context, { stream: "VERSIONS", from: "all" }, () => false);
  context.start(task, (outcome) => outcomes.push(outcome));
  const fireTimer = (lateMs: number) => {
    for (const effect of out.takeEffects()) {
      if (effect.kind !== "timer") continue;
      monotonicMs += effect.delayMs + lateMs;
      context.handleMessage({ kind: "timer", id: effect.id });
    }
  };
  fireTimer(20_000);
  expect(outcomes).toEqual([]);
  fireTimer(0);
  expect(outcomes).toMatchObject([{ ok: false, error: { code: "timeout" } }]);
});
