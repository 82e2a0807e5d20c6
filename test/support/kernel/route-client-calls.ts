/** What `RouteClient` and its process share. */

/** How many calls a client makes side by side, each on a connection of its own. */
export const LANES = 4;

/** A pool that inserts into `shop/db` or reads from `shop/replica`, calls to `shop/api`, or writes to `shop/cache`. */
export type ClientKind = "writer" | "reader" | "http-fresh" | "http-kept" | "redis";

/** The password of Redis's default user. */
export const REDIS_PASSWORD = "application";

/** One attempt. Without a lane, it is the end of a pooled connection. */
export interface Call {
  readonly lane?: number;
  readonly startMs: number;
  /** The name of the host that did the work, or an error's code. */
  readonly outcome: string;
}

/** Reads a clock that all processes of the machine share. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
