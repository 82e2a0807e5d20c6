import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import type { Calls } from "../pod/caller.ts";
import { type Pod, podProgram } from "./pods.ts";

export type Target = Pick<Calls, "address" | "port" | "protocol" | "firstSourcePort">;
type Counts = Record<string, number>;

/** Makes calls from one pod, over a single `kubectl exec`. Calls of its methods must not overlap. */
export class Caller implements Disposable {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string>;
  #errors = "";

  constructor({ namespace, name }: Pick<Pod, "namespace" | "name">) {
    this.#child = spawn("kubectl", [
      "exec",
      "-i",
      "-n",
      namespace,
      name,
      "--",
      ...podProgram("caller"),
    ]);
    this.#child.stdin.on("error", () => {});
    this.#child.stderr.on("data", (text) => {
      this.#errors += text;
    });
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  /** Returns how often each answer or error came. */
  async call(target: Target, count: number, timeoutMs = 20_000): Promise<Counts> {
    this.#child.stdin.write(`${JSON.stringify({ ...target, count, timeoutMs })}\n`);
    const { done, value } = await this.#lines.next();
    if (done) throw new Error(`the caller has ended: ${this.#errors}`);
    return JSON.parse(value);
  }

  /** Calls the targets in turn, some dozen times a second, while `work` runs. */
  async callDuring(targets: readonly Target[], work: () => Promise<unknown>): Promise<Counts> {
    const counts: Counts = {};
    let isDone = false;
    const working = work().finally(() => {
      isDone = true;
    });
    const calling = async () => {
      while (!isDone) {
        for (const target of targets) {
          for (const [answer, count] of Object.entries(await this.call(target, 2)))
            counts[answer] = (counts[answer] ?? 0) + count;
        }
        await delay(150);
      }
    };
    await Promise.all([working, calling()]);
    return counts;
  }

  [Symbol.dispose](): void {
    this.#child.stdin.end();
  }
}
