import { describe, expect, it } from "vitest";
import { Mutex } from "./mutex.ts";
import { Outbox } from "./outbox.ts";
import { type Task, yieldToMailbox } from "./task.ts";
import { Tasks } from "./tasks.ts";

describe("Mutex", () => {
  it("blocks other tasks until the holder returns or throws", () => {
    const outbox = new Outbox();
    const tasks = new Tasks(outbox, "t");
    const mutex = new Mutex(tasks);
    const steps: string[] = [];
    function* body(name: string, fails: boolean): Task<void> {
      steps.push(`${name} in`);
      yield* yieldToMailbox();
      if (fails) throw new Error(name);
      steps.push(`${name} out`);
    }
    const goOn = () => {
      for (const effect of outbox.takeEffects()) {
        if (effect.kind === "again") tasks.handleMessage({ kind: "again", tag: effect.tag });
      }
    };
    tasks.start(
      mutex.hold(() => body("a", true)),
      () => steps.push("a end"),
    );
    tasks.start(
      mutex.hold(() => body("b", false)),
      () => steps.push("b end"),
    );
    goOn();
    goOn();
    expect(steps).toEqual(["a in", "b in", "a end", "b out", "b end"]);
  });
});
