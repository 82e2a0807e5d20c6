import { describe, expect, it } from "vitest";
import { DONE, type Driver, type Message, type Reducer, runActor, systemClock } from "./index.ts";

const driver: Driver = {
  attach: () => undefined,
  quiesce: () => undefined,
  perform: (_effect, done) => {
    setImmediate(() => done(DONE));
  },
};

describe("runActor", () => {
  it("delivers start first and stop last, and ends once its effects are acknowledged", async () => {
    const seen: Message["kind"][] = [];
    const reducer: Reducer = {
      step(message) {
        seen.push(message.kind);
        return message.kind === "stop"
          ? [{ kind: "publish", subject: "goodbye", payload: new Uint8Array() }]
          : [];
      },
    };
    const actor = runActor(reducer, driver, systemClock);
    expect(await actor.stop(1000)).toBe(true);
    await actor.ended;
    expect(seen).toEqual(["start", "stop"]);
  });

  it("ends with the error that the reducer threw", async () => {
    const actor = runActor(
      {
        step() {
          throw new Error("broken invariant");
        },
      },
      driver,
      systemClock,
    );
    await expect(actor.ended).rejects.toThrow("broken invariant");
  });

  it("yields to the event loop during an endless `again` loop", async () => {
    let steps = 0;
    const actor = runActor(
      {
        step(message) {
          steps += 1;
          return message.kind === "stop" ? [] : [{ kind: "again", tag: "on" }];
        },
      },
      driver,
      systemClock,
    );
    // The timer fires only if the actor yields.
    while (steps <= 10) await new Promise((resolve) => setTimeout(resolve, 20));
    expect(await actor.stop(50)).toBe(false);
  });

  it("reports a slow step", async () => {
    const slow: string[] = [];
    const actor = runActor(
      {
        step(message) {
          const until = performance.now() + 15;
          while (message.kind === "start" && performance.now() < until) {
            // Busy on purpose.
          }
          return [];
        },
      },
      driver,
      systemClock,
      (kind) => slow.push(kind),
    );
    await actor.stop(1000);
    expect(slow).toEqual(["start"]);
  });
});
