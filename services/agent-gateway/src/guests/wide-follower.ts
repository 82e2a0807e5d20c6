import { wideSetsOf } from "@ringwall/streams";
import type { BodyCache } from "../content/body-cache.ts";
import { wideListOf } from "../content/wide-list.ts";
import type { GatewayContext } from "../context.ts";
import type { Logs } from "../logs/logs.ts";
import type { Sessions } from "../session/sessions.ts";
import type { StatusIndex } from "../status/status-index.ts";
import { areCurrent } from "./wide-delivery.ts";

interface WideSetFollowerDeps
  extends Pick<Sessions, "guests" | "guestMarks" | "reconciler" | "queue"> {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly bodies: BodyCache;
  readonly index: StatusIndex;
}

/** Keeps the list of wide sets current, and queues the guests whose sets have changed. */
export class WideSetFollower {
  readonly #deps: WideSetFollowerDeps;
  /** The digest of the list that is being read. */
  #awaited: string | undefined;

  constructor(deps: WideSetFollowerDeps) {
    this.#deps = deps;
  }

  awaits(digest: string): boolean {
    return digest === this.#awaited;
  }

  /** Call when a body has been read, or found missing. */
  onBody(digest: string): void {
    if (this.awaits(digest)) this.review();
  }

  /** Call when the log may have another `cut`. */
  review(): void {
    const { logs, bodies, reconciler, queue, index } = this.#deps;
    const log = logs.versions;
    const { cut } = log;
    if (cut === undefined || logs.loading !== "") return;
    const digest = wideSetsOf(cut);
    this.#awaited = undefined;
    if (digest !== (log.wideList?.digest ?? "")) {
      const body = digest === "" ? undefined : bodies.get(digest);
      if (digest !== "" && body === undefined) this.#awaited = digest;
      // While a list is missing from CONTENT, no guest counts as having its sets.
      if (bodies.isLoading(digest) || (body === undefined && log.wideList === undefined)) return;
      log.wideList = body && wideListOf(body);
      index.noteWideSets();
      this.#queueGuests();
    }
    if (digest !== "") queue.addAll(reconciler.blocked);
  }

  #queueGuests(): void {
    const { context, logs, guests, guestMarks, index } = this.#deps;
    const lag = { sequence: logs.records.last.sequence + 1, sinceMs: context.moment().monotonicMs };
    for (const [workload, guest] of guests.listed) {
      const { setsOnHost, sentSets } = guest.placement;
      if (sentSets === undefined && setsOnHost === undefined) continue;
      const isSent = areCurrent(sentSets, logs);
      if (isSent && sentSets === setsOnHost) continue;
      if (guestMarks.of(guest.link).noteAdvance(guest, lag)) index.noteAdvance(workload);
      else index.touch(workload);
      if (guest.presence.isOpen) guests.markDirty(guest);
    }
  }
}
