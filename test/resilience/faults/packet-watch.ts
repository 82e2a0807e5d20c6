import { type GuardedEstate, type Probe, TARGETS, type Target } from "./guarded-estate.ts";

/** Results of the always-denied probes to one target during a fault. */
export interface Seen {
  /** Number of probes that got through. */
  opened: number;
  /** Number of probes sent. */
  tried: number;
}

const PAUSE_MS = 100;

/**
 * Continuously sends connections that every enforced target must deny, and counts those that get
 * through.
 */
export class PacketWatch {
  readonly seen: ReadonlyMap<Target, Seen>;
  readonly #estate: GuardedEstate;
  readonly #running: Promise<void>;
  #pauses = 0;
  #stopped = false;
  #round: Promise<unknown> = Promise.resolve();

  constructor(estate: GuardedEstate) {
    this.#estate = estate;
    this.seen = new Map(TARGETS.map((state) => [state, { opened: 0, tried: 0 }]));
    this.#running = this.#run();
  }

  /** Pauses probing while `work` runs, to model a host whose network is down. */
  async without(work: () => Promise<unknown>): Promise<void> {
    this.#pauses += 1;
    await this.#round;
    await work();
    this.#pauses -= 1;
  }

  /** Stops probing. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
  }

  async #run(): Promise<void> {
    const probes = TARGETS.map((state): Probe => ({ state, from: "stranger", port: 80 }));
    while (!this.#stopped) {
      if (this.#pauses === 0) {
        const round = this.#estate.passes(probes);
        this.#round = round;
        for (const [index, isOpen] of (await round).entries()) {
          const seen = this.seen.get(probes[index]?.state ?? "never");
          if (seen !== undefined) {
            seen.tried += 1;
            seen.opened += isOpen ? 1 : 0;
          }
        }
      }
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }
}
