import { ALL_PARTITIONS, wideSetsOf } from "@ringwall/streams";
import type { BodyCache } from "../content/body-cache.ts";
import { wideListOf } from "../content/wide-list.ts";
import type { GatewayContext } from "../context.ts";
import type { Logs } from "../logs/logs.ts";
import type { Sessions } from "../session/sessions.ts";
import type { StatusIndex } from "../status/status-index.ts";
import { areCurrent } from "./wide-delivery.ts";

interface WideSetFollowerDeps
  extends Pick<Sessions, "guests" | "guestMarks" | "gatherer" | "reconciler" | "queue"> {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly bodies: BodyCache;
  readonly index: StatusIndex;
}

/** Keeps each partition's list of wide sets current, and queues the guests whose sets have changed. */
export class WideSetFollower {
  readonly #deps: WideSetFollowerDeps;
  /** By partition, the digest of the list that is being read. */
  readonly #awaited = new Map<number, string>();

  constructor(deps: WideSetFollowerDeps) {
    this.#deps = deps;
  }

  awaits(digest: string): boolean {
    return this.#awaited.size > 0 && [...this.#awaited.values()].includes(digest);
  }

  /** Call when a body has been read, or found missing. */
  onBody(digest: string): void {
    if (this.awaits(digest)) this.reviewAll();
  }

  reviewAll(): void {
    for (const partition of ALL_PARTITIONS) this.review(partition);
  }

  /** Call when a partition may have another `cut`. */
  review(partition: number): void {
    const { logs, bodies, gatherer, reconciler, queue, index } = this.#deps;
    const log = logs.partition(partition);
    const { cut } = log;
    if (cut === undefined || logs.loading !== "") return;
    const digest = wideSetsOf(cut);
    this.#awaited.delete(partition);
    if (digest !== (log.wideList?.digest ?? "")) {
      const body = digest === "" ? undefined : bodies.get(digest);
      if (digest !== "" && body === undefined) this.#awaited.set(partition, digest);
      // While a list is missing from CONTENT, no guest counts as having its sets.
      if (bodies.isLoading(digest) || (body === undefined && log.wideList === undefined)) return;
      log.wideList = body && wideListOf(body);
      gatherer.onWideSets(partition, cut);
      index.noteWideSets();
      this.#queueGuests(partition);
    }
    if (digest !== "") queue.addAll(reconciler.blockedIn(partition));
  }

  #queueGuests(partition: number): void {
    const { context, logs, guests, guestMarks, index } = this.#deps;
    const lag = { sequence: logs.records.last.sequence + 1, sinceMs: context.moment().monotonicMs };
    for (const workload of logs.partition(partition).heads.keys()) {
      const guest = guests.listed.get(workload);
      if (guest === undefined) continue;
      const { setsOnHost, sentSets } = guest.placement;
      if (sentSets === undefined && setsOnHost === undefined) continue;
      const isSent = areCurrent(sentSets, guest, logs);
      if (isSent && sentSets === setsOnHost) continue;
      if (guestMarks.of(guest.link).noteAdvance(guest, lag)) index.noteAdvance(workload);
      else index.touch(workload);
      if (guest.presence.isOpen) guests.markDirty(guest);
    }
  }
}
