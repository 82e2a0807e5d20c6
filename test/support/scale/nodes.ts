import { type ChildProcess, fork } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { Estate } from "./estate.ts";
import type { Expectation, NodesApi, Replacement, Request, Response } from "./protocol.ts";

const MAIN = fileURLToPath(new URL("./nodes-process.ts", import.meta.url));
const NODES_PER_PROCESS = 500;

/** The processes that run the nodes' agents. */
export class Nodes implements Disposable {
  readonly #estate: Estate;
  readonly #children: readonly ChildProcess[];
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  #requests = 0;

  constructor(estate: Estate) {
    this.#estate = estate;
    this.#children = Array.from({ length: Math.ceil(estate.nodes / NODES_PER_PROCESS) }, () => {
      const child = fork(MAIN, { execArgv: ["--max-semi-space-size=64"] });
      child.on("message", ({ id, result }: Response) => {
        this.#pending.get(id)?.resolve(result);
        this.#pending.delete(id);
      });
      child.once("exit", () => {
        for (const { reject } of this.#pending.values()) reject(new Error("the agents exited"));
      });
      return child;
    });
  }

  get pids(): number[] {
    return this.#children.flatMap(({ pid }) => pid ?? []);
  }

  async start(url: string): Promise<void> {
    const all = Array.from({ length: this.#estate.nodes }, (_, node) => node);
    await this.#callAll("start", (index) => [url, all.filter((node) => processOf(node) === index)]);
  }

  async connect(): Promise<void> {
    await this.#callAll("connect", () => []);
  }

  /** Waits for all expectations, and returns when the last one was met, in Unix milliseconds. */
  async reach(expectations: readonly Expectation[]): Promise<number> {
    const calls = [...Map.groupBy(expectations, ({ node }) => processOf(node))];
    return Math.max(
      ...(await Promise.all(calls.map(([at, own]) => this.#call(at, "reach", [own])))),
    );
  }

  /** Waits until every pod's installed rules have a replacement. Returns that time, in Unix milliseconds. */
  async awaitInstalled(replacement: Replacement): Promise<number> {
    return Math.max(...(await this.#callAll("awaitInstalled", () => [replacement])));
  }

  /** Returns a difference between the nodes' rules and the estate, or "" if there is none. */
  async verify(): Promise<string> {
    const { pods, revisions } = this.#estate;
    return (await this.#callAll("verify", () => [pods, revisions])).find(Boolean) ?? "";
  }

  /** Returns how often a pod has received another policy or version so far. */
  async updates(): Promise<number> {
    return (await this.#callAll("updates", () => [])).reduce((sum, each) => sum + each, 0);
  }

  [Symbol.dispose](): void {
    this.#pending.clear();
    for (const child of this.#children) child.kill("SIGKILL");
  }

  #callAll<Method extends keyof NodesApi>(
    method: Method,
    argsFor: (index: number) => Parameters<NodesApi[Method]>,
  ) {
    return Promise.all(this.#children.map((_, index) => this.#call(index, method, argsFor(index))));
  }

  #call<Method extends keyof NodesApi>(
    index: number,
    method: Method,
    args: Parameters<NodesApi[Method]>,
  ) {
    const id = this.#requests++;
    const response = Promise.withResolvers<unknown>();
    this.#pending.set(id, response);
    this.#children[index]?.send({ id, method, args } satisfies Request);
    // The process answers with the result of that method.
    return response.promise as Promise<Awaited<ReturnType<NodesApi[Method]>>>;
  }
}

function processOf(node: number): number {
  return Math.floor(node / NODES_PER_PROCESS);
}
