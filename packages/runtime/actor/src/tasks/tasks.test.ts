import { describe, expect, it } from "vitest";
import type { Effect } from "../effect.ts";
import type { Message } from "../message.ts";
import { EffectFailed } from "./effect-failed.ts";
import { Outbox } from "./outbox.ts";
import { readLast } from "./reads.ts";
import { ask, chain, pause, type Task, waitForSignal, yieldToMailbox } from "./task.ts";
import { Tasks } from "./tasks.ts";

function rig() {
  const outbox = new Outbox();
  const tasks = new Tasks(outbox, "t");
  const flat = (effects: readonly Effect[]): Effect[] =>
    effects.flatMap((effect) => (effect.kind === "fork" ? flat(effect.effects) : [effect]));
  return { outbox, tasks, asked: () => flat(outbox.takeEffects()) };
}

function tagOf(effect: Effect | undefined): string {
  return effect === undefined ? "" : "tag" in effect ? effect.tag : "id" in effect ? effect.id : "";
}

function failed(tag: string): Message {
  return { kind: "failed", tag, effect: "read-at", code: "unavailable", detail: "no leader" };
}

function* noting(steps: string[], work: Task<unknown>): Task<void> {
  try {
    yield* work;
    steps.push("went on");
  } finally {
    steps.push("finally");
  }
}

