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
