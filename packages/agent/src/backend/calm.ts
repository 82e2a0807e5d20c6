import { TABLE } from "../nftables/ruleset.ts";
import type { NftAnswer } from "./nftables-session.ts";

/** A monitor that lags more than this vouches for nothing. */
const CONFIRM_MS = 2000;

/** A time in which, as far as a monitor has told, the table is changed by the agent alone. */
export class Calm {
  readonly #load: (script: string) => Promise<NftAnswer>;
  #holds = true;
  #marks = 0;
  #awaited: { readonly mark: string; readonly settle: (isHeard: boolean) => void } | undefined;

  /** `load` runs a transaction of the agent's own. */
  constructor(load: (script: string) => Promise<NftAnswer>) {
    this.#load = load;
  }

  get holds(): boolean {
    return this.#holds;
  }

  /** Somebody else has changed the table, or nobody would tell any more. */
  end(): void {
    this.#holds = false;
    this.#awaited?.settle(false);
  }

  /** Takes a line of the monitor about the table. */
  hear(line: string): void {
    if (this.#awaited && line.split(" ").includes(this.#awaited.mark)) this.#awaited.settle(true);
  }

  /**
   * True if it has held until this call. A monitor may lag, so it has to tell of a transaction that is made now,
   * and that leaves the table as it is.
   */
  async confirm(): Promise<boolean> {
    if (!this.#holds) return false;
    this.#marks += 1;
    const mark = `heard_${this.#marks}`;
    const { promise: heard, resolve: settle } = Promise.withResolvers<boolean>();
    this.#awaited = { mark, settle };
    const script = `add chain ${TABLE} ${mark}\ndelete chain ${TABLE} ${mark}\n`;
    const answer = await this.#load(script).catch(() => undefined);
    if (answer?.ok !== true) this.end();
    const timer = setTimeout(() => this.end(), CONFIRM_MS);
    return heard.finally(() => clearTimeout(timer));
  }
}
