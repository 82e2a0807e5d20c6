import { join } from "node:path";
import { DerivedFile } from "@ringwall/files";
import { fullScript, type KernelSupport, overwriteScript } from "@ringwall/nftables";
import { type DeadlineClock, hasEnded, type TimeBounds } from "@ringwall/rendered";
import { storedScript } from "../deadlines/stored-script.ts";
import type { Deadlines } from "../deadlines/timers.ts";
import type { EngineNetworks } from "../direct/engine-networks.ts";
import type { Exemptions } from "../table/compile-options.ts";
import type { Ruleset } from "../table/ruleset.ts";

/** File in the backend's directory that `nft -f` loads at boot, before the agent runs. */
export const BOOT_FILE = "boot.nft";

/** What a boot script depends on, besides its policy. */
export interface BootExtras {
  /** The script of the table for a quarantined host's bridges. */
  readonly bridges: string;
  /** The last change of the exemptions in the kernel. */
  readonly exemptions: Exemptions | undefined;
  readonly engineNetworks: EngineNetworks | undefined;
}

/** A script is written again once the wall clock's error has changed by this much. */
const SKEW_STEP_MS = 1000;

interface Written extends BootExtras {
  readonly body: string;
  readonly deadlines: Deadlines;
  readonly at: TimeBounds;
  readonly wallMs: number;
}

/** Writes the host's boot script, and remembers what is in it. */
export class BootScript {
  readonly #file: DerivedFile;
  readonly #kernel: KernelSupport;
  readonly #clock: DeadlineClock;
  #written: Written | undefined;

  constructor(directory: string, kernel: KernelSupport, clock: DeadlineClock) {
    this.#clock = clock;
    this.#file = new DerivedFile(join(directory, BOOT_FILE));
    this.#kernel = kernel;
  }

  async write(ruleset: Ruleset, extras: BootExtras): Promise<void> {
    // Running the script again must not empty the name sets.
    const script =
      ruleset.names.patterns.length > 0 ? overwriteScript(ruleset) : fullScript(ruleset);
    const [at, wallMs] = [this.#clock.read(), Date.now()];
    const timed = storedScript(script, ruleset, at, wallMs);
    await this.#file.write(this.#kernel.adapt(timed) + extras.bridges);
    this.#written = { ...extras, body: ruleset.body, deadlines: ruleset.deadlines, at, wallMs };
  }

  /** True if the script is that of `body`, but has other extras or wrong times, or may name addresses that a repair has changed. */
  isOutdated(body: string, extras: BootExtras, isRepaired: boolean): boolean {
    const written = this.#written;
    if (written?.body !== body) return false;
    const mayHaveMoved = isRepaired && this.#kernel.namesAddresses;
    const parts = ["bridges", "exemptions", "engineNetworks"] as const;
    return (
      mayHaveMoved ||
      this.#hasWrongTimes(written) ||
      parts.some((part) => written[part] !== extras[part])
    );
  }

  remove(): Promise<void> {
    this.#written = undefined;
    return this.#file.remove();
  }

  #hasWrongTimes({ deadlines, at, wallMs }: Written): boolean {
    if (deadlines.size === 0) return false;
    const [now, passedMs] = [this.#clock.read(), Date.now() - wallMs];
    return (
      passedMs < 0 ||
      Math.abs(now.latestMs - at.latestMs - passedMs) > SKEW_STEP_MS ||
      deadlines.values().some((each) => hasEnded(each, at) !== hasEnded(each, now))
    );
  }
}
