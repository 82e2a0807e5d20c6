import { listCached, netnsOf } from "@ringwall/host-network";
import { type NftRun, runNft } from "../driver/run-nft.ts";

/** nft starts a listing again after any transaction, so on a busy host it may never end (ADR 21). */
const LISTING_LIMIT_MS = 5000;
const SEARCH_LIMIT_MS = 30_000;

/** With `readVersion`, the last result is reused while that and the host's links stay the same. */
export type RunListing = (
  command: readonly string[],
  args: readonly string[],
  readVersion?: () => Promise<string | number | undefined>,
) => Promise<NftRun>;

export class ListingTimeout extends Error {}

/** Turns any other failure into undefined. */
export function rethrowTimeout(thrown: unknown): undefined {
  if (thrown instanceof ListingTimeout) throw thrown;
  return undefined;
}

/** Returns a function that runs the listings of one search. It limits the time of each, and of all. */
export function createTimedRunner(): RunListing {
  const endMs = performance.now() + SEARCH_LIMIT_MS;
  const run: RunListing = async (command, args) => {
    if (performance.now() > endMs) {
      throw new ListingTimeout(`the listings took over ${SEARCH_LIMIT_MS / 1000} s in all`);
    }
    // Timers of equal length fire in order, so this one fires before runNft kills the program.
    const limit = AbortSignal.timeout(LISTING_LIMIT_MS);
    try {
      return await runNft(command, args, "", LISTING_LIMIT_MS);
    } catch (cause) {
      if (!limit.aborted) throw cause;
      throw new ListingTimeout(`${command.at(-1)} took over ${LISTING_LIMIT_MS / 1000} s`, {
        cause,
      });
    }
  };
  return (command, args, readVersion) =>
    readVersion === undefined
      ? run(command, args)
      : listCached({
          netns: netnsOf(command),
          key: JSON.stringify([command, args]),
          parts: ["link"],
          readVersion,
          run: () => run(command, args),
          isReusable: ({ ok, errorText }) => ok || /No such file or directory/.test(errorText),
        });
}
