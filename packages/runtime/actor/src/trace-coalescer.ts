/** Maximum number of links per span. Further coalesced work is not linked. */
export const SPAN_LINKS_LIMIT = 16;

/** The parent and links of a span that covers coalesced work. */
export interface CoalescedTraces {
  /** Traceparent of the newest piece of work. */
  readonly parent: string;
  /** When the newest piece of work began to wait, in Unix milliseconds. */
  readonly sinceUnixMs: number;
  /** Traceparents of the older pieces, oldest first, at most `SPAN_LINKS_LIMIT`. */
  readonly links: readonly string[];
}

/**
 * Collects the traces of coalesced work. The newest becomes the parent; the others become links.
 */
export class TraceCoalescer {
  #joined: CoalescedTraces | undefined;

  /** The traceparent that will be the span's parent. */
  get newest(): string | undefined {
    return this.#joined?.parent;
  }

  /** Adds a piece of work. Ignores untraced work. */
  add(trace: string | undefined, sinceUnixMs: number): void {
    if (trace === undefined || trace === this.#joined?.parent) return;
    const { parent, links = [] } = this.#joined ?? {};
    const more = parent === undefined || links.length >= SPAN_LINKS_LIMIT ? [] : [parent];
    this.#joined = { parent: trace, sinceUnixMs, links: [...links, ...more] };
  }

  /** Returns the collected traces and resets. Returns undefined if nothing was traced. */
  take(): CoalescedTraces | undefined {
    const joined = this.#joined;
    this.#joined = undefined;
    return joined;
  }
}
