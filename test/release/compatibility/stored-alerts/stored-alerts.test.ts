import { readFile } from "node:fs/promises";
import { names, readAlertState } from "@ringwall/streams";
import type { AlertState } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { AlertEvaluator } from "../../../../services/version-keeper/src/alerts/alert-evaluator.ts";
import { DELAY_MS, observe, SINKS, START_MS } from "./incident.ts";

const golden: { readonly subject: string; readonly payload: string } = JSON.parse(
  await readFile(new URL("alerts-1.json", import.meta.url), "utf8"),
);

function openState(): AlertState {
  const state = readAlertState({ payload: Buffer.from(golden.payload, "base64") });
  if (state === undefined) throw new Error("the stored alert state is unreadable");
  return state;
}

describe("the alert sender's stored record", () => {
  it("opens under its subject with every field", () => {
    expect(names("rw").alertState).toBe(golden.subject);
    const [firedMs, body] = [BigInt(START_MS + 40_000), expect.stringContaining("db-1")];
    expect(openState()).toMatchObject({
      revision: 7n,
      writer: "keeper-1",
      sinks: [{ ...SINKS[0], problem: "HTTP 503", deliveredUnixMs: BigInt(START_MS), dropped: 2 }],
      firing: [
        {
          event: "host-offline",
          startedUnixMs: firedMs,
          notifiedUnixMs: firedMs,
          notifications: 1,
          body,
          sinks: ["ops"],
        },
      ],
      queue: [{ body, queuedUnixMs: firedMs, sinks: ["ops"] }],
      hasBaseline: true,
      driftCounts: { "web-1": 3n },
      rollbackCommit: "c0ffee",
    });
  });

  it("lets a new sender resolve the stored alert without repeating it", () => {
    const state = openState();
    const evaluator = new AlertEvaluator("prod", DELAY_MS);
    observe(evaluator, state, ["db-1"], START_MS + 600_000);
    expect(state).toEqual(openState());
    observe(evaluator, state, [], START_MS + 1_200_000);
    expect(state.queue.map(({ body }) => JSON.parse(body).status)).toEqual(["firing", "resolved"]);
  });
});
