import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { ControlPlane } from "../plane/control-plane.ts";

const POLL_INTERVAL_MS = 1000;
const FAILURES = [
  [/could not renew its lease|the OWNERS stream/, "lost its lease"],
  [/stopped sending heartbeats/, "took running nodes for silent"],
] as const;
const SILENCE_COUNTERS = /^ringwall_(registrar_lapses|sessions_dead)_total\S* [1-9].*/m;

/** Prints the services' warnings, and notices lost leases and nodes that are taken for silent. */
export class LeaseWatch {
  readonly #plane: ControlPlane;
  readonly #linesRead = new Map<string, number>();

  constructor(plane: ControlPlane) {
    this.#plane = plane;
  }

  /** Waits for a step. Rejects as soon as a log shows a failure, or if a counter does afterwards. */
  async during(step: Promise<void>): Promise<void> {
    const failed = Promise.withResolvers<never>();
    const timer = setInterval(() => this.#checkLogs().catch(failed.reject), POLL_INTERVAL_MS);
    await Promise.race([step, failed.promise]).finally(() => clearInterval(timer));
    await this.#checkLogs();
    for (const name of ["registrar", "agent-gateway"] as const) {
      const [line] = SILENCE_COUNTERS.exec(await this.#plane.process(name).page("/metrics")) ?? [];
      if (line !== undefined) throw new Error(`the ${name} took running nodes for silent: ${line}`);
    }
  }

  async #checkLogs(): Promise<void> {
    for (const { name, pid } of this.#plane.all) {
      const log = readFileSync(join(this.#plane.directory, `${name}.log`), "utf8");
      const lines = log.split("\n").slice(0, -1);
      for (const line of lines.slice(this.#linesRead.get(name))) {
        if (!line.includes('"level":"info"')) process.stderr.write(`${line}\n`);
        const [, failure] = FAILURES.find(([pattern]) => pattern.test(line)) ?? [];
        if (failure !== undefined) throw new Error(`${name} ${failure}: ${line}`);
      }
      this.#linesRead.set(name, lines.length);
      if (pid === undefined) throw new Error(`${name} has exited`);
    }
  }
}
