import type { Calm } from "./calm.ts";

/** Lists the table and gives its frame; undefined if it is not the table that was loaded. */
type Print = () => Promise<string | undefined>;

/**
 * How nft prints the chains that were loaded, which comparisons hold the table against. Listing them takes three
 * times as long as changing a rule. So while the monitor vouches that nobody else has touched the table, that is
 * left to the next comparison, which lists it anyway.
 */
export class LoadedFrame {
  #state:
    | { readonly kind: "unread"; readonly calm: Calm }
    | { readonly kind: "read"; readonly text: Promise<string | undefined> };

  /** It is printed at once, unless a calm holds that began before the load. */
  constructor(print: Print, calm?: Calm) {
    this.#state = calm?.holds === true ? { kind: "unread", calm } : { kind: "read", text: print() };
  }

  /** Its reading, once that has begun: the table must not change under it. */
  get reading(): Promise<unknown> | undefined {
    return this.#state.kind === "read" ? this.#state.text : undefined;
  }

  /** The text, printed now if it is unread; undefined if the table may not have been as it was loaded. */
  read(print: Print): Promise<string | undefined> {
    if (this.#state.kind === "unread") {
      const { calm } = this.#state;
      const text = print().then(async (printed) => ((await calm.confirm()) ? printed : undefined));
      this.#state = { kind: "read", text };
    }
    return this.#state.text;
  }
}
