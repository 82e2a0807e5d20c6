import { describe, expect, it } from "vitest";
import { Outbox } from "./outbox.ts";
import { type Task, waitForSignal } from "./task.ts";
import { TaskQueue } from "./task-queue.ts";
import { Tasks } from "./tasks.ts";

describe("TaskQueue", () => {
  it("runs tasks up to its concurrency limit, in FIFO order", () => {
    const tasks = new Tasks(new Outbox(), "task");
    const queue = new TaskQueue(tasks, 2);
    const begun: string[] = [];
    function* work(name: string): Task<void> {
      begun.push(name);
      yield* waitForSignal(name, 1000);
    }
    for (const name of ["a", "b", "c", "d"]) queue.add(() => work(name));
    expect(begun).toEqual(["a", "b"]);
    tasks.signal("b");
    expect(begun).toEqual(["a", "b", "c"]);
    tasks.signal("a");
    tasks.signal("c");
    tasks.signal("d");
    expect(begun).toEqual(["a", "b", "c", "d"]);
    expect(queue.running).toBe(0);
  });

  it("runs 20,000 synchronous tasks without overflowing the stack", () => {
    const tasks = new Tasks(new Outbox(), "task");
    const queue = new TaskQueue(tasks, 1);
    const nothing: never[] = [];
    let ended = 0;
    function* short(): Task<void> {
      ended += 1;
      yield* nothing;
    }
    function* first(): Task<void> {
      yield* waitForSignal("go", 1000);
    }
    queue.add(first);
    for (let index = 0; index < 20_000; index += 1) queue.add(short);
    tasks.signal("go");
    expect(ended).toBe(20_000);
  });
});
