import { type CpuUse, cpuBetween, cpuMs, meanOf } from "./cpu.ts";
import { middle, type Spread } from "./spread.ts";

/** The same done several times: how long it took, and what each process used for it. */
export class Rounds {
  readonly #spreads: Spread[] = [];
  readonly #used: CpuUse[] = [];

  /** Does it once more; `pids` are the processes that are looked at, by name. */
  async add(
    pids: ReadonlyMap<string, number | undefined>,
    round: () => Promise<Spread>,
  ): Promise<void> {
    const before = cpuMs(pids);
    this.#spreads.push(await round());
    this.#used.push(cpuBetween(before, cpuMs(pids)));
  }

  /** The round in the middle, by its slowest agent. */
  get middle(): Spread {
    return middle(this.#spreads);
  }

  /** Mean processor time of a round by process, in milliseconds. */
  get cpu(): CpuUse {
    return meanOf(this.#used);
  }
}
