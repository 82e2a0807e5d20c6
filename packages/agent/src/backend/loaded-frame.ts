import type { Calm } from "./nftables-monitor.ts";

/**
 * How nft prints the chains that were loaded, which comparisons hold the table against. Listing them takes three
 * times as long as changing a rule. So while the monitor vouches that nobody else has touched the table, that is
 * left to the next comparison, which lists it anyway.
 */
export class LoadedFrame {
  readonly #calm: Calm | undefined;
  #text: Promise<string | undefined> | undefined;

  /** Without a calm that began before the load it has to be read at once. */
  constructor(calm?: Calm) {
    this.#calm = calm;
  }

  /** Its reading, once that has begun: the table must not change under it. */
  get reading(): Promise<unknown> | undefined {
    return this.#text;
  }

  /**
   * The text, which the first call has `print` make. Undefined where the table may have been another one by then;
   * a monitor that lags may say so afterwards.
   */
  async read(print: () => Promise<string | undefined>): Promise<string | undefined> {
    const isAsLoaded = this.#calm === undefined || this.#calm.state === "holds";
    this.#text ??= isAsLoaded ? print() : Promise.resolve(undefined);
    const text = await this.#text;
    return this.#calm?.state === "broken" ? undefined : text;
  }
}
