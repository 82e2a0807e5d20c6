import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import type { Operations } from "./peer-main.ts";

const MAIN = join(import.meta.dirname, "peer-main.ts");

interface Reply {
  readonly id?: number;
  readonly value?: unknown;
  readonly error?: unknown;
}

/** A process in a network namespace that runs the functions of client.ts and resolver.ts. */
export class DnsPeer implements Disposable {
  readonly #child: ChildProcess;
  readonly #waiting = new Map<number | undefined, (reply: Reply) => void>();
  #nextId = 0;

  /** `wrapper` is a command that runs the process, such as one that enters a mount namespace. */
  constructor(netns: string, wrapper: readonly string[] = []) {
    this.#child = spawn("ip", ["netns", "exec", netns, ...wrapper, process.execPath, MAIN], {
      stdio: ["ignore", "ignore", "inherit", "ipc"],
      serialization: "advanced",
    });
    this.#child.on("message", (reply: Reply) => this.#waiting.get(reply.id)?.(reply));
    this.#child.on("exit", () => {
      const error = new Error(`the DNS peer in ${netns} has ended`);
      for (const settle of this.#waiting.values()) settle({ error });
    });
  }

  async call<Name extends keyof Operations>(
    name: Name,
    ...args: Parameters<Operations[Name]>
  ): Promise<Awaited<ReturnType<Operations[Name]>>> {
    const id = this.#nextId++;
    const { value, error } = await new Promise<Reply>((settle) => {
      this.#waiting.set(id, settle);
      this.#child.send([id, name, args], (error) => error && settle({ error }));
    });
    this.#waiting.delete(id);
    if (error !== undefined) throw error;
    // The other process has called the function of this name.
    return value as Awaited<ReturnType<Operations[Name]>>;
  }

  [Symbol.dispose](): void {
    this.#child.kill("SIGKILL");
  }
}
