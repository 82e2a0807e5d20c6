import { DirectiveKind } from "@ringwall/wire";
import { expect, it } from "vitest";
import { TIMERS } from "./contract.ts";
import { started } from "./testing/session-bench.ts";

it.each([
  { gatewayGone: true, delayMs: 500 },
  { gatewayGone: false, delayMs: 7500 },
])(
  "a young session that took many Hellos reconnects after $delayMs ms (gateway gone: $gatewayGone)",
  ({ gatewayGone, delayMs }) => {
    const bench = started();
    for (let repeat = 0; repeat < 5; repeat += 1) bench.step({ kind: "timer", id: TIMERS.hello });
    bench.open();
    const value = { kind: DirectiveKind.RECONNECT, gatewayGone };
    const effects = bench.down({ body: { case: "directive", value } });
    expect(effects).toContainEqual({ kind: "timer", id: TIMERS.hello, delayMs });
  },
);

it("an agent that is asked to hurry sends its next Hello early, unless it has a session", () => {
  const bench = started();
  const hurry = { session: 0n, body: { case: "directive", value: { kind: DirectiveKind.HURRY } } };
  bench.monotonicMs += 100;
  expect(bench.down(hurry)).toEqual([{ kind: "timer", id: TIMERS.hello, delayMs: 150 }]);
  bench.monotonicMs += 5000;
  expect(bench.down(hurry)).toEqual([{ kind: "timer", id: TIMERS.hello, delayMs: 1 }]);
  bench.open();
  expect(bench.down(hurry)).toEqual([]);
});
