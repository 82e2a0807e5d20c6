import { setTimeout as delay } from "node:timers/promises";
import type { ReadHostFile } from "../table/host-links.ts";

const POLL_INTERVAL_MS = 1000;
/** The polls, counted from a change, at which a booting guest may have configured its address. */
const SEARCH_POLLS = new Set([0, 1, 2, 4, 8, 16]);

/** Calls `search` a few times after the host's interfaces change. Returns a function that stops this. */
export function watchNewLinks(read: ReadHostFile, search: () => Promise<void>): () => void {
  let isStopped = false;
  // Unlike /proc/net/dev, this file has indexes, so it shows a port that was recreated under its name.
  const readIndexes = async () => (await read("/proc/net/dev_mcast"))?.match(/^\d+/gm)?.join();
  const poll = async () => {
    let known = await readIndexes();
    for (let age = Number.POSITIVE_INFINITY; ; age += 1) {
      await delay(POLL_INTERVAL_MS, undefined, { ref: false });
      if (isStopped) return;
      const indexes = await readIndexes();
      if (indexes !== known) [known, age] = [indexes, 0];
      if (SEARCH_POLLS.has(age)) await search();
    }
  };
  void poll();
  return () => {
    isStopped = true;
  };
}
