import type { Netns } from "@ringwall/netlink";
import { watchNetwork } from "./network-monitor.ts";

/** The pauses between the searches after a change. A booting guest configures its address late. */
const RETRY_MS = [1000, 1000, 2000, 4000, 8000];
/** The pause before a search, which a slow search lengthens, so that a flapping link costs little. */
const SPACING_MS = { least: 10, most: 1000, factor: 2 };

/**
 * Calls `search` when the host's interfaces change, and a few more times while it returns true. A guest
 * on a new bridge port has no network until then. Returns a function that stops this.
 */
export function watchNewLinks(netns: Netns, search: () => Promise<boolean>): () => void {
  let timer: NodeJS.Timeout | undefined;
  let state: "waiting" | "due" | "searching" | "outdated" | "stopped" = "waiting";
  let spacingMs: number = SPACING_MS.least;
  const schedule = (delayMs: number, retries: number) => {
    clearTimeout(timer);
    timer = setTimeout(() => void run(retries), delayMs).unref();
  };
  const onChange = () => {
    if (state === "searching") state = "outdated";
    if (state !== "waiting") return;
    state = "due";
    schedule(spacingMs, 0);
  };
  const onSearched = (retryMs: number | undefined, retries: number) => {
    if (state === "stopped") return;
    const isOutdated = state === "outdated";
    state = "waiting";
    if (isOutdated) onChange();
    else if (retryMs !== undefined) schedule(retryMs, retries + 1);
  };
  const run = async (retries: number) => {
    state = "searching";
    const startedMs = performance.now();
    const isSought = await search();
    const { least, most, factor } = SPACING_MS;
    spacingMs = Math.min(most, Math.max(least, (performance.now() - startedMs) * factor));
    onSearched(isSought ? RETRY_MS[retries] : undefined, retries);
  };
  const unwatch = watchNetwork(netns, { parts: ["link"], changed: onChange, delayMs: 0 });
  // The caller's last search was before this.
  schedule(RETRY_MS[0] ?? 0, 1);
  return () => {
    state = "stopped";
    clearTimeout(timer);
    unwatch();
  };
}