describe("Tasks", () => {
  it("resumes a task with the answer that carries its tag", () => {
    const { tasks, asked } = rig();
    const ends: unknown[] = [];
    tasks.start(readLast("CONFIG", "rw.config.commit"), (outcome) => ends.push(outcome));
    const [effect] = asked();
    expect(effect).toMatchObject({ kind: "read-last", stream: "CONFIG" });
    expect(tasks.handleMessage({ kind: "read", tag: "else", record: undefined })).toBe(false);
    expect(tasks.handleMessage({ kind: "read", tag: tagOf(effect), record: undefined })).toBe(true);
    expect(ends).toEqual([{ ok: true, value: undefined }]);
    expect(tasks.size).toBe(0);
  });

  it("throws EffectFailed into the task when the effect failed", () => {
    const { tasks, asked } = rig();
    let error: unknown;
    const work = ask((tag) => ({ kind: "read-last", tag, stream: "CONFIG", subject: "s" }));
    tasks.start(work, (outcome) => {
      error = outcome.ok ? undefined : outcome.error;
    });
    tasks.handleMessage(failed(tagOf(asked()[0])));
    expect(error).toBeInstanceOf(EffectFailed);
    expect(error).toMatchObject({ name: "EffectFailed", code: "unavailable" });
  });

  it("rethrows a task's error from the step if the task has no completion callback", () => {
    const { tasks, asked } = rig();
    tasks.start(readLast("CONFIG", "s"));
    const tag = tagOf(asked()[0]);
    expect(() => tasks.handleMessage(failed(tag))).toThrow(EffectFailed);
  });

  it("does not consume the answers of another Tasks instance", () => {
    const { outbox, tasks, asked } = rig();
    const others = new Tasks(outbox, "u");
    const steps: string[] = [];
    tasks.start(noting(steps, yieldToMailbox()));
    const tag = tagOf(asked()[0]);
    expect(others.handleMessage({ kind: "again", tag })).toBe(false);
    expect(tasks.handleMessage({ kind: "again", tag })).toBe(true);
    expect(steps).toEqual(["went on", "finally"]);
  });

  it("resumes a task at the end of a chain, not after each effect", () => {
    const { outbox, tasks } = rig();
    const steps: string[] = [];
    const read = (tag: string, sequence: number): Effect => {
      return { kind: "read-at", tag, stream: "CONFIG", sequence };
    };
    tasks.start(
      noting(
        steps,
        chain((tag) => [read(tag, 1), read(tag, 2)]),
      ),
    );
    const tag = "t/1/1";
    const again: Effect = { kind: "again", tag };
    expect(outbox.takeEffects()).toEqual([
      { kind: "fork", effects: [read(tag, 1), read(tag, 2), again] },
    ]);
    tasks.handleMessage({ kind: "read", tag, record: undefined });
    tasks.handleMessage({ kind: "read", tag, record: undefined });
    expect(steps).toEqual([]);
    tasks.handleMessage({ kind: "again", tag });
    expect(steps).toEqual(["went on", "finally"]);
  });

  it("throws at the first effect of a chain that fails", () => {
    const { tasks, asked } = rig();
    const ends: unknown[] = [];
    const work = chain((tag) => [{ kind: "read-at", tag, stream: "CONFIG", sequence: 1 }]);
    tasks.start(work, (outcome) => ends.push(outcome));
    tasks.handleMessage(failed(tagOf(asked()[0])));
    expect(ends).toMatchObject([{ ok: false, error: { code: "unavailable" } }]);
  });

  it("ignores a late answer to an earlier wait", () => {
    const { tasks, asked } = rig();
    const steps: string[] = [];
    function* work(): Task<void> {
      yield* waitForSignal("news", 1_000);
      steps.push("woken");
      yield* pause(5);
      steps.push("paused");
    }
    tasks.start(work(), () => steps.push("done"));
    const late = tagOf(asked()[0]);
    tasks.signal("news");
    const [cancel, timer] = asked();
    expect(cancel).toMatchObject({ kind: "cancel-timer", id: late });
    tasks.handleMessage({ kind: "timer", id: late });
    expect(steps).toEqual(["woken"]);
    tasks.handleMessage({ kind: "timer", id: tagOf(timer) });
    expect(steps).toEqual(["woken", "paused", "done"]);
  });

  it("returns false from `waitForSignal` on a timeout", () => {
    const { tasks, asked } = rig();
    const ends: unknown[] = [];
    tasks.start(waitForSignal("news", 10), (outcome) => ends.push(outcome));
    tasks.handleMessage({ kind: "timer", id: tagOf(asked()[0]) });
    expect(ends).toEqual([{ ok: true, value: false }]);
  });

  it("does not wake tasks that wait for a timer or a different signal", () => {
    const { tasks, asked } = rig();
    const steps: string[] = [];
    tasks.start(noting(steps, pause(10)));
    tasks.start(noting(steps, waitForSignal("news", 10)));
    asked();
    tasks.signal("");
    tasks.signal(tasks.newSignal());
    expect(steps).toEqual([]);
    expect(asked()).toEqual([]);
  });

  it("does not wake a task dropped by an earlier waiter on the same signal", () => {
    const { tasks, asked } = rig();
    const steps: string[] = [];
    let second = 0;
    tasks.start(waitForSignal("news", 10), () => tasks.drop(second));
    second = tasks.start(noting(steps, waitForSignal("news", 10)));
    asked();
    tasks.signal("news");
    expect(steps).toEqual(["finally"]);
  });

  it("runs only the finally blocks of a dropped task", () => {
    const { tasks, asked } = rig();
    const steps: string[] = [];
    const id = tasks.start(noting(steps, yieldToMailbox()), () => steps.push("done"));
    const tag = tagOf(asked()[0]);
    tasks.drop(id);
    tasks.drop(id);
    expect(tasks.handleMessage({ kind: "again", tag })).toBe(true);
    expect(steps).toEqual(["finally"]);
    expect(asked()).toEqual([]);
  });

  it.each<[string, () => Task<unknown>]>([
    ["time", () => pause(10)],
    ["a signal", () => waitForSignal("news", 10)],
  ])("cancels the timer of a dropped task that waits for %s", (_what, work) => {
    const { tasks, asked } = rig();
    const id = tasks.start(noting([], work()));
    const tag = tagOf(asked()[0]);
    tasks.drop(id);
    expect(asked()).toEqual([{ kind: "cancel-timer", id: tag }]);
  });

  it("dropAll discards all tasks without running their finally blocks", () => {
    const { tasks, asked } = rig();
    const steps: string[] = [];
    tasks.start(noting(steps, waitForSignal("news", 10)));
    tasks.start(noting(steps, yieldToMailbox()));
    const [timer, again] = asked();
    tasks.dropAll();
    tasks.signal("news");
    tasks.handleMessage({ kind: "timer", id: tagOf(timer) });
    tasks.handleMessage({ kind: "again", tag: tagOf(again) });
    expect(steps).toEqual([]);
    expect(tasks.size).toBe(0);
  });

  it("emits no more effects after a task calls dropAll on its own set", () => {
    const { tasks, asked } = rig();
    function* work(): Task<void> {
      yield* yieldToMailbox();
      tasks.dropAll();
      yield* yieldToMailbox();
    }
    tasks.start(work());
    tasks.handleMessage({ kind: "again", tag: tagOf(asked()[0]) });
    expect(asked()).toEqual([]);
  });
});
