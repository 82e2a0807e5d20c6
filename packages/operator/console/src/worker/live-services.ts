import { findDownServices, NEEDED_SERVICES } from "@ringwall/problems";
import type { ServiceStatusResponse } from "@ringwall/wire";

/** Consecutive missed polls before a service counts as down. A busy service may miss one. */
const MAX_MISSED_POLLS = 2;

/** Follows which service instances answer, and bridges a single missed poll. */
export class ServiceTracker {
  readonly #missedPolls = new Map<string, number>();
  /** When each service last answered, in Unix milliseconds. */
  readonly #answeredAt = new Map<string, number>();
  /** The latest polls that any instance answered, newest first. */
  #polls: readonly (readonly ServiceStatusResponse[])[] = [];

  /** The needed services with no responding instance. */
  get down(): readonly string[] {
    return NEEDED_SERVICES.filter((name) => (this.#missedPolls.get(name) ?? 0) >= MAX_MISSED_POLLS);
  }

  /** When a service last answered, in Unix milliseconds. 0 if it never has. */
  answeredAt(service: string): number {
    return this.#answeredAt.get(service) ?? 0;
  }

  /**
   * The last answer of each instance that has responded lately. If none responds, these are the
   * answers from before. Undefined while a needed service has neither answered nor counts as down.
   */
  get recent(): readonly ServiceStatusResponse[] | undefined {
    const byInstance = new Map<string, ServiceStatusResponse>();
    for (const answer of this.#polls.flat()) {
      const key = `${answer.service} ${answer.instance}`;
      if (!byInstance.has(key)) byInstance.set(key, answer);
    }
    const answers = [...byInstance.values()];
    const { down } = this;
    return findDownServices(answers).every((name) => down.includes(name)) ? answers : undefined;
  }

  /** Takes the answers to one poll. */
  record(answers: readonly ServiceStatusResponse[]): void {
    const missing = findDownServices(answers);
    for (const name of NEEDED_SERVICES) {
      const missed = missing.includes(name) ? (this.#missedPolls.get(name) ?? 0) + 1 : 0;
      this.#missedPolls.set(name, missed);
      if (missed === 0) this.#answeredAt.set(name, Date.now());
    }
    if (answers.length > 0) this.#polls = [answers, ...this.#polls].slice(0, MAX_MISSED_POLLS);
  }

  resetGracePeriod(): void {
    this.#missedPolls.clear();
  }
}
