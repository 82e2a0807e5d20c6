import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { eventually } from "@ringwall/testkit";
import { DEADLINE_MS } from "../lab/lab.ts";
import { type Call, type ClientKind, LANES, monotonicMs } from "./route-client-calls.ts";
import type { RouteHost } from "./route-host.ts";

const MAIN = join(import.meta.dirname, "route-client-main.ts");
/** PostgreSQL's code for a write on a standby. */
export const READ_ONLY = "25006";

/** A program on a host that calls a service without a break, and the outcomes of its calls. */
export class RouteClient implements AsyncDisposable {
  readonly #kind: ClientKind;
  readonly #child: ChildProcess;
  readonly #ended: Promise<unknown>;
  readonly #calls: (Call & { readonly endMs: number })[] = [];

  constructor(host: RouteHost, kind: ClientKind) {
    const [binary = "ip", ...args] = host.shellCommand(`exec ${process.execPath} ${MAIN} ${kind}`);
    const child = spawn(binary, args, { stdio: ["pipe", "pipe", "inherit"] });
    createInterface({ input: child.stdout }).on("line", (line) =>
      this.#calls.push({ ...JSON.parse(line), endMs: monotonicMs() }),
    );
    this.#kind = kind;
    this.#child = child;
    this.#ended = once(child, "close");
  }

  /** Returns the distinct outcomes of the calls that began after `sinceMs`, sorted. */
  outcomes(sinceMs = 0): string[] {
    const calls = this.#calls.filter(({ startMs }) => startMs > sinceMs);
    return [...new Set(calls.map(({ outcome }) => outcome))].sort();
  }

  /** Returns when the last lane first had this outcome after `sinceMs`, or Infinity. */
  reachedMs(outcome: string, sinceMs: number): number {
    const calls = this.#calls.filter((call) => call.endMs > sinceMs && call.outcome === outcome);
    const first = (lane: number) => calls.find((call) => call.lane === lane)?.endMs ?? Infinity;
    return Math.max(...Array.from({ length: LANES }, (_, lane) => first(lane)));
  }

  /** Waits until every lane has made a new call, and its latest has one of these outcomes. */
  async until(...outcomes: readonly string[]): Promise<void> {
    const sinceMs = monotonicMs();
    const latest = () =>
      Array.from({ length: LANES }, (_, lane) => {
        const call = this.#calls.findLast((each) => each.lane === lane);
        return call !== undefined && call.startMs > sinceMs ? call.outcome : "waiting";
      });
    const isReached = (found: string[]) => found.every((each) => outcomes.includes(each));
    await eventually(`${this.#kind}: ${outcomes.join(" or ")}`, latest, isReached, DEADLINE_MS);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#ended;
  }
}
