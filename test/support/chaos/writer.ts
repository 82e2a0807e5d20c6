import type { Operator } from "../plane/operator.ts";
import type { Estate } from "./estate.ts";

const EVERY_MS = 150;

/** Generates load: makes changes one at a time, retrying each until it is acknowledged. */
export class Writer {
  readonly #operator: Operator;
  readonly #estate: Estate;
  #running: Promise<void> | undefined;
  #stopping = false;
  #acknowledged = 0;

  constructor(operator: Operator, estate: Estate) {
    this.#operator = operator;
    this.#estate = estate;
  }

  /** Number of acknowledged changes. */
  get acknowledged(): number {
    return this.#acknowledged;
  }

  /** Starts making changes continuously. */
  start(): void {
    this.#stopping = false;
    this.#running ??= this.#run();
  }

  /** Stops making changes and waits until the last one is acknowledged. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await this.#running;
    this.#running = undefined;
  }

  /** Makes `count` changes, alternating commits and registrations. */
  async change(count: number): Promise<void> {
    for (let index = 0; index < count; index += 1) await this.#once();
  }

  async #run(): Promise<void> {
    while (!this.#stopping) {
      await this.#once();
      await new Promise((resolve) => setTimeout(resolve, EVERY_MS));
    }
  }

  async #once(): Promise<void> {
    const change = this.#estate.next();
    if (change.kind === "commit") {
      await this.#operator.commit([change.document], `change ${this.#estate.changes}`);
    } else {
      await this.#operator.report(change.workload);
    }
    this.#estate.acknowledged(change);
    this.#acknowledged += 1;
  }
}
