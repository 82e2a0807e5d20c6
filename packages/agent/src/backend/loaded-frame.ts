import { keepsTheRest, type Printed } from "../nftables/compare.ts";
import type { Calm } from "./calm.ts";

/** Undefined if the table is not the one that was loaded, or may not be. */
type Reading = Promise<Printed | undefined>;

/** Lists the table. */
type Print = () => Reading;

/**
 * How nft prints the chains that were loaded, which comparisons hold the table against. Listing them takes three
 * times as long as changing a rule. So while the monitor vouches that nobody else has touched the table, that is
 * left to the next comparison, which lists it anyway.
 */
export class LoadedFrame {
  #state:
    | { readonly kind: "unread"; readonly calm: Calm; readonly former: Reading | "none" }
    | { readonly kind: "read"; readonly reading: Reading };

  /**
   * It is printed at once, unless a calm holds that began before the load. `former` is of the table that a step
   * began with.
   */
  constructor(print: Print, calm?: Calm, former: Reading | "none" = "none") {
    this.#state =
      calm?.holds === true
        ? { kind: "unread", calm, former }
        : { kind: "read", reading: heldAgainst(former, print()) };
  }

  /** Its reading, once that has begun: the table must not change under it. */
  get reading(): Promise<unknown> | undefined {
    return this.#state.kind === "read" ? this.#state.reading : undefined;
  }

  /** The frame after a change of rules. One that is unread goes on: its calm has to have held all the time. */
  afterStep(print: Print, calm: Calm | undefined): LoadedFrame {
    return this.#state.kind === "unread" ? this : new LoadedFrame(print, calm, this.#state.reading);
  }

  /** Printed now if it is unread. */
  read(print: Print): Reading {
    if (this.#state.kind === "unread") {
      const { calm, former } = this.#state;
      const vouched = print().then(async (printed) =>
        (await calm.confirm()) ? printed : undefined,
      );
      this.#state = { kind: "read", reading: heldAgainst(former, vouched) };
    }
    return this.#state.reading;
  }
}

/** Whatever has happened to the table before a step must not pass for what was loaded. */
async function heldAgainst(former: Reading | "none", reading: Reading): Reading {
  if (former === "none") return reading;
  const [before, after] = await Promise.all([former, reading]);
  return before !== undefined && after !== undefined && keepsTheRest(before, after)
    ? after
    : undefined;
}
