/** Holds many TCP and UDP calls open between namespaces, and tells which of them carry data. */
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { inNetns } from "@ringwall/devenv";
import type { Call, Outcome, Request } from "./held-calls-main.ts";

export type { Outcome };

export interface HeldCall extends Call {
  /** The caller's namespace. */
  readonly netns: string;
}

const MAIN = `${import.meta.dirname}/held-calls-main.ts`;

export class HeldCalls implements Disposable {
  readonly #programs = new Map<
    string,
    { child: ChildProcessWithoutNullStreams; lines: AsyncIterator<string> }
  >();

  /** Starts a program in a namespace, which echoes on these TCP and UDP ports. */
  async start(netns: string, ports: readonly number[]): Promise<void> {
    const [ip = "", ...args] = inNetns(netns, [process.execPath, MAIN, ...ports.map(String)]);
    const child = spawn(ip, args);
    child.stderr.pipe(process.stderr);
    const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    this.#programs.set(netns, { child, lines });
    await this.#ask(netns, { kind: "drop", calls: [] });
  }

  /** Sends on each call, and waits for its echo. A call that is not held yet is opened, and then held. */
  async try(calls: readonly HeldCall[], timeoutMs: number): Promise<Map<string, Outcome>> {
    const asked = [...Map.groupBy(calls, ({ netns }) => netns)].map(async ([netns, own]) => {
      const outcomes = await this.#ask(netns, { kind: "try", calls: own, timeoutMs });
      return own.map(({ id }, at) => [id, outcomes[at] ?? "silent"] as const);
    });
    return new Map((await Promise.all(asked)).flat());
  }

  async drop(calls: readonly HeldCall[]): Promise<void> {
    for (const [netns, own] of Map.groupBy(calls, (call) => call.netns))
      await this.#ask(netns, { kind: "drop", calls: own });
  }

  [Symbol.dispose](): void {
    for (const { child } of this.#programs.values()) child.kill("SIGKILL");
  }

  async #ask(netns: string, request: Request): Promise<Outcome[]> {
    const program = this.#programs.get(netns);
    program?.child.stdin.write(`${JSON.stringify(request)}\n`);
    return JSON.parse((await program?.lines.next())?.value);
  }
}
