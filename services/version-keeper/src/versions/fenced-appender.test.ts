import type { Message, Task } from "@ringwall/actor";
import { names } from "@ringwall/streams";
import { describe, expect, it } from "vitest";
import type { KeeperContext } from "../context.ts";
import { FencedAppender } from "./fenced-appender.ts";

const RECORD = { payload: new Uint8Array(), headers: {} };

function bench() {
  const suspicions: string[] = [];
  const context = { names: names(), nextWrite: () => "mine:2" } as unknown as KeeperContext;
  const end = new FencedAppender(context, (reason) => suspicions.push(reason));
  end.setTail({ sequence: 7, write: "mine:1" });
  return { end, suspicions };
}

/** Runs a task with scripted answers. Returns the effects it requested and its result or error. */
function run(task: Task<number>, answers: readonly object[]) {
  const asked: string[] = [];
  const [...left] = answers;
  try {
    let step = task.next();
    while (!step.done) {
      const { effect } = step.value as unknown as { effect: (tag: string) => { kind: string } };
      asked.push(effect("t").kind);
      step = task.next(left.shift() as Message as never);
    }
    return { asked, ended: step.value };
  } catch (error) {
    return { asked, ended: error instanceof Error ? error.message : "" };
  }
}

const stored = { kind: "appended", tag: "t", sequence: 9 };

function standing(write: string) {
  const record = { subject: "rw.version.log", sequence: 7, headers: { "Rw-Write": write } };
  return { kind: "read", tag: "t", record };
}

describe("FencedAppender", () => {
  it("appends without reading the last record while the connection stays up", () => {
    const { end } = bench();
    expect(run(end.store(RECORD), [stored])).toEqual({ asked: ["append"], ended: 9 });
  });

  it("verifies the last record once after a disconnect", () => {
    const { end } = bench();
    end.requireVerification();
    const first = run(end.store(RECORD), [standing("mine:1"), stored]);
    expect(first).toEqual({ asked: ["read-at", "append"], ended: 9 });
    expect(run(end.store(RECORD), [stored]).asked).toEqual(["append"]);
  });

  it("refuses to append when the last record is another writer's", () => {
    const { end, suspicions } = bench();
    end.requireVerification();
    const { asked, ended } = run(end.store(RECORD), [standing("another:5")]);
    expect(asked).toEqual(["read-at"]);
    expect(ended).toContain("fence-lost");
    expect(suspicions).toHaveLength(1);
  });
});
